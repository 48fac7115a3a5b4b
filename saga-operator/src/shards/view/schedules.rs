//! The schedules of all shards. Decides that the view changes those that exist and declares none: a schedule belongs to the shard of its tenant.

use super::ShardedStore;
use saga_model::run::Timestamp;
use saga_store::{OperatorStore, ScheduleRow, ScheduleStore, ScheduleWrite, StoreError, StoreFuture};

fn table(store: &dyn OperatorStore) -> Result<&dyn ScheduleStore, StoreError> {
    store.schedules().ok_or_else(|| StoreError::NotAStore("it keeps no schedules".to_owned()))
}

impl ShardedStore {
    /// Those of each shard.
    pub(super) async fn schedules_of_all(&self, from: String, limit: u32) -> Result<Vec<Vec<ScheduleRow>>, StoreError> {
        self.all(move |store| Box::pin(async move { table(store)?.schedules_from(&from, limit).await })).await
    }
}

impl ScheduleStore for ShardedStore {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let from = from.to_owned();
        Box::pin(async move {
            let mut rows = self.schedules_of_all(from, limit).await?.concat();
            rows.sort_by(|one, other| one.name.cmp(&other.name));
            rows.truncate(limit as usize);
            Ok(rows)
        })
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        Box::pin(async move {
            let due =
                self.joined(move |store| Box::pin(async move { table(store)?.due_schedules(sagas, at, limit).await }));
            let mut rows = due.await?;
            rows.sort_by_key(|row| row.due.unwrap_or(Timestamp::LATEST));
            rows.truncate(limit as usize);
            Ok(rows)
        })
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        Box::pin(async move {
            let found = self.schedules_of_all(write.name.clone(), 1).await?;
            let has_it = |place: &usize| found[*place].iter().any(|row| row.name == write.name);
            let words = match self.places().filter(has_it).collect::<Vec<usize>>()[..] {
                [place] => {
                    return self.on(place, |store| Box::pin(async { table(store)?.write_schedule(write).await })).await;
                }
                [] if write.expected.is_some() => return Ok(false),
                [] => "a schedule belongs to one shard: declare it on `shards.of(tenant)`",
                _ => "several shards have a schedule of this name: change it on one of them (`saga --shard NAME`)",
            };
            Err(StoreError::NotAStore(words.to_owned()))
        })
    }
}
