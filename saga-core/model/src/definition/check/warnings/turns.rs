//! Warnings about turns that start another endless saga, or never wait.
//!
//! A *turn* is one execution of an endless saga's body. It ends at `continue_as_new`, whose node is the marker `AGAIN`.

use crate::definition::check::Checked;
use crate::definition::markers::AGAIN;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{NodeKind, Returned};

#[doc(hidden)]
impl Checked {
    /// Returns whether every turn starts an endless saga at `index`, before any read-only step or signal.
    pub const fn detaches_in_each_turn(&self, index: usize) -> bool {
        let definition = self.definition;
        let start = NodeSet::one(0);
        let ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let signals = nodes_where!(definition, NodeKind::Signal { .. });
        let observations = nodes_where!(definition, NodeKind::Step(step) if step.is_read_only()).or(signals);
        let endless = nodes_where!(definition, kind @ NodeKind::Child { definition: saga, .. } if kind.is_detached() && saga.is_endless());
        let mut starts = endless.and(self.nodes(index)).and(definition.reach(start, observations, Follow::Done));
        while let Some(node) = starts.pop() {
            if !definition.reach(start, NodeSet::one(node), Follow::Possible).meets(ends) {
                return true;
            }
        }
        false
    }

    /// Returns whether the turn that ends at `index` can busy-loop. It can only if it does not wait, and either the
    /// next turn gets the same input or the saga can never complete.
    pub const fn spins(&self, index: usize, has_same_input: bool) -> bool {
        let definition = self.definition;
        let end = self.node_range(index).0;
        let ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let can_complete = definition
            .reach(NodeSet::one(0), ends, Follow::Possible)
            .meets(nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either)));
        let waits = nodes_where!(definition, NodeKind::Signal { .. } | NodeKind::Sleep);
        let children = nodes_where!(definition, kind @ NodeKind::Child { .. } if !kind.is_detached());
        let waits = waits.or(children);
        let after_a_wait = definition.after(waits, Follow::Possible);
        let start = NodeSet::one(0);
        let end_itself = NodeSet::one(end);
        // The body normally waits, but a refusal skips the wait, and the next turn gets the same input.
        let retries_at_once = has_same_input
            && definition.reach(start, waits, Follow::Possible).meets(end_itself)
            && !definition.reach(start, waits, Follow::Done).meets(ends);
        if retries_at_once {
            return true;
        }
        let may_progress_to_an_end = can_complete && !has_same_input;
        if after_a_wait.has(end) || may_progress_to_an_end {
            return false;
        }
        // It is fine for a saga to wait only when it has found no work.
        let effects = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if !call.is_read_only());
        !after_a_wait.meets(ends) || !definition.after(effects, Follow::Done).has(end)
    }
}
