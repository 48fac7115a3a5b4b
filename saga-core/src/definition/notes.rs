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
    /// The effect of this step may stay at the end of a turn.
    Keeps(&'static str),
    /// The body has a mistake that has been reported, so its definition says too little to be checked.
    Incomplete,
}

/// The nodes that have a note of one kind.
macro_rules! noted {
    ($notes:expr, $kind:path) => {{
        let (mut found, mut notes) = ($crate::definition::states::States::NONE, $notes);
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
