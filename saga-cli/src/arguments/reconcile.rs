//! The arguments of `saga reconcile`.

use super::Why;
use clap::Args;
use clap::builder::NonEmptyStringValueParser as Filled;
use saga_reconcile::{Error, Options, Setting};
use std::path::PathBuf;

const READING: &str = "Reading the statement (detected or asked where not given)";

#[derive(Debug, Args)]
pub(crate) struct Reconcile {
    /// The statement: a CSV or xlsx file
    pub(crate) file: PathBuf,
    /// The step whose effects the statement lists
    #[arg(long, value_parser = Filled::new())]
    pub(crate) step: String,
    /// Only the effects of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// The first day whose effects must be in the statement, for example 2026-03-01; the default is its earliest date
    #[arg(long, value_name = "DAY")]
    from: Option<String>,
    /// The last such day; the default is the statement's latest date
    #[arg(long, value_name = "DAY")]
    to: Option<String>,
    /// The time zone of these days, for example Europe/Berlin; the default is UTC
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Opens a review for each effect that the statement contradicts. Needs `--reason`
    #[arg(long)]
    pub(crate) open_reviews: bool,
    #[command(flatten)]
    pub(crate) reason: Why,
    /// The largest number of findings of each kind in the text. JSON has all of them
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) limit: u32,
    /// The column with the effect keys: its name, or its number from 1
    #[arg(long, value_name = "COLUMN", help_heading = READING)]
    key_column: Option<String>,
    /// The column with the amounts; `none` compares keys only
    #[arg(long, value_name = "COLUMN", help_heading = READING)]
    amount_column: Option<String>,
    /// The column with the amounts of refunds, if they have their own
    #[arg(long, value_name = "COLUMN", help_heading = READING)]
    refund_column: Option<String>,
    /// The column with the dates, or `none`
    #[arg(long, value_name = "COLUMN", help_heading = READING)]
    date_column: Option<String>,
    /// The column with the currencies, or `none`
    #[arg(long, value_name = "COLUMN", help_heading = READING)]
    currency_column: Option<String>,
    /// The currency of lines that name none, for example EUR
    #[arg(long, value_name = "CODE", help_heading = READING)]
    currency: Option<String>,
    /// The decimal mark: `point` or `comma`
    #[arg(long, value_name = "MARK", help_heading = READING)]
    decimal: Option<String>,
    /// The order in dates such as 03/04/2026: `dmy`, `mdy` or `ymd`
    #[arg(long, value_name = "ORDER", help_heading = READING)]
    date_order: Option<String>,
    /// The sign of an effect: `positive`, or `negative` as for payouts. A refund has the other one
    #[arg(long, help_heading = READING)]
    sign: Option<String>,
    /// The unit of the amounts: `major`, such as euros, or `minor`, such as cents
    #[arg(long, help_heading = READING)]
    unit: Option<String>,
    /// The sheet of an xlsx workbook
    #[arg(long, value_name = "NAME", help_heading = READING)]
    sheet: Option<String>,
    /// The character between cells, or `tab`
    #[arg(long, value_name = "CHARACTER", help_heading = READING)]
    separator: Option<String>,
    /// The line with the names of the columns; 0 if there is none
    #[arg(long, value_name = "LINE", help_heading = READING)]
    header_line: Option<String>,
}

impl Reconcile {
    pub(crate) fn options(&self) -> Result<Options, Error> {
        let mut options = Options::new(&self.step);
        for (setting, value) in [
            (Setting::From, &self.from),
            (Setting::To, &self.to),
            (Setting::TimeZone, &self.time_zone),
            (Setting::KeyColumn, &self.key_column),
            (Setting::AmountColumn, &self.amount_column),
            (Setting::RefundColumn, &self.refund_column),
            (Setting::DateColumn, &self.date_column),
            (Setting::CurrencyColumn, &self.currency_column),
            (Setting::Currency, &self.currency),
            (Setting::Decimal, &self.decimal),
            (Setting::DateOrder, &self.date_order),
            (Setting::Sign, &self.sign),
            (Setting::Unit, &self.unit),
            (Setting::Sheet, &self.sheet),
            (Setting::Separator, &self.separator),
            (Setting::HeaderLine, &self.header_line),
        ] {
            value.iter().try_for_each(|value| options.set(setting, value))?;
        }
        Ok(options)
    }
}
