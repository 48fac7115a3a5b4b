//! The texts of journal entries as people read them.
//!
//! Programs depend on [`HistoryEntry::words`], which refers to reviews and calls by number. These texts use names.

use super::evidence::evidence_in;
use super::history::HistoryEntry;
use super::names::call_name;
use saga_engine::encoding::Encoding;
use saga_engine::storage::codec;
use saga_model::journal::{Entry, ReviewKind, Run, ValueKind};
use saga_model::run::CallNumber;
use saga_store::StoredEntry;

/// Rewords `history`, which has one item for each of `entries`.
pub(super) fn reword(history: &mut [HistoryEntry], entries: &[StoredEntry], run: Option<&Run>, encoding: &Encoding) {
    let name = |call: CallNumber| run.and_then(|run| run.step(call)).map_or("a step", |step| &step.step);
    for (shown, stored) in history.iter_mut().zip(entries) {
        if let Some(run) = run {
            name_calls(shown, run);
        }
        shown.words = match codec::decode(stored, encoding) {
            Ok(Entry::ReviewOpened { reason, owner, last, .. }) => {
                format!("a review opens for {owner}: {}: {}", reason.name().replace('_', " "), last.message)
            }
            Ok(Entry::ReviewSettled { review, decision, by, note, .. }) => match decision.action() {
                saga_model::journal::Action::MarkApplied if ReviewKind::of(review).is_non_blocking() => continue,
                action => format!("{by} decided the review: {}: {note}", action.to_string().replace('_', " ")),
            },
            Ok(Entry::DecisionRefused { by, why, .. }) => format!("the decision of {by} was not carried out: {why}"),
            Ok(Entry::WentBack { to, by, why, .. }) => format!("{by} went back to {}: {why}", name(to)),
            Ok(Entry::Held { .. }) => "done; its parent can still undo it".to_owned(),
            Ok(Entry::RequestAnswered { .. }) => "answers the request".to_owned(),
            Ok(Entry::BranchesLost { .. }) => {
                "a branch lost its race, or a block failed: its waits end, and its steps are undone".to_owned()
            }
            Ok(Entry::ValueDrawn { kind, .. }) if let ValueKind::Undo(call) = ValueKind::parse(&kind) => {
                format!("the saga undoes {} and continues", name(call))
            }
            _ => continue,
        };
    }
}

/// Names the child that an entry is about, and the steps whose evidence it has.
fn name_calls(shown: &mut HistoryEntry, run: &Run) {
    let Some((call, step)) = shown.call.and_then(|call| Some((call, run.step(call)?))) else { return };
    if step.child.is_some() {
        shown.step = Some(call_name(&step.step, call));
    }
    if shown.kind == "step_intended"
        && let Some(inputs) = &mut shown.payload
    {
        for evidence in evidence_in(run, step) {
            let input = &evidence.input;
            *inputs = inputs.replace(&format!("{input}: {}", evidence.json), &format!("{input}: {evidence}"));
        }
    }
}
