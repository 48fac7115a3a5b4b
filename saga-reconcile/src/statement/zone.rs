//! Recognizes time zones in cells and in the names of columns.

use jiff::tz::{Offset, TimeZone};

/// Abbreviations with their offsets in minutes. `CST` and `IST` are omitted because each names several zones.
const ABBREVIATIONS: [(&str, i32); 27] = [
    ("Z", 0),
    ("UTC", 0),
    ("GMT", 0),
    ("WET", 0),
    ("WEST", 60),
    ("BST", 60),
    ("CET", 60),
    ("MEZ", 60),
    ("CEST", 120),
    ("MESZ", 120),
    ("EET", 120),
    ("EEST", 180),
    ("SGT", 480),
    ("HKT", 480),
    ("JST", 540),
    ("AEST", 600),
    ("AEDT", 660),
    ("NZST", 720),
    ("NZDT", 780),
    ("BRT", -180),
    ("EDT", -240),
    ("EST", -300),
    ("CDT", -300),
    ("MDT", -360),
    ("MST", -420),
    ("PDT", -420),
    ("PST", -480),
];

/// Parses `PST`, `-0800`, `GMT+2`, `UTC+05:30` or `Europe/Zurich`.
pub(super) fn parse(text: &str) -> Option<TimeZone> {
    let fixed = |minutes: i32| Offset::from_seconds(minutes * 60).ok().map(TimeZone::fixed);
    if let Some((_, minutes)) = ABBREVIATIONS.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)) {
        return fixed(*minutes);
    }
    let offset = text.strip_prefix("UTC").or_else(|| text.strip_prefix("GMT")).unwrap_or(text).trim_start();
    let Some(digits) = offset.strip_prefix(['+', '-']) else {
        return if text.contains('/') { TimeZone::get(text).ok() } else { None };
    };
    let (hours, minutes) = match digits.split_once(':') {
        Some(both) => both,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };
    let minutes = i32::from(hours.parse::<u8>().ok()?) * 60 + i32::from(minutes.parse::<u8>().ok()?);
    fixed(if offset.starts_with('-') { -minutes } else { minutes })
}

/// Returns the zone in a name such as `Created (UTC)`, `created_utc` or `Date (Europe/Zurich)`, and the rest of the
/// name.
pub(super) fn in_name(name: &str) -> Option<(TimeZone, &str)> {
    let (rest, last) = match name.strip_suffix([')', ']']) {
        Some(name) => name.rsplit_once(['(', '['])?,
        None => name.rsplit_once([' ', '_'])?,
    };
    Some((parse(last)?, rest))
}
