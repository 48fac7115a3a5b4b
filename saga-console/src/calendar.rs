//! Dates and times in filters, resolved in the user's time zone. The last day of a period is inclusive.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use saga_core::Timestamp;
use saga_operator::text::period_until;

/// Looks up an IANA time zone, such as `Europe/Berlin`.
pub(crate) fn zone(name: &str) -> Option<TimeZone> {
    TimeZone::get(name).ok()
}

/// Converts a local time in `zone` to a timestamp.
pub(crate) fn to_timestamp(local: DateTime, zone: &TimeZone) -> Option<Timestamp> {
    Some(Timestamp(zone.to_timestamp(local).ok()?.as_microsecond()))
}

/// Converts a timestamp to the local time in `zone`.
pub(crate) fn to_local(at: Timestamp, zone: &TimeZone) -> Option<DateTime> {
    Some(zone.to_datetime(jiff::Timestamp::from_microsecond(at.0).ok()?))
}

/// Formats a local time for a filter: `2026-03-01T14:00`.
pub(crate) fn format(local: DateTime) -> String {
    local.strftime("%Y-%m-%dT%H:%M").to_string()
}

/// Parses the end of a period: the time `2026-03-01T14:00`, or the end of the day `2026-03-01`.
pub(crate) fn end(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    // An end with a time of day is exclusive, so that adjacent bars of a chart link to disjoint lists.
    period_until(text, zone)
}

/// Returns the HTML input type that can show the text. A `date` input would discard a value in another format, and
/// submitting the form would then drop the filter.
pub(crate) fn input_type(text: &str) -> &'static str {
    match text.parse::<DateTime>() {
        Ok(local) if local.date().to_string() == text => "date",
        Ok(local) if format(local) == text => "datetime-local",
        _ => "text",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_operator::text::period_start;

    #[test]
    fn day_bounds_follow_daylight_saving_time() {
        let berlin = zone("Europe/Berlin").unwrap();
        let (start_of, end_of) = (|text| period_start(text, &berlin), |text| end(text, &berlin));
        assert_eq!(start_of("2026-03-29").unwrap().to_string(), "2026-03-28T23:00:00.000000Z");
        assert_eq!(end_of("2026-03-29").unwrap().to_string(), "2026-03-29T22:00:00.000000Z");
        assert_eq!(end_of("2026-03-29T14:00").unwrap().to_string(), "2026-03-29T12:00:00.000000Z");
        for same in ["2026-03-29 14:00", "2026-03-29T17:00+05:00"] {
            assert_eq!(end_of(same), end_of("2026-03-29T14:00"), "{same}");
        }
        assert_eq!(end_of("2026-03-29[UTC]").unwrap().to_string(), "2026-03-30T00:00:00.000000Z");
        for invalid in ["2026-02-30", "01.03.2026", "26-03-01", "9999-12-31"] {
            assert_eq!(end_of(invalid), None, "{invalid}");
        }
    }
}
