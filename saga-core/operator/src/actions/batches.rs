//! Batches: one action for many runs. The list of runs is fixed first, so runs that start later are not affected.
//!
//! Each run is handled once, even if the process crashes: a resumed batch skips the runs that already have an audit
//! record.

use super::action::OperatorAction;
use super::batch_items::item_action;
use super::batch_operation::{BatchAction, BatchOperation};
use super::execution::{ActionResult, Execution, Stop, refuse};
use super::interventions::AuditPosition;
use super::plan::ActionOutcome;
use crate::rules::validation::check_owner;
use crate::{Answer, Operator, Refusal};
use saga_engine::ClientError;
use saga_model::decide::State;
use saga_model::journal::Action;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_store::{
    BatchRow, Change, ListedReview, NewBatch, Page, Refused, ReviewFilter, ReviewRow, RunFilter, RunPages, RunQuery,
    RunRow, limits,
};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;
use uuid::Uuid;

pub(super) const MAX_RUNS: usize = 100_000;

/// How long [`BatchOperation::MarkAndRestart`] waits for another of its runs to end.
const END_TIMEOUT: Duration = Duration::from_secs(30);

const STOP_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The progress of a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// The run that was handled last.
    pub run: RunId,
    /// The result for that run.
    pub answer: Answer,
    /// The number of runs handled so far.
    pub done: usize,
    /// The number of runs in the batch.
    pub of: usize,
}

impl Operator {
    /// Returns up to 100,000 open runs that match the filter and allow the action, as items for a batch. A run allows a
    /// decision if its open review offers it, and the item then has the number of that review. Changes nothing.
    pub async fn matching(
        &self,
        filter: RunFilter,
        action: &BatchAction,
    ) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        self.query_matching(filter.into(), action).await
    }

    /// Like [`Operator::matching`], with conditions on labels.
    pub async fn query_matching(
        &self,
        mut query: RunQuery,
        action: &BatchAction,
    ) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        if let Some(action) = action.offered() {
            return self.runs_offering(query, action).await;
        }
        // Exclude runs that start during the scan.
        let before = self.client.store.now().await?.min(query.filter.created_before.unwrap_or(Timestamp::LATEST));
        query.filter.created_before = Some(before);
        let mut walk = RunPages::new(query);
        let mut items = Vec::new();
        loop {
            let rows = walk.next(&*self.client.store).await?;
            let is_last = rows.is_empty();
            items.extend(rows.into_iter().filter(|row| self.cancel_refusal(row).is_none()).map(|row| (row.run, None)));
            if is_last || items.len() >= MAX_RUNS {
                items.truncate(MAX_RUNS);
                return Ok(items);
            }
        }
    }

    /// Like [`Operator::matching`], for runs that were selected individually.
    pub async fn chosen(&self, runs: &[RunId], action: &BatchAction) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        let mut items = Vec::new();
        for run in BTreeSet::from_iter(runs) {
            let Some(row) = self.client.store.run(*run).await? else { continue };
            match action.offered() {
                None if self.cancel_refusal(&row).is_none() => items.push((*run, None)),
                None => {}
                Some(action) => {
                    let open = ReviewFilter { run: Some(*run), ..ReviewFilter::default() };
                    let reviews = self.client.review_rows(open).await?;
                    let offering = reviews
                        .iter()
                        .find(|review| offers(review, action) && self.access().allows_owner(&review.owner));
                    items.extend(offering.map(|review| (*run, Some(review.review))));
                }
            }
        }
        Ok(items)
    }

    /// Returns the matching runs whose review offers this decision, oldest review first.
    ///
    /// There are far fewer reviews than runs, so this scans the reviews and looks up each run by key. Settling a review
    /// during the scan shifts the pages, so the scan repeats until a pass finds nothing new.
    async fn runs_offering(
        &self,
        mut query: RunQuery,
        action: Action,
    ) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        let filter = query.filter.clone();
        let mut items = Vec::new();
        let mut seen = BTreeSet::new();
        let mut page = Page::first(limits::LONGEST_BATCH);
        let of_saga = ReviewFilter { saga: filter.saga.clone(), ..ReviewFilter::default() };
        let mut seen_before = 0;
        loop {
            let rows = self.client.store.questions(of_saga.clone(), page).await?;
            let is_last = rows.len() < limits::LONGEST_BATCH as usize;
            page.skip += rows.len() as u64;
            for ListedReview { review, tenant, key, .. } in rows {
                let is_other = filter.key.as_ref().is_some_and(|wanted| *wanted != key)
                    || filter.tenant.as_ref().is_some_and(|wanted| *wanted != tenant);
                if is_other || !offers(&review, action) || !seen.insert(review.run) {
                    continue;
                }
                // Apply the rest of the query to this one run.
                query.filter.tenant = Some(tenant);
                query.filter.key = Some(key);
                let matching =
                    self.client.failures.query_runs(&*self.client.store, query.clone(), Page::first(1)).await?;
                if !matching.is_empty() {
                    items.push((review.run, Some(review.review)));
                }
            }
            let pass_found_nothing_new = is_last && seen.len() == seen_before;
            if pass_found_nothing_new || items.len() >= MAX_RUNS {
                items.truncate(MAX_RUNS);
                return Ok(items);
            }
            if is_last {
                seen_before = seen.len();
                page.skip = 0;
            }
        }
    }

    pub(super) async fn store_batch(
        &self,
        execution: &mut Execution<'_>,
        action: &BatchOperation,
        items: &[(RunId, Option<u32>)],
        needs_reviews: bool,
        seen_note: Option<AuditPosition>,
    ) -> ActionResult {
        action.decision().iter().try_for_each(check_owner)?;
        let distinct: BTreeSet<RunId> = items.iter().map(|(run, _)| *run).collect();
        if distinct.len() != items.len() || items.len() > MAX_RUNS {
            return refuse(Refusal::InvalidInput(format!("a batch has at most {MAX_RUNS} runs, without duplicates")));
        }
        if needs_reviews && items.iter().any(|(_, review)| review.is_none()) {
            // Code written for earlier releases matches on "the number of the question", so the phrase must stay.
            let message = format!(
                "{} decides a review, so each run needs a review number (the number of the question)",
                action.name()
            );
            return refuse(Refusal::InvalidInput(message));
        }
        let batch = Uuid::now_v7();
        let what = serde_json::to_string(action).unwrap_or_default();
        let record = AuditRecord { batch: Some(batch), ..execution.proceed()? };
        let at = self.commit(Change::Freeze(NewBatch { batch, what, items: items.to_vec() }), record.clone()).await?;
        if let Some(seen) = seen_note {
            Box::pin(self.refuse_new_notes(action, items, seen, &record)).await?;
        }
        Ok(ActionOutcome::BatchCreated { batch, at })
    }

    pub(super) async fn mark_batch_stopped(&self, execution: &Execution<'_>, batch: Uuid) -> ActionResult {
        if self.batch(batch).await?.is_none() {
            return refuse(saga_store::rules::no_such_batch(batch));
        }
        self.finish(execution, Change::Stop(batch)).await
    }

    /// Returns the action of a batch if [`Operator::run_batch`] would accept it.
    ///
    /// # Errors
    /// Returns the refusal if the principal lacks the permission for the action, or the batch's [`BatchOperation`] is
    /// not a [`BatchAction`].
    pub fn authorize_batch(&self, batch: &BatchRow) -> Result<BatchAction, Refusal> {
        let name = self.authorize_operation(batch)?.name();
        serde_json::from_str(&batch.frozen.what)
            .map_err(|_| Refusal::InvalidState(format!("{name} is not a `BatchAction`: use `BatchOperation::of`")))
    }

    /// Like [`Operator::authorize_batch`], for any operation.
    #[doc(hidden)]
    pub fn authorize_operation(&self, batch: &BatchRow) -> Result<BatchOperation, Refusal> {
        let operation = BatchOperation::of(batch).ok_or_else(|| {
            Refusal::InvalidState("the batch was created by a later version of this library".to_owned())
        })?;
        self.require(operation.right())?;
        Ok(operation)
    }

    /// Like [`Operator::authorize_batch`], but also checks the access, and audits a refusal. Call it before running a
    /// batch in the background.
    #[doc(hidden)]
    pub async fn admit_batch(&self, batch: &BatchRow) -> Result<Result<BatchOperation, Refusal>, ClientError> {
        let checked = match self.check_batch_access(batch).await {
            Err(Stop::Refused(refusal) | Stop::Final(refusal)) => Err(refusal),
            Err(Stop::Failed(error)) => return Err(error),
            Ok(()) | Err(Stop::Planned) => self.authorize_operation(batch),
        };
        match checked {
            Ok(action) => Ok(Ok(action)),
            Err(refusal) => {
                let record = self.audit_record("work_off", None, "");
                self.record_refusal(AuditRecord { batch: Some(batch.frozen.batch), ..record }, refusal).await.map(Err)
            }
        }
    }

    /// Runs a batch, one run at a time with a `pause` in between, and calls `progress` after each. Call it again to
    /// resume an interrupted batch. Between runs, at most once a second, it checks whether the batch was stopped.
    ///
    /// # Errors
    /// Fails if the batch does not exist, the principal may not perform its action, or the store is unavailable.
    /// Runs that were handled until then stay handled.
    pub async fn run_batch(
        &self,
        batch: Uuid,
        pause: Duration,
        mut progress: impl FnMut(Progress) + Send,
    ) -> Result<BatchRow, ClientError> {
        let missing = || ClientError::Refused(saga_store::rules::no_such_batch(batch));
        let row = self.batch(batch).await?.ok_or_else(missing)?;
        // Check the permission up front. Otherwise each run would get an audited refusal, and count as handled.
        let action = self.admit_batch(&row).await?.map_err(|refusal| Refused::Rejected(refusal.to_string()))?;
        let handled = self.unrestricted().handled_runs(batch).await?;
        let of = row.frozen.items.len();
        let mut done = handled.len();
        let created = self.creation_of(&row).await?;
        let mut polled: Option<Instant> = None;
        for &(run, review) in row.frozen.items.iter().filter(|(run, _)| !handled.contains_key(run)) {
            if self.is_stopped(batch, &mut polled).await? {
                break;
            }
            let answer = match item_action(&action, run, review) {
                Some(item) => {
                    let result = self.perform_in_batch(item, &row.why, batch, created).await?;
                    result.map_or_else(Answer::from, Answer::from)
                }
                // `store_batch` rejects such an item.
                None => Answer::Refused { why: "the batch names no review for this run".to_owned() },
            };
            done += 1;
            progress(Progress { run, answer, done, of });
            tokio::time::sleep(pause).await;
        }
        // A finished batch restarts nothing, because its runs may have been settled in another way since.
        if action == BatchOperation::MarkAndRestart && row.left() > 0 {
            self.restart_marked(&row, pause).await?;
        }
        self.batch(batch).await?.ok_or_else(missing)
    }

    /// Restarts each run whose step the batch has marked as not applied, once that run has ended as refused. The audit
    /// record of a restart does not name the batch, because a batch has only one record for each run.
    async fn restart_marked(&self, batch: &BatchRow, pause: Duration) -> Result<(), ClientError> {
        let id = batch.frozen.batch;
        let mut progressed = Instant::now();
        let mut polled = None;
        let mut marked = self.unrestricted().handled_runs(id).await?;
        marked.retain(|_, record| record.refused.is_none() && record.deed.action == Action::MarkNotApplied.name());
        while !marked.is_empty() && progressed.elapsed() < END_TIMEOUT {
            tokio::time::sleep(STOP_POLL_INTERVAL).await;
            let mut ended = self.statuses_by_id(marked.keys().copied().collect()).await?;
            ended.retain(|status| status.state.is_terminal());
            for status in ended {
                if self.is_stopped(id, &mut polled).await? {
                    return Ok(());
                }
                if status.state == State::Refused && !status.cancel_requested {
                    let restart = OperatorAction::RestartWithStoredInput { run: status.run, key: None };
                    let refusal = self.client.takeover_refusal(status.run, |other| other == id).await?;
                    // A refusal is audited, and the batch's outcomes show the run as not restarted.
                    drop(self.perform_unless(refusal, &restart, &batch.why, None).await?);
                    tokio::time::sleep(pause).await;
                }
                marked.remove(&status.run);
                progressed = Instant::now();
            }
        }
        Ok(())
    }

    /// Polls only at intervals: the batch row lists every run, so reading it before each run would be too slow.
    async fn is_stopped(&self, batch: Uuid, polled: &mut Option<Instant>) -> Result<bool, ClientError> {
        if polled.is_some_and(|polled| polled.elapsed() < STOP_POLL_INTERVAL) {
            return Ok(false);
        }
        let row = self.batch(batch).await?;
        *polled = Some(Instant::now());
        Ok(row.is_none_or(|row| row.stopped.is_some()))
    }

    /// Returns the batch with this ID, if it exists.
    pub async fn batch(&self, batch: Uuid) -> Result<Option<BatchRow>, ClientError> {
        Ok(self.client.store.batch(batch).await?)
    }

    /// Counts the runs of a batch by their current state, which shows whether accepted actions have taken effect.
    /// The result is always `Some`. [`Operator::batch_outcomes`] has the details.
    pub async fn batch_states(&self, batch: &BatchRow) -> Result<Option<Vec<(State, usize)>>, ClientError> {
        let runs = self.statuses_by_id(batch.frozen.items.iter().map(|(run, _)| *run).collect()).await?;
        let count = |state| (state, runs.iter().filter(|run| run.state == state).count());
        Ok(Some(State::ALL.into_iter().map(count).filter(|(_, count)| *count > 0).collect()))
    }

    /// Returns the reason why a batch cannot cancel this run, if its row shows one.
    pub(super) fn cancel_refusal(&self, row: &RunRow) -> Option<&'static str> {
        if row.state.is_terminal() {
            Some("the run has ended")
        } else if row.cancel_requested {
            Some("it is cancelled already")
        } else if row.state == State::Unwinding {
            Some("it is undoing its effects already")
        } else if row.past_pivot {
            Some("it may have an irreversible effect, or is a completed child")
        } else if !self.access().allows_owner(&row.owner) {
            Some("it belongs to another owner")
        } else {
            None
        }
    }

    /// Returns the audit record of each run that the batch has handled.
    pub(super) async fn handled_runs(&self, batch: Uuid) -> Result<BTreeMap<RunId, Recorded>, ClientError> {
        let mut runs = BTreeMap::new();
        let mut after = 0;
        loop {
            let filter = AuditFilter { batch: Some(batch), ..AuditFilter::default() };
            let page = self.client.store.audit(filter, after, limits::LONGEST_BATCH).await?;
            runs.extend(page.iter().filter_map(|entry| Some((entry.recorded.deed.run?, entry.recorded.clone()))));
            match page.last() {
                Some(last) if page.len() >= limits::LONGEST_BATCH as usize => after = last.recorded.number,
                _ => return Ok(runs),
            }
        }
    }
}

/// Returns whether the review allows this action, and has no decision waiting to be carried out.
pub(super) fn offers(review: &ReviewRow, action: Action) -> bool {
    review.requested.is_none() && review.actions.contains(&action)
}
