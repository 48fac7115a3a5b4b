//! Suspends a run that has to wait. A parked run holds no lease, and a timer or a message makes it due again.

use super::{RunDriver, Stop};
use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::Due;
use std::time::Duration;

impl RunDriver {
    /// Waits until `until` or the next inbox item. Only a short sleep keeps the lease; any other wait parks the run.
    pub(super) async fn suspend(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        self.explain_late_request(until);
        if let Some(length) = short_sleep(shared, until) {
            self.commit(shared).await?;
            let lease = self.lease.clone();
            tokio::select! {
                biased;
                () = tokio::time::sleep(length) => {}
                () = lease.changed.notified() => {}
            }
            return if self.lease.may_act() { Ok(()) } else { Err(Stop::Gone) };
        }
        if let Some(until) = until {
            shared.paused_time.note_due(until);
        }
        self.commit_and_release(shared, until.map_or(Due::Never, Due::At)).await?;
        Err(Stop::Parked)
    }

    /// Explains the wait in the run's status if `until` is the time up to which an unanswered request may still arrive.
    fn explain_late_request(&mut self, until: Option<Timestamp>) {
        let Some(until) = until else { return };
        if self.run.late_arrivals(self.registered.definition).any(|(_, quiet_time)| quiet_time == until) {
            let reason = format!("waits until {until}, because an unanswered request may still arrive");
            self.journal.wait_reason = Some(reason);
        }
    }

    /// Parks a run that waits for an exclusive key or a permit. A message wakes it when it is next in the queue.
    /// Without one, it is due after `recheck`, or at `until` if that is earlier.
    pub(super) async fn park(
        &mut self,
        shared: &Shared,
        until: Option<Timestamp>,
        recheck: Duration,
    ) -> Result<(), Stop> {
        let recheck = shared.clock.now().plus(recheck);
        let due = until.map_or(recheck, |until| until.min(recheck));
        shared.paused_time.note_due(due);
        self.commit_and_release(shared, Due::At(due)).await?;
        Err(Stop::Parked)
    }

    /// Returns the time after which a run checks its queue without being woken, in case its place was deleted by hand.
    pub(super) fn last_resort(&self, shared: &Shared) -> Duration {
        // The delay is as long as the run has waited since its last journal entry, so the total wait at least doubles
        // with each check. For example, a run checks after 1, 2, 4 and 8 hours, ignoring jitter.
        let waited = shared.clock.now().since(self.run.updated);
        let recheck = waited.max(shared.profile.min_queue_recheck);
        if shared.profile.spreads_queue_rechecks { recheck.mul_f64(1.0 + shared.random.jitter()) } else { recheck }
    }
}

/// Returns the length of the sleep until `until`, if it is short enough for the run to keep its lease.
fn short_sleep(shared: &Shared, until: Option<Timestamp>) -> Option<Duration> {
    let length = until?.since(shared.clock.now());
    // A run that sleeps in a loop would never give up its slot, so it does whenever the worker is full.
    let longest = if shared.slots.is_full() { Duration::ZERO } else { shared.profile.short_sleep };
    if length <= longest { Some(length) } else { None }
}
