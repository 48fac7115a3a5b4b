//! The next action for a step whose result the body waits for, and that has no attempt in flight.
//!
//! A step is *in doubt* if one of its requests may have taken effect, as after a timeout or the loss of its worker.
//!
//! - A step in doubt is repeated while that is safe (see `resend::may_resend`) and its retry budget lasts. Otherwise
//!   `unknown_outcome` checks it, undoes it or opens a review.
//! - Any other step is retried after a transient failure, while its retry budget lasts. After that it fails, or opens
//!   a review if it is `retriable`.
//! - A step that the service has refused is not retried.

use crate::contract::{Class, StepContract};
use crate::decide::attempts::breakers::total_timeout_start;
use crate::decide::attempts::failures::{crash_loop, key_expired, last_failure, record_failure};
use crate::decide::attempts::key_expiry::has_key_expired;
use crate::decide::attempts::takeover::after_lost_request;
use crate::decide::calls::children;
use crate::decide::steps::resend::{may_resend, retry_after_backoff};
use crate::decide::steps::unknown_outcome::{exhausted, resolve_doubt};
use crate::decide::undo::undo;
use crate::decide::values::changed_types::risk_of_step;
use crate::decide::{CRASH_LIMIT, Next, Situation, start};
use crate::exchange::Code;
use crate::journal::{Phase, Reason, RetryCause, StepState};
use crate::run::CallNumber;

/// Decides the next action for an open step.
pub(crate) fn open_step(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    if step.child.is_some() {
        return children::forward(at, call, step);
    }
    // The step was in doubt, and has been undone. No effect exists, so the body gets an error.
    if step.undone.is_some() {
        return record_failure(call, step);
    }
    // The undo of a step in doubt has begun, or an operator has chosen it. It goes on until it succeeds.
    if step.neutralise {
        return undo(at, call, step, contract);
    }
    // The step has not been sent yet, for example because it waited for a permit.
    if step.is_queued() {
        return start(at, call, Phase::Forward, step);
    }
    // An operator has answered a review with `verify`.
    if step.check.urge == RetryCause::Asked {
        return resolve_doubt(at, call, step, contract);
    }
    match step.forward.urge {
        RetryCause::Asked => after_operator_retry(at, call, step, contract),
        RetryCause::Repeat => after_lost_attempt(at, call, step, contract),
        RetryCause::Resend => after_check_found_nothing(at, call, step, contract),
        RetryCause::None => after_failed_attempt(at, call, step, contract),
    }
}

/// An operator has asked for another attempt. It starts without a backoff, unless it has become unsafe.
fn after_operator_retry(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    // A review offers `retry` while the key is valid, and the operator chooses it two days later. The service may have
    // forgotten the key by then, and would apply the request again.
    if has_key_expired(at, call, step, contract) {
        return at.review(Some(call), Reason::UnknownOutcome, key_expired(&last_failure(step)));
    }
    // A deploy has changed the step's input type, so the retry could differ from the request that is in doubt.
    if let Some(risk) = risk_of_step(at, call, step, contract) {
        return at.review(Some(call), Reason::UnknownOutcome, risk);
    }
    start(at, call, Phase::Forward, step)
}

/// The last attempt was lost with its worker, or interrupted. That is not a failure, so a repetition needs neither a
/// backoff nor retry budget.
fn after_lost_attempt(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    // A step runs out of memory, and kills every worker that attempts it.
    if step.forward.lost >= CRASH_LIMIT {
        let review = || at.review(Some(call), Reason::CrashLoop, crash_loop(at, step, Phase::Forward));
        return after_lost_request(at, call, review);
    }
    if may_resend(at, call, step, contract) {
        return start(at, call, Phase::Forward, step);
    }
    resolve_doubt(at, call, step, contract)
}

/// A check has shown that the effect does not exist. The step is no longer in doubt, so it can be sent again even if it
/// is not idempotent.
fn after_check_found_nothing(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    // The store was restored, and the step was checked only because the lost commits may have sent it. This attempt is
    // not a retry.
    if at.run.is_in_doubt_only_from_restore(call) {
        return start(at, call, Phase::Forward, step);
    }
    if has_retry_budget(at, call, step, contract) {
        return retry_after_backoff(at, call, step, contract);
    }
    exhausted(at, call, step, contract)
}

/// The last attempt has returned an error, or timed out.
fn after_failed_attempt(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let failure = last_failure(step);
    // This is `None` if the step has chosen the code itself, so a step's own `key_mismatch` is an ordinary failure.
    let code = at.run.failure_code(call, Phase::Forward);
    if has_unsent_writes(step, code) {
        return at.review(Some(call), Reason::UnknownOutcome, failure);
    }
    if may_retry_after(failure.class, at, call, step, contract) && has_retry_budget(at, call, step, contract) {
        return retry_after_backoff(at, call, step, contract);
    }
    if has_doubtful_effect(step, contract) {
        return resolve_doubt(at, call, step, contract);
    }
    // The worker cannot reach the blob store. The step is not at fault, so the body must not get an error.
    if code == Some(Code::BlobStoreFailed) {
        return at.review(Some(call), Reason::ForwardExhausted, failure);
    }
    exhausted(at, call, step, contract)
}

/// Returns whether the attempt withheld a write because of its key, and no check has ended since.
///
/// A step sends two different writes under one key, and the HTTP client withholds the second. No retry would send it,
/// and a check could find the first and take the step for complete. Only an operator may ask for that check.
fn has_unsent_writes(step: &StepState, code: Option<Code>) -> bool {
    step.check.failed == 0 && matches!(code, Some(Code::KeyReused | Code::KeyMismatch))
}

/// Returns whether a retry is safe and useful after a failure of this class.
fn may_retry_after(
    class: Class,
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> bool {
    match class {
        Class::Refused => false,
        Class::Unknown => may_resend(at, call, step, contract),
        // A charge times out, and its retry cannot connect. That says nothing about the first request, so the step is
        // still in doubt.
        Class::Transient if step.doubt.is_some() => may_resend(at, call, step, contract),
        Class::Transient => true,
    }
}

/// Returns whether the step's effect may or may not exist. A read-only step has no effect, even if it is in doubt.
fn has_doubtful_effect(step: &StepState, contract: &StepContract) -> bool {
    step.doubt.is_some() && !contract.is_read_only()
}

/// Returns whether both the retry policy and the `total_timeout` allow another attempt.
fn has_retry_budget(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    let can_simply_fail = !has_doubtful_effect(step, contract) && !contract.retriable;
    let policy = if can_simply_fail {
        at.retries.policy_before_failing(contract)
    } else {
        at.retries.policy(contract, Phase::Forward)
    };
    policy.allows_another(step.forward.failed) && is_within_total_timeout(at, call, step, contract)
}

/// Returns whether the next attempt would start before the step's `total_timeout`, if it has one.
fn is_within_total_timeout(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    let Some(total_timeout) = contract.within else { return true };
    let retry_at = match step.forward.again {
        Some(end_of_backoff) => end_of_backoff.max(at.now),
        None => at.now,
    };
    // A restore of the store takes three hours, which must not use up a timeout of ten minutes. The time then counts
    // from the moment at which the recovery put the step in doubt.
    let counts_from = match at.run.doubted(call) {
        Some(doubted) => doubted.at,
        None => total_timeout_start(at, call, step, contract).unwrap_or(step.intended),
    };
    retry_at < counts_from.plus(total_timeout)
}
