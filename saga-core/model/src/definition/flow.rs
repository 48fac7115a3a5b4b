//! The public view of the ordering rules, for programs that have a [`Definition`]. `check` implements the rules.

use super::Definition;
use super::check::{Analysis, Violation};

/// The first rule that a node violates, in the order of the variants, except that the deadline is checked last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The node violates no rule.
    None,
    /// An awaited future is neither a step nor a wait. This is also the fault of an endless saga that is run as a
    /// child, and of an `undo` of a step that has no undo.
    NotJournaled,
    /// A wait has no timeout, and is not declared `forever()`.
    EndlessWait,
    /// Two different steps of this saga have the same journal name.
    SameName,
    /// The requirement with this index in the step's `requires` is not met on every path. The index `usize::MAX` means
    /// that the saga's deadline is missing or too long: the step's undo window may close before the unwind starts.
    Missing(usize),
    /// A race or block that may still be undone contains an answer, a published state or an effect without an undo.
    PivotBeside,
    /// A second pivot can be refused after the first, or concurrently with it. Holds the node of the first pivot.
    SecondPivot(usize),
    /// A step can be refused, or an `undo` can run, after a pivot or concurrently with it. Holds the pivot's node.
    RefusableAfterPivot(usize),
    /// The body returns `Err` after a pivot. Holds the pivot's node.
    ErrAfterPivot(usize),
    /// The body returns an expression that may be an `Err` after a pivot. Holds the pivot's node.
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
