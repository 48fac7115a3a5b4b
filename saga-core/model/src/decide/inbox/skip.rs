//! An operator skips a `retriable` step that was refused, and the body continues after it.
//!
//! One of 5,000 salaries goes to a closed account. No retry helps, and the payment must not be marked as applied. A skip
//! records that the step was not applied, so the step has no effect to undo and frees its `once` claim. The body gets
//! `Ok` without an output, which is safe only if nothing relies on the step.

use crate::contract::{Class, Keep, StepContract};
use crate::decide::Situation;
use crate::decide::inbox::review_decisions;
use crate::definition::Definition;
use crate::exchange::{Code, StepErrorRecord};
use crate::journal::{Decision, Entry, Phase, Reason, Review, Run, StepState, StepStatus};
use crate::recovery::Concern;
use crate::run::CallNumber;

/// The name of a skip in a review's row, in the audit log and in the front ends.
pub const NAME: &str = "skip";

/// Returns whether the saga can do without a step. `unused_outputs` are the steps whose output it never uses.
pub fn is_skippable(definition: &Definition, keeps: &[Keep], unused_outputs: &[&str], step: &str) -> bool {
    let requires_it = |other: &StepContract| other.requirements().flatten().any(|required| required.name == step);
    let is_required = definition.steps().into_iter().any(requires_it);
    let is_a_condition = keeps.iter().any(|keep| keep.condition == Some(step));
    let is_retriable = definition.step(step).is_some_and(|contract| contract.retriable);
    is_retriable && unused_outputs.contains(&step) && !is_required && !is_a_condition
}

/// Returns the call that a skip of this open review would skip, or the reason why there can be no skip.
/// `is_skippable` says whether the saga can do without a step.
pub fn check(run: &Run, review: &Review, is_skippable: impl Fn(&str) -> bool) -> Result<CallNumber, &'static str> {
    const NOT_REFUSED: &str = "only a step that was refused can be skipped";
    let call = review.call.ok_or(NOT_REFUSED)?;
    let step = run.step(call).ok_or(NOT_REFUSED)?;
    // The backup has this review. In the lost period, a person has retried the step, and it has succeeded.
    if run.active_recovery().is_some() {
        return Err("the step cannot be skipped, because a restore may have lost its effect: retry it first");
    }
    let has_left_writes = run.failure_code(call, Phase::Forward) == Some(Code::TransactionEnded);
    if step.may_have_an_effect() || run.is_partly_done(call) || has_left_writes {
        return Err("the step cannot be skipped, because its effect or a part of it may exist");
    }
    if !is_about_a_refusal(run, review, call, step) {
        return Err(NOT_REFUSED);
    }
    if !step.consumes.is_empty() {
        return Err("the step cannot be skipped, because it consumes the effect of another step");
    }
    if !is_skippable(&step.step) {
        return Err(
            "a step can be skipped only if it is `retriable`, the saga never uses its result, and no `requires` \
                    or `keeps(.. if ..)` names it",
        );
    }
    Ok(call)
}

/// Returns whether the run has stopped because the latest attempt of the step was refused.
fn is_about_a_refusal(run: &Run, review: &Review, call: CallNumber, step: &StepState) -> bool {
    let was_refused = step.forward.last.as_deref().is_some_and(|(failure, _)| failure.class == Class::Refused);
    let body_waits_for_it = run.goes_forward(call) && step.status == StepStatus::Open && !step.is_being_neutralised();
    // A step was refused yesterday, and today's review is about a restore or about its `once` claim.
    let has_other_cause = Concern::of(&review.last).is_some() || run.denied_by(call).is_some();
    review.reason == Reason::ForwardExhausted && was_refused && body_waits_for_it && !has_other_cause
}

/// Returns the entries that carry out or refuse the skip in the inbox item `request`.
pub(super) fn take(at: &Situation<'_>, request: u64, review: u32, by: String, note: String) -> Vec<Entry> {
    // A skip includes this mark, so it has all of the mark's conditions.
    let decision = Decision::MarkNotApplied;
    let is_skippable = |step: &str| is_skippable(at.definition, at.keeps, at.types.unused_outputs, step);
    let checked = match review_decisions::check(at, request, review, &decision, &note) {
        Ok(open_review) => check(at.run, open_review, is_skippable),
        Err(why) => Err(why),
    };
    let call = match checked {
        Ok(call) => call,
        Err(why) => return vec![Entry::DecisionRefused { review, request, by, why: why.to_owned() }],
    };
    let [failed, skipped] = consequences(call, &by);
    vec![Entry::ReviewSettled { review, request, decision, by, note }, failed, skipped]
}

/// Returns the entries that follow the `ReviewSettled` of a skip.
pub(crate) fn consequences(call: CallNumber, by: &str) -> [Entry; 2] {
    let error = StepErrorRecord::Unanswered(format!("{by} skipped the step"));
    [Entry::StepFailed { call, error }, Entry::StepSkipped(call)]
}
