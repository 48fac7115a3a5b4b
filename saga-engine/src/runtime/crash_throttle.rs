//! Steps at which workers were lost again and again: fewer and fewer of them at a time, and in the end each by itself.
//!
//! Decides which of them may begin now. One of them may be what ends the process each time, and the others were merely under way beside it: where
//! few begin together, few are lost together, and a person is asked about the one.

use saga_model::run::RunId;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// From so many losses in a row on, an attempt is under suspicion.
const SUSPECT: u32 = 2;

/// Who waits for a turn asks again after this time. Longer than a rest that keeps the lease: a run that waits is not lost with this worker.
pub(crate) const RECHECK: Duration = Duration::from_millis(1_500);

/// One that was told to wait comes before those that were lost less often, for as long as it is sure to ask again.
const REMEMBERED: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct CrashThrottle {
    /// How many runs this worker works on at a time.
    concurrency: usize,
    turns: Mutex<Turns>,
}

#[derive(Debug, Default)]
struct Turns {
    under_way: Vec<Turn>,
    waiting: Option<Turn>,
}

#[derive(Debug, Clone, Copy)]
struct Turn {
    run: RunId,
    lost: u32,
    until: Instant,
}

impl CrashThrottle {
    pub(crate) fn new(concurrency: usize) -> CrashThrottle {
        CrashThrottle { concurrency, turns: Mutex::default() }
    }

    /// Whether an attempt may begin that was lost so often in a row.
    pub(crate) fn may_begin(&self, run: RunId, lost: u32) -> bool {
        if lost < SUSPECT {
            return true;
        }
        let now = Instant::now();
        let mut turns = self.turns.lock().unwrap_or_else(PoisonError::into_inner);
        turns.under_way.retain(|turn| turn.until > now && turn.run != run);
        turns.waiting = turns.waiting.filter(|turn| turn.until > now && turn.run != run);
        let behind = turns.waiting.is_some_and(|first| first.lost > lost);
        let most = turns.under_way.iter().map(|turn| turn.lost).fold(lost, u32::max);
        if behind || turns.under_way.len() >= self.together(most) {
            if !behind {
                turns.waiting = Some(Turn { run, lost, until: now + REMEMBERED });
            }
            return false;
        }
        // What ends a process does so soon. Who takes longer no longer stands in the way of others.
        let on_trial = Duration::from_secs(if lost > SUSPECT { 30 } else { 5 });
        turns.under_way.push(Turn { run, lost, until: now + on_trial });
        true
    }

    /// The attempt has ended, and so has the suspicion.
    pub(crate) fn ended(&self, run: RunId) {
        self.turns.lock().unwrap_or_else(PoisonError::into_inner).under_way.retain(|turn| turn.run != run);
    }

    /// How many may be under way together of which one was lost so often.
    fn together(&self, lost: u32) -> usize {
        match lost - SUSPECT {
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
    async fn the_more_often_attempts_were_lost_the_fewer_begin_together() {
        let crash_throttle = CrashThrottle::new(64);
        let begun = |lost, of: usize| {
            let runs: Vec<RunId> = (0..of).map(|_| RunId::fresh()).collect();
            runs.into_iter().filter(|run| crash_throttle.may_begin(*run, lost)).collect::<Vec<RunId>>()
        };
        assert_eq!((begun(0, 20).len(), begun(1, 20).len()), (20, 20), "nobody suspects them");
        let first = begun(2, 20);
        assert_eq!(first.len(), 8);
        first.into_iter().for_each(|run| crash_throttle.ended(run));
        let last = begun(4, 3);
        assert_eq!((last.len(), begun(2, 1).len()), (1, 0), "alone");
        crash_throttle.ended(last[0]);
        assert_eq!(begun(2, 1).len(), 0, "another one was told to wait, and comes first");
        tokio::time::advance(REMEMBERED).await;
        assert_eq!(begun(2, 1).len(), 1);
    }
}
