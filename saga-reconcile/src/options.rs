//! What a person can say about a statement that the file does not say. Flags and answers at a terminal both come through [`Options::set`].

use crate::error::Error;
use crate::setting::Setting;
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
