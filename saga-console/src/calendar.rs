//! The days and hours that people name, in their time zone. Decides that the last day of a period belongs to it, and
//! that no zone means UTC.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use saga_core::Timestamp;
use saga_operator::text::{period_end, period_start};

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
    period_start(text, zone).filter(|_| fits_a_control(text))
}

/// Where a period ends: at `2026-03-01T14:00`, or after the day `2026-03-01`.
pub(crate) fn end(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    // A time is exclusive, so that the lists of two adjacent bars of a chart do not overlap.
    if text.contains('T') { start(text, zone) } else { period_end(text, zone).filter(|_| fits_a_control(text)) }
}

/// A browser's date control drops any other format, and the filter with it.
fn fits_a_control(text: &str) -> bool {
    text.len() == if text.contains('T') { "2026-03-01T14:00".len() } else { "2026-03-01".len() }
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
