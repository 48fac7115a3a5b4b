//! The preview of a batch, which accounts for every selected run: it is either included, or skipped for a reason.

use super::action::OperatorAction;
use super::batch_items::item_action;
use super::batch_operation::{BatchOperation, NOTE_WARNING};
use super::batch_totals::{Affected, Totals};
use super::batches::{MAX_RUNS, offers};
use super::interventions::AuditPosition;
use super::retry_now::QUARANTINED;
use crate::rules::restart::{origin_refusal, state_refusal};
use crate::views::{confirmed_by_retry, proposal_name};
use crate::{Operator, Refusal, open_states};
use saga_engine::{ClientError, storage::codec};
use saga_model::decide::State;
use saga_model::exchange::cut;
use saga_model::journal::{Action, Amount, Run};
use saga_model::recovery::Concern;
use saga_model::run::{RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{BatchRow, ListedReview, RunPages, RunQuery, RunRow};
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use uuid::Uuid;

/// The runs to consider for a batch.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum BatchSelection {
    /// The runs that match. For a restart, the lists' default of [`open_states`] stands for refused runs, and a
    /// run with an accepted cancel is skipped unless the filter names [`State::Cancelled`].
    Matching(Box<RunQuery>),
    /// Like `Matching`, but a retry ends no backoff. Scripts rely on this for the command's released filters.
    #[doc(hidden)]
    MatchingWithoutBackoffs(Box<RunQuery>),
    /// These runs.
    Runs(Vec<RunId>),
    /// The runs on which an earlier batch has taken effect or, for an approval, that batch's open proposals. Only this
    /// selection restarts runs that were marked or cancelled by an operator.
    Batch(Box<BatchRow>),
}

/// The runs of a preview that have one thing in common.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RunGroup {
    /// What the batch does to them, or why it skips them. The text is for people, and may change.
    pub description: String,
    /// The runs.
    pub runs: Vec<RunId>,
}

/// What a batch would do. See [`Operator::preview_batch`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct BatchPreview {
    /// The operation of the batch.
    pub operation: BatchOperation,
    /// The included runs, each with the number of the review to decide, if any.
    pub items: Vec<(RunId, Option<u32>)>,
    /// The included runs by step or by proposal, largest group first.
    pub included: Vec<RunGroup>,
    /// The other selected runs by reason, largest group first.
    pub skipped: Vec<RunGroup>,
    /// The number of skipped runs whose review offers the decision, but for which it would be refused.
    pub refused: usize,
    /// The number of included runs for which the batch only makes a proposal.
    pub proposals: usize,
    /// The included runs that have a note, which may say that a person has done their work.
    pub annotated: Vec<RunId>,
    /// The amounts of the affected calls, including those in children, summed by currency.
    pub totals: Vec<Amount>,
    /// The number of runs that are missing from `totals`, because their journals cannot be read.
    pub unreadable: usize,
    seen_note: Option<AuditPosition>,
}

impl BatchPreview {
    /// Returns the action that stores this batch.
    pub fn action(&self) -> OperatorAction {
        OperatorAction::StartBatch {
            operation: self.operation.clone(),
            items: self.items.clone(),
            seen_note: self.seen_note,
        }
    }

    /// Returns the number of skipped runs.
    pub fn skipped_runs(&self) -> usize {
        self.skipped.iter().map(|group| group.runs.len()).sum()
    }
}

/// A run that the batch includes.
struct Item {
    review: Option<u32>,
    description: String,
    affected: Vec<Affected>,
    has_note: bool,
}

/// An included run, or the reason to skip it.
type Verdict = Result<Result<Item, String>, ClientError>;

fn skip(reason: impl Into<String>) -> Verdict {
    Ok(Err(reason.into()))
}

#[derive(Default)]
struct Groups(BTreeMap<String, Vec<RunId>>);

impl Groups {
    fn add(&mut self, description: impl Into<String>, run: RunId) {
        self.0.entry(description.into()).or_default().push(run);
    }

    fn largest_first(self) -> Vec<RunGroup> {
        let mut groups = Vec::from_iter(self.0.into_iter().map(|(description, runs)| RunGroup { description, runs }));
        groups.sort_by_key(|group| Reverse(group.runs.len()));
        groups
    }
}

struct Builder<'a> {
    operator: &'a Operator,
    operation: &'a BatchOperation,
    now: Timestamp,
    has_amounts: bool,
    skips_cancelled: bool,
    skips_backoffs: bool,
    /// Whether to skip reviews about lost commits. A retry of all runs after an outage must not dismiss them by
    /// accident, so a filter selects them only if it names an error code.
    skips_concerns: bool,
    /// The batch whose marks and cancels do not prevent a restart.
    follows: Option<Uuid>,
    reviews: BTreeMap<RunId, Vec<ListedReview>>,
    /// The runs whose backoffs an included item ends.
    retried: BTreeSet<RunId>,
    items: Vec<(RunId, Option<u32>)>,
    included: Groups,
    skipped: Groups,
    refused: usize,
    proposals: usize,
    annotated: Vec<RunId>,
    totals: Totals,
}

impl Operator {
    /// Returns what a batch would do to the selected runs, and changes nothing. To carry it out, perform
    /// [`BatchPreview::action`], and call [`Operator::run_batch`], which checks each run again.
    ///
    #[doc = include_str!("../docs/batches.md")]
    pub async fn preview_batch(
        &self,
        selection: BatchSelection,
        operation: BatchOperation,
    ) -> Result<BatchPreview, ClientError> {
        let now = self.client.now().await?;
        let seen_note = self.latest_note(&operation).await?;
        let mut builder = Builder {
            operator: self,
            operation: &operation,
            now,
            has_amounts: !self.sagas_with_amounts().await?.is_empty(),
            reviews: if operation.decides_reviews() { self.open_reviews_by_run().await? } else { BTreeMap::new() },
            skips_cancelled: false,
            skips_concerns: false,
            follows: None,
            skips_backoffs: matches!(selection, BatchSelection::MatchingWithoutBackoffs(_)),
            retried: BTreeSet::new(),
            items: Vec::new(),
            included: Groups::default(),
            skipped: Groups::default(),
            refused: 0,
            proposals: 0,
            annotated: Vec::new(),
            totals: Totals::default(),
        };
        match selection {
            BatchSelection::Matching(mut query) | BatchSelection::MatchingWithoutBackoffs(mut query) => {
                let has_default_states = query.listed.is_empty() && query.filter.states == open_states();
                if operation == BatchOperation::Restart && has_default_states {
                    query.filter.states = vec![State::Refused];
                }
                builder.skips_cancelled = !query.filter.states.contains(&State::Cancelled);
                builder.skips_concerns = operation == BatchOperation::Retry && query.code.is_none();
                builder.add_matching(*query).await?;
            }
            BatchSelection::Runs(runs) => builder.add_runs(runs.into_iter().collect()).await?,
            BatchSelection::Batch(earlier) => {
                builder.skips_cancelled = BatchOperation::of(&earlier) != Some(BatchOperation::Cancel);
                if let BatchOperation::Approve { .. } = operation {
                    builder.keep_reviews_of(&earlier);
                }
                let follow_up = self.follow_up(&earlier, &operation).await?;
                builder.follows = follow_up.origin;
                for (run, reason) in follow_up.skipped {
                    builder.skipped.add(reason, run);
                }
                builder.add_runs(follow_up.runs).await?;
            }
        }
        let Builder { mut items, included, skipped, refused, proposals, annotated, totals, reviews, .. } = builder;
        // The oldest review goes first.
        items.sort_by_key(|(run, _)| Some(reviews.get(run)?.first()?.review.sort_key()));
        Ok(BatchPreview {
            operation,
            items,
            included: included.largest_first(),
            skipped: skipped.largest_first(),
            refused,
            proposals,
            annotated,
            totals: totals.by_currency(),
            unreadable: totals.unreadable.len(),
            seen_note,
        })
    }
}

impl Builder<'_> {
    /// For each run of an earlier batch, forgets all open reviews but the one that the batch has acted on.
    fn keep_reviews_of(&mut self, earlier: &BatchRow) {
        for (run, review) in &earlier.frozen.items {
            if let Some(open) = self.reviews.get_mut(run) {
                open.retain(|row| Some(row.review.review) == *review);
            }
        }
    }

    async fn add_matching(&mut self, query: RunQuery) -> Result<(), ClientError> {
        let client = &self.operator.client;
        if !query.is_about_failures() {
            let mut pages = RunPages::new(query);
            while let rows = pages.next(&*client.store).await?
                && !rows.is_empty()
            {
                self.add_page(rows, BTreeMap::new()).await?;
            }
            return Ok(());
        }
        let mut scan = client.failures.scan(query);
        let mut rows = Vec::new();
        let mut folded = BTreeMap::new();
        while let Some((row, _)) = scan.next(&*client.store).await? {
            folded.extend(scan.take_folded(row.run).map(|run| (run.id, run)));
            rows.push(row);
            if rows.len() == codec::LOAD_BATCH {
                self.add_page(take(&mut rows), take(&mut folded)).await?;
            }
        }
        self.add_page(rows, folded).await
    }

    async fn add_runs(&mut self, runs: BTreeSet<RunId>) -> Result<(), ClientError> {
        for runs in Vec::from_iter(runs).chunks(LONGEST_BATCH as usize) {
            let rows = self.operator.client.store.runs_by_id(runs.to_vec()).await?;
            for missing in runs.iter().filter(|run| rows.iter().all(|row| row.run != **run)) {
                self.skipped.add("there is no such run", *missing);
            }
            self.add_page(rows, BTreeMap::new()).await?;
        }
        Ok(())
    }

    /// `folded` has the runs whose journals were read already.
    async fn add_page(&mut self, mut rows: Vec<RunRow>, mut folded: BTreeMap<RunId, Run>) -> Result<(), ClientError> {
        // Move the rows that have a refusal to `skipped`, and keep the others.
        rows.retain(|row| {
            let Some(reason) = self.refusal_by_row(row) else { return true };
            self.skipped.add(reason, row.run);
            false
        });
        let client = self.operator.client.unrestricted();
        let needs_journals =
            self.has_amounts || matches!(self.operation, BatchOperation::Retry | BatchOperation::MarkAndRestart);
        for rows in rows.chunks(codec::LOAD_BATCH) {
            let unread = Vec::from_iter(rows.iter().filter(|row| !folded.contains_key(&row.run)).cloned());
            if needs_journals && !unread.is_empty() {
                let runs = codec::load_many(&*client.store, self.operator.encoding(), &unread).await?;
                folded.extend(runs.into_iter().flatten().map(|run| (run.id, run)));
            }
            for row in rows {
                let run = folded.remove(&row.run);
                let run = run.as_ref();
                match self.judge(row, run).await? {
                    Ok(Item { review, mut description, affected, has_note }) => {
                        if has_note {
                            self.annotated.push(row.run);
                            description += &format!(", with a note: {NOTE_WARNING}");
                        }
                        self.items.push((row.run, review));
                        self.included.add(format!("{}: {description}", row.definition.saga), row.run);
                        if self.has_amounts {
                            self.totals.add(client, self.operation, run, affected).await?;
                        }
                    }
                    Err(reason) => self.skipped.add(reason, row.run),
                }
            }
        }
        Ok(())
    }

    /// Returns the reasons that need no further read, so that a wide filter stays cheap.
    fn refusal_by_row(&self, row: &RunRow) -> Option<&'static str> {
        match self.operation {
            BatchOperation::Cancel => self.operator.cancel_refusal(row),
            BatchOperation::Restart if self.skips_cancelled && row.is_cancelled() => Some("it was cancelled"),
            BatchOperation::Restart => state_refusal(row.state),
            BatchOperation::MarkAndRestart if row.is_cancelled() => Some("it was cancelled"),
            _ if self.reviews.contains_key(&row.run) => None,
            _ if row.state.is_terminal() => Some("the run has ended"),
            BatchOperation::Retry => None,
            _ => Some("it has no open review that you may decide"),
        }
    }

    /// Decides whether the batch includes a run. `run` is its folded journal, if that was read.
    async fn judge(&mut self, row: &RunRow, run: Option<&Run>) -> Verdict {
        if self.items.len() >= MAX_RUNS {
            return skip(format!("a batch has at most {MAX_RUNS} runs"));
        }
        if !self.operation.decides_reviews() {
            let refusal = match self.operation {
                BatchOperation::Restart => match self.plan(row.run, None, run).await?.err() {
                    None => self.takeover_refusal(row.run, self.follows).await?,
                    refusal => refusal,
                },
                _ => None,
            };
            let item = Item {
                review: None,
                description: row.state.to_string(),
                affected: vec![(row.run, None)],
                has_note: false,
            };
            return refusal.map_or(Ok(Ok(item)), skip);
        }
        if *self.operation == BatchOperation::MarkAndRestart
            && let Some(reason) = run.and_then(|run| origin_refusal(run, true))
        {
            return skip(format!("it cannot be restarted: {reason}"));
        }
        let reviews = self.reviews.get(&row.run).map_or(&[][..], Vec::as_slice);
        let wanted = self.operation.offered();
        let fits =
            |listed: &&ListedReview| wanted.map_or(listed.proposal.is_some(), |action| offers(&listed.review, action));
        if let Some(listed) = reviews.iter().find(fits).cloned() {
            if *self.operation == BatchOperation::MarkAndRestart
                && let Some(reason) = self.takeover_refusal(row.run, None).await?
            {
                return skip(reason);
            }
            return self.judge_review(listed, run).await;
        }
        // No review fits. A retry can still end a backoff, and any other operation skips the run.
        let reason = match (wanted, reviews.first().map(|listed| &listed.review)) {
            (_, Some(review)) if review.requested.is_some() => Some("its review is decided already".to_owned()),
            (Some(action), Some(review)) => {
                let about = review.step.as_ref().map_or_else(String::new, |step| format!(" about `{step}`"));
                Some(format!("its review{about} does not offer {}", action.name().replace('_', " ")))
            }
            _ => None,
        };
        match wanted {
            Some(Action::Retry) => Ok(self.judge_backoff(row, run).await?.map_err(|other| reason.unwrap_or(other))),
            _ => skip(reason.unwrap_or_else(|| "nobody has proposed a decision".to_owned())),
        }
    }

    async fn judge_review(
        &mut self,
        ListedReview { review, proposal, .. }: ListedReview,
        run: Option<&Run>,
    ) -> Verdict {
        let concern = Concern::of(&review.last).filter(|concern| *concern != Concern::Step);
        if self.skips_concerns
            && let Some(concern) = concern
        {
            let code = concern.code().name();
            return skip(format!(
                "its review about lost commits (`{code}`) needs a fact about this run: decide it there"
            ));
        }
        let has_note = match self.plan(review.run, Some(review.review), run).await? {
            Ok(has_note) => has_note,
            Err(reason) => {
                self.refused += 1;
                return skip(reason);
            }
        };
        let subject = review.step.as_ref().map_or_else(|| "the whole run".to_owned(), |step| format!("`{step}`"));
        let (action, detail) = match (self.operation.offered(), proposal) {
            (None, Some(proposal)) => {
                let name = proposal_name(review.review, &proposal).replace('_', " ");
                (Some(proposal.action), format!("{name}, proposed by {}: {}", proposal.by, cut(&proposal.note)))
            }
            (action, _) if let Some(concern) = concern => {
                let meaning = match (action, confirmed_by_retry(concern)) {
                    // A batch has no forecast for each run, and this retry is the only one that can undo a run.
                    (Some(Action::Retry), Some(confirmed)) if concern == Concern::Stop => {
                        &format!("{confirmed} Its time limit or cancel then applies, which may undo the run.")
                    }
                    (Some(Action::Retry), Some(confirmed)) => confirmed,
                    _ => "It may have effects that its journal lacks, and those stay.",
                };
                (action, format!("in review (`{}`). {}", concern.code().name(), meaning.trim_end_matches('.')))
            }
            (action, _) => (action, format!("in review ({})", review.reason.name().replace('_', " "))),
        };
        // A new run sends every step again. After a pivot there is no new run, and only this step is repeated.
        let is_past_pivot = run.is_some_and(Run::has_confirmed_pivot);
        let restarts = *self.operation == BatchOperation::MarkAndRestart && !is_past_pivot;
        let affects_whole_run = restarts || action == Some(Action::Abandon);
        let calls = if affects_whole_run { None } else { review.call.map(|call| vec![call]) };
        let description = format!("{subject}, {detail}");
        Ok(Ok(Item { review: Some(review.review), description, affected: vec![(review.run, calls)], has_note }))
    }

    /// Decides whether a retry includes a run that has no review to retry, but may have a backoff to end.
    async fn judge_backoff(&mut self, row: &RunRow, run: Option<&Run>) -> Verdict {
        if let Err(refusal) = self.operator.require_owner("act on a run", &row.owner) {
            return skip(refusal.to_string());
        }
        if row.quarantined.is_some() {
            return skip(QUARANTINED);
        }
        let Some(run) = run else { return skip("its journal cannot be read") };
        let backoffs = match self.operator.family_backoffs(run, self.now).await? {
            Ok(backoffs) => backoffs,
            Err(reason) => return skip(reason),
        };
        if self.skips_backoffs {
            return skip("it is in backoff, which a filter ends only with `--state retrying` or `--code`");
        }
        if backoffs.iter().all(|(member, _)| self.retried.contains(member)) {
            return skip("another run of its family is included, which ends the same backoffs");
        }
        let has_note =
            match self.operator.prepare_item(&mut OperatorAction::RetryNow { run: run.id }, Some(run), None).await? {
                Ok(has_note) => has_note,
                Err(reason) => return skip(reason),
            };
        self.retried.extend(backoffs.iter().map(|(member, _)| *member));
        let description = match run.backoffs(self.now).find_map(|backoff| run.step(backoff.call)) {
            Some(step) => format!("`{}`, in backoff", step.step),
            None => "a child, in backoff".to_owned(),
        };
        let mut affected: Vec<Affected> = Vec::new();
        for (member, backoffs) in &backoffs {
            affected.push((*member, Some(backoffs.iter().map(|backoff| backoff.call).collect())));
        }
        Ok(Ok(Item { review: None, description, affected, has_note }))
    }

    async fn takeover_refusal(&self, run: RunId, follows: Option<Uuid>) -> Result<Option<String>, ClientError> {
        self.operator.client.takeover_refusal(run, |batch| Some(batch) == follows).await
    }

    /// Plans the action for one run. Returns whether the run has a note, or the reason for a refusal.
    async fn plan(
        &mut self,
        run: RunId,
        review: Option<u32>,
        loaded: Option<&Run>,
    ) -> Result<Result<bool, String>, ClientError> {
        let Some(mut action) = item_action(self.operation, run, review) else { return Ok(Ok(false)) };
        let prepared = self.operator.prepare_item(&mut action, loaded, None).await?;
        if prepared.is_err() {
            return Ok(prepared);
        }
        let plan = self.operator.plan(action).await?;
        Ok(match plan.refusal {
            // A missing permission refuses the batch as a whole.
            None | Some(Refusal::Forbidden { .. }) => {
                self.proposals += usize::from(plan.details.proposes);
                prepared
            }
            Some(Refusal::AlreadyDone { by, .. }) if review.is_none() => Err(format!("{by} has restarted it already")),
            Some(Refusal::AlreadyProposed { by, decision, .. }) => Err(format!("{by} has proposed: {decision}")),
            Some(refusal) => Err(refusal.to_string()),
        })
    }
}
