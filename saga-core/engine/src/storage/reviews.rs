//! Builds the rows and changes that keep the store's list of reviews in sync with the journals.

use saga_model::decide::skip;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Decision, Entry, Reason, ReviewKind, Run, Settlement};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{ReviewChange, ReviewRow, Store, StoreError, after};

/// Opens the review about a discrepancy of a step, or of the whole run.
pub fn discrepancy(
    run: &Run,
    call: impl Into<Option<CallNumber>>,
    review: u32,
    owner: &str,
    last: FailureReport,
) -> ReviewChange {
    let row = new_row(run, review, call.into(), Reason::Discrepancy, owner, last);
    ReviewChange::Open(Box::new(ReviewRow { actions: vec![Action::MarkUndone, Action::Escalate], ..row }))
}

/// Opens the review that asks for the signal of a wait.
pub(crate) fn answer_wanted(
    run: &Run,
    call: CallNumber,
    signal: &str,
    owner: &str,
    last: FailureReport,
) -> ReviewChange {
    let row = new_row(run, ReviewKind::number_for_signal(call), Some(call), Reason::AnswerWanted, owner, last);
    let actions = vec![Action::MarkApplied, Action::Escalate];
    ReviewChange::Open(Box::new(ReviewRow { step: Some(signal.to_owned()), actions, ..row }))
}

/// Returns the row of a review that opens now. The caller adds its actions.
fn new_row(
    run: &Run,
    review: u32,
    call: Option<CallNumber>,
    reason: Reason,
    owner: &str,
    last: FailureReport,
) -> ReviewRow {
    ReviewRow {
        run: run.id,
        saga: run.saga.clone(),
        review,
        call,
        step: call.and_then(|call| run.step(call)).map(|step| step.step.clone()),
        reason,
        owner: owner.to_owned(),
        level: 0,
        last,
        first: None,
        actions: Vec::new(),
        opened: run.updated,
        requested: None,
        settled: None,
    }
}

/// Returns the change that an entry makes to the store's list of reviews.
pub(crate) fn review_change(entry: &Entry, run: &Run) -> Option<ReviewChange> {
    match entry {
        Entry::ReviewOpened { review, call, reason, owner, last, first, actions } => {
            let row = new_row(run, *review, *call, *reason, owner, last.clone());
            Some(ReviewChange::Open(Box::new(ReviewRow { first: first.clone(), actions: actions.clone(), ..row })))
        }
        Entry::ReviewSettled { review, decision: Decision::Escalate { owner }, .. } => {
            Some(ReviewChange::Escalate { review: *review, owner: owner.clone() })
        }
        Entry::ReviewSettled { review, decision, by, .. } => {
            let decision = settlement_name(run, *review, decision);
            Some(ReviewChange::Settle { review: *review, decision: decision.to_owned(), by: by.clone() })
        }
        Entry::DecisionRefused { review, .. } => Some(ReviewChange::Refuse { review: *review }),
        _ => None,
    }
}

/// Returns the name that a review's row keeps of the decision that has just settled it.
fn settlement_name(run: &Run, number: u32, decision: &Decision) -> &'static str {
    if ReviewKind::of(number).is_non_blocking() {
        return Settlement::Answered.name();
    }
    // The journal has a skip as a mark, and then `step_skipped` in the same commit.
    let call = run.reviews.iter().rfind(|review| review.number == number).and_then(|review| review.call);
    let is_skip = *decision == Decision::MarkNotApplied && call.is_some_and(|call| run.is_skipped(call));
    if is_skip { skip::NAME } else { decision.action().name() }
}

/// Returns whether the store has a matching review, open or settled, that was opened at `since` or later.
pub(crate) async fn has_opened_since(
    store: &dyn Store,
    since: Timestamp,
    matches: impl Fn(&ReviewRow) -> bool,
) -> Result<bool, StoreError> {
    Ok(find_opened_since(store, since, matches).await?.is_some())
}

/// Returns the first matching review, open or settled, that was opened at `since` or later.
pub(crate) async fn find_opened_since(
    store: &dyn Store,
    since: Timestamp,
    matches: impl Fn(&ReviewRow) -> bool,
) -> Result<Option<ReviewRow>, StoreError> {
    let mut last = (since, RunId(uuid::Uuid::nil()), 0);
    loop {
        let reviews = after(|page| store.reviews(false, page), ReviewRow::sort_key, &last, LONGEST_BATCH).await?;
        let Some(end) = reviews.last() else { return Ok(None) };
        last = end.sort_key();
        if let Some(found) = reviews.into_iter().find(&matches) {
            return Ok(Some(found));
        }
    }
}
