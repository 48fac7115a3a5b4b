//! Finds the provisional effects that a body certainly leaves behind.
//!
//! The graph has no values, so many of its paths cannot be taken: `if let Some(held) = held` has a path that skips the
//! capture of a hold. The search therefore reports only what holds for all values, unless code is dead. `decide`
//! enforces the rule itself.
//!
//! A *provisional* effect, such as that hold, must be *settled* before the body returns `Ok`: consumed by a later step,
//! or undone. The saga's `keeps(..)` lists the exceptions.

use super::Checked;
use super::required::failed_block;
use crate::contract::Keep;
use crate::definition::NodeKind::{self, Return};
use crate::definition::Returned;
use crate::definition::const_str::{Text, same_text};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};

/// The most calls that are checked for one part or one effect, to stay within the budget of constant evaluation.
pub(super) const MAX_CALLS: u32 = 8;

/// The way in which a body succeeds with a provisional effect.
#[derive(Clone, Copy)]
enum Leak {
    /// No call can settle the effect.
    Always,
    /// A path from this node skips all calls that settle the effect.
    After(usize),
    /// This call would settle the effect, and its refusal is ignored.
    Refusal(usize),
}

impl Checked {
    pub(super) const fn provisional_calls(&self) -> NodeSet {
        nodes_where!(self.definition, kind @ (NodeKind::Step(_) | NodeKind::Child { .. }) if kind.is_provisional(self.keeps))
    }

    /// Fails compilation if the body leaves the effect of one of these calls behind.
    #[track_caller]
    pub(super) const fn check_provisional(&self, mut calls: NodeSet, lines: &[u32]) {
        let unchecked = calls.len().saturating_sub(MAX_CALLS);
        while calls.len() > unchecked
            && let Some(call) = calls.pop()
        {
            if let Some(leak) = self.leak(call) {
                self.leak_message(call, leak, lines).report()
            }
        }
    }

    /// Fails compilation if a name in `keeps(..)` has no effect. `needs_undo` is set for the name before an `if`.
    #[track_caller]
    #[doc(hidden)]
    pub const fn kept(&self, name: &str, source: &str, needs_undo: bool) {
        let (problem, help) = match self.calls_named(name).first() {
            _ if self.is_incomplete => return,
            None => (
                "` is not a step or child of this saga",
                "write its function's name, with the module that declares it if several have it; for a step inside a child, name that child",
            ),
            Some(call) if needs_undo && !self.provisional.has(call) => {
                ("` has no undo, so its effect always remains", "declare `requires(..)` on it instead")
            }
            Some(_) if self.provisional.is_empty() && !self.has_conditions() => (
                "` remains without `keeps`\nnote: this saga has no `provisional` step, and never calls `continue_as_new`",
                "declare the step `provisional`, or remove `keeps`",
            ),
            Some(_) => return,
        };
        Text::of(&["`", source, problem, "\nhelp: ", help]).report()
    }

    /// Returns whether an item of `keeps(..)` has a condition, as in `keeps(hold if ship)`.
    const fn has_conditions(&self) -> bool {
        let mut keeps = self.keeps;
        while let [Keep { condition: None, .. }, others @ ..] = keeps {
            keeps = others;
        }
        !keeps.is_empty()
    }

    pub(super) const fn calls_named(&self, name: &str) -> NodeSet {
        nodes_where!(self.definition, kind @ (NodeKind::Step(contract) | NodeKind::Child { contract, .. })
            if same_text(contract.name, name) && !kind.is_detached())
    }

    /// Returns the calls after which `keeps(..)` allows the step's effects, or `None` if it always allows them.
    pub(super) const fn conditions(&self, step: &str) -> Option<NodeSet> {
        let mut calls = NodeSet::NONE;
        let mut keeps = self.keeps;
        while let [keep, others @ ..] = keeps {
            match keep.condition {
                _ if !same_text(keep.step, step) => {}
                Some(condition) if !self.calls_named(condition).is_empty() => {
                    calls = calls.or(self.calls_named(condition))
                }
                // An unknown condition is reported at its name.
                _ => return None,
            }
            keeps = others;
        }
        Some(calls)
    }

    /// Returns the nodes that may consume or undo an effect of the call's step.
    pub(super) const fn settling(&self, call: usize) -> NodeSet {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let mut found = NodeSet::NONE;
        let NodeKind::Step(step) = definition.nodes[call].kind else { return found };
        let mut nodes = nodes_where!(definition, NodeKind::Step(_) | NodeKind::Value(_));
        while let Some(node) = nodes.pop() {
            let settles = match &definition.nodes[node].kind {
                NodeKind::Step(_) => {
                    layout.consumed_by(definition, NodeSet::one(layout.step_at(node))).has(layout.step_at(call))
                }
                _ if let Some(undone) = layout.noted_step(node) => undone == layout.step_at(call),
                kind => {
                    matches!(kind.undoes(), Some(name) if same_text(name, step.name) || same_text(name, NodeKind::UNKNOWN_STEP))
                }
            };
            if settles {
                found = found.with(node);
            }
        }
        found
    }

    /// Returns how the body can succeed with the effect of this call unsettled, or `None` if that is not certain.
    const fn leak(&self, call: usize) -> Option<Leak> {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let Some(conditions) = self.conditions(definition.name_at(call)) else { return None };
        let may_lose = !layout.concurrent_with(call, layout.races).is_empty();
        let is_allowed = definition.after(conditions, Follow::Done).has(call);
        if may_lose || is_allowed || !self.analysis.pivots.is_reached(call) {
            return None;
        }
        let settling = self.settling(call).or(conditions);
        let later = definition.after(NodeSet::one(call), Follow::Done);
        // Some node can settle the effect, so only a path that skips all such nodes leaks it.
        if later.or(layout.concurrent_with(call, layout.forks)).meets(settling) {
            return self.skipping_path(call, later, settling);
        }
        // No node settles it. It leaks if the body can succeed without a failed `undo_on_error!` block on the way.
        let mut marks = nodes_where!(definition, NodeKind::Value(_));
        let mut failed_blocks = NodeSet::NONE;
        while let Some(mark) = marks.pop() {
            if failed_block(layout, mark).is_some() {
                failed_blocks = failed_blocks.with(mark);
            }
        }
        let with_effect = definition.reach(definition.successors(call, Follow::Done), failed_blocks, Follow::Possible);
        let can_succeed = with_effect.meets(nodes_where!(definition, Return(Returned::Ok | Returned::Either)));
        if can_succeed && !self.is_optional_in_a_part(call) { Some(Leak::Always) } else { None }
    }

    /// Finds a path from the call to `Ok` that has none of the `settling` nodes. `later` has the nodes after the call.
    const fn skipping_path(&self, call: usize, later: NodeSet, settling: NodeSet) -> Option<Leak> {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let mut involved = settling.with(call);
        if involved.len() > MAX_CALLS || layout.hidden.has(layout.step_at(call)) {
            return None;
        }
        while let Some(node) = involved.pop() {
            // A loop that retries the node has an exit that its last iteration may never take.
            let is_repeated = definition.after(NodeSet::one(node), Follow::Possible).has(node);
            if is_repeated || layout.scope_of(node).is_some() {
                return None;
            }
        }
        // If the effect may be absent before a settling node, a path that skips that node may depend on this.
        let absent = definition.reach(self.after_refusal(call).with(0), NodeSet::one(call), Follow::Possible);
        let absent = absent.or(definition.after(settling, Follow::Done));
        if absent.meets(settling) {
            return None;
        }
        // `succeeding` has the nodes that lead to `Ok`, but neither to a settling node nor, without a refusal, to an
        // error. Look for an edge into them.
        let errors = nodes_where!(definition, Return(Returned::Err | Returned::Either));
        let succeeding = definition
            .leading_to(nodes_where!(definition, Return(Returned::Ok)), later, Follow::Done)
            .without(definition.leading_to(settling, later, Follow::Possible))
            .without(definition.leading_to(errors, later, Follow::Done));
        let mut open = later.without(absent).with(call);
        while let Some(node) = open.pop() {
            if settling.has(node) {
                let refused = self.after_refusal(node);
                if !refused.is_empty() && succeeding.covers(refused) {
                    return Some(Leak::Refusal(node));
                }
                continue;
            }
            // The call leaves an effect only if it completes.
            let follow = if node == call { Follow::Done } else { Follow::Possible };
            if definition.successors(node, follow).meets(succeeding) && !self.depends_on_arguments(node) {
                return Some(Leak::After(node));
            }
        }
        None
    }

    /// Returns the nodes of the part that contains `node`. Its conditions may be constant in this saga, and dead code in
    /// a shared part is no mistake.
    const fn part_around(&self, node: usize) -> NodeSet {
        let index = self.written_index(node);
        if self.part_at(index).is_some() { self.nodes(index) } else { NodeSet::NONE }
    }

    /// Returns whether the node is in a part that has made no call yet, so that only its arguments decide there.
    const fn depends_on_arguments(&self, node: usize) -> bool {
        let calls = nodes_where!(self.definition, NodeKind::Step(_) | NodeKind::Child { .. } | NodeKind::Signal { .. });
        let so_far = self.part_around(node).and(NodeSet::range(0, node));
        !so_far.is_empty() && !so_far.meets(calls)
    }

    /// Returns whether the call is in a part, and the body can get from the start of that part to `Ok` without it.
    const fn is_optional_in_a_part(&self, call: usize) -> bool {
        let definition = self.definition;
        let Some(part_start) = self.part_around(call).first() else { return false };
        let without_call = definition.reach(NodeSet::one(part_start), NodeSet::one(call), Follow::Done);
        without_call.meets(nodes_where!(definition, Return(Returned::Ok)))
    }

    pub(super) const fn after_refusal(&self, node: usize) -> NodeSet {
        if self.definition.nodes[node].kind.can_be_refused() {
            self.definition.successors(node, Follow::Refused)
        } else {
            NodeSet::NONE
        }
    }

    /// Lists the conditions under which `keeps(..)` allows the step's effects. The caller adds the outer backticks.
    const fn conditions_text(&self, step: &str) -> Text {
        let mut conditions = Text::of(&[]);
        let mut keeps = self.keeps;
        while let [keep, others @ ..] = keeps {
            if let Some(condition) = keep.condition
                && same_text(keep.step, step)
            {
                let separator = if conditions.as_str().is_empty() { "" } else { "` or `" };
                conditions = conditions.and(&[separator, condition]);
            }
            keeps = others;
        }
        conditions
    }

    const fn leak_message(&self, call: usize, leak: Leak, lines: &[u32]) -> Text {
        let definition = self.definition;
        let pivots = self.analysis.layout.pivots;
        let name = definition.name_at(call);
        let is_child = self.is_child(call);
        let conditions_text = self.conditions_text(name);
        let conditions = conditions_text.as_str();
        let has_conditions = !conditions.is_empty();
        let text = match leak {
            _ if has_conditions => Text::of(&["the saga can succeed with `", name, "` but without `", conditions, "`"]),
            _ if is_child => Text::of(&["the child `", name, "` keeps a provisional effect"]),
            Leak::Always => Text::of(&["the provisional `", name, "` is never consumed or undone"]),
            _ => Text::of(&["the provisional `", name, "` is not consumed or undone on every path"]),
        };
        let text = match leak {
            Leak::Always if has_conditions => {
                text.and(&["\nhelp: call `", conditions, "` after it, or return an error"])
            }
            Leak::Always if is_child => text,
            Leak::Always => text.and(&[
                "\nhelp: pass its result to `undo`, or to a step that takes `Done<",
                self.function_at(call),
                ">`",
            ]),
            Leak::After(node) => {
                let is_past_pivot = pivots.or(definition.after(pivots, Follow::Done)).has(node);
                let help = if is_past_pivot {
                    "settle the effect on that path as the other paths do"
                } else if is_child {
                    "return an error on that path"
                } else {
                    "return an error on that path, or `undo` the effect"
                };
                self.at_line(text.and(&["\nnote: that path branches off after the code"]), node, lines)
                    .and(&["\nhelp: ", help])
            }
            Leak::Refusal(node) => {
                let text = text.and(&["\nnote: the saga continues if `", definition.name_at(node), "` is refused"]);
                let otherwise = if self.is_child(node) { "" } else { ", or make the call `retriable`" };
                self.at_line(text, node, lines).and(&["\nhelp: return that error", otherwise])
            }
        };
        if has_conditions {
            return text;
        }
        let later_pivots = pivots.and(definition.after(NodeSet::one(call), Follow::Done));
        let condition = match later_pivots.first() {
            Some(pivot) if matches!(leak, Leak::Always) => [" if ", self.function_at(pivot)],
            _ => ["", ""],
        };
        text.and(&["\nhelp: if the effect is meant to stay, add `keeps(", self.function_at(call)])
            .and(&condition)
            .and(&[")` to `#[saga(..)]`"])
    }

    pub(super) const fn is_child(&self, call: usize) -> bool {
        matches!(self.definition.nodes[call].kind, NodeKind::Child { .. })
    }
}
