//! The wording of batch previews.

use super::errors::status_first;
use super::wording::stall_or_error;
use crate::actions::NOTE_WARNING;
use crate::{BatchOperation, BatchPreview, ItemOutcome, ItemResult};

/// Formats a number of runs, such as `1 run` or `40 runs`.
pub fn run_count(count: impl std::fmt::Display) -> String {
    counted(count, "run")
}

/// Formats a number with a noun that has a regular plural, such as `1 file` or `2 files`.
pub fn counted(count: impl std::fmt::Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Describes the total amounts of a preview, if it has any.
pub fn batch_total(preview: &BatchPreview) -> Option<String> {
    let label = match preview.operation {
        BatchOperation::Cancel | BatchOperation::Compensate => "Total to undo",
        BatchOperation::Abandon => "Total to leave behind",
        BatchOperation::Restart | BatchOperation::MarkAndRestart => "Total to send again",
        _ => "Total of these steps",
    };
    let mut parts = Vec::from_iter(preview.totals.iter().map(ToString::to_string));
    if preview.unreadable > 0 {
        parts.push(format!("an unknown amount in {}", run_count(preview.unreadable)));
    }
    if parts.is_empty() { None } else { Some(format!("{label}: {}", parts.join(", "))) }
}

/// Describes the refusal of a batch's action, or else the run's note and its current problem.
pub fn outcome_details(item: &ItemOutcome) -> Option<String> {
    if let ItemResult::Refused(reason) = &item.result {
        return Some(reason.clone());
    }
    let problem = item.latest().and_then(stall_or_error).map(|text| status_first(&text));
    if !item.annotated {
        return problem;
    }
    let note = format!("it or a related run has a note: {NOTE_WARNING}");
    match problem {
        Some(problem) => Some(format!("{note}; {problem}")),
        None => Some(note),
    }
}

/// Returns what a person must know before confirming a batch.
pub fn batch_caveat(preview: &BatchPreview) -> Option<&'static str> {
    let has_run_without_review = preview.items.iter().any(|(_, review)| review.is_none());
    Some(match preview.operation {
        BatchOperation::Retry if has_run_without_review => {
            "A run in backoff makes its next attempt now. If that fails, it counts as usual."
        }
        BatchOperation::MarkApplied => "Confirm with the remote service that all of these effects exist.",
        BatchOperation::MarkUndone => "Confirm with the remote service that none of these effects remains.",
        BatchOperation::MarkNotApplied => {
            "Confirm with the remote service that none of these effects exists. Each step then fails, and its run may \
             undo earlier steps. A step that must not fail is sent again. So is one with the code restored_step."
        }
        BatchOperation::MarkAndRestart => {
            "Confirm with the remote service that none of these effects exists: one that does would be made twice. \
             Each run that then fails and leaves nothing behind is restarted with its stored input."
        }
        BatchOperation::Approve { .. } => "You are the second person, so each of these proposals is carried out.",
        BatchOperation::Restart => RESTART,
        _ => return None,
    })
}

/// The caveat of a restart with the stored input.
pub const RESTART: &str = "A new run executes every step again, and does not get the old run's signals. Make sure that \
                           nobody has repeated the work in another way.";
