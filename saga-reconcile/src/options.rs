//! The user's settings for reading a statement. Flags and interactive answers both go through [`Options::set`].

use crate::error::Error;
use crate::meaning::{self, Meaning};
use crate::role::Role;
use crate::setting::Setting;
use jiff::civil::Date;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use serde::Serialize;

/// The decimal separator.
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

    /// Returns the name that `--date-order` accepts, such as `dmy`.
    pub fn name(self) -> &'static str {
        match self {
            DateOrder::Dmy => "dmy",
            DateOrder::Mdy => "mdy",
            DateOrder::Ymd => "ymd",
        }
    }
}

/// How to match a statement line to an effect when the line has no effect key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Match {
    #[default]
    RunKey,
    Label(String),
    /// The path of a field in the output of the step; empty for the whole output.
    Output(Vec<String>),
}

/// Settings for reading a statement. Anything that is not set is detected, or returned as a
/// [`Question`](crate::Question).
#[derive(Debug, Clone, Default)]
pub struct Options {
    pub(crate) step: String,
    /// Every setting as it was entered, so that it can be saved to a profile.
    pub(crate) given: Vec<(Setting, String)>,
    /// The columns that the user has assigned, by name or number. A column without a role is ignored.
    pub(crate) columns: Vec<(Option<Role>, String)>,
    pub(crate) meanings: Vec<(String, Meaning)>,
    pub(crate) signed_refunds: Option<bool>,
    pub(crate) date_zone: Option<TimeZone>,
    pub(crate) match_by: Option<Match>,
    pub(crate) booked_within: Option<u16>,
    pub(crate) ignores_other_lines: bool,
    pub(crate) provider: Option<String>,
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
    /// Creates default options for comparing a statement with the effects of `step`.
    pub fn new(step: impl Into<String>) -> Options {
        Options { step: step.into(), ..Options::default() }
    }

    /// Parses and applies the value of one setting.
    ///
    /// # Errors
    /// Returns an error if the value is invalid for the setting.
    pub fn set(&mut self, setting: Setting, input: &str) -> Result<(), Error> {
        let invalid =
            |expected: &str| Error::Setting(format!("`{}` expects {expected}, found `{input}`", setting.flag()));
        let value = input.trim();
        let word = value.to_lowercase();
        let text = || if value.is_empty() { Err(invalid("a name")) } else { Ok(value) };
        let day = || value.parse::<Date>().map(Some).map_err(|_| invalid("a date such as 2026-03-31"));
        // Parses a choice between two alternatives, each with two spellings. Returns whether it is the second one.
        let either = |no: [&str; 2], yes: [&str; 2]| match word.as_str() {
            word if no.contains(&word) || yes.contains(&word) => Ok(yes.contains(&word)),
            _ => Err(invalid(&format!("`{}` or `{}`", no[0], yes[0]))),
        };
        let pair = |expected: &str| {
            value.rsplit_once('=').map(|(name, value)| (name.trim(), value.trim())).ok_or_else(|| invalid(expected))
        };
        match setting {
            Setting::KeyColumn => self.assign(Role::Key, text()?),
            Setting::AmountColumn => self.assign(Role::Amount, text()?),
            Setting::RefundColumn => self.assign(Role::Refund, text()?),
            Setting::DateColumn => self.assign(Role::Date, text()?),
            Setting::CurrencyColumn => self.assign(Role::Currency, text()?),
            Setting::DirectionColumn => self.assign(Role::Direction, text()?),
            Setting::StatusColumn => self.assign(Role::Status, text()?),
            Setting::TypeColumn => self.assign(Role::Type, text()?),
            Setting::Column => {
                let expected = format!("NAME=ROLE, where ROLE is ignore, {}", Role::ALL.map(Role::name).join(", "));
                let (name, role_name) = pair(expected.as_str())?;
                match Role::ALL.into_iter().find(|role| role.name().eq_ignore_ascii_case(role_name)) {
                    Some(Role::Status) => self.columns.push((Some(Role::Status), name.to_owned())),
                    Some(role) => self.assign(role, name),
                    None if role_name.eq_ignore_ascii_case("ignore") => self.columns.push((None, name.to_owned())),
                    None => return Err(invalid(&expected)),
                }
            }
            Setting::Meaning => {
                let expected =
                    format!("VALUE=MEANING, where MEANING is {}", meaning::NAMED.map(|(name, _)| name).join(", "));
                let (cell, meaning_name) = pair(expected.as_str())?;
                let named = meaning::NAMED.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(meaning_name));
                let (_, meaning) = named.ok_or_else(|| invalid(&expected))?;
                self.meanings.push((cell.to_lowercase(), meaning));
            }
            Setting::RefundAmounts => self.signed_refunds = Some(either(["unsigned", "absolute"], ["signed", "net"])?),
            Setting::DateZone => {
                let zone = DateTimeParser::new().parse_time_zone(value);
                self.date_zone = Some(zone.map_err(|_| invalid("a time zone such as America/Chicago or +02:00"))?);
            }
            Setting::Match => {
                self.match_by = Some(match value.split_once(':') {
                    None if word == "run-key" => Match::RunKey,
                    None if word == "output" => Match::Output(Vec::new()),
                    Some(("label", name)) if !name.is_empty() => Match::Label(name.to_owned()),
                    Some(("output", path)) if !path.is_empty() => {
                        Match::Output(path.split('.').map(str::to_owned).collect())
                    }
                    _ => return Err(invalid("`run-key`, `label:NAME`, `output` or `output:FIELD`")),
                });
            }
            Setting::BookedWithin => self.booked_within = Some(value.parse().map_err(|_| invalid("a number of days"))?),
            Setting::OtherLines => self.ignores_other_lines = either(["report", "find"], ["ignore", "skip"])?,
            Setting::Provider if ["stripe", "paypal", "adyen", "wise", "none"].contains(&word.as_str()) => {
                self.provider = Some(word.clone());
            }
            Setting::Provider => return Err(invalid("`stripe`, `paypal`, `adyen`, `wise` or `none`")),
            Setting::Sheet => self.sheet = Some(text()?.to_owned()),
            Setting::Currency if value.is_empty() || !value.chars().all(char::is_alphanumeric) => {
                return Err(invalid("a code such as EUR"));
            }
            Setting::Currency => self.currency = Some(value.to_uppercase()),
            Setting::Decimal => {
                let is_comma = either(["point", "."], ["comma", ","])?;
                self.decimal = Some(if is_comma { Decimal::Comma } else { Decimal::Point });
            }
            Setting::DateOrder => {
                let order = DateOrder::ALL.into_iter().find(|order| order.name() == word);
                self.date_order = Some(order.ok_or_else(|| invalid("`dmy`, `mdy` or `ymd`"))?);
            }
            Setting::Sign => self.negative = Some(either(["positive", "+"], ["negative", "-"])?),
            Setting::Unit => self.minor_units = Some(either(["major", "whole"], ["minor", "cents"])?),
            Setting::Separator => {
                self.separator = Some(match input.as_bytes() {
                    b"tab" | b"\\t" => b'\t',
                    [byte] if !matches!(byte, b'"' | b'\n' | b'\r') => *byte,
                    _ => return Err(invalid("one character, or `tab`")),
                });
            }
            Setting::HeaderLine => self.header_line = Some(value.parse().map_err(|_| invalid("a line number"))?),
            Setting::From => self.from = day()?,
            Setting::To => self.to = day()?,
            Setting::TimeZone => {
                self.zone = Some(TimeZone::get(value).map_err(|_| invalid("a time zone such as Europe/Berlin"))?);
            }
        }
        self.given.push((setting, input.to_owned()));
        Ok(())
    }

    /// Returns whether the comparison reads step outputs. If so, the operator needs permission to read payloads.
    pub fn reads_outputs(&self) -> bool {
        matches!(self.match_by, Some(Match::Output(_)))
    }

    fn assign(&mut self, role: Role, column: &str) {
        self.columns.retain(|(known, _)| *known != Some(role));
        self.columns.push((Some(role), column.to_owned()));
    }

    /// Returns -1 if effects have negative amounts in the statement, and 1 otherwise.
    pub(crate) fn sign(&self) -> i128 {
        if self.negative == Some(true) { -1 } else { 1 }
    }

    /// Returns the meaning that the user has assigned to a cell value with `--meaning`.
    pub(crate) fn meaning(&self, cell: &str) -> Option<Meaning> {
        let lower = cell.to_lowercase();
        self.meanings.iter().rfind(|(value, _)| *value == lower).map(|(_, meaning)| *meaning)
    }

    /// Returns whether the user has chosen a column for this role.
    pub(crate) fn has_column(&self, role: Role) -> bool {
        self.columns.iter().any(|(known, _)| *known == Some(role))
    }

    pub(crate) fn zone(&self) -> TimeZone {
        self.zone.clone().unwrap_or(TimeZone::UTC)
    }
}
