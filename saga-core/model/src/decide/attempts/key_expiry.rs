//! The time after which a remote service may have forgotten the idempotency key of a step or of its undo.
//!
//! A charge times out, and its retry is held up for two days. The provider keeps keys for one day, so it would treat
//! the retry as a new charge, and an undo that names the charge by its key would find nothing.
//!
//! - Expiry matters only for a step that is idempotent by key, and only while the step or its undo is in doubt.
//! - The key lasts for the step's `ttl`, or else for a day, less the timeout of one attempt (see [`KeyMemory`]).
//! - The time counts from the step's intent or, for the key of an undo, from the first attempt that is in doubt.

use crate::contract::{KeyMemory, StepContract};
use crate::decide::Situation;
use crate::exchange::Code;
use crate::journal::{Phase, RulesVersion, Run, StepState};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// Returns whether the step relies on a key, is in doubt, and the remote service may have forgotten that key.
pub(crate) fn has_key_expired(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    KeyMemory::of(contract).is_some_and(|memory| is_key_expired(at.run, call, step, memory, at.now))
}

/// Returns whether the step is in doubt and its key may have expired. The time counts from the step's intent.
pub fn is_key_expired(run: &Run, call: CallNumber, step: &StepState, memory: KeyMemory, now: Timestamp) -> bool {
    if step.doubt.is_none() {
        return false;
    }
    was_retry_withheld(run, call) || is_forgotten(run, memory, step.intended, now)
}

/// Returns whether the last attempt has not sent its request, because the key was too old.
///
/// The step declares no `ttl`, but the HTTP client's preset knows that this service keeps keys for less than a day.
fn was_retry_withheld(run: &Run, call: CallNumber) -> bool {
    run.failure_code(call, Phase::Forward) == Some(Code::KeyForgotten)
}

/// Returns whether the service may have forgotten, by `now`, a key that was first sent at `sent`.
pub(crate) fn is_forgotten(run: &Run, memory: KeyMemory, sent: Timestamp, now: Timestamp) -> bool {
    expiry(run, memory, sent).is_some_and(|expiry| expiry <= now)
}

/// Returns the first instant at which the service may have forgotten a key, or `None` if the key is trusted for ever.
fn expiry(run: &Run, memory: KeyMemory, sent: Timestamp) -> Option<Timestamp> {
    // A run that started before keys expired by default keeps its rules: only a declared `ttl` limits its keys.
    let is_unlimited_by_default = run.rules < RulesVersion::EXPIRING_KEYS;
    let last_valid = sent.plus(memory.lasts(is_unlimited_by_default)?);
    Some(Timestamp(last_valid.0 + 1))
}

/// Describes the harm that an undo could do now because a key has expired, unless a review has already warned about it.
pub(crate) fn risk_of_undo(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<&'static str> {
    risk_of_undo_at(at.run, call, step, KeyMemory::of(contract)?, at.now)
}

/// Like [`risk_of_undo`], for a caller that has only the stored definition.
pub(crate) fn risk_of_undo_at(
    run: &Run,
    call: CallNumber,
    step: &StepState,
    memory: KeyMemory,
    now: Timestamp,
) -> Option<&'static str> {
    // A refund times out, and is retried two days later.
    if let Some(first_sent) = run.undo_in_doubt_since(call)
        && is_forgotten(run, memory, first_sent, now)
    {
        return Some(
            "an earlier undo may have taken effect, and the remote service could apply it again because its key has expired",
        );
    }
    // A charge times out, and is undone two days later.
    if is_key_expired(run, call, step, memory, now) && !run.has_key_warning(call) {
        return Some("the remote service may have forgotten the key of the step, so the undo could miss its effect");
    }
    None
}

/// Returns the next time at which the key of a step in doubt, or of an undo in doubt, expires.
pub(crate) fn next_expiry(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<Timestamp> {
    let memory = KeyMemory::of(contract)?;
    let first_sent = [step_in_doubt_since(step), at.run.undo_in_doubt_since(call)];
    let expiries = first_sent.into_iter().flatten().filter_map(|sent| expiry(at.run, memory, sent));
    expiries.filter(|expiry| *expiry > at.now).min()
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
    let relies_on_key = KeyMemory::of(contract).is_some();
    let declares_ttl = contract.remembered().is_some();
    if !relies_on_key || declares_ttl {
        return None;
    }
    let first_sent = match phase {
        Phase::Forward => step_in_doubt_since(run.step(call)?)?,
        Phase::Undo => run.undo_in_doubt_since(call)?,
        Phase::Check => return None,
    };
    Some(now.since(first_sent))
}

/// Returns the earliest time at which the step's key can have been sent, if the step is in doubt.
fn step_in_doubt_since(step: &StepState) -> Option<Timestamp> {
    if step.doubt.is_some() { Some(step.intended) } else { None }
}
