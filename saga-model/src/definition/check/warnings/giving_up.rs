//! Warnings about a body that gives up without returning an error, so that its steps are not undone. Such a body
//! reports the failure in `Ok` or in an answer, or continues with a fallback.
//!
//! The analysis does not know which values lead to which paths, so these rules rely only on what holds on every path.

use super::latest;
use crate::contract::Reversibility;
use crate::definition::check::Checked;
use crate::definition::check::open::Search;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::notes::{Note, noted};
use crate::definition::{NodeKind, Returned};

#[doc(hidden)]
impl Checked {
    /// Returns whether the body or a branch gives up at `index`, and keeps an effect that it made for the unfinished
    /// work. If `index` calls a part, checks whether the part gives up and leaves its caller's effects in place.
    /// `names_a_failure` is whether the returned value describes a failure, as `Ok(None)` does and `Ok(())` does not.
    pub const fn gives_up(&self, index: usize, names_a_failure: bool) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let mut targets = noted!(self.notes, Note::GivesUp).and(nodes);
        if targets.is_empty() {
            return false;
        }
        let search = Search::of_turn(self);
        while let Some(target) = targets.pop() {
            let scope = layout.scope_of(target);
            // Skip a block that gets the `never_undoes` warning. Skip a scope inside a part, as the part reports it.
            if matches!(scope, Some(scope) if nodes.has(scope) || layout.blocks.has(scope) && self.hides_a_refusal(scope))
            {
                continue;
            }
            let calls = search.open_undos(target).and(self.nodes_in(scope)).without(nodes);
            if calls.is_empty() {
                continue;
            }
            let leading = self.leading_to(target, Follow::Possible);
            let (succeeding, setbacks) = (self.succeeding(scope), self.setbacks(target, leading));
            let effects =
                nodes_where!(definition, kind if kind.has_an_undo()).or(layout.pivots).and(self.nodes_in(scope));
            let skipped = self.without_edge_into(effects.and(succeeding), leading);
            // A call that never leads to success is part of giving up, such as a cancellation fee.
            let mut calls = latest(calls.and(succeeding));
            while let Some(call) = calls.pop() {
                let later = self.ahead(call, Follow::Done, NodeSet::NONE, Follow::Possible);
                let is_repeated = later.meets(NodeSet::range(0, call))
                    && definition.after(NodeSet::one(call), Follow::Done).has(call);
                let later = later.without(NodeSet::range(0, call));
                let (skips, has_a_setback) = (later.meets(skipped), later.meets(setbacks));
                let gives_up =
                    if names_a_failure { skips || has_a_setback && !is_repeated } else { skips && has_a_setback };
                if gives_up && self.has_completed_at(call, target) {
                    return true;
                }
            }
        }
        false
    }

    /// Returns whether the answer at `index` reports a failure, while an effect made for the same request stays.
    pub const fn declines_a_request(&self, index: usize) -> bool {
        let target = self.node_range(index).0;
        let (mut requests, mut request) = (noted!(self.notes, Note::Request).and(NodeSet::range(0, target)), 0);
        while let Some(later) = requests.pop() {
            request = later;
        }
        let open = Search::of_turn(self).open_undos(target);
        let mut calls = latest(open.and(NodeSet::range(request, target)));
        let setbacks = self.setbacks(target, self.leading_to(target, Follow::Possible));
        while let Some(call) = calls.pop() {
            let later = self.ahead(call, Follow::Done, NodeSet::NONE, Follow::Possible);
            if later.without(NodeSet::range(0, call)).meets(setbacks) && self.has_completed_at(call, target) {
                return true;
            }
        }
        false
    }

    /// Returns whether the fallback for a refused call at `index` can also run after that call has completed.
    pub const fn falls_back_after_completion(&self, index: usize) -> bool {
        let (definition, layout, nodes) = (self.definition, &self.analysis.layout, self.nodes(index));
        let effects = nodes_where!(definition, kind if kind.has_an_undo());
        let ends = nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either));
        let mut calls = effects.and(nodes).and(nodes_where!(definition, kind if kind.can_be_refused()));
        while let Some(call) = calls.pop() {
            let refused = definition.successors(call, Follow::Refused);
            // A part reports its own fallbacks.
            let first = self.ahead(call, Follow::Refused, effects, Follow::Done).without(NodeSet::range(0, call));
            let fallbacks = first.and(effects).without(nodes);
            if fallbacks.is_empty()
                || definition.reach(refused, fallbacks, Follow::Done).meets(ends)
                || !self.ahead(call, Follow::Done, fallbacks, Follow::Done).meets(ends)
                || layout.concurrent_with(call, layout.forks).meets(fallbacks)
                || self.is_left_by_a_failure(call)
            {
                continue;
            }
            if Search::lasting(self, call, call + 1).meets(fallbacks) {
                return true;
            }
        }
        false
    }

    /// Returns the nodes of a fork or a block, or of the whole body for `None`.
    const fn nodes_in(&self, scope: Option<usize>) -> NodeSet {
        match scope {
            Some(scope) => self.analysis.layout.inside(scope),
            None => NodeSet::ALL,
        }
    }

    /// Returns the nodes that follow one outcome of a call, up to the next iteration of an enclosing loop.
    const fn ahead(&self, call: usize, outcome: Follow, stop: NodeSet, follow: Follow) -> NodeSet {
        self.definition.reach(self.definition.successors(call, outcome), stop.or(NodeSet::range(0, call)), follow)
    }

    /// Returns whether every path to `target` has completed the call. All branches of a `join!` count as one path.
    pub(super) const fn has_completed_at(&self, call: usize, target: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        if definition.nodes[call].kind.can_be_refused()
            && self.ahead(call, Follow::Refused, NodeSet::NONE, Follow::Possible).has(target)
        {
            return false;
        }
        let (mut passed, mut inner) = (call, call);
        while let Some(scope) = layout.scope_of(inner)
            && !layout.contains(scope, target)
        {
            if layout.forks.has(scope) {
                let (inside, ends) = (layout.inside(scope), layout.ends_of(scope));
                let others = if layout.per_item.has(scope) { ends } else { layout.other_branches(scope, passed) };
                let first = definition.successors(scope, Follow::Possible).without(others);
                let stop = NodeSet::ALL.without(inside).with(passed);
                let has_one_winner = layout.races.has(scope) && !self.fails_fast(scope);
                if has_one_winner || definition.reach(first, stop, Follow::Possible).meets(ends) {
                    return false;
                }
                passed = scope;
            }
            inner = scope;
        }
        !definition.reach(NodeSet::one(0), NodeSet::one(passed), Follow::Possible).has(target)
    }

    /// Returns `target`, and the earlier nodes that lead to it.
    const fn leading_to(&self, target: usize, follow: Follow) -> NodeSet {
        self.definition.leading_to(NodeSet::one(target), NodeSet::range(0, target), follow)
    }

    /// Returns the nodes from which the scope can end without a refusal, and without giving up.
    const fn succeeding(&self, scope: Option<usize>) -> NodeSet {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let mut within = self.nodes_in(scope).without(noted!(self.notes, Note::GivesUp));
        let ends = match scope {
            Some(block) if layout.blocks.has(block) => {
                within = within.without(NodeSet::one(layout.last_of(block)));
                NodeSet::ALL.without(layout.inside(block))
            }
            Some(fork) => layout.ends_of(fork),
            None => nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either)),
        };
        definition.leading_to(ends, within, Follow::Done)
    }

    /// Returns the subset of `calls` whose success does not lead directly to a later node in `nodes`.
    const fn without_edge_into(&self, mut calls: NodeSet, nodes: NodeSet) -> NodeSet {
        let mut kept = NodeSet::NONE;
        while let Some(call) = calls.pop() {
            if !self.definition.successors(call, Follow::Done).without(NodeSet::range(0, call)).meets(nodes) {
                kept = kept.with(call);
            }
        }
        kept
    }

    /// Returns the nodes in `leading` that can make the body give up at `target`: signal waits, and calls that reach
    /// `target` only if they are refused. Steps whose effect may stay, such as an email, do not count.
    const fn setbacks(&self, target: usize, leading: NodeSet) -> NodeSet {
        let (definition, without_refusals) = (self.definition, self.leading_to(target, Follow::Done));
        let harmless =
            nodes_where!(definition, NodeKind::Step(step) if matches!(step.reversibility, Reversibility::Kept));
        let refusable = nodes_where!(definition, kind if kind.can_be_refused()).and(leading).without(harmless);
        let mut calls = self.without_edge_into(refusable, without_refusals);
        let mut setbacks = nodes_where!(definition, NodeKind::Signal { .. }).and(leading);
        while let Some(call) = calls.pop() {
            if definition.successors(call, Follow::Refused).meets(without_refusals) {
                setbacks = setbacks.with(call);
            }
        }
        setbacks
    }
}
