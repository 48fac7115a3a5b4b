//! Recognizes the footer records of a table, such as `TRL,2,75.00`. Their cells do not follow the table's columns.

use super::names::{self, Name};
use super::text::{is_listed, normalize};
use super::{date, key};
use crate::source::Row;

/// First cells that mark a footer in any table.
const LABELS: &str = "trailer|footer|trl|trlr|eof|end of file|end of report|end of statement|record count|row count|\
                      number of records|number of transactions";

/// The types of the records around a section, a report or a file. They count only if the first column holds record
/// types or dates, or the table has no bookings, because they could also be a row number or a country.
const RECORD_TYPES: &str = "sf|sc|sh|rf|rc|rh|ff|fh|t|tr|tl|f|ft|z|end|9|99";

/// The names of a first column that holds record types.
const COLUMN_NAMES: &str = "ch|h|hdr|header|record|record type|row type|satzart";

#[derive(Debug)]
pub(super) struct Footers {
    width: usize,
    has_record_types: bool,
    /// The first cell of the first booking.
    booking_type: Option<String>,
}

impl Footers {
    pub(super) fn of(header: &Row, sample: &[Row], step: &str) -> Footers {
        let below = || sample.iter().filter(|row| row.line > header.line);
        let first = if header.cells.is_empty() { below().next().unwrap_or(header) } else { header };
        let width = first.cells.len();
        let mut types = below().filter(|row| looks_like_booking(row, width, step)).map(|row| row.cell(0));
        let booking_type = types.next().map(str::to_owned);
        let is_constant = booking_type.as_ref().is_some_and(|first| types.all(|other| other == first));
        let is_date = |name: &str| names::kind(name) == Some(Name::Date);
        let is_undated = |column| !below().any(|row| date::fits_date_column(row.cell(column)));
        let is_empty =
            booking_type.is_none() && header.cells.iter().position(|name| is_date(name)).is_some_and(is_undated);
        let has_record_types =
            is_constant || is_empty || is_date(header.cell(0)) || is_listed(COLUMN_NAMES, &normalize(header.cell(0)));
        Footers { width, has_record_types, booking_type }
    }

    pub(super) fn contains(&self, row: &Row, step: &str) -> bool {
        let first = normalize(row.cell(0));
        let has_footer_type = self.has_record_types && is_listed(RECORD_TYPES, &first);
        let is_marked_as_footer = has_footer_type || is_listed(LABELS, &first);
        is_marked_as_footer
            && self.booking_type.as_deref() != Some(row.cell(0))
            && !looks_like_booking(row, self.width, step)
    }
}

/// Whether the row has an effect key, or has a date and as many cells as the table.
fn looks_like_booking(row: &Row, width: usize, step: &str) -> bool {
    let is_full_dated_row = row.cells.len() == width && has_date(row);
    is_full_dated_row || !key::in_row(row, step).is_empty()
}

/// Short numbers do not count, although they could be the dates of a spreadsheet.
pub(super) fn has_date(row: &Row) -> bool {
    let is_long_numeric_date = |cell: &str| cell.len() >= 8 && date::fits_date_column(cell);
    row.filled().any(|cell| date::is_date(cell) || is_long_numeric_date(cell))
}
