//! Attempts whose recorded values a deploy has converted, for example by adding a field with a default.
//!
//! An attempt deserializes the journal with the current types, so it may send another request than the attempt before
//! it. Under the call's key that is safe: the service either replays its answer, or refuses the retry, which leaves the
//! step in doubt. It matters only where the values identify the effect: in a retry that does not rely on that key, in a
//! check and in an undo. The journal records each conversion, so the same code can retry freely.

use super::step_types::{CallValues, Conversion, unread_call};
use super::{Next, Situation};
use crate::contract::{Class, Idempotency, StepContract};
use crate::exchange::FailureReport;
use crate::journal::{Entry, Phase, RetryCause, StepState};
use crate::run::CallNumber;
use std::sync::Arc;

/// The failure code of a review about converted values.
const TYPE_CHANGED: &str = "type_changed";

/// If `next` starts an attempt that receives other values than the previous one, adds the entry that records this.
pub(super) fn record(at: &Situation<'_>, mut next: Next) -> Next {
    if let Next::Write(entries) = &mut next
        && let Some(entry) = entries.last().and_then(|start| entry_after(at, start))
    {
        entries.push(entry);
    }
    next
}

fn entry_after(at: &Situation<'_>, start: &Entry) -> Option<Entry> {
    let (values, phase) = match start {
        Entry::StepIntended { call, step, inputs, needs, consumes, child: None, .. } => {
            (CallValues { call: *call, step, inputs, evidence: [needs, consumes] }, Phase::Forward)
        }
        Entry::AttemptStarted { call, phase, .. } => (CallValues::of(*call, at.run.step(*call)?), *phase),
        _ => return None,
    };
    let (call, values) = (values.call, conversion(at, values, phase)?.record(phase));
    let is_new = values != at.run.converted(call, phase);
    is_new.then_some(Entry::ValuesConverted { call, phase, digest: values.digest, is_lossy: values.is_lossy })
}

fn conversion(at: &Situation<'_>, values: CallValues<'_>, phase: Phase) -> Option<Arc<Conversion>> {
    let matters = at.types.may_convert(at.run, values) && !at.definition.step(values.step)?.is_read_only();
    // A worker that would lose a value leaves the run, and does not judge the attempt.
    let is_unread = |step| unread_call(at.run, at.definition, &at.types, values.call, step).is_some();
    if matters && at.run.step(values.call).is_some_and(is_unread) {
        return None;
    }
    matters.then(|| at.types.conversion(at.run, values, phase))
}

/// Returns the conversion for the next attempt if it is new, and no operator has asked for it after a warning.
fn unaccepted(at: &Situation<'_>, call: CallNumber, step: &StepState, phase: Phase) -> Option<Arc<Conversion>> {
    let latest_review = || at.run.reviews.iter().rfind(|review| review.call == Some(call));
    let is_accepted = step.attempts(phase).urge == RetryCause::Asked
        && latest_review().is_some_and(|review| review.last.code.as_deref() == Some(TYPE_CHANGED));
    conversion(at, CallValues::of(call, step), phase)
        .filter(|new| !is_accepted && new.record(phase) != at.run.converted(call, phase))
}

/// Returns the report for a step in doubt that a changed type keeps from being retried, or from trusting its check.
pub(super) fn risk_of_step(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<FailureReport> {
    step.doubt?;
    let new = unaccepted(at, call, step, Phase::Forward)?;
    if !contract.may_be_sent_again() {
        let risk =
            "the check could miss the effect: verify with the earlier code, or look the effect up and mark the step";
        return (new.may_miss_effect && contract.verification.is_some()).then(|| report(contract, &new, risk));
    }
    let risk = "a retry could differ from the request that may have taken effect: look the effect up and mark the \
                step, or retry if the request is unaffected or the earlier code is back";
    may_count_as_new(at, call, contract, Phase::Forward, &new).then(|| report(contract, &new, risk))
}

/// Returns whether the service could take a retry for a new request. That takes other values, and a service that goes by
/// them: because the step needs no key, or derives keys from its items.
fn may_count_as_new(
    at: &Situation<'_>,
    call: CallNumber,
    contract: &StepContract,
    phase: Phase,
    new: &Conversion,
) -> bool {
    let is_keyless = phase == Phase::Forward && contract.idempotency == Idempotency::Idempotent;
    let goes_by_values = is_keyless || at.run.key_forms(call, phase).items;
    goes_by_values && (new.changes_values || at.run.converted(call, phase).is_lossy)
}

/// Returns whether a step in doubt is checked before it is retried, because a retry may list a set in another order.
///
/// A step without a check is retried: its value is the same, and a service that rejects the retry leaves it in doubt.
pub(super) fn prefers_check(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    step.doubt.is_some()
        && contract.idempotency == Idempotency::ByKey
        && contract.verification.is_some()
        // Items with keys of their own can be sent in any order.
        && !at.run.key_forms(call, Phase::Forward).items
        && at.types.conversion(at.run, CallValues::of(call, step), Phase::Forward).has_random_order
}

/// Returns the report for an undo that a changed type could make miss its effect, or take effect twice.
pub(super) fn risk_of_undo(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<FailureReport> {
    let new = unaccepted(at, call, step, Phase::Undo)?;
    let is_in_doubt = at.run.undo_began(call).is_some() && !step.transactional;
    let risk = if is_in_doubt && may_count_as_new(at, call, contract, Phase::Undo, &new) {
        "the undo could differ from an earlier attempt that may have taken effect"
    } else {
        new.may_miss_effect.then_some("the undo could miss the effect")?
    };
    let advice = "retry if the undo is unaffected or the earlier code is back, or else make sure that the effect is \
                  undone and mark the step";
    Some(report(contract, &new, &format!("{risk}: {advice}")))
}

fn report(contract: &StepContract, conversion: &Conversion, risk: &str) -> FailureReport {
    let change = match &conversion.changed {
        Some(field) => format!("converts `{}`", visible_path(contract, field)),
        None => "reads other values than the last attempt received".to_owned(),
    };
    FailureReport::internal(Class::Unknown, TYPE_CHANGED, format!("a changed type {change}, so {risk}"))
}

/// Cuts a path into a redacted value down to the value's name. A key that only the journal has could be data.
fn visible_path<'a>(contract: &StepContract, path: &'a str) -> &'a str {
    path.split(['.', '[']).next().filter(|input| !contract.shows(input)).unwrap_or(path)
}
