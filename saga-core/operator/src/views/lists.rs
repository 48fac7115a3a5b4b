//! Paginated lists. The `_after` methods use keyset pagination, so concurrent changes do not shift rows between pages.

use crate::{Operator, ReviewView};
use saga_engine::{ClientError, Status, client::status::StatusContext};
use saga_model::run::{RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{
    BatchRow, ListedReview, Page, Quarantined, Refused, ReviewFilter, ReviewQuery, RunFilter, RunQuery, RunRow,
    UndeliveredRow, after, find_reviews, rules,
};
use std::collections::BTreeMap;
use uuid::Uuid;

/// The position of a message in the list of undelivered messages. It stays valid after the message has left the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UndeliveredPlace {
    /// The time when the message became a dead letter, if it is one.
    pub dead_since: Option<Timestamp>,
    /// The time when the message was written to the outbox.
    pub written: Timestamp,
    /// The ID of the message.
    pub message: Uuid,
}

impl UndeliveredPlace {
    /// Returns the position of a message.
    pub fn of(row: &UndeliveredRow) -> UndeliveredPlace {
        UndeliveredPlace { dead_since: row.dead_since, written: row.written, message: row.message }
    }

    fn key(self) -> (Timestamp, Timestamp, Uuid) {
        UndeliveredRow::sort_key_of(self.dead_since, self.written, self.message)
    }
}

impl Operator {
    /// Lists runs, newest first. Use [`Operator::runs_after`] for the next page, because offsets shift as runs start
    /// and end.
    pub async fn runs(&self, filter: RunFilter, page: Page) -> Result<Vec<Status>, ClientError> {
        self.statuses(self.client.store.list(filter, page).await?).await
    }

    /// Lists up to `limit` runs that follow `run`, newest first.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn runs_after(&self, filter: RunFilter, run: RunId, limit: u32) -> Result<Vec<Status>, ClientError> {
        self.query_runs_after(filter.into(), run, limit).await
    }

    /// Like [`Operator::runs_after`], with conditions on labels.
    pub async fn query_runs_after(
        &self,
        mut query: RunQuery,
        run: RunId,
        limit: u32,
    ) -> Result<Vec<Status>, ClientError> {
        let last = self.client.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        query.after = Some((last.created, last.run));
        self.query_runs(query, Page::first(limit)).await
    }

    /// Like [`Operator::runs`], with conditions on labels.
    pub async fn query_runs(&self, query: RunQuery, page: Page) -> Result<Vec<Status>, ClientError> {
        self.statuses(self.client.failures.query_runs(&*self.client.store, query, page).await?).await
    }

    pub(crate) async fn statuses(&self, rows: Vec<RunRow>) -> Result<Vec<Status>, ClientError> {
        let context = StatusContext::of(&*self.client.store).await?;
        let retried = self.client.failures.retried_calls(&*self.client.store, &rows).await?;
        let status = |(row, retrying)| {
            let mut status = Status::from_row(row, Some(&context));
            status.retrying = retrying;
            status
        };
        Ok(rows.into_iter().zip(retried).map(status).collect())
    }

    pub(crate) async fn open_reviews_by_run(&self) -> Result<BTreeMap<RunId, Vec<ListedReview>>, ClientError> {
        let mut query = ReviewQuery::from(ReviewFilter::default());
        let mut found = BTreeMap::<_, Vec<_>>::new();
        loop {
            let rows = self.client.store.query_reviews(query.clone(), Page::first(LONGEST_BATCH)).await?;
            let Some(last) = rows.last() else { break };
            query.after = Some(last.review.sort_key());
            for row in rows {
                found.entry(row.review.run).or_default().push(row);
            }
        }
        Ok(found)
    }

    /// Lists reviews, oldest first. Use [`Operator::reviews_after`] for the next page, because offsets shift as reviews
    /// are settled.
    pub async fn reviews(&self, filter: ReviewFilter, page: Page) -> Result<Vec<ReviewView>, ClientError> {
        self.review_views(self.client.store.questions(filter, page).await?).await
    }

    /// Lists up to `limit` reviews that follow the given one, oldest first. That review may have been settled since.
    ///
    /// # Errors
    /// Fails if the review does not exist or the store is unavailable.
    pub async fn reviews_after(
        &self,
        filter: ReviewFilter,
        run: RunId,
        review: u32,
        limit: u32,
    ) -> Result<Vec<ReviewView>, ClientError> {
        self.query_reviews_after(filter.into(), run, review, limit).await
    }

    /// Like [`Operator::reviews`], with the further conditions of a query.
    pub async fn query_reviews(&self, query: ReviewQuery, page: Page) -> Result<Vec<ReviewView>, ClientError> {
        self.review_views(find_reviews(&*self.client.store, query, page).await?).await
    }

    /// Like [`Operator::reviews_after`], with the further conditions of a query.
    pub async fn query_reviews_after(
        &self,
        mut query: ReviewQuery,
        run: RunId,
        review: u32,
        limit: u32,
    ) -> Result<Vec<ReviewView>, ClientError> {
        let last = self.client.review(run, review).await?;
        let last = last.ok_or_else(|| Refused::Rejected(format!("run {run} has no review {review}")))?;
        query.after = Some(last.review.sort_key());
        self.query_reviews(query, Page::first(limit)).await
    }

    /// Lists up to `limit` open reviews with another person's proposal, oldest first.
    pub async fn reviews_awaiting_approval(
        &self,
        filter: ReviewFilter,
        limit: u32,
    ) -> Result<Vec<ReviewView>, ClientError> {
        self.query_reviews_awaiting_approval(filter.into(), limit).await
    }

    /// Like [`Operator::reviews_awaiting_approval`], with the further conditions of a query.
    #[doc(hidden)]
    pub async fn query_reviews_awaiting_approval(
        &self,
        mut query: ReviewQuery,
        limit: u32,
    ) -> Result<Vec<ReviewView>, ClientError> {
        query.filter.settled = false;
        let is_of_another =
            |row: &ListedReview| row.proposal.as_ref().is_some_and(|proposal| !self.is_self(&proposal.by));
        let mut found: Vec<ListedReview> = Vec::new();
        while found.len() < limit as usize {
            let rows = find_reviews(&*self.client.store, query.clone(), Page::first(LONGEST_BATCH)).await?;
            let Some(last) = rows.last() else { break };
            query.after = Some(last.review.sort_key());
            found.extend(rows.into_iter().filter(is_of_another));
        }
        found.truncate(limit as usize);
        self.review_views(found).await
    }

    async fn review_views(&self, rows: Vec<ListedReview>) -> Result<Vec<ReviewView>, ClientError> {
        let mut reviews = Vec::new();
        for row in rows {
            reviews.push(self.review_view(row).await?);
        }
        Ok(reviews)
    }

    /// Lists quarantined runs, and runs whose row is unreadable. Use [`Operator::quarantined_after`] for the next page.
    pub async fn quarantined(&self, page: Page) -> Result<Vec<Quarantined>, ClientError> {
        Ok(self.client.store.quarantined(page).await?)
    }

    /// Lists up to `limit` quarantined runs that follow the one with this [`Quarantined::run`].
    pub async fn quarantined_after(&self, run: &str, limit: u32) -> Result<Vec<Quarantined>, ClientError> {
        let key = |row: &Quarantined| row.run.clone();
        Ok(after(|page| self.client.store.quarantined(page), key, &run.to_owned(), limit).await?)
    }

    /// Lists batches, newest first. Use [`Operator::batches_after`] for the next page.
    pub async fn batches(&self, page: Page) -> Result<Vec<BatchRow>, ClientError> {
        Ok(self.client.store.batches(page).await?)
    }

    /// Lists up to `limit` batches that follow `batch`, newest first.
    ///
    /// # Errors
    /// Fails if the batch does not exist or the store is unavailable.
    pub async fn batches_after(&self, batch: Uuid, limit: u32) -> Result<Vec<BatchRow>, ClientError> {
        let store = &self.client.store;
        let last = store.batch(batch).await?.ok_or_else(|| rules::no_such_batch(batch))?;
        Ok(after(|page| store.batches(page), BatchRow::sort_key, &last.sort_key(), limit).await?)
    }

    /// Lists undelivered outbox messages: first the dead letters, then those that a relay still retries, each oldest
    /// first. Use [`Operator::undelivered_after`] for the next page, because offsets shift as messages leave the list.
    pub async fn undelivered(&self, page: Page) -> Result<Vec<UndeliveredRow>, ClientError> {
        Ok(self.client.store.undelivered_messages(page).await?)
    }

    /// Lists up to `limit` undelivered messages that follow `place`.
    pub async fn undelivered_after(
        &self,
        place: UndeliveredPlace,
        limit: u32,
    ) -> Result<Vec<UndeliveredRow>, ClientError> {
        let read = |page| self.client.store.undelivered_messages(page);
        Ok(after(read, |row| UndeliveredPlace::of(row).key(), &place.key(), limit).await?)
    }
}
