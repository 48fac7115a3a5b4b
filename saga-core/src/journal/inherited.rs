//! Folds what a run has from other runs: the state of the turn before, and blobs.

use super::state::Run;
use crate::payload::Payload;
use crate::run::RunId;

impl Run {
    pub(super) fn carry_state_over(&mut self, state: &Payload) -> Result<(), &'static str> {
        if self.previous_turn.is_none() || !self.calls.is_empty() {
            return Err("only a later turn inherits a state, before its first call");
        }
        self.rare().carried_state = Some(state.clone());
        Ok(())
    }

    /// The state that others see: the last one of this run's body, or else that of the turn before.
    pub fn shown_state(&self) -> Option<&Payload> {
        self.shown.as_deref().or_else(|| self.rare.as_ref()?.carried_state.as_ref())
    }

    /// Whether the journal records that the run uses blobs of `owner`.
    pub fn uses_blobs_of(&self, owner: RunId) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.blob_owners.contains(&owner))
    }
}
