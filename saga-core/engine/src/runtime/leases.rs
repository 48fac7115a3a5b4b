//! The leases that this worker holds, and its estimate of the store's clock.
//!
//! A lease is timed on the process's monotonic clock, starting before the request that acquired it. It therefore
//! expires in this process before it expires in the store.
//!
//! A lease's *fence* is a number that grows with each claim of the run. The store refuses a write with an older one.

use super::slots::Slot;
use crate::sync::Mutex;
use crate::telemetry::blocked_threads::StepPolls;
use saga_model::run::{RunId, RunMap, Timestamp};
use saga_store::{InboxItem, Lease, StoreError};
use std::collections::BTreeSet;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, SetOnce};
use tokio::time::Instant;

/// Limits a request to the length of a lease. A server that has failed may never answer.
pub(crate) async fn with_lease_timeout<T>(
    lease: Duration,
    request: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let timed_out = |_| Err(StoreError::Unavailable(format!("no response within the lease duration, {lease:?}")));
    tokio::time::timeout(lease, request).await.unwrap_or_else(timed_out)
}

/// An estimate of the store's clock: the last reading plus the time since.
#[derive(Debug)]
pub(crate) struct StoreClock {
    origin: Instant,
    /// The store's time at `origin`, according to the last reading. Atomic, because every decision reads the clock.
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

/// This worker's lease on one run.
#[derive(Debug)]
pub(crate) struct HeldLease {
    pub(crate) fence: u64,
    /// The end of the lease on this process's clock, unless it is renewed.
    until: Mutex<Instant>,
    /// When the store confirmed the lease. The response to an earlier renewal request may omit it although it is valid.
    confirmed_at: Mutex<Option<Instant>>,
    lost: AtomicBool,
    /// Whether the commit that creates the run also acquires its `exclusive` key.
    created_with_key: AtomicBool,
    /// The number of the latest item that is known to be in the run's inbox.
    inbox_last: AtomicU64,
    /// Inbox items that this worker has committed itself, and so need not read.
    delivered: Mutex<Vec<InboxItem>>,
    /// The run's concurrency slot.
    slot: Mutex<Option<Slot>>,
    /// Notified when the inbox or the lease changes, or the worker stops. Only the run's driver listens.
    pub(crate) changed: Notify,
    /// Notified when this worker commits a write for the run.
    pub(crate) wrote: Notify,
    /// Set when the driver has finished with this lease.
    left: SetOnce<()>,
}

impl HeldLease {
    fn new(fence: u64, inbox_last: u64, until: Instant) -> Arc<HeldLease> {
        Arc::new(HeldLease {
            fence,
            until: Mutex::new(until),
            confirmed_at: Mutex::default(),
            lost: AtomicBool::new(false),
            created_with_key: AtomicBool::new(false),
            inbox_last: AtomicU64::new(inbox_last),
            delivered: Mutex::default(),
            slot: Mutex::default(),
            changed: Notify::new(),
            wrote: Notify::new(),
            left: SetOnce::new(),
        })
    }

    pub(crate) fn inbox_last(&self) -> u64 {
        self.inbox_last.load(Ordering::Acquire)
    }

    fn notify_inbox(&self, number: u64) {
        self.inbox_last.fetch_max(number, Ordering::AcqRel);
        self.changed.notify_one();
    }

    /// Takes the delivered items, and returns those that follow the item `after` without a gap.
    pub(crate) fn take_delivered(&self, after: u64) -> Vec<InboxItem> {
        let mut items = std::mem::take(&mut *self.delivered.lock());
        items.retain(|item| item.number > after);
        items.sort_by_key(|item| item.number);
        let consecutive = items.iter().zip(after + 1..).take_while(|(item, number)| item.number == *number).count();
        items.truncate(consecutive);
        items
    }

    /// Returns whether this worker may still start an effect.
    pub(crate) fn may_act(&self) -> bool {
        !self.lost.load(Ordering::Acquire) && Instant::now() < self.until()
    }

    pub(crate) fn until(&self) -> Instant {
        *self.until.lock()
    }

    pub(crate) fn set_created_with_key(&self, value: bool) {
        self.created_with_key.store(value, Ordering::Release);
    }

    /// Records that the claim is durable.
    pub(crate) fn confirm(&self) {
        self.confirmed_at.lock().get_or_insert_with(Instant::now);
    }

    /// Holds `slot` until it is released or the lease is removed.
    pub(crate) fn hold_slot(&self, slot: Slot) {
        *self.slot.lock() = Some(slot);
    }

    pub(crate) fn release_slot(&self) {
        let slot = self.slot.lock().take();
        drop(slot);
    }

    fn confirmed_before(&self, requested_at: Instant) -> bool {
        self.confirmed_at.lock().is_some_and(|confirmed_at| confirmed_at < requested_at)
    }
}

#[derive(Debug, Default)]
pub(crate) struct HeldLeases {
    runs: Mutex<RunMap<Arc<HeldLease>>>,
    /// Notified when a lease is added.
    pub(crate) taken: Notify,
    pub(crate) polls: Arc<StepPolls>,
    /// Each clone stands for a request in flight that may add leases.
    pending_claims: Arc<()>,
    added: AtomicU64,
}

impl HeldLeases {
    fn with<T>(&self, f: impl FnOnce(&mut RunMap<Arc<HeldLease>>) -> T) -> T {
        f(&mut self.runs.lock())
    }

    /// Adds the lease of a claim that was requested at `requested_at`. Call [`HeldLease::confirm`] once the claim is
    /// durable.
    pub(crate) fn add(
        &self,
        run: RunId,
        fence: u64,
        inbox_last: u64,
        requested_at: Instant,
        length: Duration,
    ) -> Arc<HeldLease> {
        let lease = HeldLease::new(fence, inbox_last, requested_at + length);
        self.with(|runs| runs.insert(run, lease.clone()));
        self.note_added();
        lease
    }

    /// Adds the lease of a run that this worker is about to create, unless it holds one with that ID.
    ///
    /// Duplicates of a start share a derived ID. The second must not replace the lease of the first.
    pub(crate) fn add_for_start(&self, run: RunId, length: Duration) -> Option<Arc<HeldLease>> {
        let lease = self.with(|runs| match runs.entry(run) {
            Entry::Occupied(_) => None,
            Entry::Vacant(entry) => Some(entry.insert(HeldLease::new(1, 0, Instant::now() + length)).clone()),
        })?;
        self.note_added();
        Some(lease)
    }

    fn note_added(&self) {
        self.added.fetch_add(1, Ordering::AcqRel);
        self.taken.notify_one();
    }

    /// Returns the number of leases that were ever added.
    pub(crate) fn total_added(&self) -> u64 {
        self.added.load(Ordering::Acquire)
    }

    pub(crate) fn has(&self, run: RunId) -> bool {
        self.with(|runs| runs.contains_key(&run))
    }

    /// Returns whether this worker holds the run, and acquired its `exclusive` key when it created it.
    pub(crate) fn was_created_with_key(&self, run: RunId) -> bool {
        self.with(|runs| runs.get(&run).is_some_and(|lease| lease.created_with_key.load(Ordering::Acquire)))
    }

    /// If this worker holds the run, returns a future that completes when its driver is done with the lease.
    pub(crate) fn released(&self, run: RunId) -> Option<impl Future<Output = ()> + use<>> {
        let lease = self.with(|runs| runs.get(&run).cloned())?;
        Some(async move { *lease.left.wait().await })
    }

    /// Removes this lease and frees its slot. A newer lease on the same run is kept.
    pub(crate) fn remove(&self, run: RunId, lease: &HeldLease) {
        self.with(|runs| {
            // Compare by address, because two leases can share a fence: a run that is created without a claim uses the
            // same fence as its first claim.
            if runs.get(&run).is_some_and(|current| std::ptr::eq(&**current, lease)) {
                runs.remove(&run);
            }
        });
        // Free the slot now, because a caller that sees this run end may start the next one immediately.
        lease.release_slot();
    }

    /// Returns a guard that removes the lease on drop, including during a panic.
    pub(crate) fn guard(self: &Arc<Self>, run: RunId, lease: &Arc<HeldLease>) -> LeaseGuard {
        LeaseGuard { leases: self.clone(), run, lease: lease.clone() }
    }

    pub(crate) fn count(&self) -> usize {
        self.with(|runs| runs.len())
    }

    /// Announces a request that may add leases. Drop the result once they are added.
    pub(crate) fn expect_claim(&self) -> Arc<()> {
        self.pending_claims.clone()
    }

    /// Returns whether there are no leases, and no request in flight can add one.
    pub(crate) fn is_drained(&self) -> bool {
        Arc::strong_count(&self.pending_claims) == 1 && self.count() == 0
    }

    pub(crate) fn has_slot(&self, run: RunId) -> bool {
        self.with(|runs| runs.get(&run).is_some_and(|lease| lease.slot.lock().is_some()))
    }

    /// Wakes all drivers, so that they notice a stop or a lost lease.
    pub(crate) fn wake_all(&self) {
        let mut held: Vec<_> = self.with(|runs| runs.iter().map(|(run, lease)| (*run, lease.clone())).collect());
        // The map's order differs between processes, and a simulated schedule must repeat itself exactly.
        held.sort_unstable_by_key(|(run, _)| *run);
        for (_, lease) in held {
            lease.changed.notify_one();
        }
    }

    #[cfg(feature = "simulate")]
    pub(crate) fn lose_all(&self) {
        self.with(|runs| runs.values().for_each(|lease| lease.lost.store(true, Ordering::Release)));
        self.wake_all();
    }

    /// Wakes the run's driver, if it is local, because the inbox item `number` has arrived.
    pub(crate) fn notify_inbox(&self, run: RunId, number: u64) {
        if let Some(lease) = self.with(|runs| runs.get(&run).cloned()) {
            lease.notify_inbox(number);
        }
    }

    /// Like [`HeldLeases::notify_inbox`], for items whose content is known.
    pub(crate) fn deliver(&self, run: RunId, items: Vec<InboxItem>) {
        let Some(last) = items.last().map(|item| item.number) else { return };
        if let Some(lease) = self.with(|runs| runs.get(&run).cloned()) {
            lease.delivered.lock().extend(items);
            lease.notify_inbox(last);
        }
    }

    /// Returns the leases that the store lists for this worker, but that no driver holds.
    pub(crate) fn unheld(&self, leases: &[Lease]) -> BTreeSet<(RunId, u64)> {
        let leases = leases.iter().map(|lease| (lease.run, lease.fence));
        self.with(|runs| {
            leases.filter(|(run, fence)| runs.get(run).is_none_or(|lease| lease.fence != *fence)).collect()
        })
    }

    /// Applies the result of a renewal that was requested at `requested_at`.
    pub(crate) fn renewed(&self, leases: &[Lease], requested_at: Instant, length: Duration) {
        let held: RunMap<&Lease> = leases.iter().map(|lease| (lease.run, lease)).collect();
        for (run, lease) in self.with(|runs| runs.clone()) {
            match held.get(&run).filter(|renewed| renewed.fence == lease.fence) {
                Some(renewed) => {
                    *lease.until.lock() = requested_at + length;
                    let known_last = lease.inbox_last.fetch_max(renewed.inbox_last, Ordering::AcqRel);
                    let has_new_items = renewed.inbox_last > known_last;
                    if has_new_items {
                        lease.changed.notify_one();
                    }
                }
                // The lease existed before the renewal was requested, and the store no longer lists it, so it is lost.
                None if lease.confirmed_before(requested_at) => {
                    lease.lost.store(true, Ordering::Release);
                    lease.changed.notify_one();
                }
                // The store may have answered the renewal before it committed the claim, so this proves nothing.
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
        // Cannot fail, because a lease has only one guard.
        let _ = self.lease.left.set(());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::slots::Slots;

    #[test]
    fn guard_frees_its_slot_after_the_run_is_reclaimed() {
        let leases = Arc::new(HeldLeases::default());
        let slots = Slots::new(2, 1);
        let run = RunId::fresh();
        let claimed = |fence| {
            let lease = leases.add(run, fence, 0, Instant::now(), Duration::from_secs(9));
            lease.hold_slot(slots.try_unassigned().unwrap());
            (leases.guard(run, &lease), lease)
        };
        // A parked driver keeps its lease object alive.
        let ((first, _kept), (second, _also_kept)) = (claimed(1), claimed(2));
        drop(first);
        assert!(slots.open() == 1 && leases.has(run), "only the first slot is freed, and the second lease is kept");
        drop(second);
        assert!(slots.open() == 2 && !leases.has(run));
    }

    #[test]
    fn creator_does_not_remove_the_lease_of_the_first_claim() {
        let leases = Arc::new(HeldLeases::default());
        let run = RunId::fresh();
        let held = || leases.guard(run, &leases.add(run, 1, 0, Instant::now(), Duration::from_secs(9)));
        let creator = held();
        let _claim = held();
        drop(creator);
        assert!(leases.has(run));
    }
}
