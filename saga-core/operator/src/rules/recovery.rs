//! Finds the work that has to catch up before a recovery is finished.
//!
//! After the finish, a signal counts as new, and a missing claim as never taken. Restored runs are sources of both.

use crate::client::if_readable;
use crate::{OperatorClient, open_states};
use saga_engine::ClientError;
use saga_model::decide::State;
use saga_model::recovery::Recovery;
use saga_store::{ListedState, RunFilter, RunPages, RunRow};

const MAX_EXAMPLES: usize = 5;

impl OperatorClient {
    /// Describes a few of the schedules and runs that may still repeat work of the lost period by themselves.
    pub(crate) async fn work_behind(&self, recovery: &Recovery) -> Result<Vec<String>, ClientError> {
        let mut behind = Vec::new();
        if let Some(table) = self.store.schedules() {
            let due = table.due_schedules(None, recovery.lost.until, 1).await?;
            behind.extend(due.iter().map(|row| format!("the schedule `{}`", row.name)));
        }
        let mut pages = RunPages::new(RunFilter { states: open_states(), ..RunFilter::default() });
        while let rows = pages.next(&*self.store).await?
            && !rows.is_empty()
        {
            let now = self.now().await?;
            for row in rows {
                let is_due = row.worker.is_some() || row.due.is_some_and(|due| due <= now);
                if self.is_behind(&row, is_due, recovery).await? {
                    behind.push(format!("run {} ({})", row.run, ListedState::of(&row).name()));
                }
                if behind.len() == MAX_EXAMPLES {
                    return Ok(behind);
                }
            }
        }
        Ok(behind)
    }

    async fn is_behind(&self, row: &RunRow, is_due: bool, recovery: &Recovery) -> Result<bool, ClientError> {
        let (until, is_idle) = (recovery.lost.until, !is_due && ListedState::of(row) == State::Waiting.into());
        // Most open runs still wait as they did in the backup, and their journals need not be read.
        if is_idle && row.updated < until {
            return Ok(false);
        }
        let Some(run) = if_readable(self.client.inspect(row.run).await)? else { return Ok(row.created <= until) };
        Ok(run.is_affected_by(recovery) && !(is_idle && run.waits_beyond(until)))
    }
}
