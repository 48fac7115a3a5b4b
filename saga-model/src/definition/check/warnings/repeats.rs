//! Warnings about effects that a loop or the next turn repeats, and about turns that never wait.

use super::latest;
use crate::definition::check::Checked;
use crate::definition::check::open::Search;
use crate::definition::check::required::is_loop;
use crate::definition::markers::AGAIN;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{NodeKind, Returned};

#[doc(hidden)]
impl Checked {
    /// Returns whether a retry loop repeats a call at `index` that has completed. A loop is a retry loop if it iterates
    /// only after a refusal, or if the macro passes `is_a_retry`.
    pub const fn is_retried_after_completion(&self, index: usize, is_a_retry: bool) -> bool {
        let effects =
            nodes_where!(self.definition, kind if kind.has_an_undo() || kind.is_detached() || kind.family().has_pivot);
        self.outlasts_an_iteration(effects, index, is_a_retry)
    }

    /// Returns whether the effect of a compensable step at `index` stays when a search moves on to its next item. A
    /// search is a loop that tries items until one succeeds.
    ///
    /// Only steps that are always called count. The analysis cannot know the result of a child or a race, or on which
    /// path a part has returned.
    pub const fn is_kept_by_a_search(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let (first, outside) = (NodeSet::one(self.node_range(index).0), NodeSet::ALL.without(nodes));
        let mut steps = latest(nodes_where!(definition, NodeKind::Step(step) if step.is_compensable()).and(nodes));
        let mut certain = NodeSet::NONE;
        while let Some(step) = steps.pop() {
            if layout.concurrent_with(step, layout.races).is_empty()
                && !definition.reach(first, outside.with(step), Follow::Done).meets(outside)
            {
                certain = certain.with(step);
            }
        }
        // A retry loop gets the `is_retried_after_completion` warning instead.
        self.outlasts_an_iteration(certain, index, true) && !self.is_retried_after_completion(index, false)
    }

    /// Returns whether a loop repeats an `all!` at `index` whose branches handle their own refusals. If the loop awaits
    /// no signal, only the results of the branches can end it early, so it counts as a retry loop.
    pub const fn retries_all_items(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let signals = nodes_where!(definition, NodeKind::Signal { .. });
        let effects =
            nodes_where!(definition, kind if kind.can_be_refused() && (kind.has_an_undo() || kind.family().has_pivot));
        let (mut calls, mut handled) = (latest(effects.and(self.nodes(index))), NodeSet::NONE);
        while let Some(call) = calls.pop() {
            let branch = layout.concurrent_with(call, layout.per_item.without(layout.races));
            let refused = definition.successors(call, Follow::Refused).and(branch);
            let later_signals = definition.after(NodeSet::one(call), Follow::Possible).and(signals);
            let in_branch = definition.reach(refused, NodeSet::ALL.without(branch), Follow::Done).and(branch);
            if in_branch.meets(layout.branch_ends) && !definition.after(later_signals, Follow::Possible).has(call) {
                handled = handled.with(call);
            }
        }
        self.outlasts_an_iteration(handled, index, true)
    }

    const fn outlasts_an_iteration(&self, effects: NodeSet, index: usize, is_a_retry: bool) -> bool {
        let (definition, happy_path) = (self.definition, self.without_refusals());
        let heads = nodes_where!(definition, NodeKind::Branch(label) if is_loop(label));
        // A part reports the loops inside it. A part that fails halfway gets the `is_half_done` warning instead.
        let heads = if self.is_half_done(index, true) { NodeSet::NONE } else { heads.without(self.nodes(index)) };
        let mut calls = effects.and(happy_path).and(self.nodes(index));
        while let Some(call) = calls.pop() {
            let (mut heads, next) = (heads.and(NodeSet::range(0, call)), definition.successors(call, Follow::Done));
            while let Some(head) = heads.pop() {
                let stop = NodeSet::range(0, head).or(NodeSet::ALL.without(happy_path));
                if (is_a_retry || !definition.reach(next, stop, Follow::Done).has(head))
                    && Search::lasting(self, call, head).has(head)
                {
                    return true;
                }
            }
        }
        false
    }

    /// Returns whether the next turn repeats an irreversible or kept step, because a later refusal ends this turn at
    /// `index`. The step counts as repeated if the next turn has the same input, or if every path to `index` calls it.
    pub const fn retries_a_pivot(&self, index: usize, has_same_input: bool) -> bool {
        let (definition, happy_path, nodes) = (self.definition, self.without_refusals(), self.nodes(index));
        let ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let kept = match ends.meets(happy_path) {
            true => NodeSet::NONE,
            false => Search::of_turn(self).open_effects(self.node_range(index).0),
        };
        let mut pivots = self.analysis.layout.pivots.or(latest(kept)).and(happy_path);
        while let Some(pivot) = pivots.pop() {
            let next = definition.successors(pivot, Follow::Done);
            if definition.reach(next, NodeSet::NONE, Follow::Possible).meets(nodes)
                && !definition.reach(next, NodeSet::ALL.without(happy_path), Follow::Done).meets(ends)
                && (has_same_input
                    || !definition.reach(NodeSet::one(0), NodeSet::one(pivot), Follow::Possible).meets(nodes))
            {
                return true;
            }
        }
        false
    }

    /// Returns whether a pivot is called for each item, and a refusal for one item can end the turn at `index`. The
    /// macro calls this if the next turn gets the same input, which repeats the pivot for the items that succeeded.
    pub const fn repeats_all_items(&self, index: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let turn_ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. });
        let ends = nodes_where!(definition, NodeKind::Return(Returned::Ok));
        let mut pivots = latest(layout.pivots.and(nodes_where!(definition, kind if kind.can_be_refused())));
        while let Some(pivot) = pivots.pop() {
            let next = definition.successors(pivot, Follow::Done);
            if !layout.concurrent_with(pivot, layout.per_item).is_empty()
                && definition.after(NodeSet::one(pivot), Follow::Refused).meets(self.nodes(index))
                && definition.reach(next, calls.or(turn_ends), Follow::Done).meets(ends)
            {
                return !self.retries_a_pivot(index, true);
            }
        }
        false
    }

    /// Returns whether the turn that ends at `index` has passed a pivot, and only its input determines whether the saga
    /// completes. The macro calls this if the next turn gets the same input.
    pub const fn never_advances(&self, index: usize) -> bool {
        let definition = self.definition;
        let ends = nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either));
        let turn_ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let calls = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Value(_));
        nodes_where!(definition, NodeKind::Signal { .. }).is_empty()
            && definition.reach(NodeSet::one(0), calls, Follow::Done).meets(ends)
            && !definition.reach(calls.without(turn_ends), turn_ends, Follow::Possible).meets(ends)
            && definition.reach(self.analysis.layout.pivots, turn_ends, Follow::Done).meets(self.nodes(index))
    }

    /// Returns whether the turn ends at `index` after a lasting effect that also precedes the end at `other`. The macro
    /// calls this if a counter is advanced at `other` but not at `index`, so that the next turn repeats the effect.
    pub const fn repeats_the_turn(&self, index: usize, other: usize) -> bool {
        let (definition, end) = (self.definition, self.node_range(index).0);
        let kept = Search::of_turn(self).open_effects(end);
        let effects = nodes_where!(definition, kind if kind.is_detached()).or(self.analysis.layout.pivots).or(kept);
        let mut effects = latest(effects.and(NodeSet::range(0, end)));
        while let Some(effect) = effects.pop() {
            if self.has_completed_at(effect, end)
                && definition.after(NodeSet::one(effect), Follow::Done).meets(self.nodes(other))
            {
                return true;
            }
        }
        false
    }

    /// Returns whether every turn starts an endless saga at `index`, before any read-only step or signal.
    pub const fn detaches_in_each_turn(&self, index: usize) -> bool {
        let (definition, start) = (self.definition, NodeSet::one(0));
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
        let (definition, end) = (self.definition, self.node_range(index).0);
        let ends = nodes_where!(definition, kind if kind.is_mark(AGAIN));
        let can_complete = definition
            .reach(NodeSet::one(0), ends, Follow::Possible)
            .meets(nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either)));
        let waits = nodes_where!(definition, NodeKind::Signal { .. } | NodeKind::Sleep);
        let children = nodes_where!(definition, kind @ NodeKind::Child { .. } if !kind.is_detached());
        let waits = waits.or(children);
        let after_a_wait = definition.after(waits, Follow::Possible);
        let (start, end_itself) = (NodeSet::one(0), NodeSet::one(end));
        let retries_at_once = has_same_input
            && definition.reach(start, waits, Follow::Possible).meets(end_itself)
            && !definition.reach(start, waits, Follow::Done).meets(ends);
        if retries_at_once {
            return true;
        }
        if after_a_wait.has(end) || can_complete && !has_same_input {
            return false;
        }
        // It is fine for a saga to wait only when it has found no work.
        let effects = nodes_where!(definition, NodeKind::Step(call) | NodeKind::Child { contract: call, .. } if !call.is_read_only());
        !after_a_wait.meets(ends) || !definition.after(effects, Follow::Done).has(end)
    }
}
