//! Finds the work that has to catch up, or to be compared with the services, before a recovery is finished.
//!
//! After the finish, a signal counts as new, and a missing `once` claim as never taken. A restored run that has not
//! caught up could still send the signal that it sent in the lost period, or take its claim again, and so double an
//! effect.
//!
//! The *lost period* is the time whose commits the store has lost, as by a restore from a backup. A run or a schedule
//! is *behind* while it may still repeat work of that period.

use crate::client::if_readable;
use crate::{OperatorClient, open_states};
use saga_engine::{ClientError, storage::codec};
use saga_model::decide::State;
use saga_model::identity::is_keyed_run;
use saga_model::journal::Run;
use saga_model::recovery::Recovery;
use saga_model::run::{RunId, Timestamp};
#[cfg(feature = "schedules")]
use saga_model::schedule::plan::Plan;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{ListedState, OperatorStore, RunFilter, RunPages, RunRow, ScheduleRow};

const MAX_EXAMPLES: usize = 5;

/// The oldest of the schedules and runs that may still repeat work of the lost period by themselves.
pub(crate) struct WorkBehind {
    pub(crate) examples: Vec<String>,
    /// Whether all of them are runs that have started since the recovery and need no person, so that they end soon.
    pub(crate) is_under_way: bool,
}

impl OperatorClient {
    /// Finds the work that is behind. The operator has confirmed at `confirmed` that all lost starts were repeated.
    pub(crate) async fn work_behind(
        &self,
        recovery: &Recovery,
        confirmed: Timestamp,
    ) -> Result<WorkBehind, ClientError> {
        let mut examples = Vec::new();
        for row in schedules(&*self.store).await? {
            examples.extend(describe_if_behind(&row, recovery.lost.until));
        }
        examples.truncate(MAX_EXAMPLES);
        let mut is_under_way = examples.is_empty();
        for candidate in self.candidates(recovery).await?.into_iter().rev() {
            if examples.len() == MAX_EXAMPLES {
                break;
            }
            let Candidate { run: id, created, state, .. } = candidate;
            let is_behind = match if_readable(self.client.inspect(id).await)? {
                Some(run) => candidate.is_behind(&run, recovery) && !self.is_from_start_after(run, confirmed).await?,
                // Without its journal, any run that is old enough may be behind.
                None => created <= recovery.lost.until,
            };
            if is_behind {
                examples.push(format!("run {id} ({}) of {created}", state.name()));
                is_under_way &= created > recovery.lost.until && state != State::Review.into();
            }
        }
        Ok(WorkBehind { examples, is_under_way })
    }

    /// Returns whether a caller has started this run, or its topmost ancestor, with a key after this time. New orders
    /// keep arriving during a recovery, and must not keep it open.
    async fn is_from_start_after(&self, mut run: Run, time: Timestamp) -> Result<bool, ClientError> {
        while run.started > time {
            let Some(parent) = run.parent else { return Ok(is_keyed_run(run.id)) };
            let Some(parent) = if_readable(self.client.inspect(parent.run).await)? else { break };
            run = parent;
        }
        Ok(false)
    }

    /// Returns the open runs whose journals have to be read, newest first. Most open runs still wait as they did in the
    /// backup, and are left out.
    async fn candidates(&self, recovery: &Recovery) -> Result<Vec<Candidate>, ClientError> {
        let mut candidates = Vec::new();
        let mut pages = RunPages::new(RunFilter { states: open_states(), ..RunFilter::default() });
        while let rows = pages.next(&*self.store).await?
            && !rows.is_empty()
        {
            let now = self.now().await?;
            for row in &rows {
                let state = ListedState::of(row);
                let is_due = row.due.is_some_and(|due| due <= now);
                let is_idle = state == State::Waiting.into() && row.worker.is_none() && !is_due;
                if !is_idle || row.updated > recovery.lost.since {
                    candidates.push(Candidate { run: row.run, created: row.created, state, is_idle });
                }
            }
        }
        Ok(candidates)
    }

    /// Returns the runs that may have escaped the checks of this recovery, newest first.
    ///
    /// A run of any age may have ended in the lost period, so this reads the row of every run.
    pub(crate) async fn unguarded_runs(
        &self,
        store: &dyn OperatorStore,
        recovery: &Recovery,
    ) -> Result<Vec<RunRow>, ClientError> {
        let mut found = Vec::new();
        let mut pages = RunPages::new(RunFilter::default());
        while let mut rows = pages.next(store).await?
            && !rows.is_empty()
        {
            rows.retain(|row| recovery.lost.may_have_continued(row.created, row.updated));
            for rows in rows.chunks(codec::LOAD_BATCH) {
                let runs = codec::load_many(store, self.client.encoding(), rows).await?;
                for (row, run) in rows.iter().zip(runs) {
                    // A run whose journal cannot be read is listed too.
                    if run.is_none_or(|run| run.has_unreviewed_work(recovery)) {
                        found.push(row.clone());
                    }
                }
            }
        }
        Ok(found)
    }
}

/// An open run that may not have caught up with the lost period.
struct Candidate {
    run: RunId,
    created: Timestamp,
    state: ListedState,
    /// Whether it is waiting, is not due, and has no worker.
    is_idle: bool,
}

impl Candidate {
    fn is_behind(&self, run: &Run, recovery: &Recovery) -> bool {
        // For example, a run that waits for a signal, with a timeout next month, cannot have continued by itself in
        // the lost period.
        let has_nothing_to_do = self.is_idle && run.waits_beyond(recovery.lost) && !run.has_unchecked_changes(recovery);
        run.is_affected_by(recovery) && !has_nothing_to_do
    }
}

/// Describes a schedule that may still start runs for the times up to `until`.
#[cfg_attr(not(feature = "schedules"), allow(unused_variables, reason = "no plan can be read without the feature"))]
fn describe_if_behind(row: &ScheduleRow, until: Timestamp) -> Option<String> {
    #[cfg(feature = "schedules")]
    if let Ok(plan) = serde_json::from_str::<Plan>(&row.plan) {
        if !plan.has_work_until(until) {
            return None;
        }
        let cause = row.waits_for.map(|run| format!(" (until run {run} ends)")).unwrap_or_default();
        return Some(format!("the schedule `{}`{cause}", row.name));
    }
    Some(format!("the schedule `{}` (this program cannot read it)", row.name))
}

/// Returns all schedules of a store.
pub(crate) async fn schedules(store: &dyn OperatorStore) -> Result<Vec<ScheduleRow>, ClientError> {
    let mut all = Vec::new();
    let mut from = String::new();
    while let Some(table) = store.schedules()
        && let rows = table.schedules_from(&from, LONGEST_BATCH).await?
        && let Some(last) = rows.last()
    {
        // The bound is inclusive, so the next page starts just after the last name.
        from = format!("{} ", last.name);
        all.extend(rows);
    }
    Ok(all)
}
