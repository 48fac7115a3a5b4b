//! Validates a zip file before calamine opens it: it must be an xlsx workbook that loads in bounded memory.

use super::detect::unsupported;
use super::markup::{MAX_DEPTH, Metered};
use crate::error::{Error, excerpt};
use quick_xml::events::Event;
use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;
use zip::ZipArchive;

const MIB: u64 = 1 << 20;

fn damaged(error: impl std::fmt::Display) -> Error {
    Error::File(format!("this zip file cannot be read as an xlsx workbook ({error}): save it as xlsx or CSV"))
}

fn exceeds(limit: &str) -> Error {
    Error::File(format!("the xlsx workbook exceeds the limit of {limit}: save the statement as CSV"))
}

pub(super) fn check(path: &Path) -> Result<(), Error> {
    let file = File::open(path).map_err(Error::file)?;
    let packed = file.metadata().map_err(Error::file)?.len();
    let mut zip = ZipArchive::new(BufReader::new(file)).map_err(damaged)?;
    let names: Vec<String> =
        zip.file_names_raw().map(|name| String::from_utf8_lossy(name).to_lowercase().replace('\\', "/")).collect();
    if let Some(format) = other_format(&names) {
        return Err(unsupported(format));
    }
    if names.len() > 10_000 {
        return Err(exceeds("10,000 parts"));
    }
    // The declared sizes can be trusted, because the zip crate fails if a part exceeds its declared size.
    let sizes = (0..names.len()).map(|index| zip.by_index_raw(index).map(|part| part.size()));
    let sizes = sizes.collect::<Result<Vec<u64>, _>>().map_err(damaged)?;
    let unpacked = sizes.iter().fold(0, |sum: u64, size| sum.saturating_add(*size));
    if unpacked > (32 * MIB).max(packed.saturating_mul(100)) {
        return Err(exceeds("32 MiB unpacked or 100 times its file size, whichever is more"));
    }
    for (index, (name, size)) in names.iter().zip(sizes).enumerate() {
        if name.ends_with("sharedstrings.xml") && size > 128 * MIB {
            return Err(exceeds("128 MiB of shared strings"));
        }
        let is_loaded_whole =
            ["styles.xml", "workbook.xml", "theme1.xml", ".xml.rels", "/.rels"].iter().any(|end| name.ends_with(end));
        if is_loaded_whole && !name.contains("worksheets/_rels") && size > 16 * MIB {
            return Err(exceeds(&format!("16 MiB for `{}`", excerpt(name))));
        }
        // A worksheet can have any name, so a large part is scanned whatever it is called.
        if name.ends_with(".xml") || name.ends_with(".rels") || size > 16 * MIB {
            scan(zip.by_index(index).map_err(damaged)?, name.ends_with("styles.xml"))?;
        }
    }
    Ok(())
}

fn other_format(names: &[String]) -> Option<&'static str> {
    let has = |start: &str| names.iter().any(|name| name.starts_with(start));
    Some(match () {
        () if has("xl/workbook.bin") => "an xlsb workbook",
        () if has("word/") => "a docx document",
        () if has("ppt/") => "a pptx presentation",
        () if has("_rels/.rels") => return None,
        () if has("mimetype") && has("content.xml") => "an OpenDocument file such as ods",
        () if has("index/document.iwa") || has("index.zip") => "an Apple Numbers or Pages file",
        () => "a zip archive, which must be unpacked first",
    })
}

/// Applies the limits to one XML file of the zip. Ignores syntax errors: calamine reports them if it needs the file.
fn scan(part: impl Read, is_styles: bool) -> Result<(), Error> {
    let mut reader = quick_xml::Reader::from_reader(Metered::new(part));
    let mut buffer = Vec::new();
    reader.config_mut().check_end_names = false;
    reader.config_mut().expand_empty_elements = true;
    // `cell` is the depth of the current cell or string. All of its children count towards one size limit.
    let mut depth = 0_usize;
    let mut cell = None;
    let mut strings = 0;
    let mut sheets = 0;
    let mut styles = 0;
    loop {
        buffer.clear();
        match reader.read_event_into(&mut buffer) {
            Ok(Event::Start(tag)) => {
                let name = tag.local_name().into_inner();
                depth += 1;
                if matches!(name, "c" | "si" | "definedName") {
                    cell = cell.or(Some(depth));
                }
                strings += u32::from(name == "si");
                sheets += u32::from(name == "sheet");
                styles += u32::from(is_styles && matches!(name, "xf" | "font" | "fill" | "border"));
                // calamine copies data for each style and each sheet, so their number and size must be limited too.
                match name {
                    _ if depth > MAX_DEPTH => return Err(exceeds("64 nested elements")),
                    _ if strings > 4_000_000 => return Err(exceeds("4,000,000 shared strings")),
                    _ if sheets > 1_000 => return Err(exceeds("1,000 sheets")),
                    _ if styles > 150_000 => return Err(exceeds("150,000 styles")),
                    _ if is_styles && depth > 2 && tag.len() > 1_024 => return Err(exceeds("1 KiB for a style")),
                    "Relationship" if tag.len() > 16_384 => return Err(exceeds("16 KiB for a link")),
                    _ => {}
                }
            }
            Ok(Event::End(_)) => {
                cell = cell.filter(|cell| *cell < depth);
                depth = depth.saturating_sub(1);
            }
            Ok(Event::Eof) => return Ok(()),
            Ok(_) => continue,
            Err(_) if reader.get_ref().is_exceeded() => return Err(exceeds("1 MiB for a cell or another element")),
            Err(quick_xml::Error::Io(error)) => return Err(damaged(error)),
            Err(_) => return Ok(()),
        }
        if cell.is_none() {
            reader.get_mut().reset();
        }
    }
}
