//! The slots that limit how many runs this worker executes at once.
//!
//! Seven slots in eight are *open* to any run. The others are a *reserve* for the sagas that hold few slots, so that a
//! backlog or a hanging service cannot block them. A saga leaves a quarter of the reserve that it finds, so several can
//! hang. Half of the reserve is also for the tenants that hold few of a saga's slots. Runs that are started on this
//! worker count separately, so they do not wait for the claimed runs of their own saga.
//!
//! The only saga of a worker may take the whole reserve until the worker has seen a run that could need it: one with a
//! tenant, or one that is started on this worker.
//!
//! While callers are starting runs, the worker claims fewer runs at a time: claimed runs share commits with the new
//! runs, and would slow down those callers.

use crate::sync::Mutex;
use saga_store::DefinitionRow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use tokio::sync::{Notify, oneshot};

const RESERVE_ONE_IN: usize = 8;

/// After a local start, this many claims are kept small.
const SMALL_CLAIMS: usize = 16;

/// The minimum size of a small claim, because each claim has a fixed cost.
const SMALLEST_CLAIM: usize = 16;

/// Returns how many of `free` reserved slots can go to runs whose saga or tenant already has `held` slots. It gets
/// another one while it holds fewer than three for each free one.
fn allowance(held: usize, free: usize) -> usize {
    // Each slot that is taken adds 1 to `held` and removes 3 from `3 * free`, so it closes the gap by 4.
    (3 * free).saturating_sub(held).div_ceil(4)
}

/// What a slot counts against.
#[derive(Debug, Clone)]
pub(crate) struct Holder {
    saga: String,
    tenant: String,
    /// Whether the run was started on this worker, and not claimed.
    is_local: bool,
}

impl Holder {
    pub(crate) fn claimed(saga: &str, tenant: &str) -> Holder {
        Holder { saga: saga.to_owned(), tenant: tenant.to_owned(), is_local: false }
    }
}

/// Numbers of slots: those of claimed runs, and those of local ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Counts {
    claimed: usize,
    local: usize,
}

/// The slots of one saga.
#[derive(Debug, Default)]
struct Held {
    all: Counts,
    by_tenant: BTreeMap<String, Counts>,
}

#[derive(Debug)]
struct State {
    free: usize,
    reserve: usize,
    /// Whether the worker has several sagas, or has seen a run with a tenant.
    is_shared: bool,
    /// Whether a caller has ever started a run on this worker.
    has_local_starts: bool,
    held: BTreeMap<String, Held>,
    /// Leased runs without a slot, in order of arrival. None of them may take a slot that is free.
    waiting: VecDeque<(Holder, oneshot::Sender<Slot>)>,
}

impl State {
    /// Returns the free slots in the half of the reserve that is also for tenants.
    fn free_for_tenants(&self) -> usize {
        self.free.saturating_sub(self.reserve / 2)
    }

    /// Records a run that wants a slot, because later runs of its kind may need the reserve.
    fn observe(&mut self, Holder { tenant, is_local, .. }: &Holder) {
        // The first tenant already counts as sharing. If its runs took all slots and hung, the full worker would claim
        // nothing, and so would never see a second tenant.
        self.is_shared |= !tenant.is_empty();
        self.has_local_starts |= *is_local;
    }

    /// Returns how many of the free reserved slots can go to this saga's local or claimed runs.
    fn saga_allowance(&self, saga: &str, is_local: bool) -> usize {
        let competes_with_local_starts = self.has_local_starts && !is_local;
        let has_rival = self.is_shared || competes_with_local_starts;
        if !has_rival {
            return self.free;
        }
        let Counts { claimed, local } = self.held.get(saga).map(|held| held.all).unwrap_or_default();
        allowance(if is_local { local } else { claimed + local }, self.free)
    }

    /// Returns how many of the free reserved slots can go to the local or claimed runs of one tenant of a saga.
    fn tenant_allowance(&self, Holder { saga, tenant, is_local }: &Holder) -> usize {
        let of_tenant = self.held.get(saga).and_then(|held| held.by_tenant.get(tenant)).copied().unwrap_or_default();
        let held = if *is_local { of_tenant.local } else { of_tenant.claimed };
        allowance(held, self.free_for_tenants())
    }

    /// Returns whether a run may take a slot now: an open one, or else one of the reserve.
    fn admits(&self, holder: &Holder) -> bool {
        let has_open_slot = self.free > self.reserve;
        if has_open_slot {
            return true;
        }
        self.saga_allowance(&holder.saga, holder.is_local) > 0 || self.tenant_allowance(holder) > 0
    }

    /// Adds `change` to the slots of the holder's saga, and to those of its tenant.
    fn count(&mut self, Holder { saga, tenant, is_local }: &Holder, change: isize) {
        if !self.held.contains_key(saga) {
            self.held.insert(saga.clone(), Held::default());
        }
        let Some(held) = self.held.get_mut(saga) else { return };
        let of_tenant = held.by_tenant.entry(tenant.clone()).or_default();
        for counts in [&mut held.all, &mut *of_tenant] {
            let count = if *is_local { &mut counts.local } else { &mut counts.claimed };
            *count = count.saturating_add_signed(change);
        }
        if *of_tenant == Counts::default() {
            held.by_tenant.remove(tenant);
        }
    }
}

#[derive(Debug)]
pub(crate) struct Slots {
    state: Mutex<State>,
    /// Notified when a slot becomes free. Only the claim loop listens.
    pub(crate) freed: Notify,
    small_claim: usize,
    small_claims_left: AtomicUsize,
}

/// The runs that a claim may request for the reserve.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Opening {
    pub(crate) definitions: Vec<DefinitionRow>,
    pub(crate) skipped_tenants: BTreeSet<String>,
    pub(crate) limit: usize,
}

impl Slots {
    pub(crate) fn new(size: usize, sagas: usize) -> Arc<Slots> {
        let reserve = size / RESERVE_ONE_IN;
        let held = BTreeMap::new();
        let waiting = VecDeque::new();
        Arc::new(Slots {
            state: Mutex::new(State {
                free: size,
                reserve,
                is_shared: sagas > 1,
                has_local_starts: false,
                held,
                waiting,
            }),
            freed: Notify::new(),
            small_claim: reserve.max(SMALLEST_CLAIM),
            small_claims_left: AtomicUsize::new(0),
        })
    }

    fn grant(self: &Arc<Self>, state: &mut State, holder: Option<Holder>) -> Slot {
        state.free -= 1;
        if let Some(holder) = &holder {
            state.count(holder, 1);
        }
        Slot { slots: self.clone(), holder }
    }

    /// Tries to acquire a slot for a run that is started on this worker.
    pub(crate) fn acquire_for_start(self: &Arc<Self>, saga: &str, tenant: &str) -> Option<Slot> {
        let holder = Holder { is_local: true, ..Holder::claimed(saga, tenant) };
        let mut state = self.state.lock();
        state.observe(&holder);
        let slot = if state.admits(&holder) { Some(self.grant(&mut state, Some(holder))) } else { None };
        // A new run that gets no slot has to be claimed. Small claims would only delay it.
        self.small_claims_left.store(if slot.is_some() { SMALL_CLAIMS } else { 0 }, Ordering::Relaxed);
        slot
    }

    /// Tries to acquire an open slot for a run that is not known yet.
    pub(crate) fn try_unassigned(self: &Arc<Self>) -> Option<Slot> {
        let mut state = self.state.lock();
        if state.free > state.reserve { Some(self.grant(&mut state, None)) } else { None }
    }

    /// Acquires a slot for a leased run, or queues the run for one.
    pub(crate) fn acquire(self: &Arc<Self>, holder: Holder) -> SlotRequest {
        let mut state = self.state.lock();
        state.observe(&holder);
        if state.admits(&holder) {
            return SlotRequest::Granted(Some(self.grant(&mut state, Some(holder))));
        }
        let (sender, receiver) = oneshot::channel();
        state.waiting.push_back((holder, sender));
        SlotRequest::Queued(receiver)
    }

    /// Returns the number of free slots that any run may take.
    pub(crate) fn open(&self) -> usize {
        let state = self.state.lock();
        state.free.saturating_sub(state.reserve)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.open() == 0
    }

    pub(crate) async fn wait_for_open(&self) {
        while self.is_full() {
            self.freed.notified().await;
        }
    }

    /// Returns how many of the `free` slots the next claim should request.
    pub(crate) fn claim_size(&self, free: usize) -> usize {
        let small = self.small_claims_left.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
        if small.is_ok() { free.min(self.small_claim) } else { free }
    }

    /// Returns the claim for the sagas that hold few slots, if there are any.
    pub(crate) fn opening_for_sagas(&self, mut definitions: Vec<DefinitionRow>) -> Option<Opening> {
        let state = self.state.lock();
        definitions.retain(|row| state.saga_allowance(&row.saga, false) > 0);
        let limit = definitions.iter().map(|row| state.saga_allowance(&row.saga, false)).min()?;
        Some(Opening { definitions, skipped_tenants: BTreeSet::new(), limit })
    }

    /// Returns the claim for the tenants that hold few slots of the other sagas, if there is room for any.
    pub(crate) fn opening_for_tenants(&self, mut definitions: Vec<DefinitionRow>) -> Option<Opening> {
        let state = self.state.lock();
        // A store may ignore the skipped tenants. Their runs then wait for a slot, and must not pile up.
        let has_waiting = |saga: &str| state.waiting.iter().any(|(holder, _)| holder.saga == saga);
        definitions.retain(|row| state.saga_allowance(&row.saga, false) == 0 && !has_waiting(&row.saga));
        let free = state.free_for_tenants();
        let mut skipped_tenants = BTreeSet::new();
        let mut limit = allowance(0, free);
        for held in definitions.iter().filter_map(|row| state.held.get(&row.saga)) {
            for (tenant, counts) in &held.by_tenant {
                let allowed = allowance(counts.claimed, free);
                if allowed == 0 {
                    skipped_tenants.insert(tenant.clone());
                } else {
                    limit = limit.min(allowed);
                }
            }
        }
        if limit == 0 || definitions.is_empty() {
            return None;
        }
        Some(Opening { definitions, skipped_tenants, limit })
    }
}

/// One slot, which is free again when this is dropped.
#[derive(Debug)]
pub(crate) struct Slot {
    slots: Arc<Slots>,
    holder: Option<Holder>,
}

impl Slot {
    /// Gives an unassigned slot to a run.
    pub(crate) fn assign(mut self, holder: Holder) -> SlotRequest {
        let mut state = self.slots.state.lock();
        state.observe(&holder);
        state.count(&holder, 1);
        drop(state);
        self.holder = Some(holder);
        SlotRequest::Granted(Some(self))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut state = self.slots.state.lock();
        state.free += 1;
        if let Some(holder) = &self.holder {
            state.count(holder, -1);
        }
        let mut granted = Vec::new();
        while let Some(next) = state.waiting.iter().position(|(holder, _)| state.admits(holder))
            && let Some((holder, sender)) = state.waiting.remove(next)
        {
            if !sender.is_closed() {
                granted.push((sender, self.slots.grant(&mut state, Some(holder))));
            }
        }
        // Unlock before sending. If a run has stopped waiting meanwhile, its slot is dropped, which needs the lock.
        drop(state);
        for (sender, slot) in granted {
            drop(sender.send(slot));
        }
        self.slots.freed.notify_one();
    }
}

/// A slot, or a place in the queue for one. Awaiting it gives `None` only if the worker is gone.
#[derive(Debug)]
pub(crate) enum SlotRequest {
    Granted(Option<Slot>),
    Queued(oneshot::Receiver<Slot>),
}

impl Future for SlotRequest {
    type Output = Option<Slot>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Slot>> {
        match self.get_mut() {
            SlotRequest::Granted(slot) => Poll::Ready(slot.take()),
            SlotRequest::Queued(receiver) => Pin::new(receiver).poll(context).map(Result::ok),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_model::definition::Fingerprint;

    /// Takes slots for claimed runs until they are refused.
    fn claim_all(slots: &Arc<Slots>, saga: &str, tenant: &str) -> Vec<Slot> {
        let next = || match slots.acquire(Holder::claimed(saga, tenant)) {
            SlotRequest::Granted(slot) => slot,
            SlotRequest::Queued(_) => None,
        };
        std::iter::from_fn(next).collect()
    }

    fn start_all(slots: &Arc<Slots>, saga: &str, tenant: &str) -> Vec<Slot> {
        std::iter::from_fn(|| slots.acquire_for_start(saga, tenant)).collect()
    }

    fn row(saga: &str) -> DefinitionRow {
        DefinitionRow { saga: saga.to_owned(), version: 1, fingerprint: Fingerprint(0) }
    }

    #[test]
    fn each_hanging_saga_leaves_slots_for_the_next() {
        let slots = Slots::new(128, 4);
        let held = ["a", "b", "c", "d"].map(|saga| claim_all(&slots, saga, ""));
        assert_eq!(held.each_ref().map(Vec::len), [112, 12, 3, 1]);
    }

    #[test]
    fn tenants_of_one_saga_leave_half_of_the_reserve_to_other_sagas() {
        let slots = Slots::new(128, 2);
        let held = ["a", "b", "c", "d"].map(|tenant| claim_all(&slots, "mail", tenant));
        assert_eq!(held.each_ref().map(Vec::len), [112, 6, 2, 0]);
        assert_eq!(claim_all(&slots, "checkout", "a").len(), 6);
    }

    #[test]
    fn backlog_leaves_slots_to_local_starts_of_its_own_saga() {
        let slots = Slots::new(128, 2);
        let claimed = claim_all(&slots, "mail", "");
        assert_eq!((claimed.len(), start_all(&slots, "mail", "").len()), (112, 12));
    }

    #[test]
    fn local_starts_take_every_slot_only_if_nothing_else_could_need_one() {
        let most = |sagas, tenant| start_all(&Slots::new(128, sagas), "mail", tenant).len();
        assert_eq!([most(1, ""), most(1, "a"), most(2, "")], [128, 112, 112]);
    }

    #[test]
    fn lone_saga_takes_every_slot_until_a_tenant_or_a_local_start_appears() {
        let most = |slots: &Arc<Slots>| claim_all(slots, "mail", "").len();
        let [alone, with_tenant, with_start] = [(); 3].map(|()| Slots::new(128, 1));
        drop(with_tenant.acquire(Holder::claimed("mail", "b")));
        drop(with_start.acquire_for_start("mail", ""));
        assert_eq!([&alone, &with_tenant, &with_start].map(most), [128, 112, 112]);
    }

    #[test]
    fn small_worker_has_no_reserve() {
        assert_eq!(claim_all(&Slots::new(7, 2), "mail", "").len(), 7);
    }

    #[tokio::test]
    async fn waiting_run_gets_the_next_slot_that_it_may_take() {
        let slots = Slots::new(16, 2);
        let mut mail = claim_all(&slots, "mail", "");
        let other = slots.acquire_for_start("checkout", "");
        let waiting = slots.acquire(Holder::claimed("mail", ""));
        assert_eq!(slots.opening_for_tenants(vec![row("mail")]), None);
        drop(other);
        assert_eq!(slots.state.lock().free, 2, "the reserve is not for this saga");
        mail.pop();
        assert!(slots.is_full() && waiting.await.is_some());
    }

    #[test]
    fn claims_for_the_reserve_leave_out_what_fills_the_worker() {
        let slots = Slots::new(128, 2);
        let rows = || vec![row("checkout"), row("mail")];
        let _held = Vec::from_iter((0..112).map(|_| slots.acquire(Holder::claimed("mail", "a"))));
        let opening = |saga, skipped: &[&str], limit| {
            let skipped_tenants = skipped.iter().map(|tenant| (*tenant).to_owned()).collect();
            Some(Opening { definitions: vec![row(saga)], skipped_tenants, limit })
        };
        assert_eq!(slots.opening_for_sagas(rows()), opening("checkout", &[], 12));
        assert_eq!(slots.opening_for_tenants(rows()), opening("mail", &["a"], 6));
    }

    #[test]
    fn claims_are_small_for_a_while_after_a_start() {
        let slots = Slots::new(256, 1);
        assert_eq!(slots.claim_size(200), 200);
        drop(slots.acquire_for_start("mail", ""));
        let sizes: Vec<usize> = (0..17).map(|_| slots.claim_size(200)).collect();
        assert_eq!(sizes, [&[32; 16][..], &[200]].concat());
    }
}
