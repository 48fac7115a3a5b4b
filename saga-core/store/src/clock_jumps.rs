//! Protection of leases against clock jumps.
//!
//! When a clock jumps forward, as after a system suspend or a time correction, all leases appear to expire at once.
//! Lease expiry therefore ignores the jump for one lease duration, which gives workers time to renew.

use saga_model::run::Timestamp;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// A detector of forward jumps in a store's clock.
#[derive(Debug, Default)]
pub struct Pace(Mutex<Option<Seen>>);

/// The last trusted reading of the store's clock, and the monotonic time at which it was taken.
#[derive(Debug, Clone, Copy)]
struct Seen {
    at: Timestamp,
    steady: Duration,
    /// The monotonic time at which the jump was first seen.
    ahead: Option<Duration>,
}

impl Pace {
    /// Returns the time to compare lease expiries with. `steady` is the reading of
    /// [`Clock::steady`](super::Clock::steady), and `lease` is the duration of a lease.
    pub fn judged(&self, now: Timestamp, steady: Option<Duration>, lease: Duration) -> Timestamp {
        let Some(steady) = steady else { return now };
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(seen) = &mut *seen {
            // The time that the clock should show by now. If it is over a quarter of a lease ahead of that, it has
            // jumped: use the expected time until one lease has passed since the jump was first seen.
            let expected = seen.at.plus(steady.saturating_sub(seen.steady));
            let has_jumped = now > expected.plus(lease / 4);
            if has_jumped {
                let jump_seen_at = *seen.ahead.get_or_insert(steady);
                if steady.saturating_sub(jump_seen_at) < lease {
                    return expected;
                }
            }
        }
        *seen = Some(Seen { at: now, steady, ahead: None });
        now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forward_jump_is_ignored_for_one_lease() {
        let (pace, lease) = (Pace::default(), Duration::from_secs(20));
        let judged = |now: i64, steady| {
            pace.judged(Timestamp(now * 1_000_000), Some(Duration::from_secs(steady)), lease).0 / 1_000_000
        };
        assert_eq!((judged(100, 0), judged(102, 1)), (100, 102));
        assert_eq!((judged(4_000, 2), judged(4_010, 12)), (103, 113), "an hour ahead");
        assert_eq!((judged(4_020, 22), judged(4_021, 23)), (4_020, 4_021));
        assert_eq!(judged(50, 24), 50, "back");
        assert_eq!(pace.judged(Timestamp(7), None, lease), Timestamp(7));
    }
}
