//! Folds what a run inherits from other runs: the ID of its first turn, a priority, a context, the previous turn's
//! state, and blobs.

use super::run_context::RunContext;
use super::state::Run;
use crate::payload::Payload;
use crate::run::{Priority, RunId};

impl Run {
    pub(super) fn name_first_turn(&mut self, first: RunId) -> Result<(), &'static str> {
        if self.previous_turn.is_none() || self.length != 2 {
            return Err("it can only be the third entry of a later turn");
        }
        self.rare().first_turn = Some(first);
        Ok(())
    }

    /// Returns the run of the first turn. Returns `None` for a later turn whose journal has no `FirstTurn` entry.
    #[doc(hidden)]
    pub fn first_turn(&self) -> Option<RunId> {
        if self.previous_turn.is_none() { Some(self.id) } else { self.rare.as_ref()?.first_turn }
    }

    pub(super) fn prioritize(&mut self, priority: Priority) -> Result<(), &'static str> {
        if self.priority().is_some() || !self.calls.is_empty() {
            return Err("a run gets its priority once, before its first call");
        }
        self.rare().priority = Some(priority);
        Ok(())
    }

    /// Returns the priority that the run's start, its parent or its saga has set, if any.
    pub fn priority(&self) -> Option<Priority> {
        self.rare.as_ref()?.priority
    }

    pub(super) fn set_context(&mut self, pairs: &Payload) -> Result<(), &'static str> {
        if !self.context().is_empty() || !self.calls.is_empty() {
            return Err("a run gets its context once, before its first call");
        }
        // An operator's tool may lack the codec. It still shows the rest of the run.
        if pairs.plain().is_ok() {
            self.rare().context = RunContext::read(pairs).ok_or("expected a JSON object of strings")?;
        }
        Ok(())
    }

    /// Returns the context of the run's start, or the one that it has inherited.
    pub fn context(&self) -> &RunContext {
        self.rare.as_ref().map_or(RunContext::EMPTY, |rare| &rare.context)
    }

    pub(super) fn carry_state_over(&mut self, state: &Payload) -> Result<(), &'static str> {
        if self.previous_turn.is_none() || !self.calls.is_empty() {
            return Err("only a later turn inherits a state, before its first call");
        }
        self.rare().carried_state = Some(state.clone());
        Ok(())
    }

    /// Returns the state that this run published last, or else that of the previous turn.
    #[doc(alias = "shown_state")]
    pub fn published_state(&self) -> Option<&Payload> {
        self.shown.as_deref().or_else(|| self.rare.as_ref()?.carried_state.as_ref())
    }

    /// The former name of [`Self::published_state`].
    #[doc(hidden)]
    pub fn shown_state(&self) -> Option<&Payload> {
        self.published_state()
    }

    /// Returns whether the journal records that the run uses blobs of `owner`.
    pub fn uses_blobs_of(&self, owner: RunId) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.blob_owners.contains(&owner))
    }
}
