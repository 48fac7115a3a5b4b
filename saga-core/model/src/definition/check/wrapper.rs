//! The compile-time comparison of a step that declares `wraps` with the wrapped step.

use crate::contract::{StepContract, StepName};
use crate::definition::const_str::{Text, same_text};
use crate::definition::outline::Chain;

/// The alternatives of one requirement. Each is a step, followed by the steps that it wraps.
type Requirement<'a> = &'a [Chain<StepName>];

impl StepContract {
    /// Fails compilation if this wrapper does not fit `wrapped`. `outline` and `requirements` are what the wrapper
    /// itself declares. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn check_wrapper(&self, outline: &'static str, wrapped: &StepContract, requirements: &[Requirement<'_>]) {
        let mut wrapper_inputs = StepContract::read(outline).inputs;
        let mut wrapped_inputs = wrapped.inputs;
        while let Some((name, wrapper_rest)) = wrapper_inputs.split_first()
            && let Some((expected, wrapped_rest)) = wrapped_inputs.split_first()
        {
            if !same_text(name, expected) {
                Text::of(&["`", wrapped.name, "` has the input `", expected, "` in place of `", name])
                    .and(&["`\nhelp: give the inputs of a wrapper the same names, in the same order"])
                    .report()
            }
            wrapper_inputs = wrapper_rest;
            wrapped_inputs = wrapped_rest;
        }
        let mut index = 0;
        while let Some(required @ [first, ..]) = wrapped.requirement(index) {
            if !requirements.is_empty() && !is_implied(required, requirements) {
                Text::of(&["`", wrapped.name, "` requires `", first.name, "`, but its wrapper does not"])
                    .and(&["\nhelp: add that step, or one that wraps it, to `requires(..)`"])
                    .report()
            }
            index += 1;
        }
        assert!(
            !matches!(self.within, Some(total) if total.as_nanos() < self.timeout.as_nanos()),
            "`total_timeout` is shorter than `timeout`\nnote: a wrapper inherits the one that it does not declare\nhelp: declare both"
        );
        assert!(
            !self.retriable || self.may_be_sent_again() || !self.may_be_left_unknown(),
            "the wrapped step cannot be `retriable`\nnote: after a lost reply nobody can tell whether it was sent\nhelp: remove `retriable`, and ignore a failure with `let _ = step(cx, ..).await;`"
        );
    }
}

/// Returns whether every alternative of one of the `requirements` stands for a `required` step.
const fn is_implied(required: &[StepName], requirements: &[Requirement<'_>]) -> bool {
    let [first, others @ ..] = requirements else { return false };
    let mut alternatives = *first;
    while let [step, rest @ ..] = alternatives
        && stands_for_any(step, required)
    {
        alternatives = rest;
    }
    alternatives.is_empty() || is_implied(required, others)
}

/// Returns whether the step, or a step that it wraps, is one of the `required` steps.
const fn stands_for_any(step: &Chain<StepName>, required: &[StepName]) -> bool {
    let id = step.here[0];
    let mut candidates = required;
    while let [other, rest @ ..] = candidates {
        if same_text(id.name, other.name) && same_text(id.module, other.module) {
            return true;
        }
        candidates = rest;
    }
    matches!(step.rest, Some(wrapped) if stands_for_any(wrapped, required))
}
