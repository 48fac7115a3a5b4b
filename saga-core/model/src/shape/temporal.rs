//! Dates and times in the notations of chrono, jiff and time.
//!
//! jiff parses its own notation. The other two are parsed here, so that no program has to compile all three crates.
//! Tests compare each notation with its crate.

use super::quoted;
use jiff::civil;
use jiff::tz::{Offset, TimeZone};
use serde::{Deserialize, Serialize};

/// The parts that a date or time has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Temporal {
    /// A date.
    Date,
    /// A time of day.
    Time,
    /// A date and a time of day, without an offset.
    DateTime,
    /// A date and a time of day, with an offset from UTC.
    Timestamp,
}

/// The notation of a date or time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dialect {
    /// chrono's relaxed RFC 3339.
    Chrono,
    /// jiff's ISO 8601.
    Jiff,
    /// The time crate with its feature `serde-human-readable`: `2026-01-31 12:00:00.0 +00:00:00`.
    Time,
    /// The time crate without that feature: an array of the year, the day of the year, the hour and so on.
    TimeParts,
    /// RFC 3339, as `time::serde::rfc3339` reads it.
    Rfc3339,
}

/// A parsed date or time. The parts that it lacks are zero.
#[derive(Default)]
pub(super) struct Parts<'a> {
    date: (i32, i32, i32),
    time: (i32, i32, i32),
    /// The digits after the point of the seconds.
    fraction: &'a str,
    /// The offset from UTC in seconds.
    offset: i32,
}

/// A parser for one notation. Without a dialect, it reads the ISO 8601 that people and browsers enter.
struct Scanner<'a> {
    rest: &'a str,
    dialect: Option<Dialect>,
}

/// Returns the same day in a year that jiff supports. The calendar repeats every 400 years.
fn calendar_day((year, month, day): (i32, i32, i32)) -> Option<civil::Date> {
    civil::Date::new(year.rem_euclid(400).try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok()
}

impl<'a> Scanner<'a> {
    fn is(&self, dialect: Dialect) -> bool {
        self.dialect == Some(dialect)
    }

    /// Skips the whitespace that chrono allows between the parts.
    fn skip_space(&mut self) {
        if self.is(Dialect::Chrono) {
            self.rest = self.rest.trim_start();
        }
    }

    fn take(&mut self, symbols: &[char]) -> Option<char> {
        let first = self.rest.chars().next().filter(|first| symbols.contains(first))?;
        self.rest = &self.rest[first.len_utf8()..];
        Some(first)
    }

    fn digits(&mut self, min: usize, max: usize) -> Option<&'a str> {
        let (digits, rest) = self.rest.split_at(self.rest.bytes().take(max).take_while(u8::is_ascii_digit).count());
        self.rest = rest;
        if digits.len() >= min { Some(digits) } else { None }
    }

    /// Reads a number of this width, which chrono does not require to be padded.
    fn number(&mut self, width: usize, max: i32) -> Option<i32> {
        self.skip_space();
        let min = if self.is(Dialect::Chrono) { 1 } else { width };
        self.digits(min, width)?.parse().ok().filter(|number| *number <= max)
    }

    fn number_after(&mut self, symbol: char, max: i32) -> Option<i32> {
        self.skip_space();
        self.take(&[symbol])?;
        self.number(2, max)
    }

    fn date(&mut self) -> Option<(i32, i32, i32)> {
        self.skip_space();
        let year = match (self.take(&['+', '-']), self.dialect) {
            (None, _) => self.number(4, 9999)?,
            (Some(sign), Some(dialect @ (Dialect::Chrono | Dialect::Time))) => {
                let is_chrono = dialect == Dialect::Chrono;
                let digits = if is_chrono { self.digits(1, usize::MAX)? } else { self.digits(4, 6)? };
                let magnitude: i32 = digits.parse().ok()?;
                let year = if sign == '-' { -magnitude } else { magnitude };
                if is_chrono && !(-262_143..=262_142).contains(&year) {
                    return None;
                }
                year
            }
            (Some(_), _) => return None,
        };
        let date = (year, self.number_after('-', 12)?, self.number_after('-', 31)?);
        self.skip_space();
        if calendar_day(date).is_some() { Some(date) } else { None }
    }

    fn time(&mut self, parts: &mut Parts<'a>, needs_seconds: bool) -> Option<()> {
        parts.time = (self.number(2, 23)?, self.number_after(':', 59)?, 0);
        self.skip_space();
        if needs_seconds || self.rest.starts_with(':') {
            let has_leap_seconds = self.is(Dialect::Chrono) || self.is(Dialect::Rfc3339);
            parts.time.2 = self.number_after(':', if has_leap_seconds { 60 } else { 59 })?;
            if self.take(&['.']).is_some() {
                parts.fraction = self.digits(1, usize::MAX)?;
            } else if self.is(Dialect::Time) {
                return None;
            }
        }
        self.skip_space();
        Some(())
    }

    /// Reads an offset from UTC, such as `Z` or `+02:00`, and returns it in seconds.
    fn offset(&mut self) -> Option<i32> {
        let is_relaxed = self.dialect.is_none_or(|dialect| dialect == Dialect::Chrono);
        if is_relaxed {
            self.rest = self.rest.trim_start();
            if let Some((_, rest)) = self.rest.split_at_checked(3).filter(|(name, _)| name.eq_ignore_ascii_case("UTC"))
            {
                self.rest = rest;
                return Some(0);
            }
        }
        if self.is(Dialect::Time) {
            self.take(&[' '])?;
        } else if self.take(&['Z', 'z']).is_some() {
            return Some(0);
        }
        let signs: &[char] = if is_relaxed { &['+', '-', '\u{2212}'] } else { &['+', '-'] };
        let sign = if self.take(signs)? == '+' { 1 } else { -1 };
        let pair = |scanner: &mut Scanner<'_>, max| scanner.digits(2, 2)?.parse().ok().filter(|n: &i32| *n <= max);
        let mut seconds = pair(self, if self.is(Dialect::Time) { 25 } else { 23 })? * 3600;
        if self.is(Dialect::Time) {
            for unit in [60, 1] {
                seconds += self.number_after(':', 59)? * unit;
            }
            return Some(sign * seconds);
        }
        if is_relaxed {
            self.rest = self.rest.trim_start_matches(|next: char| next == ':' || next.is_whitespace());
        } else {
            self.take(&[':'])?;
        }
        Some(sign * (seconds + pair(self, 59)? * 60))
    }

    /// Reads what separates the date from the time.
    fn separator(&mut self, temporal: Temporal, date: &str) -> Option<()> {
        match self.dialect {
            Some(Dialect::Time) => self.take(&[' ']).map(drop),
            Some(Dialect::Rfc3339) => self.rest.get(1..).map(|rest| self.rest = rest),
            Some(Dialect::Chrono) if temporal == Temporal::DateTime => self.take(&['T']).map(drop),
            // In a timestamp, chrono takes a space after the date as the separator.
            Some(Dialect::Chrono) => match date.strip_prefix(date.trim_end())? {
                "" => self.take(&['T', 't']).map(drop),
                space if space.starts_with(' ') => Some(()),
                _ => None,
            },
            _ => self.take(&['T', 't', ' ']).map(drop),
        }
    }
}

impl Temporal {
    pub(super) fn parse(self, text: &str, dialect: Option<Dialect>) -> Option<Parts<'_>> {
        let mut scanner = Scanner { rest: text, dialect };
        let mut parts = Parts::default();
        if self != Temporal::Time {
            parts.date = scanner.date()?;
        }
        if matches!(self, Temporal::DateTime | Temporal::Timestamp) {
            scanner.separator(self, &text[..text.len() - scanner.rest.len()])?;
        }
        if self != Temporal::Date {
            let needs_seconds = dialect.is_some_and(|dialect| (dialect, self) != (Dialect::Chrono, Temporal::Time));
            scanner.time(&mut parts, needs_seconds)?;
        }
        if self == Temporal::Timestamp {
            parts.offset = scanner.offset()?;
        }
        scanner.skip_space();
        if scanner.rest.is_empty() { Some(parts) } else { None }
    }

    /// Returns whether a type with this notation accepts the string.
    pub(super) fn accepts(self, text: &str, dialect: Dialect) -> bool {
        match (dialect, self) {
            (Dialect::Jiff, Temporal::Date) => text.parse::<civil::Date>().is_ok(),
            (Dialect::Jiff, Temporal::Time) => text.parse::<civil::Time>().is_ok(),
            (Dialect::Jiff, Temporal::DateTime) => text.parse::<civil::DateTime>().is_ok(),
            (Dialect::Jiff, Temporal::Timestamp) => text.parse::<jiff::Timestamp>().is_ok(),
            (Dialect::TimeParts, _) => false,
            _ => self.parse(text, Some(dialect)).is_some(),
        }
    }

    /// Returns the inclusive range of each number in the array of [`Dialect::TimeParts`].
    pub(super) fn part_ranges(self) -> &'static [(i64, i64)] {
        const ALL: [(i64, i64); 9] = [
            (-999_999, 999_999),
            (1, 366),
            (0, 23),
            (0, 59),
            (0, 59),
            (0, 999_999_999),
            (-25, 25),
            (-59, 59),
            (-59, 59),
        ];
        match self {
            Temporal::Date => &ALL[..2],
            Temporal::Time => &ALL[2..6],
            Temporal::DateTime => &ALL[..6],
            Temporal::Timestamp => &ALL,
        }
    }

    /// Returns whether the time crate accepts an array of these JSON values.
    pub(super) fn accepts_parts(self, items: &[&str]) -> bool {
        let numbers: Vec<i32> = items.iter().filter_map(|item| item.parse().ok()).collect();
        let ranges = self.part_ranges();
        if items.len() != ranges.len() || numbers.len() != ranges.len() {
            return false;
        }
        if !numbers.iter().zip(ranges).all(|(number, (min, max))| (*min..=*max).contains(&(*number).into())) {
            return false;
        }
        // A date begins with the year and the day of that year. Only a leap year has day 366.
        let needs_leap_year = self != Temporal::Time && numbers[1] >= 366;
        !needs_leap_year || calendar_day((numbers[0], 2, 29)).is_some()
    }

    /// Returns the parts in a notation, as JSON.
    pub(super) fn write(self, parts: &Parts<'_>, dialect: Dialect) -> Option<String> {
        let Parts { date: (year, month, day), time: (hour, minute, second), fraction, offset } = *parts;
        let zone = [offset / 3600, offset / 60 % 60, offset % 60];
        if dialect == Dialect::TimeParts {
            let ordinal = calendar_day(parts.date).map_or(0, |date| date.day_of_year().into());
            let all = [year, ordinal, hour, minute, second, parts.nanoseconds()?, zone[0], zone[1], zone[2]];
            let first = if self == Temporal::Time { 2 } else { 0 };
            return serde_json::to_string(&all[first..first + self.part_ranges().len()]).ok();
        }
        let is_time_crate = dialect == Dialect::Time;
        let fraction = if fraction.is_empty() && is_time_crate { "0" } else { fraction };
        let point = if fraction.is_empty() { "" } else { "." };
        let date = format!("{year:04}-{month:02}-{day:02}");
        let time = format!("{hour:02}:{minute:02}:{second:02}{point}{fraction}");
        let sign = if offset < 0 { '-' } else { '+' };
        let [hours, minutes, seconds] = zone.map(i32::abs);
        let offset = match (is_time_crate, offset, seconds) {
            (true, ..) => format!(" {sign}{hours:02}:{minutes:02}:{seconds:02}"),
            (false, 0, _) => "Z".to_owned(),
            (false, _, 0) => format!("{sign}{hours:02}:{minutes:02}"),
            (false, ..) => format!("{sign}{hours:02}:{minutes:02}:{seconds:02}"),
        };
        let separator = if is_time_crate { ' ' } else { 'T' };
        Some(quoted(&match self {
            Temporal::Date => date,
            Temporal::Time => time,
            Temporal::DateTime => format!("{date}{separator}{time}"),
            Temporal::Timestamp => format!("{date}{separator}{time}{offset}"),
        }))
    }
}

impl<'a> Parts<'a> {
    fn nanoseconds(&self) -> Option<i32> {
        if self.fraction.len() > 9 {
            return None;
        }
        format!("{:0<9}", self.fraction).parse().ok()
    }

    /// Places a local date and time in a zone: `UTC`, an offset or an IANA name. Fails if a change of the zone's clocks
    /// skips or repeats that time.
    pub(super) fn in_zone(self, zone: &str) -> Option<(Parts<'a>, jiff::ZonedDateTime)> {
        let mut scanner = Scanner { rest: zone, dialect: None };
        let offset = scanner.offset();
        let is_only_an_offset = scanner.rest.is_empty();
        let zone = match offset {
            Some(0) if is_only_an_offset => TimeZone::UTC,
            Some(seconds) if is_only_an_offset => TimeZone::fixed(Offset::from_seconds(seconds).ok()?),
            _ => TimeZone::get(zone).ok()?,
        };
        let local: String = serde_json::from_str(&Temporal::DateTime.write(&self, Dialect::Jiff)?).ok()?;
        let zoned = zone.to_ambiguous_zoned_datetime(local.parse().ok()?).unambiguous().ok()?;
        Some((Parts { offset: zoned.offset().seconds(), ..self }, zoned))
    }
}
