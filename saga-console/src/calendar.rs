//! The days and hours that people name, in their time zone. Decides that the last day of a period belongs to it, and that no zone means UTC.

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use saga_core::Timestamp;

/// The zone with this name of IANA, such as `Europe/Berlin`.
pub(crate) fn zone(name: &str) -> Option<TimeZone> {
    TimeZone::get(name).ok()
}

/// The instant at which the clocks of a zone show this.
pub(crate) fn instant(clock: DateTime, zone: &TimeZone) -> Option<Timestamp> {
    Some(Timestamp(zone.to_timestamp(clock).ok()?.as_microsecond()))
}

/// What the clocks of a zone show at this instant.
pub(crate) fn clock(at: Timestamp, zone: &TimeZone) -> Option<DateTime> {
    Some(zone.to_datetime(jiff::Timestamp::from_microsecond(at.0).ok()?))
}

/// As a filter has it: `2026-03-01T14:00`.
pub(crate) fn text(clock: DateTime) -> String {
    clock.strftime("%Y-%m-%dT%H:%M").to_string()
}

/// Where a period begins: at `2026-03-01T14:00`, or with the day `2026-03-01`.
pub(crate) fn start(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    read(text, zone, Some)
}

/// Where a period ends: at `2026-03-01T14:00`, or after the day `2026-03-01`.
pub(crate) fn end(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    read(text, zone, |day| day.tomorrow().ok())
}

fn read(text: &str, zone: &TimeZone, shift: impl Fn(Date) -> Option<Date>) -> Option<Timestamp> {
    let clock = match Date::strptime("%Y-%m-%d", text) {
        Ok(day) => shift(day)?.to_datetime(Time::midnight()),
        Err(_) => DateTime::strptime("%Y-%m-%dT%H:%M", text).ok()?,
    };
    // `26-03-01` is no day of the year 26.
    instant(clock, zone).filter(|_| clock.year() >= 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_is_as_long_as_its_zone_makes_it() {
        let berlin = zone("Europe/Berlin").unwrap();
        let (start_of, end_of) = (|text| start(text, &berlin), |text| end(text, &berlin));
        assert_eq!(start_of("2026-03-29").unwrap().to_string(), "2026-03-28T23:00:00.000000Z");
        assert_eq!(end_of("2026-03-29").unwrap().to_string(), "2026-03-29T22:00:00.000000Z");
        assert_eq!(end_of("2026-03-29T14:00").unwrap().to_string(), "2026-03-29T12:00:00.000000Z");
        for wrong in ["2026-02-30", "01.03.2026", "26-03-01", "2026-03-01T14:00+05:00", "9999-12-31"] {
            assert_eq!(end_of(wrong), None, "{wrong}");
        }
    }
}
