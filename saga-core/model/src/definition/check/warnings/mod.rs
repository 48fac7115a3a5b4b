//! The conditions of the warnings that depend on control flow. Their messages are in `#[saga]`, because only a macro
//! can emit a warning.
//!
//! Each condition takes a node index from before parts were inlined. The index of a part's call stands for all the
//! nodes of that part.

mod failures;
mod items;
mod summary;
mod turns;
mod waits;

pub use summary::PartSummary;

use crate::definition::NodeKind;
use crate::definition::check::Checked;
use crate::definition::node_set::{NodeSet, nodes_where};

#[doc(hidden)]
impl Checked {
    /// Returns whether there is no error. Warnings are suppressed if there is one.
    pub const fn may_warn(&self) -> bool {
        !self.is_incomplete && self.violating.or(self.open_turns).is_empty()
    }

    /// Returns whether the name that is awaited at `index` is that of a step or a built-in call.
    pub const fn is_journaled(&self, index: usize) -> bool {
        !matches!(self.definition.nodes[self.node_range(index).0].kind, NodeKind::NotJournaled(_))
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
}
