//! A schedule as people and programs see it. Decides when it counts as overdue.

use super::stored::LoadedSchedule;
use crate::client::error::ClientError;
use saga_model::run::{RunId, Timestamp};
use saga_model::schedule::{Cron, Missed, Overlap, Pause, ScheduleAction, ScheduledTime};
use saga_store::{ScheduleRow, Store};
use serde::Serialize;
use std::time::Duration;

/// A schedule that has been due for so long has no worker.
pub const OVERDUE: Duration = Duration::from_secs(60);

/// The state of a schedule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ScheduleStatus {
    /// Its name.
    pub name: String,
    /// The saga that it starts.
    pub saga: String,
    /// The declared version of the saga: no run starts with an older one. None if the schedule cannot be read.
    pub version: Option<u32>,
    /// The tenant of its runs; empty if they have none.
    pub tenant: String,
    /// Its times; none if the schedule cannot be read.
    pub cron: Option<Cron>,
    /// What happens to missed times.
    pub missed: Missed,
    /// What happens to a time beside an open run.
    pub overlap: Overlap,
    /// Who paused it, if it is paused.
    pub paused: Option<Pause>,
    /// The next five times, also during a pause.
    pub next: Vec<ScheduledTime>,
    /// How many times have come and wait for their runs, counted up to [`ScheduleStatus::LONGEST_COUNT`].
    pub backlog: usize,
    /// The run that started last, if it has not ended.
    pub open_run: Option<RunId>,
    /// The times that were skipped last, and why.
    pub skipped: Option<String>,
    /// Why it starts no runs although it should.
    pub problem: Option<String>,
}

impl ScheduleStatus {
    /// A longer backlog is not counted to its end.
    pub const LONGEST_COUNT: usize = 10_000;

    #[doc(hidden)]
    pub async fn of(store: &dyn Store, row: ScheduleRow, now: Timestamp) -> Result<ScheduleStatus, ClientError> {
        let loaded = LoadedSchedule::of(store, &row, now).await;
        let ScheduleRow { name, saga, due, .. } = row;
        let LoadedSchedule { plan, open, .. } = match loaded {
            Err(ClientError::Schedule { why, .. }) => {
                return Ok(ScheduleStatus { name, saga, problem: Some(why), ..ScheduleStatus::default() });
            }
            loaded => loaded?,
        };
        let overdue = |due: Timestamp| {
            format!("no worker has looked at it since {due}: start one that has `{saga}` and the feature `schedules`")
        };
        let (next, backlog) = (plan.upcoming().take(5).collect(), plan.backlog().take(Self::LONGEST_COUNT).count());
        Ok(ScheduleStatus {
            problem: due.filter(|due| due.plus(OVERDUE) <= now).map(overdue).or(plan.problem),
            name,
            saga,
            version: Some(plan.declared.version),
            tenant: plan.declared.tenant,
            cron: Some(plan.declared.cron),
            missed: plan.declared.missed,
            overlap: plan.declared.overlap,
            paused: plan.paused,
            next,
            backlog,
            open_run: open,
            skipped: plan.skipped,
        })
    }

    /// The backfill of a period that a person has typed: see [`Cron::period`].
    ///
    /// # Errors
    /// What to type instead.
    pub fn backfill(&self, from: &str, to: &str) -> Result<ScheduleAction, String> {
        let (from, to) =
            self.cron.as_ref().ok_or_else(|| self.in_words())?.period(from, to).map_err(|error| error.to_string())?;
        Ok(ScheduleAction::Backfill { from, to })
    }

    /// Its state in a few words: `active`, `paused by anna: stocktaking; 2 times wait for their runs`.
    pub fn in_words(&self) -> String {
        let state = match (&self.problem, &self.paused) {
            (Some(problem), _) => format!("stuck: {problem}"),
            (None, Some(Pause { by, why, .. })) => format!("paused by {by}: {why}"),
            (None, None) if self.next.is_empty() => "past its last time".to_owned(),
            (None, None) => "active".to_owned(),
        };
        match self.backlog {
            0 => state,
            1 => format!("{state}; 1 time waits for its run"),
            Self::LONGEST_COUNT => format!("{state}; at least {} times wait for their runs", self.backlog),
            count => format!("{state}; {count} times wait for their runs"),
        }
    }
}
