//! The conditions of the warnings that follow from the flow of a definition. `#[saga]` has their texts, because only a
//! macro can emit a warning. Each takes a node as it was written, so the call of a part stands for all nodes of the
//! part.

mod failures;
mod giving_up;
mod repeats;
mod same_inputs;
mod summary;
mod waits;

pub use summary::PartSummary;

use crate::definition::check::Checked;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};

impl Checked {
    /// Whether there is no error. Nothing is reported on top of one.
    #[doc(hidden)]
    pub const fn may_warn(&self) -> bool {
        !self.is_incomplete && self.broken.or(self.open_turns).is_empty()
    }

    /// Whether the call, the part or the branches at `index` have an effect that no undo removes.
    #[doc(hidden)]
    pub const fn stays(&self, index: usize) -> bool {
        let (first, last) = match self.compound(index) {
            Some(compound) => (compound.first, compound.last),
            None => self.span(index),
        };
        nodes_where!(self.definition, kind if kind.family().lasting.is_some()).meets(NodeSet::range(first, last))
    }

    /// Whether `undo_on_error!` is a remedy there.
    #[doc(hidden)]
    pub const fn can_be_undone(&self, index: usize) -> bool {
        !self.stays(index)
    }

    const fn successors_of(&self, mut nodes: NodeSet) -> NodeSet {
        let mut next = NodeSet::NONE;
        while let Some(node) = nodes.pop() {
            next = next.or(self.definition.successors(node, Follow::Done));
        }
        next
    }

    /// The nodes that a run reaches if no call is refused.
    const fn without_refusals(&self) -> NodeSet {
        let (definition, start) = (self.definition, NodeSet::one(0));
        // There is a `Joined` for each way in which the branches may end together.
        let ends = self.analysis.layout.branch_ends.without(definition.reach(start, NodeSet::NONE, Follow::Done));
        let joined = self.successors_of(ends);
        definition.reach(start, joined, Follow::Done).without(joined)
    }
}

/// The last few of these calls. Each costs a pass over the definition, and one is enough for a warning.
const fn latest(mut calls: NodeSet) -> NodeSet {
    while calls.len() > 8 {
        calls.pop();
    }
    calls
}
