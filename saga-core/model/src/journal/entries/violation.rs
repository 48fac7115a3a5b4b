//! The declarations that a run can be about to violate. The run then opens a review instead.

use crate::contract::Class;
use crate::exchange::FailureReport;

/// The rule that has stopped a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Violation {
    /// A step is called without the effect of a step that it `requires`.
    Unmet,
    /// The body calls `undo` for a step that has no undo.
    NoUndo,
    /// The body calls `undo` after its pivot.
    UndoAfterPivot,
    /// The body returns an error after its pivot.
    ErrorAfterPivot,
    /// The body succeeds, or starts its next turn, with an effect that may not remain.
    Leftover,
    /// Another call holds the `once` claim of a step.
    Duplicate,
}

impl Violation {
    /// Returns the failure code of its reviews, which is stored.
    pub const fn code(self) -> &'static str {
        match self {
            Violation::Unmet => "requirement_unmet",
            Violation::NoUndo => "no_undo",
            Violation::UndoAfterPivot => "undo_after_pivot",
            Violation::ErrorAfterPivot => "err_after_pivot",
            Violation::Leftover => "effect_left_over",
            Violation::Duplicate => "once_conflict",
        }
    }

    /// Returns the violation that a review's latest failure reports, if any.
    pub fn of(report: &FailureReport) -> Option<Violation> {
        use Violation::{Duplicate, ErrorAfterPivot, Leftover, NoUndo, UndoAfterPivot, Unmet};
        let all = [Unmet, NoUndo, UndoAfterPivot, ErrorAfterPivot, Leftover, Duplicate];
        all.into_iter().find(|violation| report.code.as_deref() == Some(violation.code()))
    }

    pub(crate) fn report(self, message: String) -> FailureReport {
        FailureReport::internal(Class::Refused, self.code(), message)
    }
}
