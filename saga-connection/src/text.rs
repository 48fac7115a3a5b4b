//! The text forms in which values pass through a driver.

use crate::error::Error;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use saga_model::run::Timestamp;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// Formats bytes for `decode($1, 'base64')`.
pub(crate) fn base64(bytes: &[u8]) -> String {
    BASE64.encode(bytes)
}

/// Parses the result of `encode(.., 'base64')`, which has line breaks.
pub(crate) fn bytes(base64: &str) -> Result<Vec<u8>, Error> {
    BASE64.decode(base64.replace('\n', "")).map_err(|_| Error::Unexpected("Base64"))
}

/// Parses the result of `json_build_array` or `json_agg`. The error does not quote it, because it may hold a payload.
pub(crate) fn json<T: DeserializeOwned>(text: &str, expected: &'static str) -> Result<T, Error> {
    serde_json::from_str(text).map_err(|_| Error::Unexpected(expected))
}

/// Formats a duration for `$1::interval`, exactly. The result has no days, whose length depends on the time zone.
pub(crate) fn interval(duration: Duration) -> String {
    let duration = duration.min(Duration::from_micros(Timestamp::LATEST.0.unsigned_abs()));
    let seconds = duration.as_secs();
    format!("{}:{:02}:{:02}.{:06}", seconds / 3_600, seconds / 60 % 60, seconds % 60, duration.subsec_micros())
}

/// Formats a time for `timestamptz 'epoch' + $1::interval`.
pub(crate) fn since_epoch(time: Timestamp) -> String {
    interval(Duration::from_micros(u64::try_from(time.0).unwrap_or(0)))
}
