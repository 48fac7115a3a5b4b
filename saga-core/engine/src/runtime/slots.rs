//! The slots that limit how many runs this worker executes at once.
//!
//! Once a caller has started a run on this worker, one slot in eight is reserved for such runs, which would otherwise
//! queue behind every due run. The other slots are first come, first served. While callers are starting runs, the
//! worker claims fewer runs at a time: claimed runs share commits with the new runs, and would slow down those callers.

use crate::sync::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const RESERVE_ONE_IN: usize = 8;

/// After a local start, this many claims are kept small.
const SMALL_CLAIMS: usize = 16;

/// The minimum size of a small claim, because each claim has a fixed cost.
const SMALLEST_CLAIM: usize = 16;

#[derive(Debug)]
pub(crate) struct Slots {
    for_all: Arc<Semaphore>,
    for_starts: Arc<Semaphore>,
    /// The number of slots that have yet to be moved to `for_starts`.
    owed: Mutex<usize>,
    small_claim: usize,
    small_claims_left: AtomicUsize,
}

impl Slots {
    pub(crate) fn new(size: usize) -> Slots {
        Slots {
            for_all: Arc::new(Semaphore::new(size)),
            for_starts: Arc::new(Semaphore::new(0)),
            owed: Mutex::new(size / RESERVE_ONE_IN),
            small_claim: (size / RESERVE_ONE_IN).max(SMALLEST_CLAIM),
            small_claims_left: AtomicUsize::new(0),
        }
    }

    /// Tries to acquire a slot for a run that is started on this worker.
    pub(crate) fn acquire_for_start(&self) -> Option<OwnedSemaphorePermit> {
        {
            let mut owed = self.owed.lock();
            if *owed > 0 {
                let free = self.for_all.forget_permits(*owed);
                self.for_starts.add_permits(free);
                *owed -= free;
            }
        }
        let slot = self.for_starts.clone().try_acquire_owned().ok().or_else(|| self.slot());
        // A new run that gets no slot is claimed after the runs that are already due. Small claims would only delay it.
        self.small_claims_left.store(if slot.is_some() { SMALL_CLAIMS } else { 0 }, Ordering::Relaxed);
        slot
    }

    pub(crate) fn available_for_claims(&self) -> usize {
        self.for_all.available_permits()
    }

    /// Returns how many of the `free` slots the next claim should request.
    pub(crate) fn claim_size(&self, free: usize) -> usize {
        let small =
            self.small_claims_left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
        if small.is_ok() { free.min(self.small_claim) } else { free }
    }

    /// Returns whether a claimed run can use this slot once it is free.
    pub(crate) fn is_for_claims(&self, slot: &OwnedSemaphorePermit) -> bool {
        Arc::ptr_eq(slot.semaphore(), &self.for_all)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.available_for_claims() == 0
    }

    /// Tries to acquire a slot for a claimed run.
    pub(crate) fn slot(&self) -> Option<OwnedSemaphorePermit> {
        self.for_all.clone().try_acquire_owned().ok()
    }

    /// Waits for a slot for a claimed run.
    pub(crate) async fn next_slot(&self) -> Option<OwnedSemaphorePermit> {
        // The semaphore is never closed.
        self.for_all.clone().acquire_owned().await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::Slots;

    #[test]
    fn slots_are_reserved_after_the_first_start() {
        let slots = Slots::new(16);
        assert_eq!(slots.available_for_claims(), 16);
        drop(slots.acquire_for_start());
        let claimed: Vec<_> = (0..16).filter_map(|_| slots.slot()).collect();
        assert_eq!((claimed.len(), slots.available_for_claims()), (14, 0));
        let started: Vec<_> = (0..16).filter_map(|_| slots.acquire_for_start()).collect();
        assert_eq!(started.len(), 2);
    }

    #[test]
    fn slow_starts_leave_the_other_slots_to_claims() {
        let slots = Slots::new(16);
        let started: Vec<_> = (0..14).filter_map(|_| slots.acquire_for_start()).collect();
        assert_eq!((started.len(), slots.available_for_claims()), (14, 2));
    }

    #[test]
    fn full_worker_reserves_slots_as_they_become_free() {
        let slots = Slots::new(8);
        let mut claimed: Vec<_> = (0..8).filter_map(|_| slots.slot()).collect();
        assert!(slots.acquire_for_start().is_none());
        claimed.pop();
        drop(slots.acquire_for_start());
        assert_eq!(slots.available_for_claims(), 0);
    }

    #[test]
    fn claims_are_small_for_a_while_after_a_start() {
        let slots = Slots::new(256);
        assert_eq!(slots.claim_size(200), 200);
        drop(slots.acquire_for_start());
        let sizes: Vec<usize> = (0..17).map(|_| slots.claim_size(200)).collect();
        assert_eq!(sizes, [&[32; 16][..], &[200]].concat());
    }

    #[test]
    fn single_slot_is_not_reserved() {
        let slots = Slots::new(1);
        drop(slots.acquire_for_start());
        assert_eq!(slots.available_for_claims(), 1);
    }
}
