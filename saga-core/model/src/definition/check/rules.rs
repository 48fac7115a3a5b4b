//! The ordering rules, and their violations at each node of a definition.
//!
//! A *pivot* is an irreversible step: once it has completed, the run can only go forward. A *scope* is a fork or an
//! `undo_on_error!` block.

use super::layout::Layout;
use super::pivots::Pivots;
use super::required::Missing;
use crate::definition::markers::{ANSWERS, SHOWS};
use crate::definition::node_set::{Follow, NodeSet};
use crate::definition::notes::Note;
use crate::definition::{Definition, LONGEST_BODY, NodeKind, Returned};

/// A violated rule. A node has at most one: the first that applies.
#[derive(Debug, Clone, Copy)]
pub(in crate::definition) enum Violation {
    /// An awaited future is neither a step nor a wait.
    NotJournaled,
    /// An endless saga runs as a child, so its earlier turns could not be undone.
    EndlessChild,
    /// An `undo` of a non-compensable step. If the node does not name its step, a trait bound checks this instead.
    NothingToUndo { step: usize },
    /// A wait has neither `within` nor `forever`.
    EndlessWait,
    /// Two different steps have the same name in the journal.
    SameName,
    /// The requirement with this index in the step's `requires` is not met.
    Unmet { requirement: usize },
    /// The call cannot be undone, but it is inside `scope`, a race or `undo_on_error!` block that may need to undo it.
    Outlives { scope: usize },
    /// The body publishes a state or answers a request after `call`, which the race or block `scope` may still undo.
    PublishedBeforeUndo { scope: usize, call: usize },
    /// A refusal of the call fails the saga, although this pivot may have completed.
    RefusedAfter { pivot: usize },
    /// An `undo` may follow this pivot.
    UndoAfter { pivot: usize },
    /// The body returns `Err` after this pivot.
    ErrorAfter { pivot: usize },
    /// The body returns an expression that may be an `Err` after this pivot.
    PerhapsErrorAfter { pivot: usize },
    /// The effect can be undone only for a limited time, and the saga's deadline is later.
    UndoTooLate,
}

/// The value in `Analysis::unmet` for a node that has no unmet requirement.
const MET: u16 = u16::MAX;

#[derive(Debug, Clone, Copy)]
pub(in crate::definition) struct Analysis {
    pub(super) layout: Layout,
    pub(super) pivots: Pivots,
    /// The first requirement of each call that is not met.
    unmet: [u16; LONGEST_BODY],
}

impl Analysis {
    pub(in crate::definition) const fn of(definition: &Definition, notes: &'static [Note]) -> Analysis {
        assert!(definition.nodes.len() <= LONGEST_BODY, "this saga body has more than 256 states\nhelp: split it");
        let mut layout = Layout::of(definition);
        layout.add_notes(definition, notes);
        let pivots = Pivots::of(definition, &layout);
        let mut unmet = [MET; LONGEST_BODY];
        if layout.has_requirements {
            let missing = Missing::of(definition, &layout, &pivots);
            let mut node = 0;
            while node < definition.nodes.len() {
                if let Some(requirement) = missing.unmet(definition, &layout, &pivots, node) {
                    unmet[node] = requirement as u16;
                }
                node += 1;
            }
        }
        Analysis { layout, pivots, unmet }
    }

    pub(in crate::definition) const fn violation(&self, definition: &Definition, node: usize) -> Option<Violation> {
        let kind = &definition.nodes[node].kind;
        Some(match kind {
            NodeKind::Start | NodeKind::Branch(_) | NodeKind::Return(Returned::Ok) => return None,
            _ if !self.pivots.is_reached(node) => return None,
            NodeKind::NotJournaled(_) => Violation::NotJournaled,
            NodeKind::Child { definition: child, .. } if !kind.is_detached() && child.is_endless() => {
                Violation::EndlessChild
            }
            NodeKind::Signal { bounded: false, .. } => Violation::EndlessWait,
            NodeKind::Step(_) | NodeKind::Child { .. } => return self.call_violation(definition, node),
            NodeKind::Value(_) if kind.is_mark(SHOWS) || kind.is_mark(ANSWERS) => {
                return self.publish_violation(definition, node);
            }
            NodeKind::Value(_) if let Some(step) = kind.undoes() => return self.undo_violation(definition, node, step),
            NodeKind::Return(returned) => match (returned, self.pivots.at(node)) {
                (Returned::Err, Some(pivot)) => Violation::ErrorAfter { pivot },
                (_, Some(pivot)) => Violation::PerhapsErrorAfter { pivot },
                (_, None) => return None,
            },
            _ => return None,
        })
    }

    const fn call_violation(&self, definition: &Definition, call: usize) -> Option<Violation> {
        let kind = &definition.nodes[call].kind;
        if self.layout.name_clashes.has(call) {
            return Some(Violation::SameName);
        }
        if self.unmet[call] != MET {
            return Some(Violation::Unmet { requirement: self.unmet[call] as usize });
        }
        let is_lasting_in_a_scope = self.layout.scope_of(call).is_some() && kind.family().lasting.is_some();
        if is_lasting_in_a_scope && let Some(scope) = self.layout.revoking_scope(definition, call) {
            return Some(Violation::Outlives { scope });
        }
        if self.pivots.refused_too_late.has(call)
            && let Some(pivot) = self.pivots.at(call)
        {
            return Some(Violation::RefusedAfter { pivot });
        }
        if definition.may_undo_too_late(kind) {
            return Some(Violation::UndoTooLate);
        }
        None
    }

    const fn undo_violation(&self, definition: &Definition, undo: usize, step: &str) -> Option<Violation> {
        let mut steps = self.layout.steps_named(definition, step);
        while let Some(step) = steps.pop() {
            if matches!(definition.nodes[step].kind, NodeKind::Step(contract) if !contract.is_compensable()) {
                return Some(Violation::NothingToUndo { step });
            }
        }
        match self.pivots.at(undo) {
            Some(pivot) => Some(Violation::UndoAfter { pivot }),
            None => None,
        }
    }

    const fn publish_violation(&self, definition: &Definition, node: usize) -> Option<Violation> {
        let Some(scope) = self.layout.revoking_scope(definition, node) else { return None };
        let mut before = definition.leading_to(NodeSet::one(node), self.layout.inside(scope), Follow::Possible);
        while let Some(call) = before.pop() {
            if matches!(definition.nodes[call].kind.contract(), Some(contract) if contract.is_compensable()) {
                return Some(Violation::PublishedBeforeUndo { scope, call });
            }
        }
        None
    }
}
