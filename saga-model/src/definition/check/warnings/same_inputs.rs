//! Warnings about calls that repeat an effect with the same inputs.

use super::latest;
use crate::definition::check::Checked;
use crate::definition::check::open::Search;
use crate::definition::check::required::is_loop;
use crate::definition::const_str::same_text;
use crate::definition::markers::{AGAIN, SINCE};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::notes::{Inputs, Note};
use crate::definition::{NodeKind, Returned};

#[doc(hidden)]
impl Checked {
    /// Returns whether a call at `index` has the same step and inputs as an earlier call whose effect still exists.
    ///
    /// A repeated call whose result is used may be intentional, so it counts only if `is_a_copy` is set. That flag
    /// means that a whole part is called again with the same arguments.
    pub const fn repeats_a_call(&self, index: usize, is_a_copy: bool) -> bool {
        let (layout, start) = (&self.analysis.layout, self.node_range(index).0);
        let mut calls = latest(self.effects_with_inputs(index, is_a_copy, false));
        while let Some(second) = calls.pop() {
            // A part compares its own calls. The most recent earlier call is enough for a warning.
            let (inputs, mut first, mut notes) = (self.inputs_of(second), 0, self.notes);
            while let ([note, others @ ..], Some(inputs)) = (notes, inputs) {
                if let Note::Call { call, inputs: earlier, .. } = note
                    && let call = *call as usize
                    && first < call
                    && call < start
                    && layout.step_at(call) == layout.step_at(second)
                    && earlier.is(inputs)
                {
                    first = call;
                }
                notes = others;
            }
            if first > 0 && (self.run_concurrently(first, second) || self.run_in_sequence(first, second)) {
                return true;
            }
        }
        false
    }

    /// Returns whether a call at `index` is made for every item of a loop or an `all!`, with inputs that do not depend
    /// on the item. A loop that waits is exempt, because it may be paying equal instalments.
    pub const fn repeats_for_each_item(&self, index: usize) -> bool {
        let definition = self.definition;
        let breaks = nodes_where!(definition, NodeKind::Signal { .. } | NodeKind::Sleep)
            .or(nodes_where!(definition, kind if kind.undoes().is_some()));
        let mut calls = latest(self.effects_with_inputs(index, false, true));
        while let Some(call) = calls.pop() {
            if let Some((head, iteration)) = self.iteration_around(call)
                && !self.nodes(index).has(head)
                && !iteration.meets(breaks)
            {
                return true;
            }
        }
        false
    }

    /// Returns whether the body calls a step with an effect, and also starts a saga that calls the same step. `index`
    /// and `earlier` are those two calls, in either order. The macro calls this if the saga gets all the step's inputs.
    pub const fn repeats_in_a_child(&self, index: usize, earlier: usize) -> bool {
        let (first, second, nodes) = (self.node_range(earlier).0, self.node_range(index).0, self.definition.nodes);
        let ((NodeKind::Step(step), NodeKind::Child { definition: child, .. })
        | (NodeKind::Child { definition: child, .. }, NodeKind::Step(step))) = (nodes[first].kind, nodes[second].kind)
        else {
            return false;
        };
        (step.is_compensable() || step.is_irreversible())
            && !nodes_where!(child, NodeKind::Step(own) if same_text(own.name, step.name) && same_text(own.module, step.module)).is_empty()
            && (self.run_concurrently(first, second) || self.run_in_sequence(first, second))
    }

    /// Returns whether the `after_undo` saga that starts at `index` may pay back what an undo has already refunded.
    pub const fn may_refund_again(&self, index: usize) -> bool {
        matches!(self.definition.nodes[self.node_range(index).0].kind, NodeKind::Child { definition, .. } if definition.has_pivot())
            && !nodes_where!(self.definition, kind if kind.has_an_undo()).is_empty()
    }

    /// Returns the calls at `index` whose inputs are known, and whose effects must not be duplicated.
    const fn effects_with_inputs(&self, index: usize, may_be_used: bool, must_be_invariant: bool) -> NodeSet {
        let (nodes, mut notes, mut calls) = (self.nodes(index), self.notes, NodeSet::NONE);
        while let [note, others @ ..] = notes {
            if let Note::Call { call, inputs, is_unused } = note
                && nodes.has(*call as usize)
                && (*is_unused || may_be_used)
                && (!must_be_invariant || inputs.is_invariant && inputs.has_a_variable())
                && let family = self.definition.nodes[*call as usize].kind.family()
                && (family.has_undo || family.has_pivot || family.starts_a_final_effect)
            {
                calls = calls.with(*call as usize);
            }
            notes = others;
        }
        calls
    }

    const fn inputs_of(&self, node: usize) -> Option<&'static Inputs> {
        let mut notes = self.notes;
        while let [note, others @ ..] = notes {
            if let Note::Call { call, inputs, .. } = note
                && *call as usize == node
            {
                return Some(inputs);
            }
            notes = others;
        }
        None
    }

    /// Returns the first node and the other nodes of the innermost loop or `all!` around a call, if every iteration
    /// makes the call.
    const fn iteration_around(&self, call: usize) -> Option<(usize, NodeSet)> {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let next = definition.successors(call, Follow::Done);
        let mut head = call;
        while head > 1 {
            head -= 1;
            if layout.per_item.has(head) && layout.contains(head, call) {
                let is_always_called = self.is_joined(head) && self.is_always_called(head, call);
                return if is_always_called { Some((head, layout.inside(head))) } else { None };
            }
            let before = NodeSet::range(0, head);
            if matches!(definition.nodes[head].kind, NodeKind::Branch(label) if is_loop(label))
                && definition.reach(next, before, Follow::Done).has(head)
            {
                let first = definition.successors(head, Follow::Done);
                let may_be_skipped = definition.reach(first, before.with(call), Follow::Done).has(head);
                let iteration =
                    definition.leading_to(NodeSet::one(head), NodeSet::ALL.without(before), Follow::Possible);
                return if may_be_skipped { None } else { Some((head, iteration)) };
            }
        }
        None
    }

    /// Returns whether the effects of all branches of this fork stay.
    const fn is_joined(&self, fork: usize) -> bool {
        let layout = &self.analysis.layout;
        layout.forks.has(fork) && (!layout.races.has(fork) || self.fails_fast(fork))
    }

    /// Returns whether a branch of this fork always makes the call, unless an earlier call is refused.
    const fn is_always_called(&self, fork: usize, call: usize) -> bool {
        let (definition, layout) = (self.definition, &self.analysis.layout);
        let ends = layout.ends_of(fork);
        let others = if layout.per_item.has(fork) { ends } else { layout.other_branches(fork, call) };
        let first = definition.successors(fork, Follow::Done).without(others);
        !definition.reach(first, NodeSet::ALL.without(layout.inside(fork)).with(call), Follow::Done).meets(ends)
    }

    const fn run_concurrently(&self, first: usize, second: usize) -> bool {
        let (layout, mut scope) = (&self.analysis.layout, second);
        while let Some(outer) = layout.scope_of(scope) {
            if layout.contains(outer, first) {
                return self.is_joined(outer)
                    && !layout.per_item.has(outer)
                    && layout.other_branches(outer, second).has(first)
                    && self.is_always_called(outer, first)
                    && self.is_always_called(outer, second);
            }
            scope = outer;
        }
        false
    }

    /// Returns whether both calls are made, one after the other.
    ///
    /// The analysis does not know which conditions are mutually exclusive. It therefore requires that the first call
    /// always precedes the second, or that the second always follows the first. If a wait separates the calls, the
    /// second may be an intended renewal, so both must hold. That stricter test is skipped if the body calls `since`,
    /// or if the first call starts a detached saga, which may still be running after the wait.
    const fn run_in_sequence(&self, first: usize, second: usize) -> bool {
        let definition = self.definition;
        let (next, earlier) = (definition.successors(first, Follow::Done), NodeSet::range(0, first));
        let reached = definition.reach(next, earlier.with(second), Follow::Done);
        let between = definition.reach(next, earlier.with(second), Follow::Possible).and(NodeSet::range(first, second));
        if !between.has(second) || between.meets(nodes_where!(definition, kind if kind.undoes().is_some())) {
            return false;
        }
        let ends = nodes_where!(definition, NodeKind::Return(Returned::Ok | Returned::Either))
            .or(nodes_where!(definition, kind if kind.is_mark(AGAIN)))
            .or(nodes_where!(definition, NodeKind::Branch(label) if is_loop(label)).and(earlier));
        let (always_precedes, always_follows) =
            (self.has_completed_at(first, second), reached.has(second) && !reached.meets(ends));
        let may_be_a_renewal = between.meets(nodes_where!(definition, NodeKind::Signal { .. } | NodeKind::Sleep))
            && nodes_where!(definition, kind if kind.is_mark(SINCE)).is_empty()
            && !definition.nodes[first].kind.is_detached();
        (if may_be_a_renewal { always_precedes && always_follows } else { always_precedes || always_follows })
            && Search::lasting(self, first, first + 1).has(second)
    }
}
