//! A preview of an undo of the whole run: what it would do, and in which order.

use crate::contract::{Needs, Reversibility};
use crate::journal::{Run, StepState, StepStatus};
use crate::run::{CallNumber, RunId};
use serde::Serialize;
use std::collections::BTreeSet;

/// What an undo of the whole run would do about one step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Planned {
    /// The call.
    pub call: CallNumber,
    /// The step.
    pub step: String,
    /// What it would do.
    pub plan: Plan,
}

/// What an undo of the whole run would do about an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Plan {
    /// The effect is there, and the engine calls the step's undo.
    Undo,
    /// The effect may be there. The engine calls the step's undo, which is safe even if there is nothing to undo.
    UndoInCase,
    /// The effect may be there. The engine finds out first, and then undoes it.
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
    /// Not known, because no worker has registered the definition of this saga.
    NotKnown,
}

/// Returns what an undo of the whole run would do, in its order. `class` returns what a step declares about its undo.
pub fn preview(run: &Run, class: impl Fn(&str) -> Option<Reversibility>) -> Vec<Planned> {
    let mut steps: Vec<(CallNumber, &StepState)> = run.steps().collect();
    steps.sort_by_key(|(call, step)| (step.completed(), *call));
    // What is undone gives back what it consumed, which completed earlier.
    let mut given_back: BTreeSet<CallNumber> = BTreeSet::new();
    let planned = |(call, step): (CallNumber, &StepState)| {
        let owed = step.is_unsettled() && step.may_have_an_effect() || given_back.contains(&call);
        let plan = owed.then(|| plan(step, class(&step.step))).flatten()?;
        if plan == Plan::Undo {
            given_back.extend(&step.consumes);
        }
        Some(Planned { call, step: step.step.clone(), plan })
    };
    steps.into_iter().rev().filter_map(planned).collect()
}

fn plan(step: &StepState, class: Option<Reversibility>) -> Option<Plan> {
    if let Some(child) = step.child {
        return Some(if step.pivot { Plan::CannotUndo } else { Plan::UndoChild { child: child.run } });
    }
    let is_there = matches!(step.status, StepStatus::Done { .. });
    match class {
        None => Some(Plan::NotKnown),
        Some(Reversibility::ReadOnly) => None,
        Some(Reversibility::Irreversible) => Some(Plan::CannotUndo),
        Some(Reversibility::Kept) => Some(Plan::Keep),
        Some(Reversibility::Compensable { .. }) if is_there => Some(Plan::Undo),
        Some(Reversibility::Compensable { needs: Needs::Nothing }) => Some(Plan::UndoInCase),
        Some(Reversibility::Compensable { needs: Needs::Output }) => Some(Plan::FindOutFirst),
    }
}
