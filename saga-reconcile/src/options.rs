//! What a person can say about a statement that the file does not say. Flags and answers at a terminal both come through [`Options::set`].

use crate::error::Error;
use crate::meaning::{self, Meaning};
use crate::role::Role;
use crate::setting::Setting;
use jiff::civil::Date;
use jiff::fmt::temporal::DateTimeParser;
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

/// What a line without an effect key is matched by.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Match {
    #[default]
    RunKey,
    Label(String),
    /// The path of a field in the output of the step; empty for the whole output.
    Output(Vec<String>),
}

/// How to read a statement. What is not set is detected, or asked.
#[derive(Debug, Clone, Default)]
pub struct Options {
    pub(crate) step: String,
    /// Every setting as it was typed, for a profile.
    pub(crate) given: Vec<(Setting, String)>,
    /// The name or number of each column that was given a role, or none to ignore it.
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
        let pair =
            |takes: &str| value.rsplit_once('=').map(|(name, is)| (name.trim(), is.trim())).ok_or_else(|| wrong(takes));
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
                let takes = format!("NAME=ROLE, where ROLE is ignore, {}", Role::ALL.map(Role::name).join(", "));
                let (name, is) = pair(takes.as_str())?;
                match Role::ALL.into_iter().find(|role| role.name().eq_ignore_ascii_case(is)) {
                    Some(Role::Status) => self.columns.push((Some(Role::Status), name.to_owned())),
                    Some(role) => self.assign(role, Some(name.to_owned())),
                    None if is.eq_ignore_ascii_case("ignore") => self.columns.push((None, name.to_owned())),
                    None => return Err(wrong(&takes)),
                }
            }
            Setting::Meaning => {
                let takes =
                    format!("VALUE=MEANING, where MEANING is {}", meaning::NAMED.map(|(name, _)| name).join(", "));
                let (cell, is) = pair(takes.as_str())?;
                let named = meaning::NAMED.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(is));
                self.meanings.push((cell.to_lowercase(), named.ok_or_else(|| wrong(&takes))?.1));
            }
            Setting::RefundAmounts => self.signed_refunds = either(["unsigned", "absolute"], ["signed", "net"])?,
            Setting::DateZone => {
                let zone = DateTimeParser::new().parse_time_zone(value);
                self.date_zone = Some(zone.map_err(|_| wrong("a time zone such as America/Chicago or +02:00"))?);
            }
            Setting::Match => {
                self.match_by = Some(match value.split_once(':') {
                    None if word == "run-key" => Match::RunKey,
                    None if word == "output" => Match::Output(Vec::new()),
                    Some(("label", name)) if !name.is_empty() => Match::Label(name.to_owned()),
                    Some(("output", path)) if !path.is_empty() => {
                        Match::Output(path.split('.').map(str::to_owned).collect())
                    }
                    _ => return Err(wrong("`run-key`, `label:NAME`, `output` or `output:FIELD`")),
                });
            }
            Setting::BookedWithin => self.booked_within = Some(value.parse().map_err(|_| wrong("a number of days"))?),
            Setting::OtherLines => {
                self.ignores_other_lines = either(["report", "find"], ["ignore", "skip"])? == Some(true)
            }
            Setting::Provider if ["stripe", "paypal", "adyen", "wise", "none"].contains(&word.as_str()) => {
                self.provider = Some(word.clone());
            }
            Setting::Provider => return Err(wrong("`stripe`, `paypal`, `adyen`, `wise` or `none`")),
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
        self.given.push((setting, typed.to_owned()));
        Ok(())
    }

    /// Whether the comparison reads the outputs of steps, for which its operator has to be allowed to read payloads.
    pub fn reads_outputs(&self) -> bool {
        matches!(self.match_by, Some(Match::Output(_)))
    }

    fn assign(&mut self, role: Role, column: Option<String>) {
        self.columns.retain(|(known, _)| *known != Some(role));
        self.columns.extend(column.map(|column| (Some(role), column)));
    }

    /// The columns that were given this role.
    pub(crate) fn columns(&self, role: Option<Role>) -> impl Iterator<Item = &str> {
        self.columns.iter().filter(move |(known, _)| *known == role).map(|(_, name)| name.as_str())
    }

    /// The meaning that the user has given a value.
    pub(crate) fn meaning(&self, cell: &str) -> Option<Meaning> {
        let lower = cell.to_lowercase();
        self.meanings.iter().rfind(|(value, _)| *value == lower).map(|(_, meaning)| *meaning)
    }

    pub(crate) fn names(&self, role: Role) -> bool {
        self.columns(Some(role)).next().is_some()
    }

    pub(crate) fn zone(&self) -> TimeZone {
        self.zone.clone().unwrap_or(TimeZone::UTC)
    }
}
