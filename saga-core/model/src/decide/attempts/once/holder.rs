//! What the journal of a claim's holder says about its effect.

use crate::contract::Reversibility;
use crate::definition::Definition;
use crate::journal::{End, Run, StepStatus};
use crate::run::CallNumber;

/// The run that holds a claim.
#[derive(Debug, Clone, Copy)]
pub enum HolderRun<'a> {
    /// Its durable state, and its definition if this worker has it.
    Loaded(&'a Run, Option<&'a Definition>),
    /// Its journal cannot be read.
    Unreadable {
        /// Whether the store lists the run as ended.
        has_ended: bool,
    },
    /// It is no longer in the store.
    Purged,
}

impl HolderRun<'_> {
    /// Returns whether the call's step or undo is unfinished.
    pub(super) fn is_in_progress(self, call: CallNumber) -> bool {
        match self {
            HolderRun::Loaded(other, _) => is_in_progress(other, call),
            HolderRun::Unreadable { has_ended } => !has_ended,
            HolderRun::Purged => false,
        }
    }

    /// Returns whether an unwind of the run may still undo the call.
    pub(super) fn can_unwind(self, call: CallNumber) -> bool {
        let HolderRun::Loaded(other, definition) = self else { return false };
        other.ended().is_none() && !other.has_confirmed_pivot() && !is_no_undo(other, definition, call)
    }

    /// Returns whether a lost race or a failed `undo_on_error!` block may still undo the call, as it can after a pivot.
    pub(super) fn can_withdraw(self, call: CallNumber) -> bool {
        let HolderRun::Loaded(other, definition) = self else { return false };
        other.ended().is_none() && definition.is_none_or(Definition::has_races) && !lacks_undo(other, definition, call)
    }

    /// Returns whether the call's effect is known to exist now.
    pub(super) fn is_confirmed(self, call: CallNumber) -> bool {
        match self {
            HolderRun::Loaded(other, definition) => {
                // The operator who has abandoned a run takes over its undos.
                let is_abandoned = matches!(other.ended(), Some(End::Abandoned { .. }));
                let may_be_undone_by_hand = is_abandoned && !lacks_undo(other, definition, call);
                other.stands(call) && !may_be_undone_by_hand
            }
            // A run was abandoned before its payment succeeded, and then purged. Its claim looks like any other.
            HolderRun::Unreadable { .. } | HolderRun::Purged => false,
        }
    }
}

fn lacks_undo(run: &Run, definition: Option<&Definition>, call: CallNumber) -> bool {
    run.step(call).is_some_and(|step| step.pivot) || is_no_undo(run, definition, call)
}

fn is_no_undo(run: &Run, definition: Option<&Definition>, call: CallNumber) -> bool {
    let Some((step, definition)) = run.step(call).zip(definition) else { return false };
    definition.step(&step.step).is_some_and(|contract| contract.reversibility == Reversibility::Kept)
}

fn is_in_progress(run: &Run, call: CallNumber) -> bool {
    let Some(step) = run.step(call) else { return false };
    if run.ended().is_some() {
        return false;
    }
    match step.status {
        StepStatus::Open => true,
        StepStatus::Done { .. } => {
            let effect_stays = step.kept || (run.goes_forward(call) && run.stands(call));
            !effect_stays
        }
        StepStatus::Failed { .. } => false,
    }
}
