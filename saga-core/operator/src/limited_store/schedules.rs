//! [`ScheduleStore`] for [`LimitedStore`]. A schedule is visible if the runs that it starts are.

use super::{LimitedStore, READ_ONLY};
use saga_model::definition::StoredDefinition;
use saga_model::schedule::plan::Plan;
use saga_store::limits::LONGEST_BATCH;
use saga_store::wrappers::signatures::*;

impl LimitedStore {
    async fn retain_schedules(&self, mut rows: Vec<ScheduleRow>) -> Result<Vec<ScheduleRow>, StoreError> {
        let described = if self.access.owners().is_some() { self.whole.machines().await? } else { Vec::new() };
        let definitions =
            described.iter().filter_map(|row| serde_json::from_str::<StoredDefinition>(&row.machine).ok());
        let allowed: Vec<StoredDefinition> =
            definitions.filter(|known| self.access.allows_owner(&known.owner)).collect();
        rows.retain(|row| self.allows_schedule(row, &allowed));
        Ok(rows)
    }

    /// `allowed` has the definitions whose owner is allowed. A schedule with an unreadable plan is hidden.
    fn allows_schedule(&self, row: &ScheduleRow, allowed: &[StoredDefinition]) -> bool {
        let Ok(Plan { declared, .. }) = serde_json::from_str::<Plan>(&row.plan) else { return false };
        if !self.access.allows_tenant(&declared.tenant) {
            return false;
        }
        let is_scheduled = |known: &StoredDefinition| known.saga == declared.saga && known.version == declared.version;
        self.access.owners().is_none() || allowed.iter().any(is_scheduled)
    }
}

wrap_store!(
    #[policies(
        refuse(READ_ONLY): write_schedule;
    )]
    impl ScheduleStore for LimitedStore {
        fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
            let mut from = from.to_owned();
            Box::pin(async move {
                let mut found = Vec::new();
                while found.len() < limit as usize {
                    let Some(table) = self.whole.schedules() else { break };
                    let rows = table.schedules_from(&from, LONGEST_BATCH).await?;
                    let Some(last) = rows.last() else { break };
                    // Names contain no character below a space, so this is the first possible name after the last one.
                    from = format!("{} ", last.name);
                    found.extend(self.retain_schedules(rows).await?);
                }
                found.truncate(limit as usize);
                Ok(found)
            })
        }

        fn due_schedules(
            &self,
            sagas: Option<Vec<String>>,
            at: Timestamp,
            limit: u32,
        ) -> StoreFuture<'_, Vec<ScheduleRow>> {
            Box::pin(async move {
                let Some(table) = self.whole.schedules() else { return Ok(Vec::new()) };
                let mut rows = self.retain_schedules(table.due_schedules(sagas, at, LONGEST_BATCH).await?).await?;
                rows.truncate(limit as usize);
                Ok(rows)
            })
        }
    }
);
