//! The reported status of a schedule.

use super::stored::LoadedSchedule;
use crate::client::error::ClientError;
use saga_model::run::{RunId, Timestamp};
use saga_model::schedule::{Cron, Missed, Overlap, Pause, ScheduleAction, ScheduledTime};
use saga_store::{ScheduleRow, Store};
use serde::Serialize;
use std::time::Duration;

/// A schedule that has been due for this long is assumed to have no worker.
pub const OVERDUE: Duration = Duration::from_secs(60);

/// A schedule may be this far ahead of the clock, as after a small correction, or if the clock was read first.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(60);

/// The state of a schedule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ScheduleStatus {
    /// The unique name that the schedule was declared with.
    pub name: String,
    /// The saga that it starts.
    pub saga: String,
    /// The declared version of the saga. No run starts with an older one. `None` if the schedule cannot be read.
    pub version: Option<u32>,
    /// The tenant of its runs; empty if they have none.
    pub tenant: String,
    /// The cron expression. `None` if the schedule cannot be read.
    pub cron: Option<Cron>,
    /// The policy for missed occurrences.
    pub missed: Missed,
    /// The policy for an occurrence while the previous run is still open.
    pub overlap: Overlap,
    /// The current pause, if any.
    pub paused: Option<Pause>,
    /// The next five occurrences, even during a pause.
    pub next: Vec<ScheduledTime>,
    /// The number of due occurrences that have no run yet, capped at [`ScheduleStatus::LONGEST_COUNT`].
    pub backlog: usize,
    /// The most recent run, if it is still open.
    pub open_run: Option<RunId>,
    /// A description of the most recently skipped occurrences, with the reason.
    pub skipped: Option<String>,
    /// The problem that prevents the schedule from starting runs, if any.
    pub problem: Option<String>,
    /// The last future occurrence that was handled early, while the store's clock was ahead.
    #[doc(hidden)]
    #[serde(skip)]
    pub silent_until: Option<ScheduledTime>,
}

impl ScheduleStatus {
    /// The cap on [`ScheduleStatus::backlog`].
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
            format!("no worker has processed it since {due}: start one with `{saga}` and the feature `schedules`")
        };
        let next = plan.upcoming().take(5).collect();
        let backlog = plan.backlog().take(Self::LONGEST_COUNT).count();
        Ok(ScheduleStatus {
            silent_until: plan.last_handled_after(now.plus(CLOCK_TOLERANCE)),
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

    /// Parses a period into a backfill action. See [`Cron::period`].
    ///
    /// # Errors
    /// Returns a message that describes the expected input.
    pub fn backfill(&self, from: &str, to: &str) -> Result<ScheduleAction, String> {
        let cron = self.cron.as_ref().ok_or_else(|| self.in_words())?;
        let (from, to) = cron.period(from, to).map_err(|error| error.to_string())?;
        Ok(ScheduleAction::Backfill { from, to })
    }

    /// Returns a short description, such as `active` or `paused by anna: stock; 2 runs are overdue`.
    pub fn in_words(&self) -> String {
        let state = match (&self.problem, &self.paused) {
            (Some(problem), _) => format!("stuck: {problem}"),
            (None, Some(Pause { by, why, .. })) => format!("paused by {by}: {why}"),
            (None, None) if self.next.is_empty() => "past its last occurrence".to_owned(),
            (None, None) => "active".to_owned(),
        };
        match self.overdue_in_words() {
            Some(overdue) => format!("{state}; {overdue}"),
            None => state,
        }
    }

    /// Describes the backlog, if there is one.
    #[doc(hidden)]
    pub fn overdue_in_words(&self) -> Option<String> {
        match self.backlog {
            0 => None,
            1 => Some("1 run is overdue".to_owned()),
            Self::LONGEST_COUNT => Some(format!("at least {} runs are overdue", self.backlog)),
            count => Some(format!("{count} runs are overdue")),
        }
    }
}
