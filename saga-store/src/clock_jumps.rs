//! When the leases of other workers are over, although a clock jumps.
//!
//! Decides by the time that passed. When a clock jumps forwards, as after a resumed machine or a correction, all leases seem to be over at once, and
//! their workers had no time to renew them: until they had, leases are judged by the old time.

use saga_model::run::Timestamp;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// What a store saw of its clock.
#[derive(Debug, Default)]
pub struct Pace(Mutex<Option<Seen>>);

#[derive(Debug, Clone, Copy)]
struct Seen {
    at: Timestamp,
    steady: Duration,
    /// Since when the clock is ahead.
    ahead: Option<Duration>,
}

impl Pace {
    /// The time by which to judge leases. `steady` is the time that passed since any beginning, see [`Clock::steady`](super::Clock::steady); `lease` is
    /// how long a lease lasts.
    pub fn judged(&self, now: Timestamp, steady: Option<Duration>, lease: Duration) -> Timestamp {
        let Some(steady) = steady else { return now };
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(seen) = &mut *seen {
            let expected = seen.at.plus(steady.saturating_sub(seen.steady));
            if now > expected.plus(lease / 4) && steady.saturating_sub(*seen.ahead.get_or_insert(steady)) < lease {
                return expected;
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
    fn after_a_jump_leases_are_judged_by_the_old_time_until_they_could_be_renewed() {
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
