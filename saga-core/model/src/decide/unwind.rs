//! The unwind, which undoes a run's effects after an error, a cancel or its deadline.
//!
//! It handles one step at a time: first the open steps, and then the completed ones in reverse order of completion.
//! A step in doubt is resolved before any earlier step is undone. The run ends when no step is left.

use crate::contract::{Class, Reversibility, StepContract};
use crate::decide::calls::children;
use crate::decide::steps::unknown_outcome::{fail, resolve_doubt};
use crate::decide::undo::undo;
use crate::decide::{Next, Situation};
use crate::exchange::Code;
use crate::journal::{Cause, End, Entry, Reason, StepState, StepStatus};
use crate::run::CallNumber;

/// Decides the next action of a run that is unwinding, and has no attempt in flight.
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
        Cause::Cancelled { .. } | Cause::DeadlineExceeded | Cause::Decided { .. } => End::Cancelled,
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
        return children::unwind(at, call, step, child);
    }
    match step.status {
        StepStatus::Open => Some(end_open_step(at, call, step, contract)),
        StepStatus::Done { .. } if step.is_unsettled() => undo_completed_step(at, call, step, contract),
        // The effect was undone, consumed or kept, or it never existed.
        StepStatus::Done { .. } | StepStatus::Failed { .. } => None,
    }
}

/// Decides the next action for a step that has no result yet, and whose result is no longer needed.
fn end_open_step(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    // For example, the run is cancelled while the step waits for a retry after a transient failure.
    let has_no_effect = step.undone.is_some() || step.doubt.is_none() || contract.is_read_only();
    if has_no_effect {
        return fail(at, call, step, contract);
    }
    // The undo of the step in doubt has begun, or an operator has chosen it.
    if step.neutralise {
        return undo(at, call, step, contract);
    }
    resolve_doubt(at, call, step, contract)
}

/// Decides the next action for a confirmed effect. Returns `None` for a read-only step, which has no effect.
fn undo_completed_step(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<Next> {
    match contract.reversibility {
        Reversibility::Compensable { .. } => Some(undo(at, call, step, contract)),
        Reversibility::Kept => Some(Next::Write(vec![Entry::Kept { call }])),
        Reversibility::ReadOnly => None,
        // The compiler and `past_pivot` should make this unreachable. If they do not, a person decides.
        Reversibility::Irreversible => {
            let message = format!("`{}` cannot be undone", step.step);
            let report = Code::Irreversible.report(Class::Refused, message);
            Some(at.review(Some(call), Reason::UndoFailed, report))
        }
    }
}
