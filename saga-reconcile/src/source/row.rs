//! A format-independent row, and the normalization of its cells.

use crate::error::{Error, excerpt};
use std::ops::ControlFlow;

/// The maximum size of a row, a line or an XML element.
pub(super) const MAX_ROW_BYTES: usize = 1 << 20;

/// The maximum number of columns. Empty cells beyond it are dropped.
pub(super) const MAX_COLUMNS: usize = 1_000;

pub(super) fn too_wide(line: u64) -> Error {
    Error::line(line, "the row exceeds the limit of 1,000 columns: export fewer columns")
}

/// A callback that receives each row, and returns whether to continue.
pub(crate) type Visit<'a> = &'a mut dyn FnMut(Row) -> Result<ControlFlow<()>, Error>;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Row {
    /// The line on which the row starts, counted from 1.
    pub(crate) line: u64,
    pub(crate) cells: Vec<String>,
    /// The columns that hold a numeric spreadsheet cell. These always use a decimal point.
    pub(crate) numbers: Vec<usize>,
    pub(crate) entry: Option<CamtEntry>,
}

/// The booked camt entry that a row belongs to. An itemized batch has one row for each transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CamtEntry {
    /// The position among the entries of its file.
    pub(crate) number: i64,
    pub(crate) account: String,
    pub(crate) currency: String,
    /// The booking day.
    pub(crate) day: Option<String>,
    pub(crate) value_day: Option<String>,
    /// The signed amount of this row, in billionths.
    pub(crate) row_amount: i128,
    /// The end-to-end ID and the remittance text of this row.
    pub(crate) payer_text: String,
    /// The `AcctSvcrRef` of this row's transaction.
    pub(crate) transaction_reference: Option<String>,
    /// The bank's reference, `AcctSvcrRef`.
    pub(crate) reference: Option<String>,
    /// The bank's references in the text of this row. Another report of the entry may omit them.
    pub(crate) bank_ids: Vec<String>,
    /// Whether it is a batch whose transactions are not listed.
    pub(crate) is_batch_total: bool,
    /// The number of transactions that it declares, if there are several.
    pub(crate) batch_size: Option<u64>,
}

impl Row {
    pub(crate) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    pub(crate) fn filled(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(String::as_str).filter(|cell| !cell.is_empty())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.filled().next().is_none()
    }

    pub(crate) fn excerpt(&self) -> String {
        excerpt(&self.filled().collect::<Vec<_>>().join(" | "))
    }
}

/// Removes invisible characters from a cell, and converts full-width characters and special spaces to ASCII.
pub(super) fn clean(cell: &str) -> String {
    let convert = |character: char| match character {
        '\0' | '\u{1a}' | '\u{feff}' | '\u{200b}' | '\u{200e}' | '\u{200f}' => None,
        '\u{a0}' | '\u{2009}' | '\u{202f}' | '\u{3000}' => Some(' '),
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(character) - 0xfee0),
        _ => Some(character),
    };
    let text: String = cell.chars().filter_map(convert).collect();
    let text = text.trim();
    // Strip quotes that a leading space hid from the CSV reader, and the `="007"` form that stops a spreadsheet from
    // converting a cell.
    let quoted = text.strip_prefix('=').unwrap_or(text).strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    quoted.unwrap_or(text).trim().to_owned()
}
