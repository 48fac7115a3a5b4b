//! The declarations of a step on which the result of a decision depends.
//!
//! A worker reads them from the saga's code, and an operator's tool from the stored definition. Both then apply the same
//! rules, so a preview cannot differ from what the worker does.

use crate::contract::Idempotency;
use crate::definition::{Definition, StoredDefinition, Values};
use crate::journal::Run;
use crate::run::CallNumber;
use std::collections::BTreeSet;

/// The declarations of the step under a review. A step that the definition lacks counts as `retriable`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StepRules {
    is_retriable: bool,
    /// Whether the step is `retriable`, and an irreversible call can run concurrently with it.
    is_beside_pivot: bool,
    pub(crate) is_keyed: bool,
}

impl StepRules {
    pub(crate) fn of(definition: &Definition, step: &str) -> StepRules {
        let contract = definition.step(step);
        let is_retriable = contract.is_none_or(|contract| contract.retriable);
        StepRules {
            is_retriable,
            is_beside_pivot: is_retriable && definition.has_pivot_beside(step),
            is_keyed: contract.is_some_and(|contract| contract.idempotency == Idempotency::ByKey),
        }
    }

    pub(crate) fn stored(definition: &StoredDefinition, values: &Values, step: &str) -> StepRules {
        let promise = definition.step(step);
        StepRules {
            is_retriable: promise.is_none_or(|promise| promise.retriable),
            is_beside_pivot: values.beside_pivot.contains(step),
            is_keyed: promise.is_some_and(|promise| promise.idempotency == Idempotency::ByKey),
        }
    }

    /// Returns whether not even an operator may make this call of the step return `Err`.
    ///
    /// For example, a `retriable` step sends the receipt after the pivot. The compiler has assumed that it never fails.
    /// If it did, the body would return that error after its pivot, and the run could neither unwind nor continue.
    pub(crate) fn must_not_fail(self, run: &Run, call: CallNumber) -> bool {
        let Some(step) = run.step(call) else { return false };
        let body_waits_for_it = run.goes_forward(call) && step.output().is_none();
        body_waits_for_it && self.is_retriable && (run.past_pivot_besides(call) || self.is_beside_pivot)
    }
}

/// Returns the value of [`Values::beside_pivot`].
pub fn steps_beside_a_pivot(definition: &Definition) -> BTreeSet<String> {
    if !definition.has_branches() {
        return BTreeSet::new();
    }
    let names = definition.steps().into_iter().map(|step| step.name);
    names.filter(|step| StepRules::of(definition, step).is_beside_pivot).map(str::to_owned).collect()
}
