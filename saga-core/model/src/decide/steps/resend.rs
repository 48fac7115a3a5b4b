//! Retries of a step: whether one is safe while the step is in doubt, and when it starts.
//!
//! - A step in doubt is sent again only if it is read-only or idempotent. [`may_resend`] has the exceptions.
//! - A retry starts when its backoff has ended.
//! - If a step in doubt has a check, that runs after every third attempt, before the next retry. An attempt that was
//!   lost with its worker is repeated without a backoff or such a check.

use crate::contract::{OnUnknown, QuietPeriod, StepContract};
use crate::decide::attempts::key_expiry::has_key_expired;
use crate::decide::attempts::takeover::after_lost_request;
use crate::decide::journal_limit::check_retry;
use crate::decide::values::changed_types::{prefers_check, risk_of_step};
use crate::decide::{Next, Situation, recovery, start};
use crate::journal::{Phase, Reason, StepState};
use crate::run::CallNumber;

/// A step in doubt is checked each time that it has had this many more attempts.
///
/// A charge succeeds but answers with a 500, and the service replays that error for every retry. Only the check can
/// find the charge, and it must not wait until a patient policy has run out.
const ATTEMPTS_PER_CHECK: u32 = 3;

/// Returns whether the step may be sent again although an earlier request may have taken effect.
pub(crate) fn may_resend(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    if contract.is_read_only() {
        return true;
    }
    // The step is `not_idempotent`, or its author wants a person to decide every unknown outcome.
    if !contract.may_be_sent_again() || contract.unknown != OnUnknown::Resolve {
        return false;
    }
    // An outage has lasted longer than the service keeps the key, so a retry would count as a new request.
    if has_key_expired(at, call, step, contract) {
        return false;
    }
    // A deploy has changed the step's input type, so a retry could differ from the request that is in doubt.
    if risk_of_step(at, call, step, contract).is_some() {
        return false;
    }
    // The inputs have a `HashSet`, and the service may reject a retry that lists it in another order. The step has a
    // check, which runs instead.
    if prefers_check(at, call, step, contract) {
        return false;
    }
    // The store was restored. A repetition could overwrite later work, or hide whether the step had already been sent.
    !recovery::needs_lookup(at, call, contract)
}

/// Decides the next action for a step whose retry is allowed.
pub(crate) fn retry_after_backoff(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Next {
    // The policy allows unlimited attempts, and the service has failed thousands of them.
    if let Some(report) = check_retry(at.run, step) {
        let reason = if step.doubt.is_some() { Reason::UnknownOutcome } else { Reason::ForwardExhausted };
        return after_lost_request(at, call, || at.review(Some(call), reason, report));
    }
    if is_check_due(step, contract) {
        return check_before_retry(at, call, step, contract);
    }
    at.not_before(step.forward.again, || start(at, call, Phase::Forward, step))
}

fn is_check_due(step: &StepState, contract: &StepContract) -> bool {
    let has_check = contract.verification.is_some() && !contract.is_read_only();
    let is_unchecked_doubt = step.doubt.is_some() && !step.is_checked();
    has_check && is_unchecked_doubt && step.forward.started.is_multiple_of(ATTEMPTS_PER_CHECK)
}

/// Starts the check at the end of the backoff or at the quiet time, whichever is earlier.
///
/// The backoff is five minutes, and no request can take effect after one. A check at that time can already rule the
/// effect out, so it need not wait longer.
fn check_before_retry(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> Next {
    let quiet_time = at.run.quiet_time(call, Phase::Forward, QuietPeriod::of(contract));
    let check_at = match (quiet_time, step.forward.again) {
        (Some(quiet_time), Some(end_of_backoff)) => Some(quiet_time.min(end_of_backoff)),
        // A time that does not exist counts as passed.
        _ => None,
    };
    after_lost_request(at, call, || at.not_before(check_at, || start(at, call, Phase::Check, step)))
}
