//! Streams the rows of an xlsx workbook, converting numbers and dates to text.

use super::row::{MAX_COLUMNS, MAX_ROW_BYTES, Row, Visit, clean, too_wide};
use crate::error::Error;
use crate::options::Options;
use calamine::{DataRef, Reader, SheetType, Xlsx, XlsxError};
use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

#[derive(Debug)]
pub(super) struct Workbook {
    path: PathBuf,
    pub(super) sheet: String,
}

fn damaged(error: XlsxError) -> Error {
    Error::File(format!("this cannot be read as an xlsx workbook ({error}): save it as xlsx or CSV"))
}

fn open_xlsx(path: &Path) -> Result<Xlsx<BufReader<File>>, Error> {
    calamine::open_workbook(path).map_err(damaged)
}

impl Workbook {
    pub(super) fn open(path: &Path, options: &Options) -> Result<Vec<Workbook>, Error> {
        super::package::check(path)?;
        let mut book = open_xlsx(path)?;
        let sheets = book.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
        let names: Vec<String> = sheets.map(|sheet| sheet.name.clone()).collect();
        let workbook_for = |sheet: &String| Workbook { path: path.to_owned(), sheet: sheet.clone() };
        if let Some(wanted) = &options.sheet {
            let sheet = names.iter().find(|name| name.trim().to_lowercase() == wanted.to_lowercase());
            let missing = || Error::Setting(format!("there is no sheet `{wanted}`; there are: {}", names.join(", ")));
            return sheet.map(|sheet| vec![workbook_for(sheet)]).ok_or_else(missing);
        }
        let mut filled = Vec::new();
        for name in &names {
            let mut cells = book.worksheet_cells_reader(name).map_err(damaged)?;
            while let Some(cell) = cells.next_cell().map_err(damaged)? {
                if !text(cell.get_value()).is_empty() {
                    filled.push(workbook_for(name));
                    break;
                }
            }
        }
        if filled.is_empty() { Err(Error::file("the workbook is empty")) } else { Ok(filled) }
    }

    pub(super) fn each(&self, visit: Visit<'_>) -> Result<(), Error> {
        let mut book = open_xlsx(&self.path)?;
        let mut cells = book.worksheet_cells_reader(&self.sheet).map_err(damaged)?;
        let mut row = Row::default();
        let mut size = 0;
        while let Some(cell) = cells.next_cell().map_err(damaged)? {
            let (row_index, column_index) = cell.get_position();
            let line = u64::from(row_index) + 1;
            let column = column_index as usize;
            if line < row.line {
                return Err(Error::line(line, "the sheet is damaged here: save it again"));
            }
            if line != row.line {
                size = 0;
                if visit(std::mem::replace(&mut row, Row { line, ..Row::default() }))?.is_break() {
                    return Ok(());
                }
            }
            let text = text(cell.get_value());
            if column >= MAX_COLUMNS {
                if text.is_empty() {
                    continue;
                }
                return Err(too_wide(line));
            }
            // Limit the row's expanded size: even in a small file, every cell can refer to one long shared string.
            size += text.len() + 1;
            if size > MAX_ROW_BYTES {
                return Err(Error::line(line, "the row exceeds the limit of 1 MiB"));
            }
            if matches!(cell.get_value(), DataRef::Float(_) | DataRef::Int(_)) {
                row.numbers.push(column);
            }
            row.cells.resize(row.cells.len().max(column + 1), String::new());
            row.cells[column] = text;
        }
        visit(row).map(drop)
    }
}

fn text(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Int(number) => number.to_string(),
        // Round to the 15 digits that a spreadsheet shows, to drop floating-point noise as in 0.1 + 0.2.
        DataRef::Float(number) => format!("{number:.14e}").parse::<f64>().unwrap_or(*number).to_string(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => clean(text),
        DataRef::SharedString(text) => clean(text),
        DataRef::Bool(flag) => flag.to_string(),
        DataRef::DateTime(time) => match time.to_ymd_hms_milli() {
            (year, month, day, 0, 0, 0, _) => format!("{year:04}-{month:02}-{day:02}"),
            (year, month, day, hour, minute, second, _) => {
                format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
            }
        },
        DataRef::Error(error) => error.to_string(),
        DataRef::Empty => String::new(),
    }
}
