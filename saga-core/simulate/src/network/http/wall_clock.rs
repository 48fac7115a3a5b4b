//! Lets the real clock tick before a retry.
//!
//! Simulated attempts are only microseconds apart in real time. A request with the current time in whole seconds would
//! therefore look the same in each of them, although it changes in production.

use super::exchange::Exchange;
use std::time::{Duration, SystemTime};

/// Whether the request contains something like a Unix time in seconds, or a time of day.
pub(super) fn may_contain_time(request: &Exchange) -> bool {
    let content = request.content();
    let is_unix_time = |word: &str| word.len() == 10 && word.bytes().all(|byte| byte.is_ascii_digit());
    let is_time_of_day = |text: &[u8]| {
        text.iter()
            .zip(b"0:00:00")
            .all(|(byte, shape)| if *shape == b':' { *byte == b':' } else { byte.is_ascii_digit() })
    };
    content.split(|character: char| !character.is_alphanumeric()).any(is_unix_time)
        || content.as_bytes().windows(7).any(is_time_of_day)
}

/// Blocks until the next second of the real clock has begun.
pub(super) fn wait_for_tick() {
    let elapsed = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |now| now.subsec_millis());
    std::thread::sleep(Duration::from_millis(u64::from(1_001 - elapsed)));
}
