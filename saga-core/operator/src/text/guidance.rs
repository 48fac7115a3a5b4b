//! The question that a review asks, how to answer it, and the page of the book with the details.

use crate::ReviewView;
use saga_model::exchange::{Advice, Code};
use saga_model::journal::Reason;
use saga_model::recovery::Concern;
use serde::Serialize;

/// The short runbook of one review. Backticks enclose names.
#[derive(Debug, Clone, Copy, Serialize)]
#[non_exhaustive]
pub struct Guidance {
    /// The one question that the person has to answer.
    pub question: &'static str,
    /// The facts to find before deciding.
    pub look_up: &'static str,
    /// The decisions that are safe, and when.
    pub decide: &'static str,
    /// The title of the book's page.
    pub runbook: &'static str,
}

/// Returns the guidance for a review. A settled one needs none, and a request for an answer has its own question.
pub fn guidance(review: &ReviewView) -> Option<Guidance> {
    if review.offers.is_empty() {
        return None;
    }
    let Advice { question, look_up, decide } = match Code::of(&review.last).and_then(Code::advice) {
        Some(advice) => advice,
        None => advice_for(review.reason)?,
    };
    let runbook = if Concern::of(&review.last).is_some() { "After a restore" } else { "Decide a review" };
    Some(Guidance { question, look_up, decide, runbook })
}

/// Returns the advice for a review whose code has none, because it is that of the step's own error.
fn advice_for(reason: Reason) -> Option<Advice> {
    Some(match reason {
        Reason::UnknownOutcome => Advice {
            question: "Did this step take effect?",
            look_up: "the effect at the service, by the step's key or the error's reference",
            decide: "`verify` or `retry` if one is offered. Otherwise `mark-applied` or `mark-not-applied`",
        },
        Reason::ForwardExhausted => Advice {
            question: "Can this step succeed if it is sent again?",
            look_up: "the cause of its last error",
            decide: "fix the cause, and `retry`. If you do the step's work by hand, `mark-applied`",
        },
        Reason::UndoFailed | Reason::UndoRefused => Advice {
            question: "Can the undo succeed if it is sent again?",
            look_up: "the cause of its last error, and whether the effect still exists",
            decide: "fix the cause, and `retry`: an undo is safe to repeat. If you undo the effect by hand, `mark-undone`",
        },
        Reason::CrashLoop => Advice {
            question: "Can a worker continue this run without crashing?",
            look_up: "the workers' logs, for a panic or a lack of memory",
            decide: "fix the cause, and `retry`",
        },
        Reason::JournalBroken => Advice {
            question: "Can you deploy a worker that reads this run's journal?",
            look_up: "the latest change of the saga's code or of the codec's keys",
            decide: "restore the earlier code or key. The run then continues by itself",
        },
        Reason::DefinitionMissing => Advice {
            question: "Can you start a worker that has this version of the saga?",
            look_up: "the versions in `saga definition list`",
            decide: "start such a worker. The run then continues by itself",
        },
        Reason::Discrepancy => Advice {
            question: "Has the difference been corrected?",
            look_up: "the service's records for the step",
            decide: "correct it by hand, and `mark-corrected`",
        },
        _ => return None,
    })
}
