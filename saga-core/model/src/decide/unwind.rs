//! The unwind, which undoes effects one at a time, in reverse order of completion.

use super::undo::undo;
use super::unknown_outcome::{fail, resolve_doubt};
use super::{Next, Situation};
use crate::contract::{Class, Reversibility, StepContract};
use crate::exchange::FailureReport;
use crate::journal::{Cause, End, Entry, Reason, StepState, StepStatus};
use crate::run::CallNumber;

pub(super) fn next(at: &Situation<'_>, cause: &Cause) -> Next {
    for (call, step) in at.run.unsettled_steps().rev() {
        let contract = match at.contract(step) {
            Ok(contract) => contract,
            Err(diverged) => return diverged,
        };
        if let Some(next) = next_for_step(at, call, step, contract) {
            return next;
        }
    }
    let end = match cause {
        Cause::Refused { error, .. } => End::Refused { error: error.clone() },
        _ => End::Cancelled,
    };
    Next::Write(vec![Entry::Ended { end }])
}

/// Decides the next action for one step, or returns `None` if it needs none.
pub(super) fn next_for_step(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<Next> {
    if let Some(child) = step.child {
        return super::children::unwind(at, call, step, child);
    }
    match &step.status {
        StepStatus::Failed { .. } => None,
        StepStatus::Open if step.undone.is_some() || step.doubt.is_none() || contract.is_read_only() => {
            Some(fail(at, call, step, contract))
        }
        StepStatus::Open if step.neutralise => Some(undo(at, call, step, contract)),
        StepStatus::Open => Some(resolve_doubt(at, call, step, contract)),
        StepStatus::Done { .. } if !step.is_unsettled() => None,
        StepStatus::Done { .. } => match contract.reversibility {
            Reversibility::Compensable { .. } => Some(undo(at, call, step, contract)),
            Reversibility::Kept => Some(Next::Write(vec![Entry::Kept { call }])),
            Reversibility::ReadOnly => None,
            // The compiler and `past_pivot` should make this unreachable. If they do not, a person decides.
            Reversibility::Irreversible => Some(at.review(
                Some(call),
                Reason::UndoFailed,
                FailureReport::internal(Class::Refused, "irreversible", format!("`{}` cannot be undone", step.step)),
            )),
        },
    }
}
