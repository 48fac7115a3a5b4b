//! Reviews: why a person must decide, and the decisions that are possible.

use crate::exchange::{Code, FailureReport};
use crate::run::CallNumber;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The number of the review about a quarantined run. Reviews in the journal begin at 1.
pub const QUARANTINE_REVIEW: u32 = 0;

/// The kind of a review, which [`ReviewKind::of`] derives from its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReviewKind {
    /// The review of a quarantined run. It exists only in the store, not in the journal.
    Quarantine,
    /// A review that an entry opened. The run stops until it is settled.
    Blocking,
    /// A non-blocking review that asks a person for the signal of this wait.
    Signal(CallNumber),
    /// A non-blocking review of a [`Discrepancy`]. It can be opened, and stay open, after the run has ended.
    Discrepancy,
}

impl ReviewKind {
    /// Returns whether the run continues while the review is open. No journal entry opens such a review.
    pub fn is_non_blocking(self) -> bool {
        matches!(self, ReviewKind::Signal(_) | ReviewKind::Discrepancy)
    }

    /// Returns whether the review is about a [`Discrepancy`].
    pub fn is_discrepancy(self) -> bool {
        self == ReviewKind::Discrepancy
    }

    /// Returns the wait whose signal the review asks for, if it asks for one.
    pub fn wait(self) -> Option<CallNumber> {
        match self {
            ReviewKind::Signal(wait) => Some(wait),
            _ => None,
        }
    }
}

/// The way in which a non-blocking review ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Settlement {
    /// The wait received its signal.
    Answered,
    /// The wait timed out.
    Expired,
    /// The run stopped waiting for another reason.
    Withdrawn,
    /// An operator corrected the discrepancy.
    Corrected,
}

impl Settlement {
    /// Returns the name that stores keep as the review's decision.
    pub const fn name(self) -> &'static str {
        match self {
            Settlement::Answered => "answered",
            Settlement::Expired => "expired",
            Settlement::Withdrawn => "withdrawn",
            Settlement::Corrected => "corrected",
        }
    }
}

/// A difference between the records of a remote service and a journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Discrepancy {
    /// The service has the effect, but according to the journal it was undone or never applied.
    OnlyThere,
    /// The journal has the effect, and the service does not.
    OnlyHere,
    /// Both have the effect, but with different amounts or outputs, or the service may have it more than once.
    AmountDiffers,
}

impl Discrepancy {
    /// Returns the name, which is also the failure code of its review.
    pub fn name(self) -> &'static str {
        self.code().name()
    }

    /// Returns the error code of its reviews.
    #[doc(hidden)]
    pub fn code(self) -> Code {
        match self {
            Discrepancy::OnlyThere => Code::OnlyThere,
            Discrepancy::OnlyHere => Code::OnlyHere,
            Discrepancy::AmountDiffers => Code::AmountDiffers,
        }
    }
}

/// The reason why a review was opened, or why an owner is notified without one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Reason {
    /// The engine could not determine whether the effect exists.
    UnknownOutcome,
    /// The undo failed in every attempt that its retry policy allows.
    UndoFailed,
    /// The remote service refused the undo.
    UndoRefused,
    /// The run must go forward and cannot, for example because a step after the pivot keeps failing.
    ForwardExhausted,
    /// Workers crashed repeatedly at the same point of the run.
    CrashLoop,
    /// The journal cannot be read, or does not match the saga's code.
    JournalBroken,
    /// No running worker has the definition of the run.
    DefinitionMissing,
    /// The run waits for a signal that a person gives: see `#[signal(ask = "..")]`. The review does not stop the run.
    AnswerWanted,
    /// A remote service's records contradict the journal. The run may have ended.
    Discrepancy,
    /// A step or its undo keeps failing, and the engine still retries it. Only a notice has this reason: no review is
    /// open, and nobody has to decide.
    KeepsFailing,
}

impl Reason {
    /// The reasons that block a run. [`Reason::every`] includes the others.
    pub const ALL: [Reason; 7] = [
        Reason::UnknownOutcome,
        Reason::UndoFailed,
        Reason::UndoRefused,
        Reason::ForwardExhausted,
        Reason::CrashLoop,
        Reason::JournalBroken,
        Reason::DefinitionMissing,
    ];

    /// Returns all reasons that a review can have.
    pub fn every() -> impl Iterator<Item = Reason> {
        Reason::ALL.into_iter().chain([Reason::AnswerWanted, Reason::Discrepancy])
    }

    /// Parses a stored name.
    pub fn named(name: &str) -> Option<Reason> {
        Reason::every().find(|reason| reason.name() == name)
    }

    /// Returns the stored name.
    pub fn name(self) -> &'static str {
        match self {
            Reason::UnknownOutcome => "unknown_outcome",
            Reason::UndoFailed => "undo_failed",
            Reason::UndoRefused => "undo_refused",
            Reason::ForwardExhausted => "forward_exhausted",
            Reason::CrashLoop => "crash_loop",
            Reason::JournalBroken => "journal_broken",
            Reason::DefinitionMissing => "definition_missing",
            Reason::AnswerWanted => "answer_wanted",
            Reason::Discrepancy => "discrepancy",
            Reason::KeepsFailing => "keeps_failing",
        }
    }
}

/// An action that a review can offer. The step's contract determines which are offered: for example, a step that must
/// not be sent twice offers no retry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Retry the step, or its undo, under the same key. Offered only if that is safe.
    Retry,
    /// Check whether the effect exists. Offered only if the step has a check.
    Verify,
    /// Undo the effect, if it exists. If the review is not about a step, unwind the whole run.
    Compensate,
    /// Record that the effect exists. Requires the step's output, and evidence.
    MarkApplied,
    /// Record that the effect does not exist. Requires evidence.
    MarkNotApplied,
    /// Record that the effect was undone manually. Requires evidence.
    MarkUndone,
    /// Pass the review to another owner.
    Escalate,
    /// End the run and leave its effects.
    Abandon,
}

impl Action {
    /// All actions.
    pub const ALL: [Action; 8] = [
        Action::Retry,
        Action::Verify,
        Action::Compensate,
        Action::MarkApplied,
        Action::MarkNotApplied,
        Action::MarkUndone,
        Action::Escalate,
        Action::Abandon,
    ];

    /// Parses a stored name.
    pub fn named(name: &str) -> Option<Action> {
        Action::ALL.into_iter().find(|action| action.name() == name)
    }

    /// Returns the stored name.
    pub fn name(self) -> &'static str {
        match self {
            Action::Retry => "retry",
            Action::Verify => "verify",
            Action::Compensate => "compensate",
            Action::MarkApplied => "mark_applied",
            Action::MarkNotApplied => "mark_not_applied",
            Action::MarkUndone => "mark_undone",
            Action::Escalate => "escalate",
            Action::Abandon => "abandon",
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// An operator's decision: an [`Action`] with its arguments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    /// [`Action::Retry`].
    Retry,
    /// [`Action::Verify`].
    Verify,
    /// [`Action::Compensate`].
    Compensate,
    /// [`Action::MarkApplied`].
    MarkApplied {
        /// The output, as JSON text.
        output: crate::payload::Payload,
    },
    /// [`Action::MarkNotApplied`].
    MarkNotApplied,
    /// [`Action::MarkUndone`].
    MarkUndone,
    /// [`Action::Escalate`].
    Escalate {
        /// The new owner.
        owner: String,
    },
    /// [`Action::Abandon`].
    Abandon,
}

impl Decision {
    /// Returns the action, without its arguments.
    pub fn action(&self) -> Action {
        match self {
            Decision::Retry => Action::Retry,
            Decision::Verify => Action::Verify,
            Decision::Compensate => Action::Compensate,
            Decision::MarkApplied { .. } => Action::MarkApplied,
            Decision::MarkNotApplied => Action::MarkNotApplied,
            Decision::MarkUndone => Action::MarkUndone,
            Decision::Escalate { .. } => Action::Escalate,
            Decision::Abandon => Action::Abandon,
        }
    }
}

/// A blocking review, as recorded in the journal.
#[derive(Debug, Clone, PartialEq)]
pub struct Review {
    /// The number of the review within the run, starting at 1.
    pub number: u32,
    /// The call that the review is about, if any.
    pub call: Option<CallNumber>,
    /// The reason for the review.
    pub reason: Reason,
    /// The team or person that has to decide.
    pub owner: String,
    /// The most recent failure.
    pub last: FailureReport,
    /// The original failure or the cause of the unwind, if it differs from `last`.
    pub first: Option<FailureReport>,
    /// The actions that the review offers.
    pub actions: Vec<Action>,
    /// Whether the review still needs a decision.
    pub open: bool,
}
