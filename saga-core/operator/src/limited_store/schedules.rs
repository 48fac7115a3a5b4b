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
        let own: Vec<StoredDefinition> = definitions.filter(|known| self.access.allows_owner(&known.owner)).collect();
        rows.retain(|row| {
            serde_json::from_str(&row.plan).is_ok_and(|Plan { declared, .. }| {
                let is_own =
                    |known: &StoredDefinition| known.saga == declared.saga && known.version == declared.version;
                self.access.allows_tenant(&declared.tenant)
                    && (self.access.owners().is_none() || own.iter().any(is_own))
            })
        });
        Ok(rows)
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
                while found.len() < limit as usize
                    && let Some(table) = self.whole.schedules()
                    && let rows = table.schedules_from(&from, LONGEST_BATCH).await?
                    && let Some(last) = rows.last()
                {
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
