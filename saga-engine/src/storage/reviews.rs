//! Builds the rows and changes that keep the store's list of reviews in sync with the journals.

use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Decision, Entry, Reason, ReviewKind, Run, Settlement};
use saga_model::run::CallNumber;
use saga_store::{ReviewChange, ReviewRow};

/// Opens the review about a discrepancy of a step.
pub fn discrepancy(run: &Run, call: CallNumber, review: u32, owner: &str, last: FailureReport) -> ReviewChange {
    let step = run.step(call).map(|step| step.step.clone());
    let actions = vec![Action::MarkUndone, Action::Escalate];
    let base = signal_review(run, call, owner, last);
    ReviewChange::Open(Box::new(ReviewRow { review, step, reason: Reason::Discrepancy, actions, ..base }))
}

/// Opens the review that asks for the signal of a wait.
pub(crate) fn answer_wanted(
    run: &Run,
    call: CallNumber,
    signal: &str,
    owner: &str,
    last: FailureReport,
) -> ReviewChange {
    ReviewChange::Open(Box::new(ReviewRow { step: Some(signal.to_owned()), ..signal_review(run, call, owner, last) }))
}

fn signal_review(run: &Run, call: CallNumber, owner: &str, last: FailureReport) -> ReviewRow {
    ReviewRow {
        run: run.id,
        saga: run.saga.clone(),
        review: ReviewKind::number_for_signal(call),
        call: Some(call),
        step: None,
        reason: Reason::AnswerWanted,
        owner: owner.to_owned(),
        level: 0,
        last,
        first: None,
        actions: vec![Action::MarkApplied, Action::Escalate],
        opened: run.updated,
        requested: None,
        settled: None,
    }
}

/// Returns the change that an entry makes to the store's list of reviews.
pub(crate) fn review_change(entry: &Entry, run: &Run) -> Option<ReviewChange> {
    match entry {
        Entry::ReviewOpened { review, call, reason, owner, last, first, actions } => {
            Some(ReviewChange::Open(Box::new(ReviewRow {
                run: run.id,
                saga: run.saga.clone(),
                review: *review,
                call: *call,
                step: call.and_then(|call| run.step(call)).map(|step| step.step.clone()),
                reason: *reason,
                owner: owner.clone(),
                level: 0,
                last: last.clone(),
                first: first.clone(),
                actions: actions.clone(),
                opened: run.updated,
                requested: None,
                settled: None,
            })))
        }
        Entry::ReviewSettled { review, decision: Decision::Escalate { owner }, .. } => {
            Some(ReviewChange::Escalate { review: *review, owner: owner.clone() })
        }
        Entry::ReviewSettled { review, decision, by, .. } => {
            let is_answer = ReviewKind::of(*review).is_non_blocking();
            let decision = if is_answer { Settlement::Answered.name() } else { decision.action().name() };
            Some(ReviewChange::Settle { review: *review, decision: decision.to_owned(), by: by.clone() })
        }
        Entry::DecisionRefused { review, .. } => Some(ReviewChange::Refuse { review: *review }),
        _ => None,
    }
}
