//! Decides the format of a file by its first bytes, not by its name.

use super::delimited::Delimited;
use super::row::{Row, Visit};
use super::workbook::Workbook;
use crate::error::Error;
use crate::options::Options;
use std::fs::File;
use std::io::Read;
use std::ops::ControlFlow;
use std::path::Path;

/// A file whose rows can be read any number of times.
#[derive(Debug)]
pub(super) enum Source {
    Delimited(Delimited),
    Workbook(Workbook),
}

impl Source {
    pub(super) fn open(path: &Path, options: &Options) -> Result<Source, Error> {
        if !path.metadata().map_err(Error::file)?.is_file() {
            return Err(Error::file("this is no regular file; a statement is read more than once, so save it first"));
        }
        let mut start = Vec::new();
        File::open(path).and_then(|file| file.take(1_024).read_to_end(&mut start)).map_err(Error::file)?;
        let other = |format: &str| Err(Error::File(format!("this is {format}: export the statement as CSV or xlsx")));
        match start.as_slice() {
            [b'P', b'K', 3, 4, ..] => Ok(Source::Workbook(Workbook::open(path, options)?)),
            [0xd0, 0xcf, 0x11, 0xe0, ..] => other("an xls workbook, or one with a password"),
            [b'%', b'P', b'D', b'F', ..] => other("a PDF"),
            [0x1f, 0x8b, ..] => other("a gzip archive"),
            [b'<', b'?' | b'!', ..] => other("XML or HTML"),
            _ if options.sheet.is_some() => Err(Error::Setting("`--sheet` is for xlsx, and this is text".to_owned())),
            _ => Ok(Source::Delimited(Delimited::open(path, &start, options)?)),
        }
    }

    /// Visits the rows that are not empty.
    pub(super) fn each(&self, visit: Visit<'_>) -> Result<(), Error> {
        let visit = &mut |row: Row| if row.is_empty() { Ok(ControlFlow::Continue(())) } else { visit(row) };
        match self {
            Source::Delimited(file) => file.each(visit),
            Source::Workbook(file) => file.each(visit),
        }
    }

    pub(super) fn first(&self, most: usize) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        self.each(&mut |row| {
            rows.push(row);
            Ok(if rows.len() < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        Ok(rows)
    }
}
