//! The hashes of the inputs of a call, as `saga_core::__private::notes::Inputs` has them. `inputs` computes them.

/// A constant, a weight for the local variables, and one for each of the first six parameters.
pub(crate) type Terms = [u32; 8];
pub(super) const LOCALS: usize = 1;
pub(super) const FIRST_PARAMETER: usize = 2;

/// The hash of all arguments of a step or a child, or of one argument of a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Inputs {
    pub(crate) terms: Terms,
    /// Whether the value is the same for each item of the innermost loop. Outside a loop: whether the parameters decide it.
    pub(crate) is_invariant: bool,
}

/// What is known of the arguments of one call.
#[derive(Debug, Clone, Default)]
pub(crate) struct CallInputs {
    /// For a part, one for each argument.
    pub(crate) inputs: Vec<Inputs>,
    /// The hash of each argument.
    pub(crate) arguments: Vec<Terms>,
    /// Whether the call is a statement of its own, followed by `?` unless it starts a detached saga.
    pub(crate) is_unused: bool,
    /// Whether it is in a loop over items that skips none of them.
    pub(crate) is_per_item: bool,
}

impl CallInputs {
    /// Whether it takes a variable, and `other` gets each of its arguments too.
    pub(crate) fn is_passed_to(&self, other: &CallInputs) -> bool {
        self.arguments.iter().any(|terms| terms[LOCALS..].iter().any(|weight| *weight != 0))
            && self.arguments.iter().all(|terms| other.arguments.contains(terms))
    }
}
