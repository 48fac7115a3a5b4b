//! Lists of runs, reviews and batches, a page at a time. What happens between two pages moves no row from one to the other.

use super::{Operator, ReviewView};
use saga_engine::{ClientError, Status, client::status::StatusContext};
use saga_model::run::{RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{BatchRow, ListedReview, Page, Quarantined, Refused, ReviewFilter, RunFilter, RunRow, after, rules};
use std::cmp::Reverse;
use std::time::Duration;
use uuid::Uuid;

impl Operator {
    /// Lists runs, newest first, a page at a time. For the next page use [`Operator::runs_after`]: `page` counts rows, and runs may begin and end
    /// meanwhile.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn runs(&self, filter: RunFilter, page: Page) -> Result<Vec<Status>, ClientError> {
        self.seen(self.desk.store.list(filter, page).await?).await
    }

    /// Lists the runs behind this one, newest first, at most `limit`.
    ///
    /// # Errors
    /// When there is no such run, or the store does not answer.
    pub async fn runs_after(&self, filter: RunFilter, run: RunId, limit: u32) -> Result<Vec<Status>, ClientError> {
        let store = &self.desk.store;
        let last = store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        let before =
            last.created.plus(Duration::from_micros(1)).min(filter.created_before.unwrap_or(Timestamp::LATEST));
        let filter = RunFilter { created_before: Some(before), ..filter };
        let key = |row: &RunRow| Reverse((row.created, row.run));
        self.seen(after(|page| store.list(filter.clone(), page), key, &key(&last), limit).await?).await
    }

    async fn seen(&self, rows: Vec<RunRow>) -> Result<Vec<Status>, ClientError> {
        let around = StatusContext::of(&*self.desk.store).await?;
        Ok(rows.into_iter().map(|row| Status::from_row(row, Some(&around))).collect())
    }

    /// Lists reviews, oldest first, a page at a time. For the next page use [`Operator::questions_after`]: `page` counts rows, and reviews are settled
    /// meanwhile.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn questions(&self, filter: ReviewFilter, page: Page) -> Result<Vec<ReviewView>, ClientError> {
        self.offered(self.desk.store.questions(filter, page).await?).await
    }

    /// Lists the reviews behind this one, oldest first, at most `limit`. It may be settled meanwhile.
    ///
    /// # Errors
    /// When there is no such review, or the store does not answer.
    pub async fn questions_after(
        &self,
        filter: ReviewFilter,
        run: RunId,
        review: u32,
        limit: u32,
    ) -> Result<Vec<ReviewView>, ClientError> {
        let last = self.desk.question(run, review).await?;
        let last = last.ok_or_else(|| Refused::Rejected(format!("run {run} has no review {review}")))?;
        let key = |row: &ListedReview| (row.review.opened, row.review.run, row.review.review);
        let store = &self.desk.store;
        let rows = after(|page| store.questions(filter.clone(), page), key, &key(&last), limit).await?;
        self.offered(rows).await
    }

    /// Lists the open reviews with a proposal of somebody else, which waits for a second person: the oldest first, at most `limit`.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn awaiting_agreement(&self, filter: ReviewFilter, limit: u32) -> Result<Vec<ReviewView>, ClientError> {
        let (filter, mut page) = (ReviewFilter { settled: false, ..filter }, Page::first(LONGEST_BATCH));
        let is_of_another =
            |row: &ListedReview| row.proposal.as_ref().is_some_and(|proposal| proposal.by != self.who.actor.id);
        let mut found: Vec<ListedReview> = Vec::new();
        while found.len() < limit as usize
            && let rows = self.desk.store.questions(filter.clone(), page).await?
            && !rows.is_empty()
        {
            page.skip += rows.len() as u64;
            found.extend(rows.into_iter().filter(is_of_another));
        }
        found.truncate(limit as usize);
        self.offered(found).await
    }

    async fn offered(&self, rows: Vec<ListedReview>) -> Result<Vec<ReviewView>, ClientError> {
        let mut questions = Vec::new();
        for row in rows {
            questions.push(self.question(row).await?);
        }
        Ok(questions)
    }

    /// Lists quarantined runs, and runs whose row cannot be read, a page at a time. For the next page use [`Operator::set_aside_after`].
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn set_aside(&self, page: Page) -> Result<Vec<Quarantined>, ClientError> {
        Ok(self.desk.store.quarantined(page).await?)
    }

    /// Lists the quarantined runs behind the one with this [`Quarantined::run`], at most `limit`.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn set_aside_after(&self, run: &str, limit: u32) -> Result<Vec<Quarantined>, ClientError> {
        let key = |row: &Quarantined| row.run.clone();
        Ok(after(|page| self.desk.store.quarantined(page), key, &run.to_owned(), limit).await?)
    }

    /// Lists batches, newest first, a page at a time. For the next page use [`Operator::batches_after`].
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn batches(&self, page: Page) -> Result<Vec<BatchRow>, ClientError> {
        Ok(self.desk.store.batches(page).await?)
    }

    /// Lists the batches behind this one, newest first, at most `limit`.
    ///
    /// # Errors
    /// When there is no such batch, or the store does not answer.
    pub async fn batches_after(&self, batch: Uuid, limit: u32) -> Result<Vec<BatchRow>, ClientError> {
        let store = &self.desk.store;
        let last = store.batch(batch).await?.ok_or_else(|| rules::no_such_batch(batch))?;
        let key = |row: &BatchRow| Reverse((row.at, row.frozen.batch));
        Ok(after(|page| store.batches(page), key, &key(&last), limit).await?)
    }
}
