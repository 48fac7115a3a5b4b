//! The warning that `keeps(a if b)` is satisfied for an item that has no `b`.
//!
//! An *item* is one iteration of a loop, or one branch of a fan-out. A journal does not say which item a call belongs
//! to: two payments and a parcel that the second carrier takes look like two orders of which one was not shipped.
//! `decide` therefore accepts any one `b`, and only the graph can tell the two apart.

use crate::contract::Keep;
use crate::definition::check::Checked;
use crate::definition::check::provisional::MAX_CALLS;
use crate::definition::check::required::failed_block;
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::{NodeKind, Returned};

#[doc(hidden)]
impl Checked {
    /// Returns whether each item calls `a` and `b`, and the body ignores a refusal of `b`. `keep` is the index of
    /// `a if b` in `keeps(..)`, where each alternative of a condition counts.
    pub const fn ignores_refusal_for_an_item(&self, keep: usize) -> bool {
        let Keep { step, condition: Some(condition) } = self.keeps[keep] else { return false };
        let effects = self.calls_named(step).and(self.provisional);
        let (Some(effect), Some(conditions)) = (effects.first(), self.conditions(step)) else { return false };
        if conditions.len() > MAX_CALLS {
            return false;
        }
        // The undo of a later step also undoes the effect that it has consumed.
        let undos = nodes_where!(self.definition, kind if kind.undoes().is_some());
        let settling = self.settling(effect).or(undos).without(conditions);
        let mut calls = self.calls_named(condition);
        while let Some(call) = calls.pop() {
            let of_the_item = effects.and(self.repeated_with(call));
            if self.depends_on_call(of_the_item, call, conditions)
                && !self.tries_again(call, effects, conditions)
                && self.succeeds_after_refusal(call, of_the_item, settling)
            {
                return true;
            }
        }
        false
    }

    /// Returns the nodes that can run after this call has completed, or for another item of its fan-out. An earlier
    /// call among them is repeated together with it.
    const fn repeated_with(&self, call: usize) -> NodeSet {
        let layout = &self.analysis.layout;
        self.definition.after(NodeSet::one(call), Follow::Done).or(layout.concurrent_with(call, layout.per_item))
    }

    /// Returns whether one of the effects leads to `call`, and no call of a condition completes on the way.
    const fn depends_on_call(&self, effects: NodeSet, call: usize, conditions: NodeSet) -> bool {
        let definition = self.definition;
        let mut unmet = definition.reach(definition.successors_of(effects, Follow::Done), conditions, Follow::Possible);
        let mut in_source_order = conditions;
        while let Some(condition) = in_source_order.pop() {
            if unmet.has(condition) {
                unmet = unmet.or(definition.reach(self.after_refusal(condition), conditions, Follow::Possible));
            }
        }
        unmet.has(call)
    }

    /// Returns whether a retry, a fallback or another branch may meet the condition before the next item starts.
    const fn tries_again(&self, call: usize, effects: NodeSet, conditions: NodeSet) -> bool {
        let layout = &self.analysis.layout;
        let before_next_item = self.definition.reach(self.after_refusal(call), effects, Follow::Possible);
        let other_branches = layout.concurrent_with(call, layout.forks.without(layout.per_item));
        before_next_item.or(other_branches).meets(conditions)
    }

    /// Returns whether the body can succeed after a refusal of `call`, and has no code that could react to it by
    /// settling the effects or by failing. The graph has no values, so any such code is taken to do that.
    const fn succeeds_after_refusal(&self, call: usize, effects: NodeSet, settling: NodeSet) -> bool {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let Some(first_effect) = effects.first() else { return false };
        let may_lose_a_race = !layout.concurrent_with(call, layout.races).is_empty();
        let later = definition.reach(self.after_refusal(call), NodeSet::NONE, Follow::Possible);
        if may_lose_a_race || later.meets(settling) {
            return false;
        }
        // A failure that needs another refusal, or that validates the next item, is no reaction to this one.
        let unrefused = definition.reach(self.after_refusal(call), NodeSet::NONE, Follow::Done);
        let mut reactions = unrefused.without(NodeSet::range(0, first_effect));
        while let Some(node) = reactions.pop() {
            let is_error = matches!(definition.nodes[node].kind, NodeKind::Return(Returned::Err | Returned::Either));
            if is_error || failed_block(layout, node).is_some() {
                return false;
            }
        }
        later.meets(nodes_where!(definition, NodeKind::Return(Returned::Ok)))
    }
}
