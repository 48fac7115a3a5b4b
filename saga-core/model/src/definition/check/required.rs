//! The analysis for `requires(..)`: which steps may not have completed when a node is reached, and why.
//!
//! A step is *missing* at a node if some path gets there without its effect: the step is skipped, refused or undone.
//! For example, after `if x { reserve(cx).await?; }`, the step `reserve` is missing, so no call there may require it.
//! A step's *evidence* is the `Done<..>` value that it returns.

use super::layout::Layout;
use super::pivots::Pivots;
use crate::contract::StepName;
use crate::definition::const_str::{same_text, starts_with};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{Definition, LONGEST_BODY, NodeKind, On};

/// The steps that may not have completed at each node. A step is identified by the node of its first call.
pub(super) struct Missing {
    /// For each node, the steps that some path to it has not completed.
    at: [NodeSet; LONGEST_BODY],
    /// The steps that stand in for each other, because one requirement has them as alternatives.
    alternatives: NodeSet,
}

/// The reason why a required step may not have completed.
#[derive(Debug, Clone, Copy)]
pub(super) enum Cause {
    NeverCalled,
    /// The step is called only inside this child.
    InChild(&'static str),
    CalledLater,
    InAnotherBranch,
    Undone,
    UndoneInAnotherBranch,
    /// An `undo` may have undone the step: the compiler cannot tell which step's evidence that `undo` gets.
    PerhapsUndone,
    BlockFailed,
    Refused,
    /// The loop with this label may end without calling the step.
    Loop(&'static str),
    NoItems,
    RaceLost,
    BranchFailed,
    /// The outcome of the node determines whether the step is called.
    Condition,
}

impl Missing {
    pub(super) const fn of(definition: &Definition, layout: &Layout, pivots: &Pivots) -> Missing {
        Missing::with_alternatives(definition, layout, pivots, NodeSet::NONE, undos(definition))
    }

    const fn with_alternatives(
        definition: &Definition,
        layout: &Layout,
        pivots: &Pivots,
        alternatives: NodeSet,
        mut undos: NodeSet,
    ) -> Missing {
        let nodes = definition.nodes;
        let count = definition.nodes.len();
        // First mark where steps become missing: all of them at the start, and the undone ones at each `undo`.
        let mut missing = [NodeSet::NONE; LONGEST_BODY];
        missing[0] = NodeSet::ALL;
        while let Some(undo) = undos.pop() {
            if pivots.is_reached(undo) {
                // An undone step counts as missing again, also in sibling branches, which may run after the undo.
                let undone = undone_at(definition, layout, undo);
                let mut affected = NodeSet::one(undo);
                let mut scope = undo;
                while let Some(outer) = layout.scope_of(scope) {
                    if layout.forks.has(outer) && !layout.per_item.has(outer) {
                        let others = layout.other_branches(outer, undo);
                        affected = affected.or(definition.successors(outer, Follow::Possible).and(others));
                    }
                    scope = outer;
                }
                while let Some(node) = affected.pop() {
                    missing[node] = missing[node].or(undone);
                }
            }
        }
        // Then propagate the sets along the edges, until nothing changes.
        let mut missing = Missing { at: missing, alternatives };
        let mut changed = true;
        while changed {
            changed = false;
            let mut index = 0;
            while index < count {
                let mut edge = nodes[index].first as usize;
                while edge < (nodes[index].first + nodes[index].edges) as usize {
                    let to = definition.edges[edge].to as usize;
                    let after = missing.on_edge(definition, layout, index, edge);
                    if !missing.at[to].covers(after) {
                        missing.at[to] = missing.at[to].or(after);
                        // This pass has already visited the target of a back edge, so its successors need another.
                        changed |= to <= index && nodes[to].edges > 0;
                    }
                    edge += 1;
                }
                index += 1;
            }
        }
        missing
    }

    /// Returns the steps that are still missing after this edge.
    const fn on_edge(&self, definition: &Definition, layout: &Layout, from: usize, edge: usize) -> NodeSet {
        let edge = &definition.edges[edge];
        let before = self.at[from];
        match (&definition.nodes[from].kind, edge.on) {
            // A `retriable` call is never refused, so no run takes this edge.
            (NodeKind::Step(contract) | NodeKind::Child { contract, .. }, On::Refused) if contract.retriable => {
                NodeSet::NONE
            }
            (NodeKind::Step(_) | NodeKind::Child { .. }, On::Done) => {
                let step = layout.step_at(from);
                let completed = if self.alternatives.has(step) { self.alternatives } else { NodeSet::one(step) };
                before.without(completed)
            }
            // All branches have run, so it is enough that one of them completes a step.
            (NodeKind::BranchEnd, _) if let Some(fork) = layout.scope_of(from) => {
                let mut ends = layout.ends_of(fork);
                let mut in_all = before;
                while let Some(end) = ends.pop() {
                    if definition.successors(end, Follow::Possible).has(edge.to as usize) {
                        in_all = in_all.and(self.at[end]);
                    }
                }
                in_all
            }
            // A failed `undo_on_error!` block undoes its steps. The steps that were missing at the start of the block
            // are therefore missing again.
            (NodeKind::Value(_), _) if let Some(block) = failed_block(layout, from) => {
                if before.is_empty() {
                    before
                } else {
                    before.or(self.at[block])
                }
            }
            _ => before,
        }
    }

    /// Returns the index of the call's first requirement that is not met on every path.
    pub(super) const fn unmet(
        &self,
        definition: &Definition,
        layout: &Layout,
        pivots: &Pivots,
        call: usize,
    ) -> Option<usize> {
        let Some(contract) = definition.nodes[call].kind.contract() else { return None };
        let mut number = 0;
        while let Some(mut alternatives) = contract.requirement(number) {
            let mut steps = NodeSet::NONE;
            let mut may_be_unmet = !self.at[call].is_empty();
            while let [required, others @ ..] = alternatives {
                if let Some(step) = layout.find_step(definition, call, *required) {
                    steps = steps.with(step);
                }
                // An empty name is not a step, which is already reported at the `requires(..)`.
                may_be_unmet = may_be_unmet && !required.name.is_empty();
                alternatives = others;
            }
            let each_is_missing_on_some_path = may_be_unmet && self.at[call].covers(steps);
            if each_is_missing_on_some_path {
                // With `if x { a } else { b }`, both `a` and `b` are missing on some path, yet no path lacks both.
                let one_path_lacks_all =
                    steps.len() < 2 || self.of_all(definition, layout, pivots, steps).at[call].meets(steps);
                if one_path_lacks_all {
                    return Some(number);
                }
            }
            number += 1;
        }
        None
    }

    /// Repeats the analysis for a requirement's alternatives. An undo is harmless while another of them has an effect.
    const fn of_all(&self, definition: &Definition, layout: &Layout, pivots: &Pivots, steps: NodeSet) -> Missing {
        let mut rest = undos(definition);
        let mut harmful = NodeSet::NONE;
        while let Some(undo) = rest.pop() {
            if self.at[undo].covers(steps) {
                harmful = harmful.with(undo);
            }
        }
        Missing::with_alternatives(definition, layout, pivots, steps, harmful)
    }

    /// Returns why the step `id` is missing at `target`, and the node to show in the message. That is the node that
    /// explains the step's absence, or else a call of the step.
    pub(super) const fn cause(
        &self,
        definition: &Definition,
        layout: &Layout,
        target: usize,
        id: StepName,
    ) -> (Cause, usize) {
        let Some(step) = layout.find_step(definition, target, id) else {
            let children = nodes_where!(definition, NodeKind::Child { definition: child, .. } if calls_step(child, id));
            return match children.first() {
                Some(child) => (Cause::InChild(definition.name_at(child)), child),
                None => (Cause::NeverCalled, target),
            };
        };
        let all = NodeSet::range(0, definition.nodes.len() - 1);
        let calls = layout.calls_of(NodeSet::one(step), all);
        let concurrent = layout.concurrent_with(target, layout.forks);
        let before = definition.leading_to(NodeSet::one(target), NodeSet::range(0, target), Follow::Possible);
        if !before.meets(calls) {
            let is_in_another_branch =
                concurrent.meets(calls.without(NodeSet::one(target))) && !is_in_own_branch(layout, target, calls);
            return (if is_in_another_branch { Cause::InAnotherBranch } else { Cause::CalledLater }, step);
        }

        // A call of the step precedes `target`, so a path may avoid that call or lose its effect.
        let leading_to_a_call = definition.leading_to(calls, all.without(NodeSet::one(target)), Follow::Possible);
        if let Some(cause) = self.cause_on_a_path(definition, layout, target, step, calls, leading_to_a_call) {
            return cause;
        }

        // Every path from the start completes the step, so it was undone in another branch or an earlier iteration.
        let mut cause = (Cause::BranchFailed, step);
        let mut undos = undos(definition);
        while let Some(undo) = undos.pop() {
            if undone_at(definition, layout, undo).has(step) {
                cause = (if concurrent.has(undo) { Cause::UndoneInAnotherBranch } else { Cause::Undone }, undo);
            }
        }
        cause
    }

    /// Walks back from `target` along the paths that lack `step`, to the nearest node that explains its absence.
    /// `calls` are the calls of that step.
    const fn cause_on_a_path(
        &self,
        definition: &Definition,
        layout: &Layout,
        target: usize,
        step: usize,
        calls: NodeSet,
        leading_to_a_call: NodeSet,
    ) -> Option<(Cause, usize)> {
        let mut on_a_path = NodeSet::one(target);
        let mut node = target;
        while node > 0 {
            node -= 1;
            if !self.leads_without(definition, layout, node, on_a_path, step) {
                continue;
            }
            on_a_path = on_a_path.with(node);
            let cause = match &definition.nodes[node].kind {
                // The path calls the step, but the call is refused or its effect is undone.
                _ if calls.has(node) && fails_a_fork(definition, layout, node, target) => (Cause::BranchFailed, node),
                _ if calls.has(node) => (Cause::Refused, node),
                kind @ NodeKind::Value(name)
                    if kind.undoes().is_some() && undone_at(definition, layout, node).has(step) =>
                {
                    let is_known = !same_text(name, NodeKind::UNKNOWN_STEP) || layout.noted_step(node).is_some();
                    (if is_known { Cause::Undone } else { Cause::PerhapsUndone }, node)
                }
                NodeKind::Value(_) if failed_block(layout, node).is_some() => (Cause::BlockFailed, step),
                // No call of the step can follow this node, so the path has avoided the step earlier.
                _ if !leading_to_a_call.has(node) => continue,
                // A call of the step can follow this node, but the path goes another way.
                NodeKind::Fork if layout.races.has(node) && !layout.per_item.has(node) => (Cause::RaceLost, step),
                NodeKind::Fork if layout.per_item.has(node) => (Cause::NoItems, step),
                NodeKind::Fork => (Cause::BranchFailed, step),
                NodeKind::Branch(head) if is_loop(head) => (Cause::Loop(head), node),
                // A loop that runs at least once ends at the last node of its body.
                NodeKind::Sleep | NodeKind::Signal { .. } | NodeKind::Step(_)
                    if let Some(next) = definition.successors(node, Follow::Done).first()
                        && next < node
                        && let NodeKind::Branch(head) = definition.nodes[next].kind =>
                {
                    (Cause::Loop(head), next)
                }
                _ => (Cause::Condition, node),
            };
            return Some(cause);
        }
        None
    }

    /// Returns whether `from` has an edge to one of `to` on which the step is still missing.
    const fn leads_without(
        &self,
        definition: &Definition,
        layout: &Layout,
        from: usize,
        to: NodeSet,
        step: usize,
    ) -> bool {
        let node = &definition.nodes[from];
        let mut edge = node.first as usize;
        while edge < (node.first + node.edges) as usize {
            if to.has(definition.edges[edge].to as usize) && self.on_edge(definition, layout, from, edge).has(step) {
                return true;
            }
            edge += 1;
        }
        false
    }
}

/// Returns whether a refusal of the call fails its enclosing fork, and `target` is outside that fork.
const fn fails_a_fork(definition: &Definition, layout: &Layout, call: usize, target: usize) -> bool {
    let Some(scope) = layout.scope_of(call) else { return false };
    let is_fork_without_target = layout.forks.has(scope) && !layout.contains(scope, target);
    is_fork_without_target && !definition.successors(call, Follow::Refused).meets(layout.inside(scope))
}

/// Returns whether the calls are concurrent with `target` only because its own branch runs once for each item.
const fn is_in_own_branch(layout: &Layout, target: usize, calls: NodeSet) -> bool {
    !layout.concurrent_with(target, layout.forks.without(layout.per_item)).meets(calls)
}

const fn undos(definition: &Definition) -> NodeSet {
    nodes_where!(definition, kind @ NodeKind::Value(_) if kind.undoes().is_some())
}

/// Returns the steps whose evidence the `undo` gets.
const fn targets(definition: &Definition, layout: &Layout, undo: usize) -> NodeSet {
    match definition.nodes[undo].kind.undoes() {
        _ if let Some(step) = layout.noted_step(undo) => NodeSet::one(step),
        Some(name) if same_text(name, NodeKind::UNKNOWN_STEP) => untracked_step(definition, layout, undo),
        Some(name) => layout.steps_named(definition, name),
        None => NodeSet::NONE,
    }
}

/// Returns the steps that no longer meet a requirement after the `undo`.
const fn undone_at(definition: &Definition, layout: &Layout, undo: usize) -> NodeSet {
    let mut undone = targets(definition, layout, undo);
    if matches!(undone.first(), Some(step) if is_replaced(definition, layout, undo, step)) {
        return NodeSet::NONE;
    }
    // If the undone step has consumed the evidence of other steps, those may no longer meet a requirement either.
    let mut consumed = layout.consumed_by(definition, undone);
    while let Some(step) = consumed.pop() {
        // Another effect of the step may meet a requirement, or a condition may skip it. The engine checks those.
        if has_one_effect(definition, layout, step) && is_always_required_after(definition, layout, undo, step) {
            undone = undone.with(step);
        }
    }
    undone
}

/// Returns whether the step gets a second effect on each path to the `undo`, as in a change of seats.
const fn is_replaced(definition: &Definition, layout: &Layout, undo: usize, step: usize) -> bool {
    // Separate the step's latest call before the `undo` from its earlier calls.
    let mut calls = layout.calls_of(NodeSet::one(step), NodeSet::range(0, undo));
    let mut latest = None;
    let mut earlier = NodeSet::NONE;
    while let Some(call) = calls.pop() {
        if calls.is_empty() {
            latest = Some(call);
        } else {
            earlier = earlier.with(call);
        }
    }
    let Some(latest) = latest else { return false };
    if earlier.is_empty() {
        return false;
    }
    let undos = undos(definition);
    let if_refused = definition.successors(latest, Follow::Refused);
    let has_another_undo_between = undos.meets(NodeSet::range(latest, undo - 1));
    if has_another_undo_between {
        return false;
    }
    let can_have_both_effects = definition.reach(earlier, undos, Follow::Done).has(latest);
    // No path to the `undo` may bypass the latest call, or continue from its refusal.
    can_have_both_effects && !definition.reach(earlier.or(if_refused), NodeSet::one(latest), Follow::Possible).has(undo)
}

/// Returns the step of an `undo` whose evidence the macro could not follow, if only one fits. The engine checks the rest.
const fn untracked_step(definition: &Definition, layout: &Layout, undo: usize) -> NodeSet {
    let mut calls = nodes_where!(definition, NodeKind::Step(contract) if contract.is_compensable());
    let mut steps = NodeSet::NONE;
    while let Some(call) = calls.pop()
        && call < undo
    {
        steps = steps.with(layout.step_at(call));
    }
    let Some(step) = steps.first() else { return NodeSet::NONE };
    if steps.len() > 1 {
        return NodeSet::NONE;
    }
    let is_unambiguous = !layout.hidden.has(step) || has_one_effect(definition, layout, step);
    if is_unambiguous { steps } else { NodeSet::NONE }
}

/// Returns whether the step has a single call, which neither a loop nor a fork repeats.
const fn has_one_effect(definition: &Definition, layout: &Layout, step: usize) -> bool {
    let calls = layout.calls_of(NodeSet::one(step), NodeSet::range(step, definition.nodes.len() - 1));
    calls.len() == 1
        && !definition.after(calls, Follow::Done).has(step)
        && !layout.concurrent_with(step, layout.forks).has(step)
}

/// Returns whether a call that requires `step` follows `node`, with no condition between them.
const fn is_always_required_after(definition: &Definition, layout: &Layout, mut node: usize, step: usize) -> bool {
    while let successors = definition.successors(node, Follow::Done)
        && let (1, Some(next)) = (successors.len(), successors.first())
        && next > node
    {
        let mut number = 0;
        while let Some(contract) = definition.nodes[next].kind.contract()
            && let Some(alternatives) = contract.requirement(number)
        {
            if let [required] = alternatives
                && layout.steps_named(definition, required.name).has(step)
            {
                return true;
            }
            number += 1;
        }
        node = next;
    }
    false
}

/// If this node is the error exit of an `undo_on_error!` block, returns the first node of that block.
pub(super) const fn failed_block(layout: &Layout, node: usize) -> Option<usize> {
    match layout.scope_of(node) {
        Some(block) if layout.blocks.has(block) && layout.last_of(block) == node => Some(block),
        _ => None,
    }
}

const fn calls_step(definition: &Definition, id: StepName) -> bool {
    !nodes_where!(definition, NodeKind::Step(step) if same_text(step.name, id.name)).is_empty()
}

/// Returns whether a [`NodeKind::Branch`] with this label is the head of a loop.
pub(in crate::definition) const fn is_loop(label: &str) -> bool {
    starts_with(label, "for ") || starts_with(label, "while ") || same_text(label, "loop")
}
