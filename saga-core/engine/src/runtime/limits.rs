//! A worker's limits: their declarations, the settings of operators, and the queues that are open.
//!
//! A limit without keys has one queue. A limit with keys has one for each key that is in use, which opens on demand.

use super::limit_queue::{Queue, QueueId, ReservedTickets};
use crate::sync::Mutex;
use saga_model::contract::{Limit, LimitSize};
use saga_model::run::RunId;
use saga_store::{LimitSetting, Store, StoreError};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{Notify, Semaphore};

/// The most runs of a worker that join stored queues at once. A backlog would otherwise fill the store's connections, and
/// the attempts that have permits would wait behind it.
const JOINS_AT_ONCE: usize = 16;

/// A limit as the worker's steps declare it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Declared {
    pub(crate) limit: Limit,
    pub(crate) has_keys: bool,
}

#[derive(Default)]
struct State {
    queues: BTreeMap<QueueId, Arc<Queue>>,
    /// The queues that no task serves yet.
    unserved: Vec<Arc<Queue>>,
    /// A setting without a key also applies to the keys that have none.
    settings: BTreeMap<QueueId, LimitSize>,
}

impl State {
    /// Returns the limit of a queue: the setting for its key, or else the one for the whole limit, or else `declared`.
    fn effective(&self, declared: Limit, id: &QueueId) -> Limit {
        let setting = self.settings.get(id).or_else(|| self.settings.get(&QueueId::new(&id.limit, None)));
        setting.map_or(declared, |size| size.of(declared.name))
    }
}

pub(crate) struct Limits {
    declared: BTreeMap<&'static str, Declared>,
    state: Mutex<State>,
    /// Notified when a queue opens.
    pub(crate) opened: Notify,
    pub(crate) reserved: ReservedTickets,
    /// See [`JOINS_AT_ONCE`].
    pub(crate) joins: Semaphore,
}

impl Limits {
    pub(crate) fn new(declared: BTreeMap<&'static str, Declared>) -> Limits {
        let limits = Limits {
            declared,
            state: Mutex::default(),
            opened: Notify::new(),
            reserved: ReservedTickets::default(),
            joins: Semaphore::new(JOINS_AT_ONCE),
        };
        for name in limits.declared.keys() {
            limits.open(&QueueId::new(name, None));
        }
        limits
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.declared.is_empty()
    }

    /// Returns whether a run that is woken for a permit should be claimed at once, and get the next free slot.
    ///
    /// 20,000 timers fire together, and their runs fill all slots on their way to a stored queue. A woken run is due later
    /// than all of them, so its permit would go unused until the last one has been claimed.
    pub(crate) fn must_pass_backlog(&self, run: RunId) -> bool {
        self.joins.available_permits() == 0 && self.reserved.awaits(run)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.declared.keys().copied()
    }

    /// Returns the names of the limits that have keys.
    pub(crate) fn with_keys(&self) -> impl Iterator<Item = &'static str> {
        self.declared.values().filter(|declared| declared.has_keys).map(|declared| declared.limit.name)
    }

    /// Returns the declaration of a queue's limit, unless only one of the two has a key.
    fn declared(&self, id: &QueueId) -> Option<Limit> {
        let declared = self.declared.get(id.limit.as_str())?;
        if declared.has_keys == id.key.is_some() { Some(declared.limit) } else { None }
    }

    /// Returns the limit that applies to a queue, or `None` if this worker's steps cannot use that queue.
    pub(crate) fn effective(&self, id: &QueueId) -> Option<Limit> {
        Some(self.state.lock().effective(self.declared(id)?, id))
    }

    /// Returns a queue, or `None` if this worker's steps cannot use it. It stays open while the caller holds it.
    pub(crate) fn open(&self, id: &QueueId) -> Option<Arc<Queue>> {
        let mut state = self.state.lock();
        if let Some(queue) = state.queues.get(id) {
            return Some(queue.clone());
        }
        let queue = Queue::new(id.clone(), state.effective(self.declared(id)?, id));
        state.queues.insert(id.clone(), queue.clone());
        state.unserved.push(queue.clone());
        self.opened.notify_one();
        Some(queue)
    }

    pub(crate) fn open_queues(&self) -> usize {
        self.state.lock().queues.len()
    }

    pub(crate) fn is_open(&self, id: &QueueId) -> bool {
        self.state.lock().queues.contains_key(id)
    }

    /// Closes a queue unless anyone but the caller holds it, and returns whether it did.
    pub(crate) fn close(&self, queue: &Arc<Queue>) -> bool {
        let mut state = self.state.lock();
        // One reference is the caller's, and the other is in `state.queues`.
        Arc::strong_count(queue) == 2 && state.queues.remove(&queue.id).is_some()
    }

    pub(crate) fn take_unserved(&self) -> Vec<Arc<Queue>> {
        std::mem::take(&mut self.state.lock().unserved)
    }

    pub(crate) fn queues(&self) -> Vec<Arc<Queue>> {
        self.state.lock().queues.values().cloned().collect()
    }

    /// Reads the settings of operators, and applies them to the open queues.
    pub(crate) async fn read_settings(&self, store: &dyn Store) -> Result<(), StoreError> {
        if self.is_empty() {
            return Ok(());
        }
        let Some(registers) = store.registers() else { return Ok(()) };
        let mut settings = BTreeMap::new();
        for setting in LimitSetting::read_all(registers).await? {
            settings.insert(QueueId::new(&setting.limit, setting.key.as_deref()), setting.size);
        }
        let state = &mut *self.state.lock();
        if state.settings != settings {
            state.settings = settings;
            for (id, queue) in &state.queues {
                if let Some(declared) = self.declared(id) {
                    queue.set_limit(state.effective(declared, id));
                }
            }
        }
        Ok(())
    }
}
