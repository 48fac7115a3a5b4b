//! Parsers for the ends of a period. The default zone is UTC, in which the command also prints times.

use jiff::tz::TimeZone;
use saga_core::Timestamp;
use saga_operator::text::{period_end, period_start};

const EXPECTED: &str =
    "write 2026-03-01 or '2026-03-01 14:30' for UTC, 2026-03-01T14:30+01:00, or '2026-03-01[Europe/Berlin]'";

pub(super) fn beginning(text: &str) -> Result<Timestamp, &'static str> {
    period_start(text, &TimeZone::UTC).ok_or(EXPECTED)
}

pub(super) fn end(text: &str) -> Result<Timestamp, &'static str> {
    period_end(text, &TimeZone::UTC).ok_or(EXPECTED)
}
