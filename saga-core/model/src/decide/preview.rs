//! Previews an unwind: what it would do to each effect, and in which order.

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
    // Undoing a step restores the effects that it consumed. They completed earlier, so they are visited later.
    let mut restored: BTreeSet<CallNumber> = BTreeSet::new();
    let planned = |(call, step): (CallNumber, &StepState)| {
        let needs_undo = step.is_unsettled() && step.may_have_an_effect() || restored.contains(&call);
        let plan = needs_undo.then(|| plan(step, class(&step.step))).flatten()?;
        if plan == Plan::Undo {
            restored.extend(&step.consumes);
        }
        Some(Planned { call, step: step.step.clone(), plan })
    };
    steps.into_iter().rev().filter_map(planned).collect()
}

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
