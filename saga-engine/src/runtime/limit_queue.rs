//! One worker's queue for one limit. It tracks waiting and admitted attempts, and admits undos first.
//!
//! `worker/limits` decides how many attempts the worker may admit.

use super::leases::HeldLease;
use crate::sync::Mutex;
use saga_model::contract::Limit;
use saga_model::decide::LimitedCall;
use saga_model::run::{RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Notify;
use tokio::time::Instant;

/// The maximum length of [`Usage::expiries`]. If there are more attempts, adjacent ones share an element.
const MAX_EXPIRIES: usize = 32;

/// How much of a limit a worker uses, and how much more it requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    /// Attempts that were granted and have not ended.
    pub(crate) under_way: u32,
    /// Attempts that were granted and count against the rate.
    pub(crate) recent: u32,
    /// The numbers of waiting undos and of other waiting attempts.
    pub(crate) waiting: [u32; 2],
    /// The times at which the attempts in `recent` stop counting against the rate limit, as `(time, attempts)` pairs
    /// sorted by time. Omits attempts that are not sent yet. Empty for a worker that runs an earlier release.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) expiries: Vec<(Timestamp, u32)>,
}

impl Usage {
    pub(crate) fn is_waiting(&self) -> bool {
        self.waiting != [0, 0]
    }

    /// Returns whether `recent` includes any attempt that has no entry in `expiries`, such as one that is not sent yet.
    pub(crate) fn has_unsent(&self) -> bool {
        self.expiries.iter().map(|(_, count)| *count).fold(0, u32::saturating_add) < self.recent
    }
}

pub(crate) struct Queue {
    pub(crate) limit: Limit,
    state: Mutex<State>,
    /// Notified when the usage has changed.
    pub(crate) changed: Notify,
}

/// The time at which an attempt started to wait, and the number of its ticket.
type Position = (Timestamp, u64);

#[derive(Default)]
struct State {
    /// The waiting undos and the other waiting attempts, each with the lease through which its run is woken.
    waiting: [BTreeMap<Position, Arc<HeldLease>>; 2],
    /// The number of the next ticket.
    next: u64,
    /// Tickets with a lower number have been compared with the free capacity at least once.
    answered: u64,
    under_way: u32,
    /// The number of admitted attempts that are not sent yet.
    unsent: u32,
    /// The time at which each sent attempt stops counting against the rate, on the local clock and on the store's.
    sent: VecDeque<(Instant, Timestamp)>,
}

/// One attempt's place in the queue, and later its permit. Dropping the ticket gives up either.
pub(crate) struct Ticket {
    queue: Arc<Queue>,
    lane: usize,
    position: Position,
    is_sent: AtomicBool,
}

pub(crate) struct Snapshot {
    pub(crate) usage: Usage,
    /// When the usage next changes because a sent attempt stops counting against the rate.
    pub(crate) expires: Option<Instant>,
    /// The number of tickets issued so far.
    issued: u64,
}

impl Queue {
    pub(crate) fn new(limit: Limit) -> Arc<Queue> {
        Arc::new(Queue { limit, state: Mutex::default(), changed: Notify::new() })
    }

    /// Returns the most attempts that the limit can admit at once.
    pub(crate) fn burst(&self) -> usize {
        self.limit.at_once.into_iter().chain(self.limit.rate.map(|(max, _)| max)).min().unwrap_or(1) as usize
    }

    /// Queues an attempt. `since` is the time at which it started to wait.
    pub(crate) fn join(self: &Arc<Queue>, is_undo: bool, since: Timestamp, run: Arc<HeldLease>) -> Ticket {
        let (mut state, lane) = (self.state.lock(), usize::from(!is_undo));
        let position = (since, state.next);
        state.next += 1;
        state.waiting[lane].insert(position, run);
        self.changed.notify_one();
        Ticket { queue: self.clone(), lane, position, is_sent: AtomicBool::new(false) }
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        let (mut state, now) = (self.state.lock(), Instant::now());
        while state.sent.pop_front_if(|(until, _)| *until <= now).is_some() {}
        let count = |length: usize| u32::try_from(length).unwrap_or(u32::MAX);
        let (sent, group) = (state.sent.len(), state.sent.len().div_ceil(MAX_EXPIRIES).max(1));
        let expiry = |first: usize| {
            let size = group.min(sent - first);
            (state.sent[first + size - 1].1, count(size))
        };
        let usage = Usage {
            under_way: state.under_way,
            recent: self.limit.rate.map_or(0, |_| state.unsent + count(sent)),
            waiting: state.waiting.each_ref().map(|lane| count(lane.len())),
            expiries: (0..sent).step_by(group).map(expiry).collect(),
        };
        Snapshot { usage, expires: state.sent.front().map(|(until, _)| *until), issued: state.next }
    }

    /// Admits up to `attempts` waiting attempts. Also wakes the runs of newly queued attempts that must keep waiting.
    pub(crate) fn admit(&self, attempts: u32, snapshot: &Snapshot) {
        let state = &mut *self.state.lock();
        for _ in 0..attempts {
            let Some((_, run)) = state.waiting.iter_mut().find_map(BTreeMap::pop_first) else { break };
            state.under_way += 1;
            state.unsent += 1;
            run.changed.notify_one();
        }
        let new = state.answered..snapshot.issued;
        if !new.is_empty() {
            state.answered = new.end;
            let refused = state.waiting.iter().flatten().filter(|((_, number), _)| new.contains(number));
            refused.for_each(|(_, run)| run.changed.notify_one());
        }
    }
}

impl Ticket {
    pub(crate) fn limit(&self) -> &'static str {
        self.queue.limit.name
    }

    pub(crate) fn is_granted(&self) -> bool {
        !self.queue.state.lock().waiting[self.lane].contains_key(&self.position)
    }

    /// Returns whether this attempt has been compared with the free capacity at least once.
    pub(crate) fn is_answered(&self) -> bool {
        self.position.1 < self.queue.state.lock().answered
    }

    /// Returns whether this is not an undo and at least `others` attempts wait ahead of it.
    pub(crate) fn is_preceded_by(&self, others: usize) -> bool {
        let lane = &self.queue.state.lock().waiting[1];
        self.lane == 1 && lane.len() > others && lane.range(..self.position).take(others).count() == others
    }

    /// Sets the lease through which a grant wakes the run.
    fn set_lease(&self, run: &Arc<HeldLease>) {
        if let Some(before) = self.queue.state.lock().waiting[self.lane].get_mut(&self.position) {
            *before = run.clone();
        }
    }

    /// Records that the attempt is sent. `now` is the time by the store's clock.
    pub(crate) fn send(&self, now: Timestamp) {
        let mut state = self.queue.state.lock();
        state.unsent -= u32::from(!self.is_sent.swap(true, Ordering::Relaxed));
        if let Some((_, period)) = self.queue.limit.rate {
            state.sent.push_back((Instant::now() + period, now.plus(period)));
            self.queue.changed.notify_one();
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = self.queue.state.lock();
        if state.waiting[self.lane].remove(&self.position).is_none() {
            state.under_way -= 1;
            state.unsent -= u32::from(!*self.is_sent.get_mut());
        }
        self.queue.changed.notify_one();
    }
}

/// The tickets of one run's attempts that have not started.
pub(crate) type RunTickets = BTreeMap<LimitedCall, Ticket>;

/// The tickets of runs that have released their leases to wait, each with the fence of that lease.
#[derive(Default)]
pub(crate) struct ParkedTickets(Mutex<BTreeMap<RunId, (u64, RunTickets)>>);

impl ParkedTickets {
    pub(crate) fn park(&self, run: RunId, fence: u64, tickets: RunTickets) {
        self.0.lock().insert(run, (fence, tickets));
    }

    /// Returns the tickets of a run that this worker has claimed again.
    pub(crate) fn resume(&self, run: RunId, lease: &Arc<HeldLease>) -> Option<RunTickets> {
        let (_, tickets) = self.0.lock().remove(&run)?;
        tickets.values().for_each(|ticket| ticket.set_lease(lease));
        Some(tickets)
    }

    /// Returns whether any ticket that was parked under this fence is granted, or `None` if they are gone.
    pub(crate) fn is_granted(&self, run: RunId, fence: u64) -> Option<bool> {
        let runs = self.0.lock();
        let (_, tickets) = runs.get(&run).filter(|(parked, _)| *parked == fence)?;
        Some(tickets.values().any(Ticket::is_granted))
    }

    pub(crate) fn discard(&self, run: RunId, fence: u64) {
        let mut runs = self.0.lock();
        if runs.get(&run).is_some_and(|(parked, _)| *parked == fence) {
            runs.remove(&run);
        }
    }

    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }
}
