//! Previews an unwind: what it would do to each effect, and in which order.
//!
//! Operators see this before they cancel a run. Like the unwind, it starts with the open steps, and then takes the
//! others in reverse order of completion.

use crate::contract::{Needs, Reversibility};
use crate::journal::{Run, StepState, StepStatus};
use crate::run::{CallNumber, RunId};
use serde::Serialize;
use std::collections::BTreeSet;

/// The planned treatment of one step in an unwind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Planned {
    /// The call number of the step.
    pub call: CallNumber,
    /// The name of the step.
    pub step: String,
    /// The action that the unwind would take.
    pub plan: Plan,
}

/// The action that an unwind would take for an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Plan {
    /// The effect exists, and the engine calls the step's undo.
    Undo,
    /// The effect may exist. The engine calls the step's undo, which is safe even if there is nothing to undo.
    UndoInCase,
    /// The effect may exist. The engine resolves the doubt first, and then undoes it.
    FindOutFirst,
    /// The step is a child, which undoes its own effects.
    UndoChild {
        /// The run of the child.
        child: RunId,
    },
    /// The effect stays, as its step declares.
    Keep,
    /// The effect cannot be undone, so the run cannot be undone either.
    CannotUndo,
    /// Unknown, because no worker has registered the definition of this saga.
    NotKnown,
}

/// Returns the actions of an unwind, in order. `class` looks up a step's reversibility by name.
pub fn preview(run: &Run, class: impl Fn(&str) -> Option<Reversibility>) -> Vec<Planned> {
    let mut steps: Vec<(CallNumber, &StepState)> = run.steps().collect();
    steps.sort_by_key(|(call, step)| (step.completed(), *call));
    // Undoing a capture restores the authorization that it consumed, which then needs its own undo. A consumed step has
    // completed before its consumer, so it is visited after it.
    let mut restored: BTreeSet<CallNumber> = BTreeSet::new();
    let mut planned = Vec::new();
    for (call, step) in steps.into_iter().rev() {
        let has_standing_effect = step.is_unsettled() && step.may_have_an_effect();
        if !has_standing_effect && !restored.contains(&call) {
            continue;
        }
        let Some(plan) = plan(step, class(&step.step)) else { continue };
        if plan == Plan::Undo {
            restored.extend(&step.consumes);
        }
        planned.push(Planned { call, step: step.step.clone(), plan });
    }
    planned
}

/// Returns what an unwind does about a step that has or may have an effect, or `None` for a read-only step.
fn plan(step: &StepState, class: Option<Reversibility>) -> Option<Plan> {
    if let Some(child) = step.child {
        return Some(if step.pivot { Plan::CannotUndo } else { Plan::UndoChild { child: child.run } });
    }
    let is_done = matches!(step.status, StepStatus::Done { .. });
    match class {
        None => Some(Plan::NotKnown),
        Some(Reversibility::ReadOnly) => None,
        Some(Reversibility::Irreversible) => Some(Plan::CannotUndo),
        Some(Reversibility::Kept) => Some(Plan::Keep),
        Some(Reversibility::Compensable { .. }) if is_done => Some(Plan::Undo),
        Some(Reversibility::Compensable { needs: Needs::Nothing }) => Some(Plan::UndoInCase),
        Some(Reversibility::Compensable { needs: Needs::Output }) => Some(Plan::FindOutFirst),
    }
}
