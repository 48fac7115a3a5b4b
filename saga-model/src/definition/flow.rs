//! The order rules of a saga as a public value, for programs that have a [`Definition`]. `check` decides them.

use super::Definition;
use super::check::{Analysis, Violation};

/// What is wrong at one node. One node has at most one fault: the first that applies, in the order of the variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// Nothing.
    None,
    /// Awaited, but neither a step nor a wait.
    NotJournaled,
    /// A wait with no end that was not declared `forever()`.
    EndlessWait,
    /// Two different steps of this saga have the same journal name.
    SameName,
    /// `requires(..)` is not met on every path; the index into the step's `requires`. `usize::MAX` stands for a
    /// deadline: its effect can be undone only for a time, and the saga may begin to undo it later.
    Missing(usize),
    /// An effect or an answer that stays, in a branch that may lose a race or in a block that may be undone.
    PivotBeside,
    /// A second pivot that can be refused after or beside the first, whose node is named.
    SecondPivot(usize),
    /// A step that can be refused after or beside the pivot, whose node is named.
    RefusableAfterPivot(usize),
    /// An `Err` returned after the pivot, whose node is named.
    ErrAfterPivot(usize),
    /// A returned expression after the pivot, whose node is named, that may be an `Err` for all that can be read.
    MaybeErrAfterPivot(usize),
}

/// What [`Fault::Missing`] names where a deadline is missing, or is too long.
pub const DEADLINE: usize = usize::MAX;

/// What holds when a node is reached, for every node of a body.
#[derive(Debug, Clone, Copy)]
pub struct Flow {
    analysis: Analysis,
}

impl Flow {
    /// Walks the machine to its fixed point. Loops feed back, branches join: one path past the pivot is enough.
    pub const fn of(definition: &Definition) -> Flow {
        Flow { analysis: Analysis::of(definition, &[]) }
    }

    /// What is wrong at node `index`.
    pub const fn fault(&self, definition: &Definition, index: usize) -> Fault {
        if index >= definition.nodes.len() {
            return Fault::None;
        }
        let Some(violation) = self.analysis.violation(definition, index) else { return Fault::None };
        match violation {
            Violation::NotJournaled | Violation::EndlessChild | Violation::NothingToUndo { .. } => Fault::NotJournaled,
            Violation::EndlessWait => Fault::EndlessWait,
            Violation::SameName => Fault::SameName,
            Violation::Unmet { requirement } => Fault::Missing(requirement),
            Violation::UndoTooLate => Fault::Missing(DEADLINE),
            Violation::Outlives { .. } | Violation::ToldBeforeUndo { .. } => Fault::PivotBeside,
            Violation::RefusedAfter { pivot } => match definition.nodes[index].kind.contract() {
                Some(contract) if contract.is_irreversible() => Fault::SecondPivot(pivot),
                _ => Fault::RefusableAfterPivot(pivot),
            },
            Violation::UndoAfter { pivot } => Fault::RefusableAfterPivot(pivot),
            Violation::ErrorAfter { pivot } => Fault::ErrAfterPivot(pivot),
            Violation::PerhapsErrorAfter { pivot } => Fault::MaybeErrAfterPivot(pivot),
        }
    }
}
