//! Side reviews as a store takes them: a person is asked for a signal, or about a discrepancy. Decides what they offer.

use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason, ReviewKind, Run};
use saga_model::run::CallNumber;
use saga_store::{ReviewChange, ReviewRow};

/// Opens the review about a discrepancy of a step.
pub fn discrepancy(run: &Run, call: CallNumber, review: u32, owner: &str, last: FailureReport) -> ReviewChange {
    let step = run.step(call).map(|step| step.step.clone());
    let actions = vec![Action::MarkUndone, Action::Escalate];
    let asked = asked(run, call, owner, last);
    ReviewChange::Open(Box::new(ReviewRow { review, step, reason: Reason::Discrepancy, actions, ..asked }))
}

/// Opens the review that asks for the signal of a wait.
pub(crate) fn answer_wanted(
    run: &Run,
    call: CallNumber,
    signal: &str,
    owner: &str,
    last: FailureReport,
) -> ReviewChange {
    ReviewChange::Open(Box::new(ReviewRow { step: Some(signal.to_owned()), ..asked(run, call, owner, last) }))
}

fn asked(run: &Run, call: CallNumber, owner: &str, last: FailureReport) -> ReviewRow {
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
