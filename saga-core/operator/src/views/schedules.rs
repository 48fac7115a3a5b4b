//! Schedules and their status.

use crate::Operator;
use saga_engine::ClientError;
use saga_engine::client::schedules::ScheduleStatus;
use saga_engine::client::schedules::stored::existing;
use saga_store::limits::LONGEST_BATCH;

/// The maximum number of schedules that the warnings name.
const MAX_WARNINGS: usize = 100;

impl Operator {
    /// Lists up to `limit` schedules whose names sort after `after`. Pass `""` for the first page.
    pub async fn schedules(&self, after: &str, limit: u32) -> Result<Vec<ScheduleStatus>, ClientError> {
        let Some(table) = self.client.store.schedules() else { return Ok(Vec::new()) };
        let now = self.client.now().await?;
        let mut listed = Vec::new();
        // Names contain no character below a space, so appending a space gives the first possible name after `after`.
        for row in table.schedules_from(&format!("{after} "), limit).await? {
            listed.push(ScheduleStatus::of(&*self.client.store, row, now).await?);
        }
        Ok(listed)
    }

    /// Returns the schedule with this name.
    ///
    /// # Errors
    /// Returns [`ClientError::Schedule`] if there is none.
    pub async fn schedule(&self, name: &str) -> Result<ScheduleStatus, ClientError> {
        let store = &*self.client.store;
        ScheduleStatus::of(store, existing(store, name).await?, store.now().await?).await
    }

    /// Describes the schedules that should start runs but do not.
    pub(crate) async fn stuck_schedules(&self) -> Result<Vec<String>, ClientError> {
        let mut stuck = Vec::new();
        let mut after = String::new();
        loop {
            let page = self.schedules(&after, LONGEST_BATCH).await?;
            let is_last = page.len() < LONGEST_BATCH as usize;
            for status in page {
                after.clone_from(&status.name);
                let view = self.schedule_view(status).await?;
                let needs_attention = view.held_up.as_ref().is_some_and(|held_up| held_up.needs_attention);
                let problem = if needs_attention { Some(view.to_string()) } else { view.status.problem };
                if let Some(problem) = problem {
                    stuck.push(format!("schedule `{after}`: {problem}"));
                }
            }
            if is_last || stuck.len() >= MAX_WARNINGS {
                stuck.truncate(MAX_WARNINGS);
                return Ok(stuck);
            }
        }
    }
}
