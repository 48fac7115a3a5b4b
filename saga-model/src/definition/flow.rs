//! The public view of the ordering rules, for programs that have a [`Definition`]. `check` implements the rules.

use super::Definition;
use super::check::{Analysis, Violation};

/// A rule that a node violates. A node has at most one fault: the first that applies, in the order of the variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The node violates no rule.
    None,
    /// An awaited future is neither a step nor a wait.
    NotJournaled,
    /// A wait has no timeout, and is not declared `forever()`.
    EndlessWait,
    /// Two different steps of this saga have the same journal name.
    SameName,
    /// The requirement with this index in the step's `requires` is not met on every path. `usize::MAX` means the
    /// deadline instead: the effect can be undone only for a limited time, and the saga may start to undo it later.
    Missing(usize),
    /// An effect or an answer that stays, in a branch that may lose a race or in a block that may be undone.
    PivotBeside,
    /// A second pivot can be refused after the pivot at this node, or concurrently with it.
    SecondPivot(usize),
    /// A step can be refused after the pivot at this node, or concurrently with it.
    RefusableAfterPivot(usize),
    /// The body returns `Err` after the pivot at this node.
    ErrAfterPivot(usize),
    /// The body returns an expression that may be an `Err` after the pivot at this node.
    MaybeErrAfterPivot(usize),
}

/// The index in [`Fault::Missing`] for a deadline that is missing or too long.
#[cfg_attr(not(feature = "fuzzing"), allow(unreachable_pub, reason = "exported only for the fuzzer"))]
pub const DEADLINE: usize = usize::MAX;

/// The results of the flow analysis for every node of a body.
#[derive(Debug, Clone, Copy)]
pub struct Flow {
    analysis: Analysis,
}

impl Flow {
    /// Analyzes all paths of a definition. A node counts as after the pivot if any path to it passes one.
    pub const fn of(definition: &Definition) -> Flow {
        Flow { analysis: Analysis::of(definition, &[]) }
    }

    /// Returns the fault at node `index`.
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
            Violation::Outlives { .. } | Violation::PublishedBeforeUndo { .. } => Fault::PivotBeside,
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
