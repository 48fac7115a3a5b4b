//! What `#[saga]` knows of a body beyond its definition. Only the compile-time checks read it, so no fingerprint covers
//! it. Used by generated code.

/// One fact about a body.
#[derive(Debug, Clone, Copy)]
pub enum Note {
    /// On the transition between these nodes, the effect of `calls` is gone, or was never made. Without `all`, that
    /// holds for only one of several effects.
    #[allow(missing_docs)]
    Settles { from: u16, to: u16, calls: Calls, all: bool },
    /// The part returns the evidence of this node.
    Returns(u16),
    /// The wait at this node says which signal it is for.
    Chooses(u16),
    /// The wait at this node takes a request.
    Request(u16),
    /// The wait at this node takes only a signal with a given value.
    Matches(u16),
    /// The wait at this node has no limit.
    Forever(u16),
    /// The body reports a failure here, without an error. For the call of a part: its result is that of its caller.
    GivesUp(u16),
    /// The `undo` at this node gets evidence that has entered or left a part.
    Undoes(u16, Evidence),
    /// The race at this fork is `fail fast`, and not `first!`.
    FailsFast(u16),
    /// The inputs of the step or the child at this node. `is_unused` says that nothing takes its value.
    #[allow(missing_docs)]
    Call { call: u16, inputs: Inputs, is_unused: bool },
    /// One argument of the part that is called at this node.
    #[allow(missing_docs)]
    Argument { call: u16, position: u16, inputs: Inputs },
    /// The effect of this step may stay at the end of a turn.
    Keeps(&'static str),
    /// The body has a mistake that has been reported, so its definition says too little to be checked.
    Incomplete,
}

/// The nodes that have a note of one kind.
macro_rules! noted {
    ($notes:expr, $kind:path) => {{
        let (mut found, mut notes) = ($crate::definition::node_set::NodeSet::NONE, $notes);
        while let [note, others @ ..] = notes {
            if let $kind(node) = note {
                found = found.with(*node as usize);
            }
            notes = others;
        }
        found
    }};
}
pub(super) use noted;

/// A hash of values. It is linear in the parameters of the body, so the caller of a part can substitute its arguments.
#[derive(Debug, Clone, Copy)]
pub struct Inputs {
    /// A constant, a weight for the local variables, and one for each of the first six parameters.
    pub terms: [u32; 8],
    /// Whether the values are the same for each item of the innermost loop. Outside a loop: whether the parameters
    /// decide them.
    pub is_invariant: bool,
}

impl Inputs {
    const LOCALS: usize = 1;
    const FIRST_PARAMETER: usize = 2;

    pub(super) const fn is(&self, other: &Inputs) -> bool {
        let mut index = 0;
        while index < self.terms.len() && self.terms[index] == other.terms[index] {
            index += 1;
        }
        index == self.terms.len()
    }

    pub(super) const fn has_a_variable(&self) -> bool {
        !matches!(self.terms, [_, 0, 0, 0, 0, 0, 0, 0])
    }

    /// The same in the terms of a body that calls the part at node `call`. `None` if `notes` lack an argument.
    pub(super) const fn in_caller(&self, call: usize, mut notes: &[Note]) -> Option<Inputs> {
        let (mut result, mut missing) = (Inputs { terms: [0; 8], is_invariant: self.is_invariant }, self.terms);
        (result.terms[0], result.terms[Inputs::LOCALS]) = (self.terms[0], self.terms[Inputs::LOCALS]);
        while let [note, others @ ..] = notes {
            if let Note::Argument { call: at, position, inputs } = note
                && *at as usize == call
            {
                // A local variable of the part may depend on any argument.
                let mut weight =
                    self.terms[Inputs::LOCALS].wrapping_mul(0x9E37_79B9_u32.wrapping_pow(*position as u32 + 1));
                let parameter = Inputs::FIRST_PARAMETER + *position as usize;
                if parameter < missing.len() && missing[parameter] != 0 {
                    weight = weight.wrapping_add(missing[parameter]);
                    (missing[parameter], result.is_invariant) = (0, result.is_invariant && inputs.is_invariant);
                }
                let mut index = 0;
                while index < missing.len() {
                    result.terms[index] = result.terms[index].wrapping_add(inputs.terms[index].wrapping_mul(weight));
                    index += 1;
                }
            }
            notes = others;
        }
        if matches!(missing, [_, _, 0, 0, 0, 0, 0, 0]) { Some(result) } else { None }
    }
}

/// What the type of a piece of evidence says.
#[derive(Debug, Clone, Copy)]
pub struct Evidence {
    /// The name of its step; empty if that is not known.
    pub step: &'static str,
    /// Whether the step consumes other evidence. Then its undo also undoes those steps.
    pub consumes_others: bool,
}

/// The calls that a piece of evidence may come from.
#[derive(Debug, Clone, Copy)]
pub enum Calls {
    /// The call at this node. For a part: the calls whose evidence it returns.
    At(u16),
    /// Any call of the step with this name.
    Of(&'static str),
}

/// The numbers that a body, and each of its parts, passes to `since`.
#[derive(Debug, Clone, Copy)]
pub struct SinceCalls {
    /// One for each call in the body itself.
    pub own: &'static [u32],
    /// Those of `if !since(..)` without an `else`: their calls were removed.
    pub removing: &'static [u32],
    /// One for each part that it names.
    pub parts: &'static [SinceCalls],
}

impl SinceCalls {
    /// Those of a body that never calls `since`.
    pub const NONE: SinceCalls = SinceCalls { own: &[], removing: &[], parts: &[] };

    const fn count(&self, version: u32) -> usize {
        let (mut count, mut own, mut parts) = (0, self.own, self.parts);
        while let [number, others @ ..] = own {
            (count, own) = (count + (*number == version) as usize, others);
        }
        while let [part, others @ ..] = parts {
            (count, parts) = (count + part.count(version), others);
        }
        count
    }

    /// Whether calls were removed in this version.
    pub const fn removes_in(&self, version: u32) -> bool {
        let (mut removes, mut own, mut parts) = (false, self.removing, self.parts);
        while let [number, others @ ..] = own {
            (removes, own) = (removes || *number == version, others);
        }
        while let [part, others @ ..] = parts {
            (removes, parts) = (removes || part.removes_in(version), others);
        }
        removes
    }

    /// Whether one of these calls is new in a saga with the calls `all`, and is true for the runs of the version that
    /// it continues.
    pub const fn has_a_stale_one(&self, all: &SinceCalls, old: &SinceCalls, old_version: u32) -> bool {
        let (mut own, mut parts) = (self.own, self.parts);
        while let [number, others @ ..] = own {
            if *number <= old_version && all.count(*number) > old.count(*number) {
                return true;
            }
            own = others;
        }
        while let [part, others @ ..] = parts {
            if part.has_a_stale_one(all, old, old_version) {
                return true;
            }
            parts = others;
        }
        false
    }
}
