//! Acquires and releases a free key without commits of its own.
//!
//! A run that is started on this worker assumes that its key is free, and adds the key's register in the commit that
//! creates it. If the key has a holder or a queue, the store refuses that commit, and the run starts over as usual.

use super::holders::Hold;
use super::{KeyState, scan};
use crate::driver::RunDriver;
use crate::driver::checkpoint::Checkpoint;
use crate::runtime::shared::Shared;
use saga_store::RegisterChange;

/// How far a run has come with a key that it assumed to be free.
#[derive(Default)]
pub(super) enum Uncontended {
    #[default]
    Untried,
    /// The run's creation has to add the register with this name.
    Assumed(String, Box<Checkpoint>),
    /// The run's creation has added the register with this name, unless the run was not created.
    Added(String),
    /// The run gets its key the usual way, if it needs one.
    No,
}

impl RunDriver {
    /// Lets a run that is not stored yet proceed as the holder of its key. Returns whether it does.
    pub(super) async fn assume_free_key(&mut self, shared: &Shared) -> bool {
        let (Uncontended::Untried, true, Some(exclusive)) =
            (&self.key.uncontended, self.create.is_some(), self.registered.exclusive)
        else {
            return false;
        };
        // An endless saga hands its key to its next turn.
        if !shared.writer.has_extras() || self.registered.definition.is_endless() {
            return false;
        }
        let Some(name) = scan::key_name(exclusive, &self.run.tenant, self.id(), &self.run.inputs) else { return false };
        // After an error, the usual path reports it.
        if !scan::are_all_runs_registered(shared, exclusive.0).await.unwrap_or(false) {
            return false;
        }
        let Some(checkpoint) = self.checkpoint() else { return false };
        self.lease.set_created_with_key(true);
        (self.key.hold, self.key.uncontended) = (Some(Hold::Active), Uncontended::Assumed(name, checkpoint));
        true
    }

    /// Returns the register that the run's creation has to add, and the state to return to if the store refuses that.
    pub(in crate::driver) fn take_key_attempt(&mut self) -> Option<(RegisterChange, Box<Checkpoint>)> {
        let Uncontended::Assumed(name, checkpoint) = std::mem::replace(&mut self.key.uncontended, Uncontended::No)
        else {
            return None;
        };
        self.key.uncontended = Uncontended::Added(name.clone());
        Some((RegisterChange::Add { name, value: self.id().to_string() }, checkpoint))
    }

    /// Makes the run get its key the usual way, after the store has refused its creation.
    pub(in crate::driver) fn forget_assumed_key(&mut self) {
        self.lease.set_created_with_key(false);
        self.key = KeyState { uncontended: Uncontended::No, ..KeyState::default() };
    }

    /// Returns the register that the next append deletes, if that append ends a run that was created with its key.
    pub(in crate::driver) fn key_release(&self) -> Option<RegisterChange> {
        let Uncontended::Added(name) = &self.key.uncontended else { return None };
        self.run.ended().map(|_| RegisterChange::Delete { name: name.clone(), value: self.id().to_string() })
    }
}
