//! Finds the work that has to catch up, or to be compared with the services, before a recovery is finished.
//!
//! After the finish, a signal counts as new, and a missing claim as never taken. Restored runs are sources of both.

use crate::client::if_readable;
use crate::{OperatorClient, open_states};
use saga_engine::{ClientError, storage::codec};
use saga_model::decide::State;
use saga_model::journal::Run;
use saga_model::recovery::Recovery;
#[cfg(feature = "schedules")]
use saga_model::schedule::plan::Plan;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{ListedState, OperatorStore, RunFilter, RunPages, RunRow, ScheduleRow};

const MAX_EXAMPLES: usize = 5;

impl OperatorClient {
    /// Describes the oldest of the schedules and runs that may still repeat work of the lost period by themselves.
    pub(crate) async fn work_behind(&self, recovery: &Recovery) -> Result<Vec<String>, ClientError> {
        let (mut behind, mut candidates) = (Vec::new(), Vec::new());
        let (since, until) = (recovery.lost.since, recovery.lost.until);
        for row in schedules(&*self.store).await? {
            #[cfg(feature = "schedules")]
            if let Ok(plan) = serde_json::from_str::<Plan>(&row.plan) {
                let cause = row.waits_for.map(|run| format!(" (until run {run} ends)")).unwrap_or_default();
                behind.extend(plan.has_work_until(until).then(|| format!("the schedule `{}`{cause}", row.name)));
                continue;
            }
            behind.push(format!("the schedule `{}` (this program cannot read it)", row.name));
        }
        behind.truncate(MAX_EXAMPLES);
        let mut pages = RunPages::new(RunFilter { states: open_states(), ..RunFilter::default() });
        while let rows = pages.next(&*self.store).await?
            && !rows.is_empty()
        {
            let now = self.now().await?;
            candidates.extend(rows.iter().filter_map(|row| {
                let state = ListedState::of(row);
                let is_idle =
                    state == State::Waiting.into() && row.worker.is_none() && row.due.is_none_or(|due| due > now);
                // Most open runs still wait as they did in the backup, and their journals need not be read.
                (!is_idle || row.updated > since).then_some((row.run, row.created, state, is_idle))
            }));
        }
        while behind.len() < MAX_EXAMPLES
            && let Some((id, created, state, is_idle)) = candidates.pop()
        {
            let is_behind = |run: Run| {
                let has_nothing_to_do =
                    is_idle && run.waits_beyond(recovery.lost) && !run.has_unchecked_changes(recovery);
                run.is_affected_by(recovery) && !has_nothing_to_do
            };
            if if_readable(self.client.inspect(id).await)?.map_or(created <= until, is_behind) {
                behind.push(format!("run {id} ({}) of {created}", state.name()));
            }
        }
        Ok(behind)
    }

    /// Returns the runs that may have escaped the checks of this recovery, newest first.
    ///
    /// A run of any age may have ended in the lost period, so this reads the row of every run.
    pub(crate) async fn unguarded_runs(
        &self,
        store: &dyn OperatorStore,
        recovery: &Recovery,
    ) -> Result<Vec<RunRow>, ClientError> {
        let (mut found, mut pages) = (Vec::new(), RunPages::new(RunFilter::default()));
        while let mut rows = pages.next(store).await?
            && !rows.is_empty()
        {
            rows.retain(|row| recovery.lost.may_have_continued(row.created, row.updated));
            for rows in rows.chunks(codec::LOAD_BATCH) {
                let runs = codec::load_many(store, self.client.encoding(), rows).await?;
                let escaped =
                    rows.iter().zip(runs).filter(|(_, run)| run.as_ref().is_none_or(|run| run.has_escaped(recovery)));
                found.extend(escaped.map(|(row, _)| row.clone()));
            }
        }
        Ok(found)
    }
}

/// Returns all schedules of a store.
pub(crate) async fn schedules(store: &dyn OperatorStore) -> Result<Vec<ScheduleRow>, ClientError> {
    let (mut all, mut from) = (Vec::new(), String::new());
    while let Some(table) = store.schedules()
        && let rows = table.schedules_from(&from, LONGEST_BATCH).await?
        && let Some(last) = rows.last()
    {
        from = format!("{} ", last.name);
        all.extend(rows);
    }
    Ok(all)
}
