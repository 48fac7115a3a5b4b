//! The summary of the effects that a saga and all its descendants may have.
//!
//! Every rule that depends on what a call may do reads this summary: races, rewinds, approvals and `continues`. Moving
//! a step into a child therefore never removes a check. A detached run counts as one lasting effect of the run that
//! starts it, and its own steps are not part of the summary.

use super::{Definition, NodeKind};
use crate::contract::Reversibility;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// An effect that no undo removes, and that must not happen twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Lasting<Name> {
    /// A step without an undo. A `no_undo` step, such as a reminder, counts as harmless unless it declares a check or
    /// `unknown = review`.
    Step(Name),
    /// The start of a detached run of this saga.
    Start(Name),
}

impl fmt::Display for Lasting<String> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lasting::Step(step) => write!(f, "calls `{step}`"),
            Lasting::Start(saga) => write!(f, "starts `{saga}`"),
        }
    }
}

/// The effects that a call, or a whole saga, may have on any of its paths.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Family {
    pub(crate) has_pivot: bool,
    /// The first lasting effect.
    pub(crate) lasting: Option<Lasting<&'static str>>,
    /// Whether a step declares `approval`.
    pub has_approval: bool,
    /// Whether a step is compensable.
    pub(crate) has_undo: bool,
    /// Whether it starts a detached saga that has an irreversible or compensable step, directly or through further
    /// detached sagas. The starting run cannot undo even the compensable steps.
    pub(crate) starts_a_final_effect: bool,
}

impl Family {
    const NOTHING: Family =
        Family { has_pivot: false, lasting: None, has_approval: false, has_undo: false, starts_a_final_effect: false };
}

impl NodeKind {
    /// Returns whether the call itself has an effect that no undo removes. A compensable child has none.
    pub(super) const fn has_a_lasting_effect(&self) -> bool {
        matches!(self.contract(), Some(call) if !call.is_compensable()) && self.family().lasting.is_some()
    }

    /// Returns whether the call has an effect that is undone with the run. A child without a compensable step has none.
    pub(crate) const fn has_an_undo(&self) -> bool {
        match self {
            NodeKind::Step(step) => step.is_compensable(),
            NodeKind::Child { contract, .. } => contract.is_compensable() && self.family().has_undo,
            _ => false,
        }
    }

    pub(crate) const fn family(&self) -> Family {
        match self {
            NodeKind::Step(step) => {
                let is_harmless = step.is_compensable() || step.is_read_only() || step.may_be_left_unknown();
                let lasting = if is_harmless { None } else { Some(Lasting::Step(step.name)) };
                let has_pivot = step.is_irreversible();
                let has_undo = step.is_compensable();
                Family { has_pivot, lasting, has_approval: step.two_people, has_undo, starts_a_final_effect: false }
            }
            NodeKind::Child { contract, definition } if self.is_detached() => {
                let Family { has_pivot, has_undo, starts_a_final_effect, .. } = definition.family();
                let starts_a_final_effect = has_pivot || has_undo || starts_a_final_effect;
                Family { lasting: Some(Lasting::Start(contract.name)), starts_a_final_effect, ..Family::NOTHING }
            }
            NodeKind::Child { definition, .. } => definition.family(),
            _ => Family::NOTHING,
        }
    }
}

impl Definition {
    pub(crate) const fn family(&self) -> Family {
        let mut all = Family::NOTHING;
        let mut node = 0;
        while node < self.nodes.len() {
            let call = if self.is_after_undo(node) { Family::NOTHING } else { self.nodes[node].kind.family() };
            all.has_pivot |= call.has_pivot;
            all.has_approval |= call.has_approval;
            all.has_undo |= call.has_undo;
            all.starts_a_final_effect |= call.starts_a_final_effect;
            if all.lasting.is_none() {
                all.lasting = call.lasting;
            }
            node += 1;
        }
        all
    }

    /// Returns whether the node starts the `after_undo` saga. That start belongs to the unwind, so it does not count as
    /// a lasting effect. It is the only detached start without outgoing edges.
    pub(super) const fn is_after_undo(&self, node: usize) -> bool {
        self.nodes[node].kind.is_detached() && self.nodes[node].edges == 0
    }

    /// Returns the name and the summary of each step and child.
    #[doc(hidden)]
    pub fn calls(&self) -> impl Iterator<Item = (&'static str, Family)> {
        let calls = self.nodes.iter().filter(|node| !node.kind.is_detached());
        calls.filter_map(|node| Some((node.kind.contract()?.name, node.kind.family())))
    }

    /// Returns the steps and children that may have a lasting effect, by name.
    #[doc(hidden)]
    pub fn lasting_by_call(&self) -> BTreeMap<String, Lasting<String>> {
        let owned = |lasting| match lasting {
            Lasting::Step(name) => Lasting::Step(String::from(name)),
            Lasting::Start(name) => Lasting::Start(String::from(name)),
        };
        self.calls().filter_map(|(name, family)| Some((name.to_owned(), owned(family.lasting?)))).collect()
    }

    /// Returns the names of the descendants' steps whose effects may stay.
    #[doc(hidden)]
    pub fn staying_in_children(&self) -> BTreeSet<String> {
        let children = self.steps().into_iter().filter_map(|call| self.child(call.name));
        let of_child = |child: &Definition| {
            let kept_steps = child.steps().into_iter().filter(|step| step.reversibility == Reversibility::Kept);
            kept_steps.map(|step| step.name.to_owned()).chain(child.staying_in_children())
        };
        children.flat_map(of_child).collect()
    }
}
