//! A step in doubt that is not repeated: because that is unsafe, its retries are used up, or its run is unwinding.
//!
//! Nothing happens while the request of a lost worker may still arrive. Then the first rule that applies decides:
//!
//! 1. If the service has reported the request as in progress, retries go on asking for its result.
//! 2. If the step declares [`OnUnknown::Review`], a review opens.
//! 3. If the step has a check, that runs until it finds the effect, rules it out, or gives up. Finding nothing rules the
//!    effect out only if the check has started after the step's quiet time. The step is then sent again.
//! 4. If the doubt remains, the step is undone as a precaution where that is safe, and otherwise a review opens. A
//!    `no_undo` step without a check fails instead. [`give_up`] has the exact conditions.
//!
//! So a step in doubt is undone only if its undo is safe without an effect, its key has not expired, the service does
//! not report it as pending, and the step is allowed to fail. That undo then waits for the step's quiet time.
//!
//! A check that finds the effect completes the step, and one that rules it out ends the doubt: see `outcome`.
//! [`exhausted`] and [`fail`] end a step that is not in doubt, or no longer.

use crate::contract::{Class, OnUnknown, StepContract};
use crate::decide::attempts::failures::{crash_loop, key_expired, last_failure, last_failure_in, record_failure};
use crate::decide::attempts::key_expiry::has_key_expired;
use crate::decide::attempts::takeover::after_lost_request;
use crate::decide::inputs::retries::allows_retry;
use crate::decide::recovery::server_change;
use crate::decide::steps::resend::{may_resend, retry_after_backoff};
use crate::decide::undo::undo;
use crate::decide::values::changed_types::risk_of_step;
use crate::decide::{CRASH_LIMIT, Next, Situation, start};
use crate::exchange::{Code, FailureReport};
use crate::journal::{Look, Phase, Reason, RetryCause, RunPhase, StepState};
use crate::run::CallNumber;

/// Decides the next action for a step in doubt.
pub(crate) fn resolve_doubt(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    after_lost_request(at, call, || {
        if keeps_asking_for_result(at, call, step, contract) {
            return retry_after_backoff(at, call, step, contract);
        }
        if contract.unknown == OnUnknown::Review && !is_verifying_for_operator(step) {
            return at.review(Some(call), Reason::UnknownOutcome, last_failure(step));
        }
        if contract.verification.is_some() {
            return next_check(at, call, step, contract);
        }
        give_up(at, call, step, contract)
    })
}

/// Returns whether a retry asks for the result of a request that the service has reported as in progress.
///
/// A database takes five minutes to create, and its run is cancelled after one. Nothing but the service's answer tells
/// when the undo can start, so the retries go on, whatever the step's budget.
fn keeps_asking_for_result(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    let forward = &step.forward;
    let repeats_lost_attempt = forward.urge == RetryCause::Repeat && forward.lost < CRASH_LIMIT;
    let is_retry_planned = forward.again.is_some() || repeats_lost_attempt;
    let operator_wants_check = step.check.urge == RetryCause::Asked;
    at.run.is_reported_in_progress(call)
        && is_retry_planned
        && !operator_wants_check
        && may_resend(at, call, step, contract)
}

/// Returns whether an operator has asked for a check of a step that is otherwise always reviewed.
///
/// The operator chooses `verify`, and the check answers "pending". Further checks then follow without a new review.
/// Such a step is never checked unasked, so any check that has ended shows that an operator asked.
fn is_verifying_for_operator(step: &StepState) -> bool {
    let has_ended_a_check = step.check.started > 0 && step.check.failed > 0;
    step.check.urge == RetryCause::Asked || has_ended_a_check
}

/// Starts the step's check when it is due, or gives up if no further check can resolve the doubt.
fn next_check(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let check = &step.check;
    let start_check = || start(at, call, Phase::Check, step);

    if check.urge == RetryCause::Repeat && check.lost >= CRASH_LIMIT {
        return at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Check));
    }
    // An operator has asked for the check, or the last one was lost or interrupted.
    if check.urge != RetryCause::None {
        return start_check();
    }
    // The last check has failed, for example because the service is down.
    if let Some((failure, _)) = check.last.as_deref() {
        let policy = at.retries.policy(contract, Phase::Check);
        if failure.class != Class::Refused && allows_retry(at.run, policy, call, Phase::Check) {
            return at.not_before(check.again, start_check);
        }
        return give_up(at, call, step, contract);
    }
    match check.look {
        // No check has run since the step's last attempt.
        None => start_check(),
        // The request may still take effect, and `outcome` has planned another check.
        Some(Look::NotYet | Look::Pending) if check.again.is_some() => at.not_before(check.again, start_check),
        // The check cannot tell, or has used up its attempts.
        Some(_) => give_up(at, call, step, contract),
    }
}

/// Decides the next action for a step whose doubt neither a retry nor a check can resolve.
fn give_up(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let review = |report| at.review(Some(call), Reason::UnknownOutcome, report);
    // This is false during an unwind, and for a call that a race or a rewind has withdrawn.
    let body_needs_result = at.run.goes_forward(call);

    if body_needs_result && server_change::sends_unconfirmed(at, call, step) {
        return start(at, call, Phase::Forward, step);
    }
    if body_needs_result && let Some(report) = cause_outside_the_step(at, call, step, contract) {
        return review(report);
    }
    // The body gets `Err` both if the step fails and if it is undone. A `retriable` step has promised never to do that.
    let may_fail = !(body_needs_result && contract.retriable);

    // A `no_undo` email times out, and has no check. Its effect may stay, so the step fails and remains unknown.
    if may_fail && contract.may_be_left_unknown() {
        return record_failure(call, step);
    }
    // The service may have forgotten the key, so an undo could find nothing although the effect exists.
    if has_key_expired(at, call, step, contract) {
        return review(key_expired(&last_failure(step)));
    }
    // While the service is still working on the request, an undo could find nothing, and the effect appear after it.
    let is_undo_safe = contract.undo_is_safe_when_absent() && !at.run.is_still_pending(call);
    if may_fail && is_undo_safe {
        return undo(at, call, step, contract);
    }
    review(last_failure_in(step, Phase::Check))
}

/// Returns the report for a review if the doubt remains only because of the blob store, a restore or a deploy. None of
/// these may fail or undo a step that could otherwise succeed.
fn cause_outside_the_step(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<FailureReport> {
    // A charge succeeds, but its large output cannot be written to the blob store.
    if let Some(failure) = blob_store_failure(at, call, step) {
        return Some(if has_key_expired(at, call, step, contract) { key_expired(failure) } else { failure.clone() });
    }
    // The store was restored, and the step is in doubt although it may never have been sent.
    if at.run.is_in_doubt_only_from_restore(call) {
        return Some(last_failure(step));
    }
    // A deploy has changed the step's input type, which prevents a retry or a reliable check. If the key has expired
    // too, the deploy is not the only cause.
    if has_key_expired(at, call, step, contract) {
        return None;
    }
    risk_of_step(at, call, step, contract)
}

/// Returns the last failure of the check, or else of the step, if the blob store has caused it.
fn blob_store_failure<'a>(at: &Situation<'_>, call: CallNumber, step: &'a StepState) -> Option<&'a FailureReport> {
    for phase in [Phase::Check, Phase::Forward] {
        if at.run.failure_code(call, phase) == Some(Code::BlobStoreFailed) {
            return step.attempts(phase).last.as_deref().map(|(failure, _)| failure);
        }
    }
    None
}

/// Decides the next action for a step that is known not to be applied and will not be retried. It fails, unless it is
/// `retriable` and so must not.
pub(crate) fn exhausted(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if contract.retriable && at.run.phase == RunPhase::Forward {
        return at.review(Some(call), Reason::ForwardExhausted, last_failure(step));
    }
    fail(at, call, step, contract)
}

/// Fails a step that is not in doubt. If only an unproven lookup has ended the doubt, undoes the step first.
///
/// A booking times out, and its check finds nothing. Without `settle`, nobody has promised that this is final. The step
/// then gets the undo that it would have got without a check, so that the service rejects a request that is later
/// still.
pub(crate) fn fail(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let is_absence_unproven = step.check.look == Some(Look::NotApplied) && contract.declared_settle().is_none();
    if is_absence_unproven && contract.undo_is_safe_when_absent() && step.undone.is_none() {
        return undo(at, call, step, contract);
    }
    record_failure(call, step)
}
