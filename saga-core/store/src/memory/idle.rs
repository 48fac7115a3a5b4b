//! Lets a worker skip its polls and renewals in paused time, until the memory store has work for it.
//!
//! In a test with tokio's time paused, a saga may sleep for a month. A worker that kept polling would have to execute
//! every poll of that month.

use super::{MemoryBackend, Tables};
use crate::WorkerId;
use saga_model::run::Timestamp;
use std::pin::pin;
use std::time::Duration;

/// A worker that neither polls nor renews. The store keeps it listed as live until this value is dropped.
#[derive(Debug)]
pub(super) struct IdleWorker<'a> {
    backend: &'a MemoryBackend,
    worker: WorkerId,
    since: Timestamp,
    /// The time until a run, a notice or a schedule is due.
    next_due: Option<Duration>,
}

impl MemoryBackend {
    /// Marks the worker as idle, if the clock is virtual and nothing was written or became due during the last `quiet`.
    pub(super) fn idle(&self, worker: &WorkerId, lease: Duration, quiet: Duration) -> Option<IdleWorker<'_>> {
        let (mut tables, now) = self.lock();
        let quiet_from = now.minus(quiet);
        let next_due = tables.first_due_after(quiet_from);
        let is_busy = tables.changed.is_some_and(|at| at > quiet_from) || next_due.is_some_and(|due| due <= now);
        if is_busy || !self.clock.is_virtual() {
            return None;
        }
        tables.idle_workers.insert(worker.0.clone(), lease);
        Some(IdleWorker {
            backend: self,
            worker: worker.clone(),
            since: now,
            next_due: next_due.map(|due| due.since(now)),
        })
    }

    /// Records a write, and wakes the idle workers.
    pub(super) fn note_change(&self, tables: &mut Tables, now: Timestamp) {
        tables.changed = Some(now);
        if !tables.idle_workers.is_empty() {
            self.written.notify_waiters();
        }
    }
}

impl Tables {
    /// Renews the idle workers on their behalf.
    pub(super) fn renew_idle_workers(&mut self, now: Timestamp) {
        for (worker, lease) in &self.idle_workers {
            // The flag says whether the worker has left.
            if let Some((row, false)) = self.workers.get_mut(worker) {
                row.until = now.plus(*lease);
            }
        }
    }

    /// Returns the first due time after `from`. Work that has been due for longer waits for a write, such as a resume.
    fn first_due_after(&self, from: Timestamp) -> Option<Timestamp> {
        let run = self.runs.due.iter().map(|(due, _)| *due).find(|due| *due > from);
        let notices = self.runs.notices.values().map(|(due, _)| *due);
        let schedules = self.schedules.values().filter_map(|row| row.due);
        notices.chain(schedules).filter(|due| *due > from).chain(run).min()
    }
}

impl IdleWorker<'_> {
    /// Waits until the store is written to, or a run, a notice or a schedule is due.
    pub(super) async fn wait(self) {
        // Subscribe before the check, so that a write between the two is not missed.
        let written = pin!(self.backend.written.notified());
        if self.backend.lock().0.changed.is_some_and(|at| at >= self.since) {
            return;
        }
        match self.next_due {
            // A timeout and a write both end the wait.
            Some(next_due) => drop(tokio::time::timeout(next_due, written).await),
            None => written.await,
        }
    }
}

impl Drop for IdleWorker<'_> {
    fn drop(&mut self) {
        let (mut tables, now) = self.backend.lock();
        tables.idle_workers.remove(&self.worker.0);
        // If the worker is gone, the others must be awake to notice that its sagas are missing.
        self.backend.note_change(&mut tables, now);
    }
}
