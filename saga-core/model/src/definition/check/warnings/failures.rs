//! Effects that stay although a part, a fork, a block or the saga has failed.
//!
//! A *compound* is a part or a fork. It can return `Err` and leave the effects of its completed steps in place.

use crate::definition::check::Checked;
use crate::definition::check::open::{Compound, Search};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{NodeKind, Returned};

#[doc(hidden)]
impl Checked {
    /// Returns whether the body may keep or repeat an effect that the part or fork at `index` made before it failed.
    pub const fn is_half_done(&self, index: usize, repeats: bool) -> bool {
        let Some(compound) = self.compound(index) else { return false };
        Search::is_half_done(self, &compound, repeats)
    }

    /// Returns whether a failed compound may leave the effect of this call behind.
    pub(in crate::definition::check) const fn is_left_by_a_failure(&self, call: usize) -> bool {
        let count = match &self.written {
            Some((written, _)) => written.nodes.len(),
            None => self.definition.nodes.len(),
        };
        let mut index = 0;
        while index < count {
            if matches!(self.compound(index), Some(compound) if compound.first < call && call <= compound.last)
                && self.is_half_done(index, false)
            {
                return true;
            }
            index += 1;
        }
        false
    }

    /// Returns the part that the written node `index` calls, or the fork at that node.
    pub(super) const fn compound(&self, index: usize) -> Option<Compound> {
        let (first, last) = self.node_range(index);
        let layout = &self.analysis.layout;
        if let Some(part) = self.part_at(index)
            && let Some((written, offsets)) = &self.written
        {
            // A part fails at each `return` that may be an error, and its caller continues as after a refusal.
            let mut returns = nodes_where!(part, NodeKind::Return(Returned::Err | Returned::Either));
            let mut failing = NodeSet::NONE;
            while let Some(node) = returns.pop() {
                failing = failing.with(first + node);
            }
            let mut next = written.successors(index, Follow::Refused);
            let mut handlers = NodeSet::NONE;
            while let Some(node) = next.pop() {
                handlers = handlers.with(offsets.first(node));
            }
            return Some(Compound { first, last, failing, handlers });
        }
        if !layout.forks.has(first) {
            return None;
        }
        // A fork fails on any edge that leaves it before the `Joined` nodes at its end.
        let last = layout.last_of(first);
        let mut end = last;
        while matches!(self.definition.nodes[end].kind, NodeKind::Joined) {
            end -= 1;
        }
        let handlers = NodeSet::ALL.without(layout.inside(first));
        Some(Compound { first, last, failing: NodeSet::range(first, end), handlers })
    }

    /// Returns whether the `undo_on_error!` block at `index` never undoes anything: no path fails the block after one
    /// of its steps has completed, although a later step in the block can be refused.
    pub const fn never_undoes(&self, index: usize) -> bool {
        let block = self.node_range(index).0;
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let inside = layout.inside(block);
        let refusable = nodes_where!(definition, kind if kind.can_be_refused() && kind.has_an_undo()).and(inside);
        let mut calls = nodes_where!(definition, kind if kind.has_an_undo()).and(inside);
        let mut has_later_refusal = false;
        while let Some(call) = calls.pop() {
            if layout.can_fail_after(definition, block, call) {
                return false;
            }
            let concurrent = layout.concurrent_with(call, layout.forks.and(inside));
            let next = definition.successors(call, Follow::Done).or(concurrent);
            has_later_refusal |=
                definition.reach(next, NodeSet::ALL.without(inside), Follow::Possible).meets(refusable);
        }
        // A block with an explicit `undo` may handle the refusal itself.
        has_later_refusal && !nodes_where!(definition, kind if kind.undoes().is_some()).meets(inside)
    }

    /// Returns whether the block at `index` can fail after undoing an effect from outside the block, and the saga may
    /// then continue. An `undo` counts only if the block has made no effect of its own before it.
    pub const fn undoes_an_outer_effect(&self, index: usize) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let block = self.node_range(index).0;
        let inside = layout.inside(block);
        let ends = nodes_where!(definition, NodeKind::Return(Returned::Ok));
        let own_effects = nodes_where!(definition, kind if kind.has_an_undo()).and(inside);
        let after_own_effect = definition.reach(own_effects, NodeSet::ALL.without(inside), Follow::Possible);
        let mut undos = nodes_where!(definition, kind if kind.undoes().is_some()).and(inside).without(after_own_effect);
        while let Some(undo) = undos.pop() {
            if layout.can_fail_after(definition, block, undo) {
                return definition.after(NodeSet::one(layout.last_of(block)), Follow::Possible).meets(ends);
            }
        }
        false
    }

    /// Returns whether `index` starts a detached saga with effects that this saga cannot undo, at a point where this
    /// saga may still fail or time out.
    pub const fn detaches_too_early(&self, index: usize) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let errors = nodes_where!(definition, NodeKind::Return(Returned::Err));
        // A saga that only reads and starts other sagas has nothing to leave half done.
        let compensable = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if call.is_compensable());
        let waits = nodes_where!(definition, NodeKind::Signal { .. });
        let mut nodes = self.nodes(index);
        while let Some(node) = nodes.pop() {
            if definition.nodes[node].kind.family().starts_a_final_effect {
                let concurrent = layout.concurrent_with(node, layout.forks);
                let in_other_branches = definition.reach(concurrent, NodeSet::NONE, Follow::Possible);
                let later = definition.after(NodeSet::one(node), Follow::Done).or(in_other_branches);
                let may_time_out = definition.deadline.is_some()
                    && later.meets(waits)
                    && !compensable.is_empty()
                    && self.analysis.pivots.at(node).is_none();
                let leaves_work_half_done = !compensable.is_empty() || later.meets(waits.or(layout.pivots));
                if may_time_out {
                    return true;
                }
                let may_fail = later.meets(errors);
                if may_fail && leaves_work_half_done {
                    return true;
                }
            }
        }
        false
    }
}
