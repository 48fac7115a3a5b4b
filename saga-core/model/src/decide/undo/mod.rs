//! The undo of one effect, once an unwind, the body, an operator or `unknown_outcome` has called for it.
//!
//! - An undo is never skipped: it succeeds, or a review opens.
//! - It is not sent if it could miss the effect or apply twice, because its window has closed, a key has expired, or a
//!   deploy has changed its inputs. A review opens instead, and its operator can still ask for the undo.
//! - It waits until no unanswered request of the step can still take effect.
//! - A failed undo is retried under its own policy. A refused one is not.

pub(crate) mod early_undo;

use crate::contract::{Class, StepContract};
use crate::decide::attempts::failures::{crash_loop, last_failure_in, undo_expired, undo_key_expired};
use crate::decide::attempts::key_expiry;
use crate::decide::attempts::takeover::after_lost_request;
use crate::decide::inputs::retries::allows_retry;
use crate::decide::values::changed_types;
use crate::decide::{CRASH_LIMIT, Next, Situation, start};
use crate::exchange::FailureReport;
use crate::journal::{Phase, Reason, RetryCause, StepState};
use crate::run::{CallNumber, Timestamp};

/// Decides the next action for a step that is to be undone.
pub(crate) fn undo(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    // A refund needs the ID of the charge, for example, but the charge is in doubt and has returned none.
    if !can_undo(step, contract) {
        return at.review(Some(call), Reason::UnknownOutcome, last_failure_in(step, Phase::Undo));
    }
    if let Some(expiry) = step.undo_expiry(contract)
        && is_too_late(at, call, step, expiry)
    {
        return at.review(Some(call), Reason::UndoFailed, undo_expired(step, expiry));
    }
    if let Some(report) = early_undo::report(step) {
        return at.review(Some(call), Reason::UndoFailed, report);
    }
    let Some((failure, _)) = step.undo.last.as_deref() else {
        // This is the first attempt, or the first since an operator chose `compensate`.
        return send_when_safe(at, call, step, contract);
    };
    match step.undo.urge {
        RetryCause::Repeat if step.undo.lost >= CRASH_LIMIT => {
            at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Undo))
        }
        // An operator has asked for another attempt, or the last one was lost or interrupted.
        RetryCause::Asked | RetryCause::Repeat | RetryCause::Resend => send_when_safe(at, call, step, contract),
        RetryCause::None => after_failed_undo(at, call, step, contract, failure),
    }
}

/// Returns whether the step has an undo that can be called. An undo that needs the output requires a known output.
pub(crate) fn can_undo(step: &StepState, contract: &StepContract) -> bool {
    let has_undo_and_output = contract.is_compensable() && step.output().is_some();
    contract.undo_is_safe_when_absent() || has_undo_and_output
}

/// Returns whether the undo window has closed, and no operator has asked for the undo in spite of that.
fn is_too_late(at: &Situation<'_>, call: CallNumber, step: &StepState, expiry: Timestamp) -> bool {
    if at.now < expiry {
        return false;
    }
    if step.undo.urge != RetryCause::Asked {
        return true;
    }
    // An operator asks for the undo in time, and the window closes while it waits at an open breaker. The operator has
    // not agreed to a late undo.
    at.run.delayed_since(call).is_some_and(|since| since < expiry)
}

/// Retries a failed undo after its backoff, or opens a review if it was refused or has used up its attempts. Under a
/// circuit breaker, the failures of an outage use up none: see `attempts::breakers`.
fn after_failed_undo(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
    failure: &FailureReport,
) -> Next {
    if failure.class == Class::Refused {
        return at.review(Some(call), Reason::UndoRefused, failure.clone());
    }
    let policy = at.retries.policy(contract, Phase::Undo);
    if allows_retry(at.run, policy, call, Phase::Undo) {
        return at.not_before(step.undo.again, || send_when_safe(at, call, step, contract));
    }
    at.review(Some(call), Reason::UndoFailed, failure.clone())
}

/// Starts an attempt of the undo as soon as it cannot overtake the step, or opens a review if it could do harm.
fn send_when_safe(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if let Some(risk) = key_expiry::risk_of_undo(at, call, step, contract) {
        let report = undo_key_expired(risk, &last_failure_in(step, Phase::Undo));
        return at.review(Some(call), Reason::UndoFailed, report);
    }
    if let Some(report) = changed_types::risk_of_undo(at, call, step, contract) {
        return after_lost_request(at, call, || at.review(Some(call), Reason::UndoFailed, report));
    }
    // A booking times out, and its request is still on its way. An undo that arrived first would find nothing, and the
    // booking would stay. The undo therefore waits for the lease of a lost worker, and for the step's quiet time.
    after_lost_request(at, call, || {
        // This is `None` if no request can change anything, for example because the step was confirmed under its key.
        let quiet_time = at.run.late_arrival(call, Phase::Forward, contract);
        at.not_before(quiet_time, || start(at, call, Phase::Undo, step))
    })
}
