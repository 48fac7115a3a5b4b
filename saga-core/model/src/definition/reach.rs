//! The effects that can follow a node. Recovery uses them to bound what a lost execution may have done.

use super::node_set::{Follow, NodeSet};
use super::{Definition, NodeKind, Returned, markers};
use crate::contract::{Idempotency, Reversibility, StepContract};

impl Definition {
    /// Returns whether the body can undo a step and still continue.
    pub(crate) fn undoes_in_body(&self) -> bool {
        self.has_races() || self.nodes.iter().any(|node| node.kind.undoes().is_some())
    }

    /// Returns whether a call at one of these nodes may belong to a branch, a race or a block.
    pub(crate) fn may_be_concurrent(&self, nodes: NodeSet) -> bool {
        let opens_branches =
            |kind: NodeKind| kind == NodeKind::Fork || kind.is_mark(markers::RACE) || kind.is_mark(markers::BLOCK);
        let openings = (0..self.nodes.len()).filter(|node| opens_branches(self.nodes[*node].kind)).collect();
        self.after(openings, Follow::Possible).meets(nodes)
    }

    /// Returns whether the step at these nodes can be undone only by an unwind that removes every later effect first.
    pub(crate) fn unwinds_cleanly_to(&self, nodes: NodeSet) -> bool {
        if self.nodes.iter().any(|node| node.kind.undoes().is_some()) {
            return false;
        }
        // No run unwinds after its pivot, so only the failure of a pivot leads further.
        let is_pivot = |node: &usize| self.nodes[*node].kind.contract().is_some_and(StepContract::is_irreversible);
        let pivots: NodeSet = (0..self.nodes.len()).filter(is_pivot).collect();
        let mut later = NodeSet::NONE;
        let mut next = self.successors_of(nodes, Follow::Done);
        while !later.covers(next) {
            later = later.or(self.reach(next, pivots, Follow::Possible));
            next = self.successors_of(later.and(pivots), Follow::Refused);
        }
        !later.and(self.effects()).iter().any(|node| self.nodes[node].kind.may_outlast_an_unwind())
    }

    /// Returns whether a run of this saga can have an effect outside the store's database.
    pub(crate) fn has_remote_effect(&self) -> bool {
        let is_transactional =
            |node: usize| self.nodes[node].kind.contract().is_some_and(StepContract::is_transactional);
        !self.effects().iter().all(is_transactional)
    }

    /// Returns the name of the `after_undo` saga.
    pub(crate) fn after_undo(&self) -> Option<&'static str> {
        self.successors(0, Follow::Possible)
            .iter()
            .find(|node| self.is_after_undo(*node))
            .map(|node| self.name_at(node))
    }

    /// Returns the name of the node's effect, if it has one.
    pub(crate) fn effect_at(&self, node: usize) -> Option<&'static str> {
        let kind = &self.nodes[node].kind;
        match kind.contract() {
            Some(contract) if !contract.is_read_only() && !self.is_after_undo(node) => Some(contract.name),
            _ if kind.is_mark(markers::AGAIN) => Some("continue_as_new"),
            _ => None,
        }
    }

    /// Returns all nodes with an effect.
    pub(crate) fn effects(&self) -> NodeSet {
        (0..self.nodes.len()).filter(|node| self.effect_at(*node).is_some()).collect()
    }

    /// Returns the nodes with an effect among `first` and after them.
    pub(crate) fn effects_from(&self, first: NodeSet) -> NodeSet {
        self.reach(first, NodeSet::NONE, Follow::Possible).and(self.effects())
    }

    /// Returns whether a call of this step or child can have an effect that no unwind removes.
    pub(crate) fn has_lasting_effect(&self, step: &StepContract) -> bool {
        let any_step = |child: &Definition| {
            child.nodes.iter().filter_map(|node| node.kind.contract()).any(|step| child.has_lasting_effect(step))
        };
        let lacks_an_undo = !step.is_compensable() && !step.is_read_only();
        lacks_an_undo || self.child(step.name).is_some_and(any_step)
    }

    /// Returns whether undoing a call of this step or child can change anything outside the store's database.
    pub(crate) fn has_remote_undo(&self, step: &StepContract) -> bool {
        let any_step = |child: &Definition| {
            let mut steps = child.nodes.iter().filter_map(|node| node.kind.contract());
            child.after_undo().is_some() || steps.any(|step| child.has_remote_undo(step))
        };
        step.is_compensable() && !step.is_transactional() && self.child(step.name).is_none_or(any_step)
    }

    /// Returns whether a run with other inputs can have other effects, wait less long, or send them without a key.
    pub(crate) fn depends_on_inputs(&self) -> bool {
        let depends = |node: usize| match self.nodes[node].kind {
            NodeKind::Step(step) => {
                step.idempotency == Idempotency::Idempotent && !step.is_read_only() && !step.is_transactional()
            }
            NodeKind::Child { definition, .. } => definition.depends_on_inputs(),
            NodeKind::Sleep | NodeKind::Signal { .. } => true,
            _ => false,
        };
        (0..self.nodes.len()).any(depends) || !self.effects_of_choices((0..self.nodes.len()).collect(), 1).is_empty()
    }

    /// Returns whether two runs that both complete can have other effects, even in their children.
    pub(crate) fn has_several_paths(&self) -> bool {
        let refusable = (0..self.nodes.len()).filter(|node| self.nodes[*node].kind.can_be_refused()).collect();
        self.depends_on_inputs()
            || self.after(refusable, Follow::Refused).iter().any(|node| self.completes_at(node))
            || self.children().any(Definition::has_several_paths)
    }

    /// Returns whether the body can return `Ok` at this node.
    pub(crate) fn completes_at(&self, node: usize) -> bool {
        matches!(self.nodes[node].kind, NodeKind::Return(end) if end != Returned::Err)
    }

    /// Returns the effects that follow a choice at one of `nodes`. A choice counts only if at least `min` of its
    /// alternatives lead to an effect.
    ///
    /// A *choice* is a node at which the body's values select the path, such as an `if`. The success of a step is not a
    /// choice. A fork is one, because values determine its items.
    pub(crate) fn effects_of_choices(&self, nodes: NodeSet, min: u32) -> NodeSet {
        let before_effects = self.leading_to(self.effects(), NodeSet::ALL, Follow::Possible);
        let mut alternatives = NodeSet::NONE;
        for node in nodes.iter() {
            for outcome in [Follow::Done, Follow::Refused] {
                let targets = self.successors(node, outcome).and(self.successors(node, Follow::Possible));
                let targets: NodeSet = targets.iter().filter(|target| !self.is_after_undo(*target)).collect();
                let is_choice = targets.len() > 1 || self.nodes[node].kind == NodeKind::Fork;
                if is_choice && targets.and(before_effects).len() >= min {
                    alternatives = alternatives.or(targets);
                }
            }
        }
        self.effects_from(alternatives)
    }
}

impl NodeKind {
    /// Returns whether an unwind can leave an effect of this node: a step without an undo, or another run.
    pub(crate) fn may_outlast_an_unwind(self) -> bool {
        match self {
            NodeKind::Step(contract) => contract.reversibility == Reversibility::Kept,
            other_run => other_run.contract().is_some(),
        }
    }
}
