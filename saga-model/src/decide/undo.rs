//! The undo of one effect.

use super::failures::{crash_loop, last_failure, too_late};
use super::{CRASH_LIMIT, Next, Situation, start};
use crate::contract::{Class, Needs, Reversibility, StepContract};
use crate::journal::{Phase, Reason, RetryCause, StepState};
use crate::run::{CallNumber, Timestamp};

/// Undoes one effect, certain or possible.
pub(super) fn undo(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let answer = step.undo.last.as_deref().map(|(report, _)| report.clone());
    let possible = match contract.reversibility {
        Reversibility::Compensable { needs: Needs::Nothing } => true,
        Reversibility::Compensable { needs: Needs::Output } => step.output().is_some(),
        _ => false,
    };
    if !possible {
        let report = answer.unwrap_or_else(|| last_failure(step));
        return at.review(Some(call), Reason::UnknownOutcome, report);
    }
    if step.undo.urge != RetryCause::Asked
        && let Some(over) = undo_expiry(step, contract).filter(|over| *over <= at.now)
    {
        return at.review(Some(call), Reason::UndoFailed, too_late(step, over));
    }
    let again = || start(at, call, Phase::Undo, step);
    match (step.undo.urge, answer) {
        (RetryCause::Repeat, Some(_)) if step.undo.lost >= CRASH_LIMIT => {
            at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Undo))
        }
        (RetryCause::Asked | RetryCause::Repeat | RetryCause::Resend, _) | (RetryCause::None, None) => again(),
        (RetryCause::None, Some(report)) if report.class == Class::Refused => {
            at.review(Some(call), Reason::UndoRefused, report)
        }
        (RetryCause::None, Some(_)) if contract.undo_retry.allows_another(step.undo.failed) => {
            at.not_before(step.undo.again, again)
        }
        (RetryCause::None, Some(report)) => at.review(Some(call), Reason::UndoFailed, report),
    }
}

/// When the effect can be undone no more, if there is such a time. It is counted from when the step began: the effect came later.
pub(super) fn undo_expiry(step: &StepState, contract: &StepContract) -> Option<Timestamp> {
    contract.undone_within().map(|within| step.intended.plus(within))
}
