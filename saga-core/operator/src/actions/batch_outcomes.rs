//! The outcome of each run of a batch. An accepted action shows only that a request was stored, so an outcome also has
//! the run's current status.

use super::batch_operation::BatchOperation;
use crate::Operator;
use saga_engine::{ClientError, Status};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::audit::Recorded;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{BatchRow, ListedState};
use serde::Serialize;
use std::collections::BTreeMap;

/// The result of a batch's action for one run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "result", content = "reason")]
#[non_exhaustive]
pub enum ItemResult {
    /// The batch has not reached the run.
    Pending,
    /// The action was accepted.
    Accepted,
    /// The action was stored as a proposal.
    Proposed,
    /// The action was refused for this reason.
    Refused(String),
}

impl ItemResult {
    /// Reads the result from the audit record that a batch has written for a run.
    fn of(record: Recorded) -> ItemResult {
        match record.refused {
            Some(reason) => ItemResult::Refused(reason),
            None if record.deed.action == "propose" => ItemResult::Proposed,
            None => ItemResult::Accepted,
        }
    }

    /// Returns the name of the result, such as `accepted`.
    pub fn name(&self) -> &'static str {
        match self {
            ItemResult::Pending => "pending",
            ItemResult::Accepted => "accepted",
            ItemResult::Proposed => "proposed",
            ItemResult::Refused(_) => "refused",
        }
    }
}

/// One run of a batch. See [`Operator::batch_outcomes`].
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct ItemOutcome {
    /// The ID of the run.
    pub run: RunId,
    /// The result of the batch's action.
    #[serde(flatten)]
    pub result: ItemResult,
    /// The current status of the run, unless it was removed or has left the principal's access.
    pub status: Option<Status>,
    /// The current status of the run that has replaced it, if it was restarted.
    pub restart: Option<Status>,
    /// Whether the batch has acted despite a note, which may say that a person has done the run's work.
    pub annotated: bool,
}

impl ItemOutcome {
    /// Returns the status of the restart if there is one, and otherwise that of the run.
    pub fn latest(&self) -> Option<&Status> {
        self.restart.as_ref().or(self.status.as_ref())
    }

    /// Returns the state of the [latest](ItemOutcome::latest) run, which is `Retrying` while its attempts fail.
    pub fn state(&self) -> Option<ListedState> {
        self.latest().map(|run| if run.retrying.is_empty() { run.listed_state() } else { ListedState::Retrying })
    }

    /// Counts outcomes by their [state](ItemOutcome::state).
    pub fn count_states(outcomes: &[ItemOutcome]) -> Vec<(ListedState, usize)> {
        let states = Vec::from_iter(outcomes.iter().filter_map(ItemOutcome::state));
        let count = |state| (state, states.iter().filter(|other| **other == state).count());
        ListedState::selectable().map(count).filter(|(_, count)| *count > 0).collect()
    }

    /// Like [`Operator::missing_restarts`], for outcomes that were read already.
    #[doc(hidden)]
    pub fn missing_restarts(batch: &BatchRow, outcomes: &[ItemOutcome]) -> usize {
        let Some(operation @ BatchOperation::MarkAndRestart) = BatchOperation::of(batch) else { return 0 };
        let may_fail = |item: &ItemOutcome| {
            matches!(item.result, ItemResult::Accepted | ItemResult::Proposed)
                && item.status.as_ref().is_some_and(|run| !run.state.is_terminal())
        };
        outcomes.iter().filter(|item| item.awaits_restart(&operation) || may_fail(item)).count()
    }

    /// Returns whether the batch has made a proposal, and the run still waits for a decision.
    #[doc(hidden)]
    pub fn awaits_approval(&self) -> bool {
        let waits = |run: &Status| run.state == State::Review || run.listed_state() == ListedState::Quarantined;
        self.result == ItemResult::Proposed && self.status.as_ref().is_some_and(waits)
    }

    /// Returns whether the batch has made this run fail by a mark, and it has not been restarted.
    #[doc(hidden)]
    pub fn awaits_restart(&self, operation: &BatchOperation) -> bool {
        use BatchOperation::{Approve, MarkAndRestart, MarkNotApplied};
        let can_fail_runs = matches!(operation, Approve { .. } | MarkAndRestart | MarkNotApplied);
        let was_marked = can_fail_runs && matches!(self.result, ItemResult::Accepted | ItemResult::Proposed);
        let has_failed = self.status.as_ref().is_some_and(|run| run.state == State::Refused && !run.cancel_requested);
        was_marked && has_failed && self.restart.is_none()
    }
}

fn by_run(statuses: Vec<Status>) -> BTreeMap<RunId, Status> {
    statuses.into_iter().map(|status| (status.run, status)).collect()
}

impl Operator {
    /// Returns the outcome of each run of a batch, in the batch's order.
    pub async fn batch_outcomes(&self, batch: &BatchRow) -> Result<Vec<ItemOutcome>, ClientError> {
        // The caller supplies the row, and may have read it with another principal. So check the access again.
        let is_visible = !self.access().is_limited() || self.batch(batch.frozen.batch).await?.is_some();
        let mut records =
            if is_visible { self.unrestricted().handled_runs(batch.frozen.batch).await? } else { BTreeMap::new() };
        let statuses = self.statuses_by_id(batch.frozen.items.iter().map(|(run, _)| *run).collect()).await?;
        let restarts = self.restarts_of(&statuses).await?;
        let new_runs = self.statuses_by_id(restarts.values().copied().collect()).await?;
        let mut statuses = by_run(statuses);
        let mut new_runs = by_run(new_runs);
        let warnings = self.note_warnings(batch).await?;
        let mut outcomes = Vec::with_capacity(batch.frozen.items.len());
        for &(run, review) in &batch.frozen.items {
            let record = records.remove(&run);
            // A batch writes its warning about a note before it acts on the run.
            let annotated = match (&record, warnings.get(&(run, review))) {
                (Some(record), Some(warning)) => record.refused.is_none() && *warning < record.number,
                _ => false,
            };
            outcomes.push(ItemOutcome {
                run,
                annotated,
                result: record.map_or(ItemResult::Pending, ItemResult::of),
                status: statuses.remove(&run),
                restart: restarts.get(&run).and_then(|new| new_runs.remove(new)),
            });
        }
        Ok(outcomes)
    }

    /// Counts the runs that a `MarkAndRestart` batch has handled, and that need a restart or may still need one.
    /// The batch's own counts cover only the marks.
    #[doc(hidden)]
    pub async fn missing_restarts(&self, batch: &BatchRow) -> Result<usize, ClientError> {
        if BatchOperation::of(batch) != Some(BatchOperation::MarkAndRestart) {
            return Ok(0);
        }
        Ok(ItemOutcome::missing_restarts(batch, &self.batch_outcomes(batch).await?))
    }

    /// Returns the statuses of those of the runs that exist, in the given order.
    #[doc(hidden)]
    pub async fn statuses_by_id(&self, runs: Vec<RunId>) -> Result<Vec<Status>, ClientError> {
        let mut statuses = Vec::new();
        for runs in runs.chunks(LONGEST_BATCH as usize) {
            let positions = BTreeMap::from_iter(runs.iter().zip(0_usize..));
            let mut rows = self.client.store.runs_by_id(runs.to_vec()).await?;
            rows.sort_by_key(|row| positions.get(&row.run).copied());
            statuses.extend(self.statuses(rows).await?);
        }
        Ok(statuses)
    }
}
