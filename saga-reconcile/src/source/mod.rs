//! Reads a statement file as rows of cells. Detects the format from the content, and does not interpret the cells.

mod booking;
mod camt;
mod delimited;
mod detect;
mod markup;
mod mt940;
mod ofx;
mod package;
mod row;
#[cfg(test)]
mod tests;
mod text;
mod workbook;

pub(crate) use booking::Period;
pub(crate) use row::{CamtEntry, Row, Visit};

use crate::error::Error;
use crate::options::Options;
use booking::Stop;
use delimited::Delimited;
use detect::BankFormat;
use std::fs::File;
use std::io::Read;
use std::ops::ControlFlow;
use std::path::Path;
use text::Text;
use workbook::Workbook;

const MAX_SAMPLE_BYTES: usize = 32 << 20;

/// A file whose rows can be read any number of times.
#[derive(Debug)]
pub(crate) struct Source(Reader);

#[derive(Debug)]
enum Reader {
    Delimited(Delimited),
    Workbook(Workbook),
    Bank(Text, BankFormat),
}

impl Source {
    /// Returns one source for each non-empty worksheet of a workbook, and one for any other file.
    ///
    /// `has_meaning` tests whether a cell is a known column name or value. It is used to detect the separator.
    pub(crate) fn open(
        path: &Path,
        options: &Options,
        has_meaning: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<Source>, Error> {
        if !path.metadata().map_err(Error::file)?.is_file() {
            return Err(Error::file("expected a regular file: the statement is read more than once, so save it first"));
        }
        let mut start = Vec::new();
        File::open(path).and_then(|file| file.take(1_024).read_to_end(&mut start)).map_err(Error::file)?;
        if start.starts_with(b"PK\x03\x04") {
            return Ok(Workbook::open(path, options)?.into_iter().map(Reader::Workbook).map(Source).collect());
        }
        detect::reject_binary(&start)?;
        let text = Text::open(path, &start)?;
        let reader = match detect::bank_format(&text.start()?)? {
            _ if options.sheet.is_some() => {
                return Err(Error::Setting("`--sheet` applies only to xlsx, but this is a text file".to_owned()));
            }
            Some(format) if options.separator.is_some() => {
                let format = format.name();
                return Err(Error::Setting(format!("`--separator` applies only to CSV, but this is {format}")));
            }
            Some(format) => Reader::Bank(text, format),
            None => Reader::Delimited(Delimited::open(text, options, has_meaning)?),
        };
        Ok(vec![Source(reader)])
    }

    /// Visits the non-empty rows, and returns the period that the file declares.
    ///
    /// A camt or MT940 file is checked against its balances while it is read, so an error can follow the last row.
    pub(crate) fn each(&self, visit: Visit<'_>) -> Result<Period, Error> {
        let visit = &mut |row: Row| if row.is_empty() { Ok(ControlFlow::Continue(())) } else { visit(row) };
        let mut period = Period::default();
        match &self.0 {
            Reader::Delimited(file) => file.each(visit)?,
            Reader::Workbook(file) => file.each(visit)?,
            Reader::Bank(text, format) => {
                let read = booking::emit(booking::header(), visit).and_then(|()| match format {
                    BankFormat::Camt(_) => camt::read(text.read()?, visit, &mut period),
                    BankFormat::Mt940 => mt940::read(text.read()?, visit, &mut period),
                    BankFormat::Ofx => ofx::read(text.read()?, visit, &mut period),
                });
                if let Err(Stop::Failed(error)) = read {
                    return Err(error);
                }
            }
        }
        Ok(period)
    }

    /// Returns the first `limit` rows, or fewer if they take more than 32 MiB.
    pub(crate) fn first(&self, limit: usize) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        let mut size = 0;
        self.each(&mut |row| {
            size += row.cells.iter().map(|cell| size_of::<String>() + cell.len()).sum::<usize>();
            rows.push(row);
            let is_full = rows.len() >= limit || size >= MAX_SAMPLE_BYTES;
            Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        Ok(rows)
    }

    /// Returns the name of the format, such as `CSV` or `camt.053`.
    pub(crate) fn format(&self) -> &'static str {
        match &self.0 {
            Reader::Delimited(_) => "CSV",
            Reader::Workbook(_) => "xlsx",
            Reader::Bank(_, format) => format.name(),
        }
    }

    /// Returns the encoding of a text file.
    pub(crate) fn encoding(&self) -> Option<String> {
        match &self.0 {
            Reader::Delimited(Delimited { text, .. }) | Reader::Bank(text, _) => Some(text.encoding.name().to_owned()),
            Reader::Workbook(_) => None,
        }
    }

    /// Returns the separator of a CSV file.
    pub(crate) fn separator(&self) -> Option<String> {
        if let Reader::Delimited(file) = &self.0 { Some(delimited::separator_name(file.separator)) } else { None }
    }

    pub(crate) fn sheet(&self) -> Option<String> {
        if let Reader::Workbook(file) = &self.0 { Some(file.sheet.clone()) } else { None }
    }

    pub(crate) fn is_delimited(&self) -> bool {
        matches!(self.0, Reader::Delimited(_))
    }

    pub(crate) fn is_camt(&self) -> bool {
        matches!(self.0, Reader::Bank(_, BankFormat::Camt(_)))
    }

    /// Whether the rows have the fixed columns of a bank format.
    pub(crate) fn is_bank_format(&self) -> bool {
        matches!(self.0, Reader::Bank(..))
    }
}
