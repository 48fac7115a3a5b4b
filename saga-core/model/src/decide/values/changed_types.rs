//! Attempts whose recorded values a deploy has converted, for example by adding a field with a default.
//!
//! An attempt deserializes the journal with the current types, so it may send another request than the attempt before
//! it. Under the call's key that is safe: the service either replays its answer, or refuses the retry, which leaves the
//! step in doubt. It matters only where the values identify the effect: in a retry that does not rely on that key, in a
//! check and in an undo. The journal records each conversion, so the same code can retry freely.

use crate::contract::{Class, Idempotency, StepContract};
use crate::decide::Situation;
use crate::decide::values::step_types::{CallValues, Conversion, unread_call};
use crate::exchange::{Code, FailureReport};
use crate::journal::{Phase, RetryCause, StepState};
use crate::run::CallNumber;
use std::sync::Arc;

/// Returns the report for a step in doubt that a changed type keeps from being retried, or from trusting its check.
pub(crate) fn risk_of_step(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<FailureReport> {
    step.doubt?;
    let conversion = new_conversion(at, call, step, Phase::Forward)?;
    if contract.may_be_sent_again() {
        if may_count_as_new(at, call, contract, Phase::Forward, &conversion) {
            let risk = "a retry could differ from the request that may have taken effect: look the effect up and mark \
                        the step, or retry if the request is unaffected or the earlier code is back";
            return Some(report(contract, &conversion, risk));
        }
    } else if conversion.may_miss_effect && contract.verification.is_some() {
        let risk =
            "the check could miss the effect: verify with the earlier code, or look the effect up and mark the step";
        return Some(report(contract, &conversion, risk));
    }
    None
}

/// Returns the report for an undo that a changed type could make miss its effect, or take effect twice.
pub(crate) fn risk_of_undo(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<FailureReport> {
    let conversion = new_conversion(at, call, step, Phase::Undo)?;
    let undo_may_have_taken_effect = at.run.undo_began(call).is_some() && !step.transactional;
    let risk = if undo_may_have_taken_effect && may_count_as_new(at, call, contract, Phase::Undo, &conversion) {
        "the undo could differ from an earlier attempt that may have taken effect"
    } else if conversion.may_miss_effect {
        "the undo could miss the effect"
    } else {
        return None;
    };
    let advice = "retry if the undo is unaffected or the earlier code is back, or else make sure that the effect is \
                  undone and mark the step";
    Some(report(contract, &conversion, &format!("{risk}: {advice}")))
}

/// Returns whether a step in doubt is checked before it is retried.
///
/// A step's input has a `HashSet`, for example, so a retry may list the same items in another order. A service may
/// reject that as a different request under the same key, which leaves the step in doubt. A check avoids that.
pub(crate) fn prefers_check(at: &Situation<'_>, call: CallNumber, step: &StepState, contract: &StepContract) -> bool {
    let has_a_choice =
        step.doubt.is_some() && contract.idempotency == Idempotency::ByKey && contract.verification.is_some();
    // Items with keys of their own can be sent in any order.
    if !has_a_choice || at.run.key_forms(call, Phase::Forward).items {
        return false;
    }
    at.types.conversion(at.run, CallValues::of(call, step), Phase::Forward).has_random_order
}

/// Returns how the current types convert the recorded values of an attempt, if that can matter.
pub(crate) fn conversion(at: &Situation<'_>, values: CallValues<'_>, phase: Phase) -> Option<Arc<Conversion>> {
    if !at.types.may_convert(at.run, values) || at.definition.step(values.step)?.is_read_only() {
        return None;
    }
    // A worker that cannot read the values in full leaves the run to another one, and does not judge the attempt.
    if let Some(step) = at.run.step(values.call)
        && unread_call(at.run, at.definition, &at.types, values.call, step).is_some()
    {
        return None;
    }
    Some(at.types.conversion(at.run, values, phase))
}

/// Returns the conversion for the next attempt if it differs from that of the last one, and no person has accepted it.
fn new_conversion(at: &Situation<'_>, call: CallNumber, step: &StepState, phase: Phase) -> Option<Arc<Conversion>> {
    let conversion = conversion(at, CallValues::of(call, step), phase)?;
    let is_unchanged = conversion.record(phase) == at.run.converted(call, phase);
    if is_unchanged || is_accepted(at, call, step, phase) { None } else { Some(conversion) }
}

/// Returns whether a person has asked for this attempt in a review that warned of the changed type.
fn is_accepted(at: &Situation<'_>, call: CallNumber, step: &StepState, phase: Phase) -> bool {
    if step.attempts(phase).urge != RetryCause::Asked {
        return false;
    }
    let latest_review = at.run.reviews.iter().rfind(|review| review.call == Some(call));
    latest_review.is_some_and(|review| Code::of(&review.last) == Some(Code::TypeChanged))
}

/// Returns whether the service could take a retry for a new request. That takes other values, and a service that goes
/// by them: because the step has no key, or derives its keys from its items.
fn may_count_as_new(
    at: &Situation<'_>,
    call: CallNumber,
    contract: &StepContract,
    phase: Phase,
    conversion: &Conversion,
) -> bool {
    let has_no_key = phase == Phase::Forward && contract.idempotency == Idempotency::Idempotent;
    let goes_by_values = has_no_key || at.run.key_forms(call, phase).items;
    // After a rollback, the next attempt has the recorded values again, but the last one did not.
    let values_differ = conversion.changes_values || at.run.converted(call, phase).is_lossy;
    goes_by_values && values_differ
}

fn report(contract: &StepContract, conversion: &Conversion, risk: &str) -> FailureReport {
    let change = match &conversion.changed {
        Some(field) => format!("converts `{}`", visible_path(contract, field)),
        None => "reads other values than the last attempt received".to_owned(),
    };
    Code::TypeChanged.report(Class::Unknown, format!("a changed type {change}, so {risk}"))
}

/// Shortens a path such as `card.holders["Ann"]` to `card` if that input is redacted, because a map's keys are data.
fn visible_path<'a>(contract: &StepContract, path: &'a str) -> &'a str {
    let input = path.split(['.', '[']).next().unwrap_or(path);
    if contract.shows(input) { path } else { input }
}
