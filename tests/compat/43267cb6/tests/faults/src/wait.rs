//! Polling with a timeout. These are macros so that a failure shows the condition and the test's line.

use std::time::Duration;

/// Returns the delay before the next poll. It grows over time, because polling takes CPU time from the work being
/// awaited.
pub fn poll_interval(waited: Duration) -> Duration {
    (waited / 10).clamp(Duration::from_millis(10), Duration::from_millis(100))
}

/// Polls an `Option` expression until it is `Some`, and returns its value. Panics after 30 seconds. Pass `seconds = N`
/// to change the timeout, optionally followed by a panic message.
#[macro_export]
macro_rules! wait_for {
    ($found:expr) => { $crate::wait_for!($found, seconds = 30) };
    ($found:expr, seconds = $limit:expr) => { $crate::wait_for!($found, seconds = $limit, "{}", stringify!($found)) };
    ($found:expr, seconds = $limit:expr, $($message:tt)+) => {{
        let started = ::tokio::time::Instant::now();
        loop {
            if let Some(found) = $found {
                break found;
            }
            assert!(started.elapsed().as_secs() < $limit, "timed out after {} s: {}", $limit, format!($($message)+));
            ::tokio::time::sleep($crate::poll_interval(started.elapsed())).await;
        }
    }};
}

/// Like [`wait_for!`], but polls until a condition is true.
#[macro_export]
macro_rules! wait_until {
    ($holds:expr) => { $crate::wait_until!($holds, seconds = 30) };
    ($holds:expr, seconds = $limit:expr) => { $crate::wait_until!($holds, seconds = $limit, "{}", stringify!($holds)) };
    ($holds:expr, $($rest:tt)+) => { $crate::wait_for!($holds.then_some(()), $($rest)+) };
}
