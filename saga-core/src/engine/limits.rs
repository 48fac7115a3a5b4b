//! The attempts of one worker at one limit: those that wait, undos first, and those that were let through. Knows no store.

use crate::contract::Limit;
use crate::engine::leases::HeldLease;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;
use tokio::time::Instant;

/// What a worker has and wants.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Usage {
    /// Attempts that were granted and have not ended.
    pub(super) under_way: u32,
    /// Attempts that were granted and count against the rate.
    pub(super) recent: u32,
    /// Attempts that wait: undos, and the others.
    pub(super) waiting: [u32; 2],
}

pub(crate) struct Queue {
    pub(super) limit: Limit,
    state: Mutex<State>,
    /// The register has to hear of something.
    pub(super) changed: Notify,
}

#[derive(Default)]
struct State {
    /// Undos, and the others; each by its number, with the lease through which its run is woken.
    waiting: [BTreeMap<u64, Arc<HeldLease>>; 2],
    next: u64,
    under_way: u32,
    /// Of those, how many are not sent yet.
    unsent: u32,
    /// Until when each attempt that was sent counts against the rate.
    sent: VecDeque<Instant>,
}

/// The place of one attempt: first in the queue, then among those under way. It is free again when this is dropped.
pub(crate) struct Ticket {
    queue: Arc<Queue>,
    line: usize,
    number: u64,
    is_sent: bool,
}

impl Queue {
    pub(super) fn new(limit: Limit) -> Arc<Queue> {
        Arc::new(Queue { limit, state: Mutex::default(), changed: Notify::new() })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn join(self: &Arc<Queue>, is_undo: bool, run: Arc<HeldLease>) -> Ticket {
        let (mut state, line) = (self.state(), usize::from(!is_undo));
        let number = state.next;
        state.next += 1;
        state.waiting[line].insert(number, run);
        self.changed.notify_one();
        Ticket { queue: self.clone(), line, number, is_sent: false }
    }

    /// What the worker has and wants, and when that changes by itself.
    pub(super) fn usage(&self) -> (Usage, Option<Instant>) {
        let (mut state, now) = (self.state(), Instant::now());
        while state.sent.pop_front_if(|until| *until <= now).is_some() {}
        let count = |length: usize| u32::try_from(length).unwrap_or(u32::MAX);
        let usage = Usage {
            under_way: state.under_way,
            recent: self.limit.rate.map_or(0, |_| state.unsent + count(state.sent.len())),
            waiting: state.waiting.each_ref().map(|line| count(line.len())),
        };
        (usage, state.sent.front().copied())
    }

    /// Lets so many through, as far as they still wait.
    pub(super) fn let_through(&self, attempts: u32) {
        let state = &mut *self.state();
        for _ in 0..attempts {
            let Some((_, run)) = state.waiting.iter_mut().find_map(BTreeMap::pop_first) else { return };
            state.under_way += 1;
            state.unsent += 1;
            run.changed.notify_one();
        }
    }
}

impl Ticket {
    pub(crate) fn limit(&self) -> &'static str {
        self.queue.limit.name
    }

    pub(crate) fn is_for(&self, queue: &Arc<Queue>, is_undo: bool) -> bool {
        Arc::ptr_eq(&self.queue, queue) && (self.line == 0) == is_undo
    }

    pub(crate) fn is_granted(&self) -> bool {
        !self.queue.state().waiting[self.line].contains_key(&self.number)
    }

    /// Whether it is no undo, and at least so many wait before it.
    pub(crate) fn is_behind(&self, others: usize) -> bool {
        let line = &self.queue.state().waiting[1];
        self.line == 1 && line.len() > others && line.range(..self.number).count() >= others
    }

    /// The attempt begins now.
    pub(crate) fn send(&mut self) {
        let mut state = self.queue.state();
        self.is_sent = true;
        state.unsent -= 1;
        state.sent.extend(self.queue.limit.rate.map(|(_, span)| Instant::now() + span));
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = self.queue.state();
        if state.waiting[self.line].remove(&self.number).is_none() {
            state.under_way -= 1;
            state.unsent -= u32::from(!self.is_sent);
        }
        self.queue.changed.notify_one();
    }
}
