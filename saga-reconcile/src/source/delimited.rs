//! Reads CSV files, and detects their separator.

use super::row::{MAX_COLUMNS, MAX_ROW_BYTES, Row, Visit, clean, too_wide};
use super::text::Text;
use crate::error::Error;
use crate::options::Options;
use crate::setting::Setting;
use std::cell::Cell;
use std::io::{self, Read};

/// A sentinel line that is appended to the file. If it is not parsed as its own row, a quote was left open.
const END: &str = "\n\u{1e}\n";

#[derive(Debug)]
pub(super) struct Delimited {
    pub(super) text: Text,
    pub(super) separator: u8,
}

impl Delimited {
    pub(super) fn open(text: Text, options: &Options, has_meaning: &dyn Fn(&str) -> bool) -> Result<Delimited, Error> {
        let sample = text.start()?;
        let separator = options.separator.map_or_else(|| separator(sample.as_bytes(), has_meaning), Ok)?;
        Ok(Delimited { text, separator })
    }

    pub(super) fn each(&self, visit: Visit<'_>) -> Result<(), Error> {
        let remaining = Cell::new(MAX_ROW_BYTES);
        let text = Limited { text: self.text.read()?.chain(END.as_bytes()), remaining: &remaining };
        let mut reader = reader(text, self.separator);
        let mut record = csv::StringRecord::new();
        let open_quote = |line| Error::line(line, "a quote opens here and is never closed");
        loop {
            let before = reader.position().line();
            match reader.read_record(&mut record) {
                Ok(true) if record.as_slice() == END.trim_matches('\n') => return Ok(()),
                Ok(true) if record.as_slice().ends_with(END) => return Err(open_quote(before)),
                Ok(true) => remaining.set(MAX_ROW_BYTES),
                Ok(false) => return Err(open_quote(before)),
                Err(_) if remaining.get() == 0 => {
                    let reason = "the row is longer than 1 MiB: check for a quote that is never closed";
                    return Err(Error::line(before, reason));
                }
                Err(error) => return Err(Error::file(error)),
            }
            // The reader skips empty lines, so the line number has to be derived from the end of the row.
            let line = reader.position().line() - 1 - record.as_slice().matches('\n').count() as u64;
            if record.iter().skip(MAX_COLUMNS).any(|cell| !cell.is_empty()) {
                return Err(too_wide(line));
            }
            let cells = record.iter().take(MAX_COLUMNS).map(clean).collect();
            if visit(Row { line, cells, ..Row::default() })?.is_break() {
                return Ok(());
            }
        }
    }
}

fn reader<R: Read>(text: R, separator: u8) -> csv::Reader<R> {
    csv::ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(text)
}

/// Chooses the separator that yields the most recognizable cells. Counting occurrences would not work, because decimal
/// commas are just as regular as separators.
fn separator(sample: &[u8], has_meaning: &dyn Fn(&str) -> bool) -> Result<u8, Error> {
    let declared = sample.strip_prefix(b"\"").unwrap_or(sample).strip_prefix(b"sep=");
    if let Some([separator, b'\n' | b'"', ..]) = declared {
        return Ok(*separator);
    }
    let score = |separator: u8| {
        let rows: Vec<_> = reader(sample, separator).into_byte_records().map_while(Result::ok).take(100).collect();
        let split = || rows.iter().filter(|row| row.len() > 1);
        let cells = split().flat_map(|row| row.iter().take(MAX_COLUMNS));
        let recognized = cells.filter(|cell| has_meaning(&clean(&String::from_utf8_lossy(cell)))).count();
        (recognized, split().count())
    };
    let scores = b",;\t|".map(|separator| (separator, score(separator)));
    let best = scores.iter().map(|(_, score)| *score).max().unwrap_or_default();
    let candidates: Vec<u8> =
        scores.iter().filter(|(_, score)| *score == best).map(|(separator, _)| *separator).collect();
    match candidates.as_slice() {
        [separator] => Ok(*separator),
        _ if best.1 == 0 => Ok(b','),
        several => {
            let choices = several.iter().map(|separator| (separator_name(*separator), ""));
            Err(Error::ask(Setting::Separator, "the cell separator is ambiguous", choices))
        }
    }
}

pub(super) fn separator_name(separator: u8) -> String {
    if separator == b'\t' { "tab".to_owned() } else { char::from(separator).to_string() }
}

/// A reader that fails after `remaining` bytes, so that an unclosed quote cannot pull the whole file into memory.
struct Limited<'a, R> {
    text: R,
    remaining: &'a Cell<usize>,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.remaining.get() == 0 {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let read = self.text.read(buffer)?;
        self.remaining.set(self.remaining.get().saturating_sub(read));
        Ok(read)
    }
}
