//! The declarations that a run can be about to violate. The run then opens a review instead.

use crate::contract::Class;
use crate::exchange::{Code, FailureReport};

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
    /// The body succeeds, or starts its next turn, with an effect that must not remain.
    Leftover,
    /// Another call holds the `once` claim of a step.
    Duplicate,
}

impl Violation {
    /// Returns the error code of its reviews.
    pub const fn code(self) -> Code {
        match self {
            Violation::Unmet => Code::RequirementUnmet,
            Violation::NoUndo => Code::NoUndo,
            Violation::UndoAfterPivot => Code::UndoAfterPivot,
            Violation::ErrorAfterPivot => Code::ErrAfterPivot,
            Violation::Leftover => Code::EffectLeftOver,
            Violation::Duplicate => Code::OnceConflict,
        }
    }

    /// Returns the violation that a review's latest failure reports, if any.
    pub fn of(report: &FailureReport) -> Option<Violation> {
        use Violation::{Duplicate, ErrorAfterPivot, Leftover, NoUndo, UndoAfterPivot, Unmet};
        let all = [Unmet, NoUndo, UndoAfterPivot, ErrorAfterPivot, Leftover, Duplicate];
        let code = Code::of(report)?;
        all.into_iter().find(|violation| violation.code() == code)
    }

    pub(crate) fn report(self, message: String) -> FailureReport {
        self.code().report(Class::Refused, message)
    }
}
