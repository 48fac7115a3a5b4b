//! The earlier states of the store, in an execution that restores one of them.
//!
//! A restore erases the commits after its backup, while the services keep their effects. An *unaware worker* is one
//! that continues after the start of a recovery, without having read it.

use saga_model::run::{RunId, Timestamp};
use saga_store::{Clock, MemoryStore, VirtualClock};
use std::collections::{BTreeMap, BTreeSet};

/// The most restores in one execution.
pub(crate) const MAX_RESTORES: usize = 2;

pub(crate) struct Backup {
    pub(crate) store: MemoryStore,
    pub(crate) at: Timestamp,
    /// The number of signals and cancels that had been sent.
    pub(crate) messages: usize,
}

/// A call from before a restore.
#[derive(Clone)]
pub(crate) struct LostCall {
    /// Its key in the world.
    pub(crate) key: String,
    pub(crate) step: String,
    /// Its run, the run that started that one, and so on.
    pub(crate) runs: Vec<RunId>,
}

/// What the restores have erased.
#[derive(Clone, Default)]
pub(crate) struct Loss {
    pub(crate) calls: Vec<LostCall>,
    /// The keys of the steps and undos that had been sent.
    pub(crate) requests: BTreeSet<String>,
    /// Whether a restore has erased a signal or a cancel.
    pub(crate) has_messages: bool,
    /// Whether the operator has finished the recovery.
    pub(crate) is_finished: bool,
    /// Whether a worker has continued after the start of a recovery, without reading it.
    pub(crate) has_unaware_worker: bool,
    /// Whether this worker knows that the store's server has changed.
    pub(crate) has_new_server: bool,
    /// The keys of the steps that this worker has looked up.
    pub(crate) looked_up: BTreeSet<String>,
    /// The keys among `requests` that this worker has sent again.
    pub(crate) repeated: BTreeSet<String>,
    /// The effects and undos that were doubled while this worker lived, by key, each with its count.
    pub(crate) doubled: BTreeMap<String, u32>,
    /// The runs that a recovery has listed as unguarded.
    pub(crate) unguarded: Vec<RunId>,
}

pub(crate) struct Backups {
    /// The store that the workers use.
    pub(crate) live: MemoryStore,
    pub(crate) taken: Vec<Backup>,
    pub(crate) messages: usize,
    pub(crate) loss: Option<Loss>,
    pub(crate) restores: usize,
    /// The time of the restored backup, which starts the lost period. Set only while workers run on the restored store
    /// and the simulator has not stored the recovery yet. `events/restores.rs` has the timeline.
    pub(crate) unnoticed: Option<Timestamp>,
    /// The time of an unaware worker's first commit. The recovery is stored later, but counts as started at this time,
    /// which ends the lost period. Always `None` for a late recovery.
    pub(crate) unread: Option<Timestamp>,
}

impl Backups {
    pub(crate) fn of(live: MemoryStore) -> Backups {
        Backups { live, taken: Vec::new(), messages: 0, loss: None, restores: 0, unnoticed: None, unread: None }
    }

    /// Returns the loss, while an unaware worker is running.
    pub(crate) fn loss_of_unaware_worker(&mut self) -> Option<&mut Loss> {
        self.loss.as_mut().filter(|loss| loss.has_unaware_worker && self.unnoticed.is_some())
    }

    pub(crate) fn take(&mut self, clock: &VirtualClock) {
        if self.restores < MAX_RESTORES && self.unnoticed.is_none() {
            self.taken.push(Backup {
                store: self.live.fork(clock.clone()),
                at: clock.reading(),
                messages: self.messages,
            });
        }
    }
}
