//! Acquires and releases a free key without commits of its own.
//!
//! A run that is started on this worker assumes that its key is free, and adds the key's register in the commit that
//! creates it. If the key has a holder or a queue, the store refuses that commit, and the run starts over as usual.

use super::holders::Hold;
use super::{ExclusiveKeyState, scan};
use crate::driver::RunDriver;
use crate::driver::savepoint::Savepoint;
use crate::runtime::shared::Shared;
use saga_store::RegisterChange;

/// How far a run has come with a key that it assumed to be free.
#[derive(Default)]
pub(super) enum Uncontended {
    #[default]
    Untried,
    /// The run's creation has to add the register with this name.
    Assumed(String, Box<Savepoint>),
    /// The run's creation has added the register with this name, unless the run was not created.
    Added(String),
    /// The run gets its key the usual way, if it needs one.
    No,
}

impl RunDriver {
    /// Lets a run that is not stored yet proceed as the holder of its key. Returns whether it does.
    pub(super) async fn assume_free_key(&mut self, shared: &Shared) -> bool {
        let Some(exclusive) = self.registered.exclusive else { return false };
        if self.is_stored() || !matches!(self.exclusive_key.uncontended, Uncontended::Untried) {
            return false;
        }
        // The store must be able to add a register in the commit that creates a run.
        if !shared.writer.has_extras() {
            return false;
        }
        // An endless saga hands its key to its next turn, so its end must not simply delete the register.
        if self.registered.definition.is_endless() {
            return false;
        }
        let Some(name) = scan::register_name(exclusive, &self.run.tenant, self.id(), &self.run.inputs) else {
            return false;
        };
        // After an error, the usual path reports it.
        if !scan::are_all_runs_registered(shared, exclusive.0).await.unwrap_or(false) {
            return false;
        }
        let Some(savepoint) = self.savepoint() else { return false };
        self.lease.set_created_with_key(true);
        self.exclusive_key.hold = Some(Hold::Active);
        self.exclusive_key.uncontended = Uncontended::Assumed(name, savepoint);
        true
    }

    /// Returns the register that the run's creation has to add, and the state to return to if the store refuses that.
    pub(in crate::driver) fn take_assumed_exclusive_key(&mut self) -> Option<(RegisterChange, Box<Savepoint>)> {
        let Uncontended::Assumed(name, savepoint) =
            std::mem::replace(&mut self.exclusive_key.uncontended, Uncontended::No)
        else {
            return None;
        };
        self.exclusive_key.uncontended = Uncontended::Added(name.clone());
        Some((RegisterChange::Add { name, value: self.id().to_string() }, savepoint))
    }

    /// Makes the run get its key the usual way, after the store has refused its creation.
    pub(in crate::driver) fn forget_assumed_exclusive_key(&mut self) {
        self.lease.set_created_with_key(false);
        self.exclusive_key = ExclusiveKeyState { uncontended: Uncontended::No, ..ExclusiveKeyState::default() };
    }

    /// Returns the register that the next append deletes, if that append ends a run that was created with its key.
    pub(in crate::driver) fn exclusive_key_release(&self) -> Option<RegisterChange> {
        let Uncontended::Added(name) = &self.exclusive_key.uncontended else { return None };
        let has_ended = self.run.ended().is_some();
        if has_ended { Some(RegisterChange::Delete { name: name.clone(), value: self.id().to_string() }) } else { None }
    }
}
