//! The slots of this worker: so many runs it works on at a time.
//!
//! Decides who may take which. One in eight is left to runs that are started here, as soon as there was one: without a slot, it would wait behind
//! everything that is due. All others are for whoever comes first. While runs are started here, due runs come in small claims: they share each
//! commit with the new ones, for which somebody waits.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const LEFT_TO_STARTS: usize = 8;

/// So many claims after a start are small.
const SMALL_CLAIMS: usize = 16;

/// No claim is cut down to fewer runs: each has a cost of its own.
const SMALLEST_CLAIM: usize = 16;

#[derive(Debug)]
pub(crate) struct Slots {
    for_all: Arc<Semaphore>,
    for_starts: Arc<Semaphore>,
    /// How many are still to be left to starts.
    owed: Mutex<usize>,
    /// How many runs a small claim brings, and how many claims are still to be small.
    small_claim: usize,
    small_claims_left: AtomicUsize,
}

impl Slots {
    pub(crate) fn new(size: usize) -> Slots {
        Slots {
            for_all: Arc::new(Semaphore::new(size)),
            for_starts: Arc::new(Semaphore::new(0)),
            owed: Mutex::new(size / LEFT_TO_STARTS),
            small_claim: (size / LEFT_TO_STARTS).max(SMALLEST_CLAIM),
            small_claims_left: AtomicUsize::new(0),
        }
    }

    /// A slot for a run that is started here, if there is one.
    pub(crate) fn acquire_for_start(&self) -> Option<OwnedSemaphorePermit> {
        {
            let mut owed = self.owed.lock().unwrap_or_else(PoisonError::into_inner);
            if *owed > 0 {
                let free = self.for_all.forget_permits(*owed);
                self.for_starts.add_permits(free);
                *owed -= free;
            }
        }
        let slot = self.for_starts.clone().try_acquire_owned().ok().or_else(|| self.slot());
        // A start without a slot waits behind the due runs, and gains nothing if they come slowly.
        self.small_claims_left.store(if slot.is_some() { SMALL_CLAIMS } else { 0 }, Ordering::Relaxed);
        slot
    }

    /// How many runs a claim may bring.
    pub(crate) fn available_for_claims(&self) -> usize {
        self.for_all.available_permits()
    }

    /// How many of these free slots the claim that begins now asks for.
    pub(crate) fn claim_size(&self, free: usize) -> usize {
        let small =
            self.small_claims_left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
        if small.is_ok() { free.min(self.small_claim) } else { free }
    }

    /// Whether there is none.
    pub(crate) fn is_full(&self) -> bool {
        self.available_for_claims() == 0
    }

    /// A slot for a run that was claimed, if there is one.
    pub(crate) fn slot(&self) -> Option<OwnedSemaphorePermit> {
        self.for_all.clone().try_acquire_owned().ok()
    }

    /// The next slot for a run that was claimed.
    pub(crate) async fn next_slot(&self) -> Option<OwnedSemaphorePermit> {
        // It is never closed.
        self.for_all.clone().acquire_owned().await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::Slots;

    #[test]
    fn a_claim_leaves_slots_to_starts_where_there_are_any() {
        let slots = Slots::new(16);
        assert_eq!(slots.available_for_claims(), 16);
        drop(slots.acquire_for_start());
        let claimed: Vec<_> = (0..16).filter_map(|_| slots.slot()).collect();
        assert_eq!((claimed.len(), slots.available_for_claims()), (14, 0));
        let started: Vec<_> = (0..16).filter_map(|_| slots.acquire_for_start()).collect();
        assert_eq!(started.len(), 2);
    }

    #[test]
    fn starts_that_take_long_leave_the_rest_to_claims() {
        let slots = Slots::new(16);
        let started: Vec<_> = (0..14).filter_map(|_| slots.acquire_for_start()).collect();
        assert_eq!((started.len(), slots.available_for_claims()), (14, 2));
    }

    #[test]
    fn a_worker_that_is_full_at_the_first_start_leaves_what_is_free_later() {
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
    fn the_only_slot_is_for_both() {
        let slots = Slots::new(1);
        drop(slots.acquire_for_start());
        assert_eq!(slots.available_for_claims(), 1);
    }
}
