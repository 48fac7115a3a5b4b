//! The earlier states of the store, in an execution that restores one of them.

use saga_model::run::Timestamp;
use saga_store::{Clock, MemoryStore, VirtualClock};

pub(crate) struct Backup {
    pub(crate) store: MemoryStore,
    pub(crate) at: Timestamp,
    /// The number of signals and cancels that had been sent.
    pub(crate) messages: usize,
}

/// What a restore has erased.
#[derive(Clone)]
pub(crate) struct Loss {
    /// The world's key of each call before the restore, with the name of its step.
    pub(crate) calls: Vec<(String, String)>,
    /// The keys of the runs that a schedule had started.
    pub(crate) scheduled: Vec<String>,
    /// Whether the operator has finished the recovery.
    pub(crate) is_finished: bool,
}

pub(crate) struct Backups {
    pub(crate) live: MemoryStore,
    pub(crate) taken: Vec<Backup>,
    pub(crate) messages: usize,
    pub(crate) loss: Option<Loss>,
}

impl Backups {
    pub(crate) fn of(live: MemoryStore) -> Backups {
        Backups { live, taken: Vec::new(), messages: 0, loss: None }
    }

    pub(crate) fn take(&mut self, clock: &VirtualClock) {
        if self.loss.is_none() {
            self.taken.push(Backup {
                store: self.live.fork(clock.clone()),
                at: clock.reading(),
                messages: self.messages,
            });
        }
    }
}
