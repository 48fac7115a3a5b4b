//! The arguments of `saga reconcile`.

use super::ReasonArg;
use clap::Args;
use clap::builder::NonEmptyStringValueParser as NonEmpty;
use saga_reconcile::{Error, Options, Setting};
use std::path::PathBuf;

const FORMAT_HEADING: &str = "Statement format (detected or prompted for if not given)";

#[derive(Debug, Args)]
pub(crate) struct Reconcile {
    /// The statement: CSV, xlsx, camt, MT940 or OFX. Several files are read as one
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// The step whose effects the statement lists
    #[arg(long, value_parser = NonEmpty::new())]
    pub(crate) step: String,
    /// Only the effects of this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// The first day whose effects must be in the statement, for example 2026-03-01; defaults to the statement's
    /// earliest date
    #[arg(long, value_name = "DAY")]
    from: Option<String>,
    /// The last day whose effects must be in the statement; defaults to the statement's latest date
    #[arg(long, value_name = "DAY")]
    to: Option<String>,
    /// The time zone of `--from` and `--to`, for example Europe/Berlin; defaults to UTC
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// How to match lines that have no effect key: `run-key` (the default), `label:NAME`, `output` or `output:FIELD`
    #[arg(long = "match", value_name = "WHAT")]
    match_by: Option<String>,
    /// The number of days that the remote service may take to book an effect or an undo; defaults to 7
    #[arg(long, value_name = "DAYS")]
    booked_within: Option<String>,
    /// How to treat lines that refer to no effect: `report` (the default), or `ignore` if the account has unrelated
    /// transactions
    #[arg(long, value_name = "ACTION")]
    other_lines: Option<String>,
    /// Also lists the lines that agree
    #[arg(long)]
    pub(crate) matched: bool,
    /// Opens a review for each effect that the statement contradicts. Needs `--reason`
    #[arg(long)]
    pub(crate) open_reviews: bool,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
    /// The maximum number of findings of each kind in text output. JSON includes all of them
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) limit: u32,
    /// Reads settings from a file written by `--save-profile`. Flags override them
    #[arg(long, value_name = "FILE", help_heading = FORMAT_HEADING)]
    profile: Option<PathBuf>,
    /// Saves the flags and prompt answers of this invocation, except the period, to a file
    #[arg(long, value_name = "FILE", help_heading = FORMAT_HEADING)]
    pub(crate) save_profile: Option<PathBuf>,
    /// Requires a built-in profile (`stripe`, `paypal`, `adyen` or `wise`), or disables them with `none`
    #[arg(long, value_name = "NAME", help_heading = FORMAT_HEADING)]
    provider: Option<String>,
    /// The column with the effect keys or other references, by name or by 1-based number
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    key_column: Option<String>,
    /// The column with the amounts; `none` compares keys only
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    amount_column: Option<String>,
    /// The column with the refund amounts, if they are in a separate column
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    refund_column: Option<String>,
    /// The column with the dates, or `none`
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    date_column: Option<String>,
    /// The column with the currencies, or `none`
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    currency_column: Option<String>,
    /// The column with the direction (debit or credit), or `none`
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    direction_column: Option<String>,
    /// The column with the status (booked, failed or pending), or `none`
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    status_column: Option<String>,
    /// The column with the type (payment, refund, fee or payout), or `none`
    #[arg(long, value_name = "COLUMN", help_heading = FORMAT_HEADING)]
    type_column: Option<String>,
    /// Assigns a role to a column: ignore, key, amount, refund, fee, currency, original-amount, original-currency,
    /// direction, status, type, date, time or time-zone
    #[arg(long, value_name = "COLUMN=ROLE", help_heading = FORMAT_HEADING)]
    column: Vec<String>,
    /// Maps a status, type or direction to its meaning: booked, failed, pending, refunded, refund, refund-returned,
    /// fee, payout, internal, credit or debit
    #[arg(long, value_name = "VALUE=MEANING", help_heading = FORMAT_HEADING)]
    meaning: Vec<String>,
    /// How to read a refund that has the same sign as an effect: as a returned refund (`signed`) or as an ordinary
    /// refund (`unsigned`)
    #[arg(long, value_name = "FORM", help_heading = FORMAT_HEADING)]
    refund_amounts: Option<String>,
    /// The time zone of timestamps in the file that have none, for example America/Chicago or +02:00
    #[arg(long, value_name = "ZONE", help_heading = FORMAT_HEADING, allow_hyphen_values = true)]
    date_zone: Option<String>,
    /// The currency of the statement, for example EUR. Effects in a currency that appears on no line are not reported
    /// as missing
    #[arg(long, value_name = "CODE", help_heading = FORMAT_HEADING)]
    currency: Option<String>,
    /// The decimal mark: `point` or `comma`
    #[arg(long, value_name = "MARK", help_heading = FORMAT_HEADING)]
    decimal: Option<String>,
    /// The field order of dates such as 03/04/2026: `dmy`, `mdy` or `ymd`
    #[arg(long, value_name = "ORDER", help_heading = FORMAT_HEADING)]
    date_order: Option<String>,
    /// The sign of an effect's amount: `positive`, or `negative` as for payouts. Refunds have the opposite sign
    #[arg(long, help_heading = FORMAT_HEADING)]
    sign: Option<String>,
    /// The unit of the amounts: `major`, such as euros, or `minor`, such as cents
    #[arg(long, help_heading = FORMAT_HEADING)]
    unit: Option<String>,
    /// The sheet of an xlsx workbook, or `all`; defaults to every sheet with effect keys
    #[arg(long, value_name = "NAME", help_heading = FORMAT_HEADING)]
    sheet: Option<String>,
    /// The field separator: one character, or `tab`
    #[arg(long, value_name = "CHARACTER", help_heading = FORMAT_HEADING)]
    separator: Option<String>,
    /// The line number of the header row, or 0 if there is none
    #[arg(long, value_name = "LINE", help_heading = FORMAT_HEADING)]
    header_line: Option<String>,
}

impl Reconcile {
    pub(crate) fn options(&self) -> Result<Options, Error> {
        let mut options = Options::new(&self.step);
        self.profile.iter().try_for_each(|path| options.load_profile(path))?;
        for (setting, value) in [
            (Setting::From, &self.from),
            (Setting::To, &self.to),
            (Setting::TimeZone, &self.time_zone),
            (Setting::KeyColumn, &self.key_column),
            (Setting::AmountColumn, &self.amount_column),
            (Setting::RefundColumn, &self.refund_column),
            (Setting::DateColumn, &self.date_column),
            (Setting::CurrencyColumn, &self.currency_column),
            (Setting::Match, &self.match_by),
            (Setting::BookedWithin, &self.booked_within),
            (Setting::OtherLines, &self.other_lines),
            (Setting::Provider, &self.provider),
            (Setting::DirectionColumn, &self.direction_column),
            (Setting::StatusColumn, &self.status_column),
            (Setting::TypeColumn, &self.type_column),
            (Setting::RefundAmounts, &self.refund_amounts),
            (Setting::DateZone, &self.date_zone),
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
        self.column.iter().try_for_each(|value| options.set(Setting::Column, value))?;
        self.meaning.iter().try_for_each(|value| options.set(Setting::Meaning, value))?;
        Ok(options)
    }
}
