//! Reads the ends of a period. Decides that a time without an offset or a zone is in UTC, as all times that the command prints are.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{ToSpan, ZonedDateTime};
use saga_core::Timestamp;

/// The first instant of a period.
pub(super) fn beginning(text: &str) -> Result<Timestamp, String> {
    read(text).map(|at| instant(&at))
}

/// The first instant behind a period. The text belongs to the period, and a date stands for its whole day.
pub(super) fn end(text: &str) -> Result<Timestamp, String> {
    let is_date = !text.trim().split('[').next().unwrap_or_default().contains([' ', 'T', 't']);
    let behind = read(text)?.checked_add(if is_date { 1.day() } else { 1.microsecond() });
    Ok(behind.map_or(Timestamp::LATEST, |at| instant(&at)))
}

fn instant(at: &ZonedDateTime) -> Timestamp {
    Timestamp(at.timestamp().as_microsecond().max(0))
}

fn read(text: &str) -> Result<ZonedDateTime, String> {
    let text = text.trim();
    let read = if text.contains('[') {
        text.parse()
    } else {
        let with_offset = text.parse().map(|at: jiff::Timestamp| at.to_zoned_datetime(TimeZone::UTC));
        with_offset.or_else(|_| text.parse::<DateTime>()?.to_zoned_datetime(TimeZone::UTC))
    };
    read.map_err(|_| {
        "write 2026-03-01 or '2026-03-01 14:30' for UTC, 2026-03-01T14:30+01:00, or '2026-03-01[Europe/Berlin]'"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::{beginning, end};

    #[test]
    fn a_date_is_its_whole_day_in_its_zone() {
        for (text, first, behind) in [
            ("2026-03-01", "2026-03-01T00:00:00.000000Z", "2026-03-02T00:00:00.000000Z"),
            ("2026-03-01 14:30", "2026-03-01T14:30:00.000000Z", "2026-03-01T14:30:00.000001Z"),
            ("2026-03-01T14:30+01:00", "2026-03-01T13:30:00.000000Z", "2026-03-01T13:30:00.000001Z"),
            // A day of 23 hours.
            ("2026-03-29[Europe/Berlin]", "2026-03-28T23:00:00.000000Z", "2026-03-29T22:00:00.000000Z"),
        ] {
            assert_eq!(beginning(text).map(|at| at.to_string()), Ok(first.to_owned()));
            assert_eq!(end(text).map(|at| at.to_string()), Ok(behind.to_owned()));
        }
        for wrong in ["", "01.03.2026", "3/1/26", "2026-02-30", "2026-03-01[Nowhere]"] {
            assert!(beginning(wrong).is_err() && end(wrong).is_err(), "{wrong}");
        }
    }
}
