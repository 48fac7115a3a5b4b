//! Parsing of the dates and times with which people delimit a period.

use crate::run::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{ToSpan, ZonedDateTime};

/// The instants that a date or a time stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bound {
    /// The first instant.
    pub first: Timestamp,
    /// The last instant: the end of a date's day, or the second occurrence of a time that a clock change repeats.
    pub last: Timestamp,
    /// Whether the text has no time of day.
    pub is_date: bool,
}

impl Bound {
    /// Parses a date, or a date and time, optionally followed by an offset or a `[zone]`. The `zone` argument applies
    /// if the text has no offset or zone.
    pub fn parse(text: &str, zone: &TimeZone) -> Option<Bound> {
        let text = text.trim();
        let is_date = !text.split('[').next().unwrap_or_default().contains([' ', 'T', 't']);
        // A local time without an offset occurs twice when the clocks go back. `later` is then its second occurrence.
        let (first, later): (ZonedDateTime, Option<jiff::Timestamp>) = if text.contains('[') {
            (text.parse().ok()?, None)
        } else if let Ok(instant) = text.parse::<jiff::Timestamp>() {
            (instant.to_zoned_datetime(zone.clone()), None)
        } else {
            let local: DateTime = text.parse().ok()?;
            (local.to_zoned_datetime(zone.clone()).ok()?, zone.to_ambiguous_timestamp(local).later().ok())
        };
        let last = if is_date {
            first
                .checked_add(1.day())
                .map_or(Timestamp::LATEST, |next| Timestamp(next.timestamp().as_microsecond() - 1))
        } else {
            Timestamp(later.unwrap_or(first.timestamp()).as_microsecond())
        };
        Some(Bound { first: Timestamp(first.timestamp().as_microsecond()), last, is_date })
    }
}
