//! Suspends a run that waits for a key or a permit. It holds no lease, and a message wakes it when its turn comes.

use super::{RunDriver, Stop};
use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::{Due, LeaseAction};
use std::time::Duration;

/// The least time after which a run checks its queue without being woken. This is a last resort, as for registers that
/// were deleted by hand: a sweep repeats the wakeups that a crash has lost.
const LAST_RESORT: Duration = Duration::from_secs(3_600);

/// A simulated worker does not sweep, so its runs check at the interval of the sweep instead.
const SIMULATED_SWEEP: Duration = Duration::from_secs(30);

impl RunDriver {
    /// Returns the time until the last-resort check. It doubles each time, so a long wait has few checks.
    pub(super) fn last_resort(&self, shared: &Shared) -> Duration {
        let waited = shared.clock.now().since(self.run.updated);
        match shared.random.is_simulated() {
            true => waited.max(SIMULATED_SWEEP),
            // Jitter keeps the runs of a long queue from checking together.
            false => waited.max(LAST_RESORT).mul_f64(1.0 + shared.random.jitter()),
        }
    }

    /// Releases the lease. The run is due after `recheck`, or at `until` if that is earlier.
    pub(super) async fn park(
        &mut self,
        shared: &Shared,
        until: Option<Timestamp>,
        recheck: Duration,
    ) -> Result<(), Stop> {
        let recheck = shared.clock.now().plus(recheck);
        let due = until.map_or(recheck, |until| until.min(recheck));
        shared.paused_time.note_due(due);
        self.persist(shared, LeaseAction::Release(Due::At(due)), true).await?;
        Err(Stop::Parked)
    }
}
