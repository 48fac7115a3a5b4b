//! The hashes of a call's inputs, which `inputs` computes. Mirrors `saga_core::__private::notes::Inputs`.

/// The coefficients of a linear hash: a constant, one weight for all local variables, and one weight for each of the
/// first six parameters.
pub(crate) type Terms = [u32; 8];
pub(super) const LOCALS: usize = 1;
pub(super) const FIRST_PARAMETER: usize = 2;

/// The hash of all arguments of a step or a child, or of one argument of a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Inputs {
    pub(crate) terms: Terms,
    /// Whether the value is the same for each item of the innermost loop. Outside a loop: whether it depends only on
    /// the parameters.
    pub(crate) is_invariant: bool,
}

/// The hashed arguments and the context of one call.
#[derive(Debug, Clone, Default)]
pub(crate) struct CallInputs {
    /// One entry per argument for a part; otherwise one entry for all arguments.
    pub(crate) inputs: Vec<Inputs>,
    /// The hash of each argument.
    pub(crate) arguments: Vec<Terms>,
    /// Whether the call's value is unused: the statement is `step(..).await?;` or `start_detached(..).await;`.
    pub(crate) is_unused: bool,
    /// Whether the call is in a loop that runs it for every item.
    pub(crate) is_per_item: bool,
}

impl CallInputs {
    /// Returns whether `other` receives all arguments of this call. At least one argument must depend on a variable.
    pub(crate) fn is_passed_to(&self, other: &CallInputs) -> bool {
        self.arguments.iter().any(|terms| terms[LOCALS..].iter().any(|weight| *weight != 0))
            && self.arguments.iter().all(|terms| other.arguments.contains(terms))
    }
}
