//! The time after which a remote service may have forgotten the idempotency key of a step or of its undo.

use super::Situation;
use crate::contract::{KeyMemory, StepContract};
use crate::exchange::KEY_FORGOTTEN;
use crate::journal::{Phase, RulesVersion, Run, StepState};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// Returns whether the step is in doubt and the remote service may have forgotten the idempotency key. The service
/// would then treat a retry as a new request, and an undo would find nothing.
pub(super) fn has_key_expired(at: &Situation<'_>, step: &StepState, contract: &StepContract) -> bool {
    KeyMemory::of(contract).is_some_and(|memory| is_key_expired(at.run, step, memory, at.now))
}

/// Returns whether the step is in doubt and its key may have expired. The time counts from the step's intent.
pub fn is_key_expired(run: &Run, step: &StepState, memory: KeyMemory, now: Timestamp) -> bool {
    // A preset may know of a shorter retention than the default, and has then withheld the latest retry.
    let was_withheld =
        step.forward.last.as_deref().is_some_and(|(last, _)| last.code.as_deref() == Some(KEY_FORGOTTEN));
    step.doubt.is_some() && (was_withheld || is_forgotten(run, memory, step.intended, now))
}

/// Returns for how long the service must have kept the key of a step in doubt, or of its undo, to recognize a retry.
/// Returns `None` if the retry does not rely on the key, or if the step declares a `ttl`.
pub fn undeclared_key_age(
    run: &Run,
    call: CallNumber,
    phase: Phase,
    contract: &StepContract,
    now: Timestamp,
) -> Option<Duration> {
    if KeyMemory::of(contract).is_none() || contract.remembered().is_some() {
        return None;
    }
    let first_sent = match phase {
        Phase::Forward => run.step(call).filter(|step| step.doubt.is_some())?.intended,
        Phase::Undo => run.undo_in_doubt_since(call)?,
        Phase::Check => return None,
    };
    Some(now.since(first_sent))
}

/// Describes the harm that an undo could do now, unless a review has already warned about it.
pub(super) fn risk_of_undo(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<&'static str> {
    let memory = KeyMemory::of(contract)?;
    if at.run.undo_in_doubt_since(call).is_some_and(|since| is_forgotten(at.run, memory, since, at.now)) {
        Some(
            "an earlier undo may have taken effect, and the remote service could apply it again because its key has expired",
        )
    } else if has_key_expired(at, step, contract) && !at.run.has_key_warning(call) {
        Some("the remote service may have forgotten the key of the step, so the undo could miss its effect")
    } else {
        None
    }
}

/// Returns the next time at which the key of an unanswered step or undo expires.
pub(super) fn next_expiry(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<Timestamp> {
    let memory = KeyMemory::of(contract)?;
    let sent = [step.doubt.map(|_| step.intended), at.run.undo_in_doubt_since(call)].into_iter().flatten();
    sent.filter_map(|sent| expiry(at.run, memory, sent)).filter(|expiry| *expiry > at.now).min()
}

pub(super) fn is_forgotten(run: &Run, memory: KeyMemory, sent: Timestamp, now: Timestamp) -> bool {
    expiry(run, memory, sent).is_some_and(|expiry| expiry <= now)
}

/// Returns the first instant at which the service may have forgotten a key.
fn expiry(run: &Run, memory: KeyMemory, sent: Timestamp) -> Option<Timestamp> {
    memory.lasts(run.rules < RulesVersion::EXPIRING_KEYS).map(|lasts| Timestamp(sent.plus(lasts).0 + 1))
}
