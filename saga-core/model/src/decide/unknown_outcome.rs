//! Resolves unknown outcomes: by a check, by a precautionary undo, or by a review.

use super::changed_types::risk_of_step;
use super::failures::{crash_loop, key_expired, last_failure, step_error};
use super::key_expiry::has_key_expired;
use super::resend::{may_resend, retry_after_backoff};
use super::retries::allows_retry;
use super::takeover::after_lost_request;
use super::undo::undo;
use super::{CRASH_LIMIT, Next, Situation, start};
use crate::contract::{Class, OnUnknown, StepContract};
use crate::journal::{Entry, Look, Phase, Reason, RetryCause, RunPhase, StepState};
use crate::run::CallNumber;

/// Decides the next action for a step in doubt. Runs the step's check, if it has one. Otherwise runs its undo, if that
/// is safe when the effect does not exist. Otherwise opens a review.
pub(super) fn resolve_doubt(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    after_lost_request(at, call, || resolve(at, call, step, contract))
}

fn resolve(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if asks_again(at, call, step, contract) {
        return retry_after_backoff(at, call, step, contract);
    }
    let check_requested = step.check.urge == RetryCause::Asked || step.check.started > 0 && step.check.failed > 0;
    if contract.unknown == OnUnknown::Review && !check_requested {
        return at.review(Some(call), Reason::UnknownOutcome, last_failure(step));
    }
    if contract.verification.is_none() {
        return give_up(at, call, step, contract);
    }
    let check = &step.check;
    let start_check = || start(at, call, Phase::Check, step);
    match check.urge {
        RetryCause::Repeat if check.lost >= CRASH_LIMIT => {
            return at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Check));
        }
        RetryCause::Asked | RetryCause::Repeat | RetryCause::Resend => return start_check(),
        RetryCause::None => {}
    }
    match (&check.look, check.last.as_deref()) {
        (_, Some((report, _))) => {
            if report.class != Class::Refused
                && allows_retry(at.run, at.retries.policy(contract, Phase::Check), call, Phase::Check)
            {
                at.not_before(check.again, start_check)
            } else {
                give_up(at, call, step, contract)
            }
        }
        (None, None) => start_check(),
        (Some(Look::NotYet | Look::Pending), None) if check.again.is_some() => at.not_before(check.again, start_check),
        (Some(_), None) => give_up(at, call, step, contract),
    }
}

/// Returns whether a retry asks for the result of a request that the service has reported as in progress.
///
/// For example, a database takes five minutes to create, and its run is cancelled after one. Nothing but the service's
/// answer tells when the undo can start, so the retries go on, whatever the step's budget.
fn asks_again(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    let forward = &step.forward;
    let is_interrupted = forward.urge == RetryCause::Repeat && forward.lost < CRASH_LIMIT;
    let is_planned = forward.again.is_some() || is_interrupted;
    let is_check_requested = step.check.urge == RetryCause::Asked;
    at.run.is_reported_in_progress(call) && is_planned && !is_check_requested && may_resend(at, call, step, contract)
}

fn give_up(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let mut failures = [&step.check, &step.forward].into_iter().filter_map(|attempts| attempts.last.as_deref());
    if at.run.goes_forward(call)
        && let Some((report, _)) = failures.find(|(report, _)| report.is_from_the_blob_store())
    {
        let report = if has_key_expired(at, step, contract) { key_expired(report) } else { report.clone() };
        return at.review(Some(call), Reason::UnknownOutcome, report);
    }
    // A restore alone must not fail a step that may never have been sent.
    if at.run.goes_forward(call) && at.run.is_only_doubted(call) {
        return at.review(Some(call), Reason::UnknownOutcome, last_failure(step));
    }
    // A deploy alone must not fail a step that a retry or a check might have completed.
    if at.run.goes_forward(call)
        && !has_key_expired(at, step, contract)
        && let Some(risk) = risk_of_step(at, call, step, contract)
    {
        return at.review(Some(call), Reason::UnknownOutcome, risk);
    }
    // An undo would make the step return `Err`, which a retriable step must never do.
    let must_succeed = at.run.goes_forward(call) && contract.retriable;
    if contract.may_be_left_unknown() && !must_succeed {
        return Next::Write(vec![Entry::StepFailed { call, error: step_error(step) }]);
    }
    if has_key_expired(at, step, contract) {
        return at.review(Some(call), Reason::UnknownOutcome, key_expired(&last_failure(step)));
    }
    // While the service is working on the request, an undo could find nothing, and the effect appear after it.
    if contract.undo_is_safe_when_absent() && !must_succeed && !at.run.is_still_pending(call) {
        undo(at, call, step, contract)
    } else {
        let report = step.check.last.as_deref().map_or_else(|| last_failure(step), |(report, _)| report.clone());
        at.review(Some(call), Reason::UnknownOutcome, report)
    }
}

/// Decides the next action for a step that is known not to be applied and will not be retried.
pub(super) fn exhausted(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if contract.retriable && at.run.phase == RunPhase::Forward {
        at.review(Some(call), Reason::ForwardExhausted, last_failure(step))
    } else {
        fail(at, call, step, contract)
    }
}

/// Fails a step that is no longer in doubt.
///
/// Without `settle`, nobody has promised that an empty lookup is final. The step then first gets the undo that it would
/// have got without a check, so that the service rejects a request that is later still.
pub(super) fn fail(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let is_unproven = step.check.look == Some(Look::NotApplied) && contract.declared_settle().is_none();
    if is_unproven && contract.undo_is_safe_when_absent() && step.undone.is_none() {
        undo(at, call, step, contract)
    } else {
        Next::Write(vec![Entry::StepFailed { call, error: step_error(step) }])
    }
}
