//! Opens the files of a statement, and chooses the sheets of a workbook.

use super::{currency, date, header, key, names};
use crate::error::Error;
use crate::options::Options;
use crate::setting::Setting;
use crate::source::{Row, Source};
use std::ops::ControlFlow;
use std::path::Path;

/// A file or a sheet.
pub(super) struct Part {
    pub(super) name: String,
    pub(super) source: Source,
    /// False for a sheet without effect keys in a workbook where another sheet has some.
    pub(super) is_read: bool,
}

fn has_meaning(cell: &str) -> bool {
    let is_key = || {
        let found = key::in_row(&Row { cells: vec![cell.to_owned()], ..Row::default() }, "");
        found.first().is_some_and(|found| cell.len() <= found.key.text().len() + ":undo".len())
    };
    names::kind(cell).is_some()
        || currency::is_code_or_symbol(cell)
        || header::is_amount(cell)
        || date::is_date(cell)
        || is_key()
}

fn has_key(source: &Source, step: &str) -> Result<bool, Error> {
    let mut found = false;
    source.each(&mut |row| {
        found = !key::in_row(&row, step).is_empty();
        Ok(if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    Ok(found)
}

/// Opens a file, and returns its sheets. `name` is how messages refer to it.
pub(super) fn open(path: &Path, name: &str, options: &Options) -> Result<Vec<Part>, Error> {
    let reads_all = options.sheet.as_deref() == Some("all");
    let sheet = if reads_all { None } else { options.sheet.clone() };
    let sources = Source::open(path, &Options { sheet, ..options.clone() }, &has_meaning)?;
    let has_several = sources.len() > 1;
    let mut parts = Vec::new();
    for source in sources {
        let name = match source.sheet() {
            Some(sheet) if has_several => format!("{name}, sheet {sheet}"),
            _ => name.to_owned(),
        };
        let is_read = !has_several || reads_all || has_key(&source, &options.step)?;
        parts.push(Part { name, source, is_read });
    }
    if has_several && !parts.iter().any(|part| part.is_read) {
        let sheets = parts.iter().filter_map(|part| Some((part.source.sheet()?, "")));
        let choices = sheets.chain([("all".to_owned(), "read all of them as one statement")]);
        return Err(Error::ask(Setting::Sheet, "several sheets could be the statement", choices));
    }
    Ok(parts)
}
