//! This worker's claim statistics: how long runs had been due, and how many it took over from other workers.
//!
//! They are published with [`saga_store::Store::report`].

use crate::sync::Mutex;
use saga_store::metrics;
use saga_store::{ClaimFigures, Claimed};
use std::time::Duration;
use tokio::time::Instant;

/// The reported wait is the maximum over two windows of this length: the current one and the previous one.
const WINDOW: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct ClaimStats(Mutex<Counters>);

#[derive(Debug)]
struct Counters {
    taken_over: u64,
    since: Instant,
    waited: Duration,
    waited_before: Duration,
    /// The figures that were last reported to the store. `None` after a failed report.
    reported: Option<ClaimFigures>,
}

impl ClaimStats {
    pub(crate) fn new() -> ClaimStats {
        let waited = Duration::ZERO;
        let waited_before = Duration::ZERO;
        let reported = Some(ClaimFigures::default());
        ClaimStats(Mutex::new(Counters { taken_over: 0, since: Instant::now(), waited, waited_before, reported }))
    }

    pub(crate) fn record(&self, claimed: &Claimed) {
        let waited = claimed.at.since(claimed.due);
        metrics::histogram!("saga_claim_wait_seconds").record(waited.as_secs_f64());
        let mut counters = self.0.lock();
        counters.waited = counters.waited.max(waited);
        if let Some(worker) = &claimed.lost_by {
            metrics::counter!("saga_runs_taken_over_total").increment(1);
            let is_before_expiry = claimed.due > claimed.at;
            if is_before_expiry {
                warn!(run = %claimed.row.run, lost_by = %worker, "took over a run from a worker whose process has ended");
            } else {
                warn!(run = %claimed.row.run, lost_by = %worker, "took over a run from a worker that did not renew its lease");
            }
            counters.taken_over += 1;
        }
    }

    /// Returns the current figures if they differ from those last reported.
    pub(crate) fn changed_figures(&self) -> Option<ClaimFigures> {
        let mut counters = self.0.lock();
        if counters.since.elapsed() >= WINDOW {
            counters.waited_before = std::mem::take(&mut counters.waited);
            counters.since = Instant::now();
        }
        let figures =
            ClaimFigures { taken_over: counters.taken_over, waited: counters.waited.max(counters.waited_before) };
        let is_new = counters.reported.replace(figures) != Some(figures);
        if is_new { Some(figures) } else { None }
    }

    /// Makes the next call of [`ClaimStats::changed_figures`] report again.
    pub(crate) fn report_failed(&self) {
        self.0.lock().reported = None;
    }
}
