//! Parsers for the bounds of a period. The default time zone is UTC, which the command also uses for output.

use jiff::tz::TimeZone;
use saga_core::Timestamp;
use saga_operator::text::{period_end, period_start};

const EXPECTED: &str =
    "expected 2026-03-01 or '2026-03-01 14:30' in UTC, 2026-03-01T14:30+01:00, or '2026-03-01[Europe/Berlin]'";

pub(super) fn start(text: &str) -> Result<Timestamp, &'static str> {
    period_start(text, &TimeZone::UTC).ok_or(EXPECTED)
}

pub(super) fn end(text: &str) -> Result<Timestamp, &'static str> {
    period_end(text, &TimeZone::UTC).ok_or(EXPECTED)
}
