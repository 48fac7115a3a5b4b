//! [`ScheduleStore`] for [`ShardedStore`]. It changes existing schedules but creates none, because a schedule belongs
//! on its tenant's shard.

use super::ShardedStore;
use saga_model::run::Timestamp;
use saga_store::{OperatorStore, ScheduleRow, ScheduleStore, ScheduleWrite, StoreError, StoreFuture};

fn schedules(store: &dyn OperatorStore) -> Result<&dyn ScheduleStore, StoreError> {
    store.schedules().ok_or_else(|| StoreError::NotAStore("it does not support schedules".to_owned()))
}

impl ShardedStore {
    /// Returns one list of schedules per shard.
    pub(super) async fn all_schedules(&self, from: String, limit: u32) -> Result<Vec<Vec<ScheduleRow>>, StoreError> {
        self.all(move |store| Box::pin(async move { schedules(store)?.schedules_from(&from, limit).await })).await
    }
}

impl ScheduleStore for ShardedStore {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let from = from.to_owned();
        Box::pin(async move {
            let mut rows = self.all_schedules(from, limit).await?.concat();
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
            let due = self
                .joined(move |store| Box::pin(async move { schedules(store)?.due_schedules(sagas, at, limit).await }));
            let mut rows = due.await?;
            rows.sort_by_key(|row| row.due.unwrap_or(Timestamp::LATEST));
            rows.truncate(limit as usize);
            Ok(rows)
        })
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        Box::pin(async move {
            let found = self.all_schedules(write.name.clone(), 1).await?;
            let has_schedule = |shard: &usize| found[*shard].iter().any(|row| row.name == write.name);
            let shards: Vec<usize> = self.indices().filter(has_schedule).collect();
            let message = match shards[..] {
                [shard] => {
                    let written =
                        self.on(shard, |store| Box::pin(async { schedules(store)?.write_schedule(write).await }));
                    return written.await;
                }
                [] if write.expected.is_some() => return Ok(false),
                [] => "a schedule belongs to one shard: declare it on `shards.of(tenant)`",
                _ => "several shards have a schedule with this name: change it on one of them (`saga --shard NAME`)",
            };
            Err(StoreError::NotAStore(message.to_owned()))
        })
    }
}
