//! The conditions of the warnings that depend on control flow. Their messages are in `#[saga]`, because only a macro
//! can emit a warning.
//!
//! Each condition takes a node index from before parts were inlined. The index of a part's call stands for all the
//! nodes of that part.

mod failures;
mod giving_up;
mod repeats;
mod same_inputs;
mod summary;
mod waits;

pub use summary::PartSummary;

use crate::definition::check::Checked;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};

#[doc(hidden)]
impl Checked {
    /// Returns whether there is no error. Warnings are suppressed if there is one.
    pub const fn may_warn(&self) -> bool {
        !self.is_incomplete && self.violating.or(self.open_turns).is_empty()
    }

    /// Returns whether the call, part or fork at `index` has an effect that no undo removes.
    pub const fn stays(&self, index: usize) -> bool {
        let (first, last) = match self.compound(index) {
            Some(compound) => (compound.first, compound.last),
            None => self.node_range(index),
        };
        nodes_where!(self.definition, kind if kind.family().lasting.is_some()).meets(NodeSet::range(first, last))
    }

    /// Returns whether `undo_on_error!` could undo all effects at `index`.
    pub const fn can_be_undone(&self, index: usize) -> bool {
        !self.stays(index)
    }

    /// Returns the nodes that a run can reach if no call is refused.
    const fn without_refusals(&self) -> NodeSet {
        let (definition, start) = (self.definition, NodeSet::one(0));
        // There is one `Joined` for each combination of branch outcomes.
        let ends = self.analysis.layout.branch_ends.without(definition.reach(start, NodeSet::NONE, Follow::Done));
        let joined = definition.successors_of(ends, Follow::Done);
        definition.reach(start, joined, Follow::Done).without(joined)
    }
}

/// Returns the last 8 of these calls. Checking a call costs a pass over the definition, and a warning needs only one.
const fn latest(mut calls: NodeSet) -> NodeSet {
    while calls.len() > 8 {
        calls.pop();
    }
    calls
}
