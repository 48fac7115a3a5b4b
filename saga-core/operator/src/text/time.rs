//! Parsing of periods, and formatting of durations.

use jiff::tz::TimeZone;
use saga_model::period::Bound;
use saga_model::run::Timestamp;
use std::time::Duration;

/// Parses the start of a period. See [`Bound::parse`] for the formats.
pub fn period_start(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    Bound::parse(text, zone).map(|bound| bound.first.max(Timestamp(0)))
}

/// Parses the inclusive end of a period, and returns the first instant after it. A date stands for its whole day.
pub fn period_end(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    let bound = Bound::parse(text, zone)?;
    let last = if bound.is_date { bound.last } else { bound.first };
    Some(last.plus(Duration::from_micros(1)).max(Timestamp(0)))
}

/// Like [`period_end`], but an end with a time of day is exclusive.
pub fn period_until(text: &str, zone: &TimeZone) -> Option<Timestamp> {
    let bound = Bound::parse(text, zone)?;
    let end = if bound.is_date { bound.last.plus(Duration::from_micros(1)) } else { bound.first };
    Some(end.max(Timestamp(0)))
}

/// Formats a duration in one unit, or in two where one would be too coarse: `59 min`, `1 d 2 h`.
pub fn duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let minutes = seconds / 60 % 60;
    let hours = seconds / 3_600 % 24;
    match seconds {
        0 => format!("{} ms", duration.as_millis()),
        1..60 => format!("{seconds} s"),
        60..3_600 => format!("{} min", seconds / 60),
        3_600..86_400 if minutes > 0 => format!("{hours} h {minutes} min"),
        3_600..86_400 => format!("{hours} h"),
        _ if hours > 0 && seconds < 7 * 86_400 => format!("{} d {hours} h", seconds / 86_400),
        _ => format!("{} d", seconds / 86_400),
    }
}

/// Formats the time since `at`. Less than a second is `a moment`.
pub fn age(now: Timestamp, at: Timestamp) -> String {
    if now.since(at).as_secs() == 0 { "a moment".to_owned() } else { duration(now.since(at)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_its_whole_day_in_its_zone() {
        let (utc, berlin) = (&TimeZone::UTC, &TimeZone::get("Europe/Berlin").unwrap());
        for (text, zone, start, end) in [
            ("2026-03-01", utc, "2026-03-01T00:00:00.000000Z", "2026-03-02T00:00:00.000000Z"),
            ("2026-03-01 14:30", utc, "2026-03-01T14:30:00.000000Z", "2026-03-01T14:30:00.000001Z"),
            ("2026-03-01T14:30+01:00", utc, "2026-03-01T13:30:00.000000Z", "2026-03-01T13:30:00.000001Z"),
            // A day of 23 hours.
            ("2026-03-29[Europe/Berlin]", utc, "2026-03-28T23:00:00.000000Z", "2026-03-29T22:00:00.000000Z"),
            ("2026-03-29", berlin, "2026-03-28T23:00:00.000000Z", "2026-03-29T22:00:00.000000Z"),
        ] {
            assert_eq!(period_start(text, zone).unwrap().to_string(), start);
            assert_eq!(period_end(text, zone).unwrap().to_string(), end);
        }
        for wrong in ["", "01.03.2026", "3/1/26", "2026-02-30", "2026-03-01[Nowhere]"] {
            assert_eq!((period_start(wrong, utc), period_end(wrong, utc)), (None, None), "{wrong}");
        }
    }

    #[test]
    fn durations_have_at_most_two_units() {
        let texts =
            [0, 1, 59, 60, 3_599, 3_600, 3_660, 90_000, 864_000].map(|seconds| duration(Duration::from_secs(seconds)));
        assert_eq!(texts, ["0 ms", "1 s", "59 s", "1 min", "59 min", "1 h", "1 h 1 min", "1 d 1 h", "10 d"]);
        assert_eq!(age(Timestamp(999_999), Timestamp(0)), "a moment");
    }
}
