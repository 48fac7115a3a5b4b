//! How this worker's claims go, for people: how long runs had been due, and how many it took over from workers that had lost them.
//!
//! Decides over which time that is told. A store keeps it for whoever looks, see [`saga_store::Store::report`].

use saga_store::{ClaimFigures, Claimed};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The longest wait is that of the present span of this length, and of the one before.
const WINDOW: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct ClaimStats(Mutex<Counters>);

#[derive(Debug)]
struct Counters {
    taken_over: u64,
    since: Instant,
    waited: Duration,
    waited_before: Duration,
    /// Not known after it could not be told.
    reported: Option<ClaimFigures>,
}

impl ClaimStats {
    pub(crate) fn new() -> ClaimStats {
        let (waited, waited_before) = (Duration::ZERO, Duration::ZERO);
        let reported = Some(ClaimFigures::default());
        ClaimStats(Mutex::new(Counters { taken_over: 0, since: Instant::now(), waited, waited_before, reported }))
    }

    pub(crate) fn record(&self, claimed: &Claimed) {
        let waited = claimed.at.since(claimed.due);
        metrics::histogram!("saga_claim_wait_seconds").record(waited.as_secs_f64());
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seen.waited = seen.waited.max(waited);
        if let Some(worker) = &claimed.lost_by {
            metrics::counter!("saga_runs_taken_over_total").increment(1);
            tracing::warn!(run = %claimed.row.run, lost_by = %worker, "took over a run from a worker that did not renew its lease");
            seen.taken_over += 1;
        }
    }

    /// What is to be told, if it is other than what was told last.
    pub(crate) fn changed_figures(&self) -> Option<ClaimFigures> {
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if seen.since.elapsed() >= WINDOW {
            seen.waited_before = std::mem::take(&mut seen.waited);
            seen.since = Instant::now();
        }
        let now = ClaimFigures { taken_over: seen.taken_over, waited: seen.waited.max(seen.waited_before) };
        let is_new = seen.reported.replace(now) != Some(now);
        is_new.then_some(now)
    }

    /// What was to be told last has not arrived.
    pub(crate) fn report_failed(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).reported = None;
    }
}
