//! A run's relations to other runs: its parent, its children, its earlier turns, and what it inherits from them.

use super::{Run, RunPhase};
use crate::journal::entries::{Parent, RunContext};
use crate::payload::Payload;
use crate::run::{CallNumber, Priority, RunId};
use std::collections::BTreeSet;

/// The values that a run gets from its start, its parent or its previous turn.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Inherited {
    pub(crate) priority: Option<Priority>,
    pub(crate) context: RunContext,
    /// The first turn of the endless saga that this later turn belongs to.
    pub(crate) first_turn: Option<RunId>,
    /// The state that the previous turn published last.
    pub(crate) carried_state: Option<Payload>,
    /// The other runs whose blobs this one was given.
    pub(crate) blob_owners: BTreeSet<RunId>,
}

impl Run {
    /// Returns whether the body still makes the run's choices: the run neither unwinds nor waits for its parent.
    #[doc(hidden)]
    pub fn is_body_running(&self) -> bool {
        self.phase == RunPhase::Forward && self.held.is_none()
    }

    /// Returns the parent if this run has completed and is waiting to be released.
    pub fn waits_for_parent(&self) -> Option<Parent> {
        let is_held = self.held.is_some() && self.phase == RunPhase::Forward;
        if is_held { self.parent } else { None }
    }

    /// Returns the children that are not known to have ended, each with the call that started it.
    #[doc(hidden)]
    pub fn live_children(&self) -> impl Iterator<Item = (CallNumber, RunId)> {
        self.steps().filter_map(|(call, step)| match step.child {
            Some(child) if !child.gone => Some((call, child.run)),
            _ => None,
        })
    }

    /// Returns the run of the first turn. Returns `None` for a later turn whose journal has no `FirstTurn` entry.
    #[doc(hidden)]
    pub fn first_turn(&self) -> Option<RunId> {
        if self.previous_turn.is_none() { Some(self.id) } else { self.optional().inherited.first_turn }
    }

    /// Returns the digest of the input that the caller passed with the run's start key.
    #[doc(hidden)]
    pub fn first_input_digest(&self) -> String {
        match &self.first_input {
            Some(digest) => digest.text(),
            None => self.inputs.digest(),
        }
    }

    /// Returns the priority that the run's start, its parent or its saga has set, if any.
    pub fn priority(&self) -> Option<Priority> {
        self.optional().inherited.priority
    }

    /// Returns the context of the run's start, or the one that it has inherited.
    pub fn context(&self) -> &RunContext {
        &self.optional().inherited.context
    }

    /// Returns the state that this run published last, or else that of the previous turn.
    #[doc(alias = "shown_state")]
    pub fn published_state(&self) -> Option<&Payload> {
        self.shown.as_deref().or(self.optional().inherited.carried_state.as_ref())
    }

    /// The former name of [`Self::published_state`].
    #[doc(hidden)]
    pub fn shown_state(&self) -> Option<&Payload> {
        self.published_state()
    }

    /// Returns whether the journal records that the run uses blobs of `owner`.
    pub fn uses_blobs_of(&self, owner: RunId) -> bool {
        self.optional().inherited.blob_owners.contains(&owner)
    }
}
