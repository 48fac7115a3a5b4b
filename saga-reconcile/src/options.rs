//! What a person can say about a statement that the file does not say. Flags and answers at a terminal both come through [`Options::set`].

use crate::error::Error;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::Serialize;

/// The mark before the fraction of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Decimal {
    /// `1,234.50`
    Point,
    /// `1.234,50`
    Comma,
}

/// The order of the numbers in a date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DateOrder {
    /// Day, month, year.
    Dmy,
    /// Month, day, year.
    Mdy,
    /// Year, month, day.
    Ymd,
}

impl DateOrder {
    pub(crate) const ALL: [DateOrder; 3] = [DateOrder::Dmy, DateOrder::Mdy, DateOrder::Ymd];

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            DateOrder::Dmy => "dmy",
            DateOrder::Mdy => "mdy",
            DateOrder::Ymd => "ymd",
        }
    }
}

/// One thing that can be said about a statement. A column is given by its name or its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Setting {
    /// The column with the effect keys.
    KeyColumn,
    /// The column with the amounts, or `none`.
    AmountColumn,
    /// The column with the amounts of refunds, where they have one of their own; or `none`.
    RefundColumn,
    /// The column with the dates, or `none`.
    DateColumn,
    /// The column with the currencies, or `none`.
    CurrencyColumn,
    /// The currency of the lines that name none.
    Currency,
    /// `point` or `comma`.
    Decimal,
    /// `dmy`, `mdy` or `ymd`.
    DateOrder,
    /// `positive` or `negative`: the sign of an effect. A refund has the other one.
    Sign,
    /// `major` or `minor`: whether 1250 means euros or cents.
    Unit,
    /// The sheet of a workbook.
    Sheet,
    /// The separator of cells: one character, or `tab`.
    Separator,
    /// The number of the line with the names of the columns; 0 if there is none.
    HeaderLine,
    /// The first day of the period, as `2026-03-01`.
    From,
    /// The last day of the period.
    To,
    /// The time zone of the days, as `Europe/Berlin`.
    TimeZone,
}

impl Setting {
    /// Its flag in `saga reconcile`.
    pub fn flag(self) -> &'static str {
        match self {
            Setting::KeyColumn => "--key-column",
            Setting::AmountColumn => "--amount-column",
            Setting::RefundColumn => "--refund-column",
            Setting::DateColumn => "--date-column",
            Setting::CurrencyColumn => "--currency-column",
            Setting::Currency => "--currency",
            Setting::Decimal => "--decimal",
            Setting::DateOrder => "--date-order",
            Setting::Sign => "--sign",
            Setting::Unit => "--unit",
            Setting::Sheet => "--sheet",
            Setting::Separator => "--separator",
            Setting::HeaderLine => "--header-line",
            Setting::From => "--from",
            Setting::To => "--to",
            Setting::TimeZone => "--time-zone",
        }
    }
}

/// How to read a statement. What is not set is detected, or asked.
#[derive(Debug, Clone, Default)]
pub struct Options {
    pub(crate) step: String,
    pub(crate) key_column: Option<String>,
    pub(crate) amount_column: Option<String>,
    pub(crate) refund_column: Option<String>,
    pub(crate) date_column: Option<String>,
    pub(crate) currency_column: Option<String>,
    pub(crate) currency: Option<String>,
    pub(crate) decimal: Option<Decimal>,
    pub(crate) date_order: Option<DateOrder>,
    pub(crate) negative: Option<bool>,
    pub(crate) minor_units: Option<bool>,
    pub(crate) sheet: Option<String>,
    pub(crate) separator: Option<u8>,
    pub(crate) header_line: Option<u64>,
    pub(crate) from: Option<Date>,
    pub(crate) to: Option<Date>,
    pub(crate) zone: Option<TimeZone>,
}

impl Options {
    /// For a statement with the effects of this step.
    pub fn new(step: impl Into<String>) -> Options {
        Options { step: step.into(), ..Options::default() }
    }

    /// Sets one thing, as a person types it.
    ///
    /// # Errors
    /// When the setting does not take this value.
    pub fn set(&mut self, setting: Setting, typed: &str) -> Result<(), Error> {
        let wrong = |takes: &str| Error::Setting(format!("`{}` takes {takes}, not `{typed}`", setting.flag()));
        let (value, word) = (typed.trim(), typed.trim().to_lowercase());
        let text = || if value.is_empty() { Err(wrong("a name")) } else { Ok(Some(value.to_owned())) };
        let day = || value.parse::<Date>().map(Some).map_err(|_| wrong("a day such as 2026-03-31"));
        let either = |no: [&str; 2], yes: [&str; 2]| match word.as_str() {
            word if no.contains(&word) || yes.contains(&word) => Ok(Some(yes.contains(&word))),
            _ => Err(wrong(&format!("`{}` or `{}`", no[0], yes[0]))),
        };
        match setting {
            Setting::KeyColumn => self.key_column = text()?,
            Setting::AmountColumn => self.amount_column = text()?,
            Setting::RefundColumn => self.refund_column = text()?,
            Setting::DateColumn => self.date_column = text()?,
            Setting::CurrencyColumn => self.currency_column = text()?,
            Setting::Sheet => self.sheet = text()?,
            Setting::Currency if value.is_empty() || !value.chars().all(char::is_alphanumeric) => {
                return Err(wrong("a code such as EUR"));
            }
            Setting::Currency => self.currency = Some(value.to_uppercase()),
            Setting::Decimal => {
                let comma = either(["point", "."], ["comma", ","])?;
                self.decimal = comma.map(|comma| if comma { Decimal::Comma } else { Decimal::Point });
            }
            Setting::DateOrder => {
                let order = DateOrder::ALL.into_iter().find(|order| order.name() == word);
                self.date_order = Some(order.ok_or_else(|| wrong("`dmy`, `mdy` or `ymd`"))?);
            }
            Setting::Sign => self.negative = either(["positive", "+"], ["negative", "-"])?,
            Setting::Unit => self.minor_units = either(["major", "whole"], ["minor", "cents"])?,
            Setting::Separator => {
                self.separator = Some(match typed.as_bytes() {
                    b"tab" | b"\\t" => b'\t',
                    [one] if !matches!(one, b'"' | b'\n' | b'\r') => *one,
                    _ => return Err(wrong("one character, or `tab`")),
                });
            }
            Setting::HeaderLine => self.header_line = Some(value.parse().map_err(|_| wrong("the number of a line"))?),
            Setting::From => self.from = day()?,
            Setting::To => self.to = day()?,
            Setting::TimeZone => {
                self.zone = Some(TimeZone::get(value).map_err(|_| wrong("a time zone such as Europe/Berlin"))?);
            }
        }
        Ok(())
    }

    pub(crate) fn zone(&self) -> TimeZone {
        self.zone.clone().unwrap_or(TimeZone::UTC)
    }
}
