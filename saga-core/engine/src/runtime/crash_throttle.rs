//! Throttles attempts whose workers have repeatedly died during them, until each such attempt runs on its own.
//!
//! One of these attempts may be crashing the process, while the others merely ran at the same time. Running fewer at
//! once isolates the culprit, so that only the culprit gets a review.

use crate::sync::Mutex;
use saga_model::run::RunId;
use std::time::Duration;
use tokio::time::Instant;

/// An attempt is throttled once it has been lost (its worker died) this many times in a row.
const THROTTLE_FROM: u32 = 2;

/// The delay before a throttled run tries again. It is long enough to make the run release its lease, so a crash of
/// this worker does not affect the run.
pub(crate) const RECHECK: Duration = Duration::from_millis(1_500);

/// How long a throttled run keeps its priority over runs with fewer losses. It tries again within this time.
const PRIORITY_TTL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct CrashThrottle {
    concurrency: usize,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The throttled attempts that are running.
    in_flight: Vec<Suspect>,
    /// The refused attempt with the most losses. No throttled attempt with fewer losses may start before it.
    waiting: Option<Suspect>,
}

/// An attempt that may be the cause of the crashes.
#[derive(Debug, Clone, Copy)]
struct Suspect {
    run: RunId,
    /// The number of its consecutive losses.
    lost: u32,
    /// The time at which this record expires.
    until: Instant,
}

impl CrashThrottle {
    pub(crate) fn new(concurrency: usize) -> CrashThrottle {
        CrashThrottle { concurrency, state: Mutex::default() }
    }

    /// Returns whether an attempt with `lost` consecutive losses may start now.
    pub(crate) fn may_begin(&self, run: RunId, lost: u32) -> bool {
        if lost < THROTTLE_FROM {
            return true;
        }
        let now = Instant::now();
        let mut state = self.state.lock();
        let is_live_rival = |suspect: &Suspect| suspect.until > now && suspect.run != run;
        state.in_flight.retain(is_live_rival);
        state.waiting = state.waiting.filter(is_live_rival);
        let is_outranked = state.waiting.is_some_and(|first| first.lost > lost);
        if is_outranked {
            return false;
        }
        let max_lost = state.in_flight.iter().map(|suspect| suspect.lost).fold(lost, u32::max);
        if state.in_flight.len() >= self.max_concurrent(max_lost) {
            state.waiting = Some(Suspect { run, lost, until: now + PRIORITY_TTL });
            return false;
        }
        // A crash usually comes early in an attempt, so the attempt blocks others only for a limited time.
        let hold_for = Duration::from_secs(if lost > THROTTLE_FROM { 30 } else { 5 });
        state.in_flight.push(Suspect { run, lost, until: now + hold_for });
        true
    }

    /// Frees the place of a run whose attempt has ended.
    pub(crate) fn ended(&self, run: RunId) {
        self.state.lock().in_flight.retain(|suspect| suspect.run != run);
    }

    /// Returns how many throttled attempts may run concurrently if one of them has `lost` losses.
    fn max_concurrent(&self, lost: u32) -> usize {
        match lost - THROTTLE_FROM {
            0 => (self.concurrency / 8).max(1),
            1 => (self.concurrency / 32).max(1),
            _ => 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn more_losses_allow_fewer_concurrent_attempts() {
        let crash_throttle = CrashThrottle::new(64);
        let admitted = |lost, count: usize| {
            let runs: Vec<RunId> = (0..count).map(|_| RunId::fresh()).collect();
            runs.into_iter().filter(|run| crash_throttle.may_begin(*run, lost)).collect::<Vec<RunId>>()
        };
        assert_eq!((admitted(0, 20).len(), admitted(1, 20).len()), (20, 20), "not throttled");
        let first = admitted(2, 20);
        assert_eq!(first.len(), 8);
        first.into_iter().for_each(|run| crash_throttle.ended(run));
        let last = admitted(4, 3);
        assert_eq!((last.len(), admitted(2, 1).len()), (1, 0), "alone");
        crash_throttle.ended(last[0]);
        assert_eq!(admitted(2, 1).len(), 0, "a run with more losses is waiting and has priority");
        tokio::time::advance(PRIORITY_TTL).await;
        assert_eq!(admitted(2, 1).len(), 1);
    }
}
