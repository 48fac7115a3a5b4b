//! Holds back the signals that the saga cannot deserialize, and opens their reviews if no other worker reads them.
//!
//! A signal is checked when it is read from the inbox, and not at its wait, so that the owner has time to react.

use super::RunDriver;
use crate::runtime::shared::Shared;
use crate::storage::reviews::{discrepancy, find_opened_since};
use crate::telemetry::metrics::count_reviews;
use saga_model::decide::Item;
use saga_model::decide::handover::{Source, Unreadable};
use saga_model::decide::unreadable_signals::{SignalReview, UnreadableSignal};
use saga_model::exchange::catch_panic;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::{InboxItem, ReviewChange, ReviewRow, StoreError};

impl RunDriver {
    /// Returns the name of the signal, if the item is a signal that the saga cannot deserialize.
    pub(super) fn unreadable_signal(&self, item: &Item) -> Option<&'static str> {
        let (name, payload) = item.signal()?;
        let signal = self.registered.signals.iter().find(|signal| signal.name == name)?;
        match catch_panic(|| (signal.reads.matching)(payload)) {
            Some(Ok(_)) => None,
            Some(Err(_)) | None => Some(signal.name),
        }
    }

    /// Holds back an unreadable signal and its review, unless a review of this run or an earlier turn covers it.
    ///
    /// `shared_until` caches the time until which the burst's shared review was open. It is valid only for the signals
    /// that were read from the store before that review.
    pub(super) async fn hold_unreadable(
        &mut self,
        shared: &Shared,
        name: &str,
        stored: &InboxItem,
        shared_until: &mut Option<Timestamp>,
    ) -> Result<(), StoreError> {
        let held = |source| Unreadable { problem: format!("this code cannot deserialize the signal `{name}`"), source };
        if self.inbox.is_from_operator(stored.number) {
            // The person is waiting for the result, so the shorter search applies to all signals that are held.
            self.inbox.held_signal = Some(held(Source::Person));
            return Ok(());
        }
        let position = self.inbox.unreadable.record(stored.at);
        let signal = UnreadableSignal { name, item: stored.number, position, by: &stored.by, arrived: stored.at };
        // A program sends a thousand signals of the wrong type. The later ones of such a burst share one review.
        if shared_until.is_none()
            && let Some(review) = self.inbox.unreadable.shared.clone()
        {
            let found = find_review(shared, self.run.id, self.unstored_reviews(), &review).await?;
            // Another worker may have opened it for its signal alone.
            let found = found.filter(|row| row.last == review.report);
            *shared_until = found.map(|row| row.settled.map_or(Timestamp::LATEST, |(.., at)| at));
        }
        if shared_until.is_some_and(|until| signal.is_covered(until)) {
            return Ok(());
        }
        let review = signal.review(&self.run);
        if find_review(shared, self.run.id, self.unstored_reviews(), &review).await?.is_none() {
            let owner = self.registered.definition.owner;
            self.inbox.held_reviews.push(discrepancy(&self.run, None, review.number, owner, review.report.clone()));
            self.inbox.held_signal.get_or_insert_with(|| held(Source::Program));
        }
        self.inbox.unreadable.shared = if signal.shares_review() { Some(review) } else { None };
        *shared_until = None;
        Ok(())
    }

    /// Buffers the reviews of the signals that were held back, and lets the run skip them.
    pub(super) fn report_unreadable_signals(&mut self) {
        self.inbox.held_signal = None;
        for review in self.inbox.held_reviews.drain(..) {
            count_reviews(Reason::Discrepancy, 1);
            self.journal.review_changes.push(review);
        }
    }

    fn unstored_reviews(&self) -> [&[ReviewChange]; 2] {
        [&self.journal.review_changes, &self.inbox.held_reviews]
    }
}

/// Finds a review among the buffered changes or in the store.
async fn find_review(
    shared: &Shared,
    run: RunId,
    buffered: [&[ReviewChange]; 2],
    review: &SignalReview,
) -> Result<Option<ReviewRow>, StoreError> {
    // The signal keeps its inbox number when it moves to the next turn.
    let is_it = |row: &ReviewRow| row.review == review.number && (row.run == run || row.last == review.report);
    for change in buffered.into_iter().flatten() {
        if let ReviewChange::Open(row) = change
            && is_it(row)
        {
            return Ok(Some((**row).clone()));
        }
    }
    find_opened_since(&*shared.store, review.since, is_it).await
}
