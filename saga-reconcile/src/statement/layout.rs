//! The detected layout of a file.

use crate::options::{DateOrder, Decimal};
use crate::role::Role;
use serde::Serialize;

/// A description of how a file was read. Show it to the user, so that they can spot a wrong detection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Layout {
    /// The name of the file, and of the sheet if it has several.
    pub source: String,
    /// The format, such as `CSV` or `camt.053`.
    pub format: String,
    /// The built-in profile that matches the file, such as `Stripe payments`.
    pub profile: Option<String>,
    /// Every column, used or not.
    pub columns: Vec<Column>,
    /// Whether effects have negative amounts, as payouts do.
    pub negative: bool,
    /// The encoding of a text file.
    pub encoding: Option<String>,
    /// The separator of a CSV file.
    pub separator: Option<String>,
    /// The sheet of a workbook.
    pub sheet: Option<String>,
    /// The line number of the header, if there is one.
    pub header_line: Option<u64>,
    /// The column with the keys: its name, or else its number.
    pub key_column: String,
    /// The column with the amounts.
    pub amount_column: Option<String>,
    /// The column with the amounts of refunds.
    pub refund_column: Option<String>,
    /// The column with the dates.
    pub date_column: Option<String>,
    /// The column with the currencies.
    pub currency_column: Option<String>,
    /// The decimal separator, if it was set or had to be detected for an ambiguous number.
    pub decimal: Option<Decimal>,
    /// The date order, if it was set or had to be detected for an ambiguous date.
    pub date_order: Option<DateOrder>,
    /// Whether amounts are in the smallest unit of their currency.
    pub minor_units: bool,
    /// The first day of the period, such as `2026-03-01`.
    pub from: String,
    /// The last day of the period.
    pub to: String,
    /// The time zone of the period.
    pub time_zone: String,
}

/// A column of a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Column {
    /// The column's name, or else its number counted from 1.
    pub name: String,
    /// The column's role, or `None` if it is ignored.
    pub role: Option<Role>,
}
