//! Waits for a condition, for a limited time. These are macros so that a failure shows the condition and the line of the test.

use std::time::Duration;

/// The pause before the next check. It grows with the wait, because each check takes processor time from what the test waits for.
pub fn poll_interval(waited: Duration) -> Duration {
    (waited / 10).clamp(Duration::from_millis(10), Duration::from_millis(100))
}

/// Evaluates an `Option` until it is `Some`, and gives its value. Panics after 30 seconds, or after `seconds = N`, which a message may follow.
#[macro_export]
macro_rules! wait_for {
    ($found:expr) => { $crate::wait_for!($found, seconds = 30) };
    ($found:expr, seconds = $limit:expr) => { $crate::wait_for!($found, seconds = $limit, "{}", stringify!($found)) };
    ($found:expr, seconds = $limit:expr, $($message:tt)+) => {{
        let began = ::tokio::time::Instant::now();
        loop {
            if let Some(found) = $found {
                break found;
            }
            assert!(began.elapsed().as_secs() < $limit, "timed out after {} s: {}", $limit, format!($($message)+));
            ::tokio::time::sleep($crate::poll_interval(began.elapsed())).await;
        }
    }};
}

/// As [`wait_for!`], until a condition is true.
#[macro_export]
macro_rules! wait_until {
    ($holds:expr) => { $crate::wait_until!($holds, seconds = 30) };
    ($holds:expr, seconds = $limit:expr) => { $crate::wait_until!($holds, seconds = $limit, "{}", stringify!($holds)) };
    ($holds:expr, $($rest:tt)+) => { $crate::wait_for!($holds.then_some(()), $($rest)+) };
}
