//! Batches: the same action for many runs. The list of runs is fixed first, so that runs that start later are left alone.
//!
//! Handles each run once, even if the process is lost in the middle: it skips the runs that the audit records already have.

use super::Operator;
use super::act::Decided;
use super::answer::Answer;
use super::role::Right;
use saga_engine::ClientError;
use saga_model::decide::State;
use saga_model::journal::{Action, Decision};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord};
use saga_store::{
    BatchRow, Change, ListedReview, NewBatch, Page, Refused, ReviewFilter, RunFilter, RunRow, RunWalk, limits,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;
use uuid::Uuid;

/// The most runs in one batch.
const LARGEST: usize = 100_000;

/// Of a batch with at most so many runs, each is looked up.
const COUNTED: usize = 200;

/// How often is looked whether somebody stopped a batch.
const LOOK: Duration = Duration::from_secs(1);

/// The actions that a batch can do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BatchAction {
    /// Cancels runs.
    Cancel,
    /// Tries again what the run's review is about: a step, or its undo.
    Retry,
    /// Looks up whether the effect in the run's review is there.
    Verify,
    /// Undoes the effect in the run's review, or the whole run.
    Compensate,
    /// Passes the run's review to another owner.
    Escalate {
        /// The new owner.
        owner: String,
    },
    /// Ends the runs, and leaves their effects.
    Abandon,
}

/// The progress of a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// The run that was handled last.
    pub run: RunId,
    /// The answer for this run.
    pub answer: Answer,
    /// How many runs are handled so far.
    pub done: usize,
    /// How many runs the batch has.
    pub of: usize,
}

impl BatchAction {
    fn decision(&self) -> Option<Decision> {
        match self {
            BatchAction::Cancel => None,
            BatchAction::Retry => Some(Decision::Retry),
            BatchAction::Verify => Some(Decision::Verify),
            BatchAction::Compensate => Some(Decision::Compensate),
            BatchAction::Escalate { owner } => Some(Decision::Escalate { owner: owner.clone() }),
            BatchAction::Abandon => Some(Decision::Abandon),
        }
    }

    /// The name of the action.
    pub fn name(&self) -> &'static str {
        self.decision().map_or("cancel", |decision| decision.action().name())
    }

    /// The right that the action needs.
    pub fn right(&self) -> Right {
        self.decision().map_or(Right::Act, |decision| Right::of(decision.action()))
    }

    fn offered(&self) -> Option<Action> {
        self.decision().map(|decision| decision.action())
    }
}

impl Operator {
    /// Lists the runs for a batch, and changes nothing: the open runs that match the filter. If the action is a decision, only those with an open review
    /// that offers it, each with the number of that review.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn matching(
        &self,
        filter: RunFilter,
        action: &BatchAction,
    ) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        if let Some(action) = action.offered() {
            return self.asking_for(filter, action).await;
        }
        // Runs that begin meanwhile are left out.
        let before = self.desk.store.now().await?.min(filter.created_before.unwrap_or(Timestamp::LATEST));
        let (mut walk, mut items) =
            (RunWalk::new(RunFilter { created_before: Some(before), ..filter.clone() }), Vec::new());
        loop {
            let rows = walk.next(&*self.desk.store).await?;
            let is_last = rows.is_empty();
            items.extend(rows.into_iter().filter(can_be_cancelled).map(|row| (row.run, None)));
            if is_last || items.len() >= LARGEST {
                items.truncate(LARGEST);
                return Ok(items);
            }
        }
    }

    /// As [`Operator::matching`], for runs that somebody has chosen one by one.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn chosen(&self, runs: &[RunId], action: &BatchAction) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        let mut items = Vec::new();
        for run in BTreeSet::from_iter(runs) {
            let Some(row) = self.desk.store.run(*run).await? else { continue };
            match action.offered() {
                None => items.extend(can_be_cancelled(&row).then_some((*run, None))),
                Some(action) => {
                    let open = ReviewFilter { run: Some(*run), ..ReviewFilter::default() };
                    let mut reviews = self
                        .desk
                        .store
                        .questions(open, Page::first(limits::LONGEST_BATCH))
                        .await?
                        .into_iter()
                        .map(|row| row.review);
                    let offering =
                        reviews.find(|review| review.requested.is_none() && review.actions.contains(&action));
                    items.extend(offering.map(|review| (*run, Some(review.review))));
                }
            }
        }
        Ok(items)
    }

    /// The runs of a list that ask for this, each with its review, the oldest review first. There are far fewer reviews than runs: so
    /// they are read, and each run is looked up by its key. Reviews that are settled meanwhile shift the pages: so they are read until nothing new
    /// is met.
    async fn asking_for(&self, filter: RunFilter, action: Action) -> Result<Vec<(RunId, Option<u32>)>, ClientError> {
        let (mut items, mut met, mut page) = (Vec::new(), BTreeSet::new(), Page::first(limits::LONGEST_BATCH));
        let of_saga = ReviewFilter { saga: filter.saga.clone(), ..ReviewFilter::default() };
        let mut met_before = 0;
        loop {
            let questions = self.desk.store.questions(of_saga.clone(), page).await?;
            let is_last = questions.len() < limits::LONGEST_BATCH as usize;
            page.skip += questions.len() as u64;
            for ListedReview { review, tenant, key, .. } in questions {
                let is_other = filter.key.as_ref().is_some_and(|wanted| *wanted != key)
                    || filter.tenant.as_ref().is_some_and(|wanted| *wanted != tenant);
                if is_other
                    || review.requested.is_some()
                    || !review.actions.contains(&action)
                    || !met.insert(review.run)
                {
                    continue;
                }
                let this = RunFilter { tenant: Some(tenant), key: Some(key), ..filter.clone() };
                if !self.desk.store.list(this, Page::first(1)).await?.is_empty() {
                    items.push((review.run, Some(review.review)));
                }
            }
            if (is_last && met.len() == met_before) || items.len() >= LARGEST {
                items.truncate(LARGEST);
                return Ok(items);
            }
            if is_last {
                (met_before, page.skip) = (met.len(), 0);
            }
        }
    }

    /// Stores a batch with a fixed list of runs, each with the review to decide. This does nothing to the runs yet: see [`Operator::work_off`].
    ///
    /// # Errors
    /// When the store does not answer; then nothing was frozen.
    pub async fn freeze(
        &self,
        items: Vec<(RunId, Option<u32>)>,
        action: &BatchAction,
        why: &str,
    ) -> Result<Result<Uuid, Answer>, ClientError> {
        let batch = Uuid::now_v7();
        let detail = format!("{} {} runs", action.name(), items.len());
        let deed = AuditRecord { batch: Some(batch), detail, ..self.deed("batch", None, why) };
        if let Some(why) = self.hindrance(action.right(), why) {
            return self.refuse(deed, why).await.map(Err);
        }
        let distinct: BTreeSet<RunId> = items.iter().map(|(run, _)| *run).collect();
        if distinct.len() != items.len() || items.len() > LARGEST {
            let why = format!("a batch has at most {LARGEST} runs, each of them once");
            return self.refuse(deed, why).await.map(Err);
        }
        if action.offered().is_some() && items.iter().any(|(_, review)| review.is_none()) {
            let why =
                format!("{} is a decision: each run needs the number of the question that it is about", action.name());
            return self.refuse(deed, why).await.map(Err);
        }
        let what = serde_json::to_string(action).unwrap_or_default();
        Ok(match self.act(Change::Freeze(NewBatch { batch, what, items }), deed).await? {
            Answer::Done { .. } => Ok(batch),
            other => Err(other),
        })
    }

    /// Carries a batch out, one run after the other with a `pause` between them, and calls `progress` after each. If it was interrupted, call it again: it
    /// skips the runs that are handled already. When somebody stops the batch, this ends within a second.
    ///
    /// # Errors
    /// When there is no such batch, when this person may not do its action, or when the store does not answer. The runs that were handled until then stay
    /// handled.
    pub async fn work_off(
        &self,
        batch: Uuid,
        pause: Duration,
        mut progress: impl FnMut(Progress) + Send,
    ) -> Result<BatchRow, ClientError> {
        let missing = || ClientError::Refused(saga_store::rules::no_such_batch(batch));
        let row = self.desk.store.batch(batch).await?.ok_or_else(missing)?;
        let action: BatchAction = serde_json::from_str(&row.frozen.what)
            .map_err(|_| Refused::Rejected("the batch was frozen by a later version of this library".to_owned()))?;
        // Otherwise each of its runs would be refused, and with that worked off.
        if let Some(why) = self.may_not(action.right()) {
            let deed = AuditRecord { batch: Some(batch), ..self.deed("work_off", None, "") };
            self.refuse(deed, why.clone()).await?;
            return Err(Refused::Rejected(why).into());
        }
        let worked_off = self.worked_off(batch).await?;
        let (of, mut done) = (row.frozen.items.len(), worked_off.len());
        let mut looked = None::<Instant>;
        for (run, review) in row.frozen.items.iter().filter(|(run, _)| !worked_off.contains(run)) {
            // Not before each: a list may be long.
            if looked.is_none_or(|looked| looked.elapsed() >= LOOK) {
                if self.desk.store.batch(batch).await?.is_none_or(|row| row.stopped.is_some()) {
                    break;
                }
                looked = Some(Instant::now());
            }
            let answer = match (action.decision(), review) {
                (Some(decision), Some(review)) => {
                    let decided = Decided { decision, why: &row.why, seen: None, batch: Some(batch) };
                    self.decide_in(*run, *review, decided).await?
                }
                (None, _) => self.cancel_in(*run, &row.why, Some(batch)).await?,
                // None was ever frozen like this.
                (Some(_), None) => Answer::Refused { why: "it is not about a question".to_owned() },
            };
            done += 1;
            progress(Progress { run: *run, answer, done, of });
            tokio::time::sleep(pause).await;
        }
        self.desk.store.batch(batch).await?.ok_or_else(missing)
    }

    /// Stops a batch. The runs that are left stay as they are.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn stop_batch(&self, batch: Uuid, why: &str) -> Result<Answer, ClientError> {
        let deed = AuditRecord { batch: Some(batch), ..self.deed("stop", None, why) };
        if let Some(why) = self.hindrance(Right::Act, "none needed") {
            return self.refuse(deed, why).await;
        }
        self.act(Change::Stop(batch), deed).await
    }

    /// Returns the batch with this ID.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn batch(&self, batch: Uuid) -> Result<Option<BatchRow>, ClientError> {
        Ok(self.desk.store.batch(batch).await?)
    }

    /// Returns what became of the runs of a batch: how many are in each state. That a run accepted a cancel does not mean that it is cancelled. `None` if
    /// the batch has more than 200 runs: they are not read one by one.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn batch_states(&self, batch: &BatchRow) -> Result<Option<Vec<(State, usize)>>, ClientError> {
        let items = &batch.frozen.items;
        if items.len() > COUNTED {
            return Ok(None);
        }
        let mut states = Vec::new();
        for (run, _) in items {
            states.extend(self.desk.store.run(*run).await?.map(|row| row.state));
        }
        let count = |state| (state, states.iter().filter(|there| **there == state).count());
        Ok(Some(State::ALL.map(count).into_iter().filter(|(_, count)| *count > 0).collect()))
    }

    async fn worked_off(&self, batch: Uuid) -> Result<BTreeSet<RunId>, ClientError> {
        let (mut runs, mut after) = (BTreeSet::new(), 0);
        loop {
            let filter = AuditFilter { batch: Some(batch), ..AuditFilter::default() };
            let page = self.desk.store.audit(filter, after, limits::LONGEST_BATCH).await?;
            runs.extend(page.iter().filter_map(|entry| entry.recorded.deed.run));
            match page.last() {
                Some(last) if page.len() >= limits::LONGEST_BATCH as usize => after = last.recorded.number,
                _ => return Ok(runs),
            }
        }
    }
}

fn can_be_cancelled(row: &RunRow) -> bool {
    let is_open = !row.state.is_terminal() && row.state != State::Unwinding;
    is_open && !row.past_pivot && !row.cancel_requested
}
