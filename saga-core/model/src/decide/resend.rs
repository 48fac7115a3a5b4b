//! Sends a step again under its key, and runs its check between those retries.

use super::changed_types::{prefers_check, risk_of_step};
use super::journal_limit::check_retry;
use super::key_expiry::has_key_expired;
use super::takeover::after_lost_request;
use super::{Next, Situation, recovery, start};
use crate::contract::{OnUnknown, QuietPeriod, StepContract};
use crate::journal::{Phase, Reason, StepState};
use crate::run::CallNumber;

/// A step in doubt is checked each time that it has had this many more attempts. A service may replay a stored error
/// for every retry, and the check must not wait until a patient policy has run out.
const ATTEMPTS_PER_CHECK: u32 = 3;

/// Returns whether the step may be sent again although an earlier request may have taken effect.
pub(super) fn may_resend(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    if contract.is_read_only() {
        return true;
    }
    let is_allowed_by_contract = contract.may_be_sent_again() && contract.unknown == OnUnknown::Resolve;
    is_allowed_by_contract
        && !has_key_expired(at, step, contract)
        && risk_of_step(at, call, step, contract).is_none()
        && !prefers_check(at, call, step, contract)
        && !recovery::needs_lookup(at, call, contract)
}

/// Decides the next action for a step whose retry is planned.
pub(super) fn retry_after_backoff(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Next {
    if let Some(report) = check_retry(at.run, step) {
        let reason = if step.doubt.is_some() { Reason::UnknownOutcome } else { Reason::ForwardExhausted };
        return after_lost_request(at, call, || at.review(Some(call), reason, report));
    }
    if is_check_due(step, contract) {
        // If the backoff outlasts the quiet time, the check waits only for that, and can then rule the effect out.
        let quiet_time = at.run.quiet_time(call, Phase::Forward, QuietPeriod::of(contract));
        let check = || at.not_before(quiet_time.min(step.forward.again), || start(at, call, Phase::Check, step));
        return after_lost_request(at, call, check);
    }
    at.not_before(step.forward.again, || start(at, call, Phase::Forward, step))
}

fn is_check_due(step: &StepState, contract: &StepContract) -> bool {
    let has_check = contract.verification.is_some() && !contract.is_read_only();
    has_check && step.doubt.is_some() && !step.is_checked() && step.forward.started.is_multiple_of(ATTEMPTS_PER_CHECK)
}
