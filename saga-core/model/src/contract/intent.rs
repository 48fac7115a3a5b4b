//! The declarations that relate a step to other steps: `requires`, `provisional` and `keeps`.
//!
//! A step's *evidence* is the `Done<..>` value that it returns. A later step *consumes* it by taking it by value, as
//! the capture of a payment consumes its hold. `inputs.0` holds the contract's private fields.

use super::{StepContract, StepName};

/// One item of a saga's `keeps(..)`. Used by generated code.
#[derive(Debug, Clone, Copy)]
pub struct Keep {
    /// The step or child whose effects may remain when the body succeeds.
    pub step: &'static str,
    /// The step or child after `if`. The effects may remain only together with one of its effects.
    pub condition: Option<&'static str>,
}

impl StepContract {
    /// Returns whether each effect must be consumed, undone or named in `keeps(..)` before the body succeeds.
    pub const fn is_provisional(&self) -> bool {
        self.inputs.0.is_provisional
    }

    /// Used by generated code.
    #[doc(hidden)]
    pub const fn with_provisional(mut self, is_provisional: bool) -> StepContract {
        self.inputs.0.is_provisional = is_provisional;
        self
    }

    /// Used by generated code.
    #[doc(hidden)]
    pub const fn with_function(mut self, path: &'static str) -> StepContract {
        self.inputs.0.function = path;
        self
    }

    /// Returns the module and the name of the step's function, which differs from its name if it declares `name`.
    #[doc(hidden)]
    pub const fn function(&self) -> (&'static str, &'static str) {
        let path = self.inputs.0.function;
        let mut start = self.inputs.0.function.len();
        if path.is_empty() {
            return (self.module, self.name);
        }
        while path.as_bytes()[start - 1] != b':' {
            start -= 1;
        }
        (path.split_at(start - 2).0, path.split_at(start).1)
    }

    /// Used by generated code.
    #[doc(hidden)]
    pub const fn with_alternatives(mut self, alternatives: &'static [&'static [StepName]]) -> StepContract {
        self.inputs.0.alternatives = alternatives;
        self
    }

    /// Used by generated code.
    #[doc(hidden)]
    pub const fn with_consumed(mut self, outlines: &'static [&'static str]) -> StepContract {
        self.inputs.0.consumed = outlines;
        self
    }

    /// Returns the name of the step with this index among those whose evidence this step consumes.
    #[doc(hidden)]
    pub const fn consumed(&self, index: usize) -> Option<&'static str> {
        let outlines = self.inputs.0.consumed;
        if index < outlines.len() { Some(StepContract::read(outlines[index]).name) } else { None }
    }

    /// Returns the steps that can meet the requirement with this index. One of them is enough.
    pub(crate) const fn requirement(&self, index: usize) -> Option<&'static [StepName]> {
        let single = self.requires;
        let alternatives = self.inputs.0.alternatives;
        if index < single.len() {
            Some(core::slice::from_ref(&single[index]))
        } else if index - single.len() < alternatives.len() {
            Some(alternatives[index - single.len()])
        } else {
            None
        }
    }

    /// Returns, for each item of `requires(..)`, the steps that can meet it.
    #[doc(hidden)]
    pub fn requirements(&self) -> impl Iterator<Item = &'static [StepName]> {
        (0..).map_while(|index| self.requirement(index))
    }
}
