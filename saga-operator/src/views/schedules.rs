//! Schedules and their status.

use crate::Operator;
use saga_engine::ClientError;
use saga_engine::client::schedules::ScheduleStatus;
use saga_engine::client::schedules::status::OVERDUE;
use saga_engine::client::schedules::stored::existing;

impl Operator {
    /// Lists up to `limit` schedules whose names sort after `after`. Pass `""` for the first page.
    pub async fn schedules(&self, after: &str, limit: u32) -> Result<Vec<ScheduleStatus>, ClientError> {
        let Some(table) = self.client.store.schedules() else { return Ok(Vec::new()) };
        let (now, mut listed) = (self.client.now().await?, Vec::new());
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

    /// Describes the schedules that should start runs but do not. Each is either overdue or about to be retried.
    pub(crate) async fn stuck_schedules(&self) -> Result<Vec<String>, ClientError> {
        let Some(table) = self.client.store.schedules() else { return Ok(Vec::new()) };
        let (now, mut stuck) = (self.client.now().await?, Vec::new());
        for row in table.due_schedules(None, now.plus(OVERDUE), 100).await? {
            let ScheduleStatus { name, problem, .. } = ScheduleStatus::of(&*self.client.store, row, now).await?;
            stuck.extend(problem.map(|problem| format!("schedule `{name}`: {problem}")));
        }
        Ok(stuck)
    }
}
