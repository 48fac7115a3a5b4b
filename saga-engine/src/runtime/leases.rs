//! What this worker holds: its leases, their ends, and the store's clock as last seen.
//!
//! Decides whether this worker may still act for a run. A lease is counted from before the request that won it, by the
//! process's monotonic clock, so that it ends here before it ends in the store.

use crate::telemetry::blocked_threads::StepPolls;
use saga_model::run::{RunId, Timestamp};
use saga_store::Lease;
use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, OwnedSemaphorePermit, SetOnce};
use tokio::time::Instant;

/// The store's clock between two answers: the last reading plus what has passed since.
#[derive(Debug)]
pub(crate) struct StoreClock {
    origin: Instant,
    /// What the store's clock showed at the origin, judged by its last reading. No lock: every decision of every run asks for the time.
    at_origin: AtomicI64,
}

impl StoreClock {
    pub(crate) fn new(at: Timestamp) -> Self {
        StoreClock { origin: Instant::now(), at_origin: AtomicI64::new(at.0) }
    }

    pub(crate) fn observe(&self, at: Timestamp) {
        self.at_origin.store(at.minus(self.origin.elapsed()).0, Ordering::Release);
    }

    pub(crate) fn now(&self) -> Timestamp {
        Timestamp(self.at_origin.load(Ordering::Acquire)).plus(self.origin.elapsed())
    }
}

/// One run that this worker holds.
#[derive(Debug)]
pub(crate) struct HeldLease {
    pub(crate) fence: u64,
    until: Mutex<Instant>,
    /// Since when the store knows of it; a renewal that was asked for before says nothing about it.
    known: Mutex<Option<Instant>>,
    lost: AtomicBool,
    inbox_last: AtomicU64,
    /// Its slot among the runs that this worker may have at a time.
    slot: Mutex<Option<OwnedSemaphorePermit>>,
    /// Something changed: the inbox, the lease, or whether the worker goes on. Only what drives the run listens.
    pub(crate) changed: Notify,
    /// This worker wrote something for the run.
    pub(crate) wrote: Notify,
    /// Set when nothing works on the run under this lease any more.
    left: SetOnce<()>,
}

impl HeldLease {
    pub(crate) fn inbox_last(&self) -> u64 {
        self.inbox_last.load(Ordering::Acquire)
    }

    /// Whether this worker may start something that takes effect.
    pub(crate) fn may_act(&self) -> bool {
        !self.lost.load(Ordering::Acquire) && Instant::now() < self.until()
    }

    pub(crate) fn until(&self) -> Instant {
        *self.until.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The claim is durable.
    pub(crate) fn confirm(&self) {
        self.known.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_with(Instant::now);
    }

    /// The run has a slot until this worker works on it no more.
    pub(crate) fn hold_slot(&self, slot: OwnedSemaphorePermit) {
        *self.slot.lock().unwrap_or_else(PoisonError::into_inner) = Some(slot);
    }

    fn known_before(&self, asked: Instant) -> bool {
        self.known.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|known| known < asked)
    }
}

/// All runs that this worker holds.
#[derive(Debug, Default)]
pub(crate) struct HeldLeases {
    runs: Mutex<HashMap<RunId, Arc<HeldLease>>>,
    /// A slot became free.
    pub(crate) freed: Notify,
    /// A run was taken up.
    pub(crate) taken: Notify,
    /// The steps whose code runs at this moment.
    pub(crate) polls: Arc<StepPolls>,
}

impl HeldLeases {
    fn with<T>(&self, act: impl FnOnce(&mut HashMap<RunId, Arc<HeldLease>>) -> T) -> T {
        act(&mut self.runs.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// A run is being claimed by a request that began at `asked`; [`HeldLease::confirm`] tells when it has been.
    pub(crate) fn add(
        &self,
        run: RunId,
        fence: u64,
        inbox_last: u64,
        asked: Instant,
        length: Duration,
    ) -> Arc<HeldLease> {
        let lease = Arc::new(HeldLease {
            fence,
            until: Mutex::new(asked + length),
            known: Mutex::default(),
            lost: AtomicBool::new(false),
            inbox_last: AtomicU64::new(inbox_last),
            slot: Mutex::default(),
            changed: Notify::new(),
            wrote: Notify::new(),
            left: SetOnce::new(),
        });
        self.with(|runs| runs.insert(run, lease.clone()));
        self.taken.notify_one();
        lease
    }

    /// Whether this worker works on the run.
    pub(crate) fn has(&self, run: RunId) -> bool {
        self.with(|runs| runs.contains_key(&run))
    }

    /// If this worker works on the run: a future that ends when it no longer does.
    pub(crate) fn released(&self, run: RunId) -> Option<impl Future<Output = ()> + use<>> {
        let lease = self.with(|runs| runs.get(&run).cloned())?;
        Some(async move { *lease.left.wait().await })
    }

    /// This worker works on the run no more, as far as this lease goes: it may have been claimed again meanwhile.
    pub(crate) fn remove(&self, run: RunId, lease: &HeldLease) {
        self.with(|runs| {
            // Not by the fence: a run that is created without a claim has the same one here as its first claim.
            if runs.get(&run).is_some_and(|known| std::ptr::eq(&**known, lease)) {
                runs.remove(&run);
            }
        });
        // Now: whoever hears that it has ended may start the next one at once.
        self.release_slot(lease);
    }

    /// Another run may have the slot of this one.
    pub(crate) fn release_slot(&self, lease: &HeldLease) {
        if let Some(slot) = lease.slot.lock().unwrap_or_else(PoisonError::into_inner).take() {
            drop(slot);
            self.freed.notify_one();
        }
    }

    /// Removes the lease when it is dropped, also when a panic of the user's code passes through.
    pub(crate) fn guard(self: &Arc<Self>, run: RunId, lease: &Arc<HeldLease>) -> LeaseGuard {
        LeaseGuard { leases: self.clone(), run, lease: lease.clone() }
    }

    pub(crate) fn count(&self) -> usize {
        self.with(|runs| runs.len())
    }

    /// Has every run look again: the worker was asked to stop.
    pub(crate) fn wake_all(&self) {
        self.with(|runs| runs.values().for_each(|lease| lease.changed.notify_one()));
    }

    /// Ends all leases now, as if their time had run out.
    #[cfg(feature = "simulate")]
    pub(crate) fn lose_all(&self) {
        self.with(|runs| runs.values().for_each(|lease| lease.lost.store(true, Ordering::Release)));
        self.wake_all();
    }

    /// An item arrived for a run, as somebody in this process knows.
    pub(crate) fn notify_inbox(&self, run: RunId, number: u64) {
        if let Some(lease) = self.with(|runs| runs.get(&run).cloned()) {
            lease.inbox_last.fetch_max(number, Ordering::AcqRel);
            lease.changed.notify_one();
        }
    }

    /// The leases that this worker has in the store, and for which nothing works in this process.
    pub(crate) fn unheld(&self, leases: &[Lease]) -> BTreeSet<(RunId, u64)> {
        let leases = leases.iter().map(|lease| (lease.run, lease.fence));
        self.with(|runs| {
            leases.filter(|(run, fence)| runs.get(run).is_none_or(|lease| lease.fence != *fence)).collect()
        })
    }

    /// The answer of a renewal that was asked for at `asked`.
    pub(crate) fn renewed(&self, leases: &[Lease], asked: Instant, length: Duration) {
        let held: HashMap<RunId, &Lease> = leases.iter().map(|lease| (lease.run, lease)).collect();
        for (run, lease) in self.with(|runs| runs.clone()) {
            match held.get(&run).filter(|renewed| renewed.fence == lease.fence) {
                Some(still) => {
                    *lease.until.lock().unwrap_or_else(PoisonError::into_inner) = asked + length;
                    if lease.inbox_last.fetch_max(still.inbox_last, Ordering::AcqRel) < still.inbox_last {
                        lease.changed.notify_one();
                    }
                }
                None if lease.known_before(asked) => {
                    lease.lost.store(true, Ordering::Release);
                    lease.changed.notify_one();
                }
                None => {}
            }
        }
    }
}

/// See [`HeldLeases::guard`].
#[derive(Debug)]
pub(crate) struct LeaseGuard {
    leases: Arc<HeldLeases>,
    run: RunId,
    lease: Arc<HeldLease>,
}

impl Drop for LeaseGuard {
    fn drop(&mut self) {
        self.leases.remove(self.run, &self.lease);
        // A lease has one guard.
        let _ = self.lease.left.set(());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::Semaphore;

    #[test]
    fn a_stay_gives_its_slot_back_also_where_the_run_has_been_claimed_again() {
        let (leases, room, run) = (Arc::new(HeldLeases::default()), Arc::new(Semaphore::new(2)), RunId::fresh());
        let claimed = |fence| {
            let lease = leases.add(run, fence, 0, Instant::now(), Duration::from_secs(9));
            lease.hold_slot(room.clone().try_acquire_owned().unwrap());
            (leases.guard(run, &lease), lease)
        };
        // The memory of a resting run is kept with its lease.
        let ((first, _kept), (second, _also_kept)) = (claimed(1), claimed(2));
        drop(first);
        assert!(
            room.available_permits() == 1 && leases.has(run),
            "the first one's slot, and not the second one's lease"
        );
        drop(second);
        assert!(room.available_permits() == 2 && !leases.has(run));
    }

    #[test]
    fn the_creator_of_a_run_does_not_remove_the_lease_of_its_first_claim() {
        let (leases, run) = (Arc::new(HeldLeases::default()), RunId::fresh());
        let held = || leases.guard(run, &leases.add(run, 1, 0, Instant::now(), Duration::from_secs(9)));
        let (creator, _claim) = (held(), held());
        drop(creator);
        assert!(leases.has(run));
    }
}
