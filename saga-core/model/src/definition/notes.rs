//! Facts about a body that `#[saga]` records in addition to its definition. Only the compile-time checks read them, so
//! they are not part of the fingerprint. Used by generated code.
//!
//! *Evidence* is the `Done<..>` value that a step returns. A *part* is a `#[part]` function, whose nodes are inlined
//! into its caller's graph. Each `u16` is the index of a node.

use std::collections::BTreeMap;

/// One fact about a body.
#[derive(Debug, Clone, Copy)]
pub enum Note {
    /// On the edge from `from` to `to`, the effects of `calls` are known not to exist. If `all` is false and the calls
    /// have several effects, the note applies to only one of them.
    #[allow(missing_docs)]
    Settles { from: u16, to: u16, calls: Calls, all: bool },
    /// The part returns the evidence of these calls, in the named field if it returns a struct or a tuple.
    Returns(Calls, &'static str),
    /// The wait at this node selects its signal with `.matching(..)` or `.any()`.
    Chooses(u16),
    /// The wait at this node receives a request.
    Request(u16),
    /// The wait at this node has `.matching(..)`, so it accepts only a signal with a given value.
    Matches(u16),
    /// The wait at this node has no timeout.
    Forever(u16),
    /// The `undo` at this node does not name its step, but gets evidence of the same step as these calls.
    Undoes(u16, Calls),
    /// The body moves the evidence of these calls into a value that the macro cannot follow.
    Hides(Calls),
    /// The race at this fork comes from `fail fast`, not from `first!`.
    FailsFast(u16),
    /// The items of the saga's `keeps(..)`.
    Keeps(&'static [crate::contract::Keep]),
    /// The body has an error that is already reported, and its definition is too incomplete to check.
    Incomplete,
}

/// Returns the nodes that have a note of the given kind.
macro_rules! noted {
    ($notes:expr, $kind:path) => {{
        let mut found = $crate::definition::node_set::NodeSet::NONE;
        let mut notes = $notes;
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

/// The calls that a piece of evidence may come from.
#[derive(Debug, Clone, Copy)]
pub enum Calls {
    /// The call at this node. For a part: the calls whose evidence it returns.
    At(u16),
    /// The calls whose evidence the part at this node returns in the named field. Inlining resolves them.
    Field(u16, &'static str),
    /// Any call of the step with this name.
    Of(&'static str),
}

/// The version numbers that a body and its parts pass to `since`.
#[derive(Debug, Clone, Copy)]
pub struct SinceCalls {
    /// One number for each call in the body itself.
    pub own: &'static [u32],
    /// The numbers in `if !since(..)` without an `else`, which guards calls that were removed.
    pub removing: &'static [u32],
    /// One entry for each part that the body declares.
    pub parts: &'static [SinceCalls],
    /// The number of nodes before the parts are inlined. The next two fields refer to those nodes.
    pub nodes: usize,
    /// Each call of a part: its node, and its index in `parts`.
    pub part_calls: &'static [(usize, usize)],
    /// The edges that a run takes only if `since` gives this answer for this number.
    pub guards: &'static [((usize, usize), u32, bool)],
    /// For a part with a `version`, its name, version and calls. These do not refer to the caller's version, so the
    /// other fields are then empty.
    pub versioned: Option<(&'static str, u32, &'static SinceCalls)>,
}

impl SinceCalls {
    /// The value for a body that never calls `since`.
    pub const NONE: SinceCalls =
        SinceCalls { own: &[], removing: &[], parts: &[], nodes: 0, part_calls: &[], guards: &[], versioned: None };

    /// Returns the versions above 1 of all parts, by name. A higher number that a nested part passes to `since` counts.
    pub fn part_versions(&self) -> BTreeMap<String, u32> {
        let mut versions = BTreeMap::from_iter(self.parts.iter().flat_map(SinceCalls::part_versions));
        if let Some((name, declared, calls)) = self.versioned {
            versions.append(&mut calls.part_versions());
            let version = calls.highest().map_or(declared, |highest| highest.max(declared));
            if version > 1 {
                versions.insert(name.to_owned(), version);
            }
        }
        versions
    }

    fn highest(&self) -> Option<u32> {
        self.own.iter().copied().chain(self.parts.iter().filter_map(SinceCalls::highest)).max()
    }

    /// Returns the number of `since` calls with this version, in the body and its parts.
    const fn count(&self, version: u32) -> usize {
        let mut count = 0;
        let mut numbers = self.own;
        let mut parts = self.parts;
        while let [number, others @ ..] = numbers {
            if *number == version {
                count += 1;
            }
            numbers = others;
        }
        while let [part, others @ ..] = parts {
            count += part.count(version);
            parts = others;
        }
        count
    }

    /// Returns whether calls were removed in this version.
    pub const fn removes_in(&self, version: u32) -> bool {
        let mut removes = false;
        let mut numbers = self.removing;
        let mut parts = self.parts;
        while let [number, others @ ..] = numbers {
            removes = removes || *number == version;
            numbers = others;
        }
        while let [part, others @ ..] = parts {
            removes = removes || part.removes_in(version);
            parts = others;
        }
        removes
    }

    /// Returns whether one of these `since` calls is new, but its version is so low that it returns `true` for old
    /// runs. `all` holds the calls of the whole new saga, and `old` holds those of the continued version.
    pub const fn has_a_stale_one(&self, all: &SinceCalls, old: &SinceCalls, old_version: u32) -> bool {
        let mut numbers = self.own;
        let mut parts = self.parts;
        while let [number, others @ ..] = numbers {
            if *number <= old_version && all.count(*number) > old.count(*number) {
                return true;
            }
            numbers = others;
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
