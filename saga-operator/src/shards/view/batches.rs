//! A batch over several shards. Each keeps the part with its own runs under the same ID, because it counts what was done from its own audit records.

use super::{ShardedStore, part};
use saga_model::run::RunId;
use saga_store::{BatchRow, Change, NewBatch, Page, StoreError};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use uuid::Uuid;

impl ShardedStore {
    pub(super) async fn split_batch(&self, batch: &NewBatch) -> Result<Vec<(usize, Change)>, StoreError> {
        let mut items = vec![Vec::new(); self.places().len()];
        for item in &batch.items {
            items[self.place_of(item.0).await?].push(*item);
        }
        let frozen = |items| Change::Freeze(NewBatch { batch: batch.batch, what: batch.what.clone(), items });
        let parts = items.into_iter().enumerate().filter(|(_, items)| !items.is_empty());
        Ok(parts.map(|(place, items)| (place, frozen(items))).collect())
    }

    pub(super) async fn batch_parts(&self, batch: Uuid) -> Result<Vec<(usize, BatchRow)>, StoreError> {
        let parts = self.all(move |store| store.batch(batch)).await?.into_iter().enumerate();
        Ok(parts.filter_map(|(place, part)| Some((place, part?))).collect())
    }

    /// The shard of a run. One that was purged still belongs to the shard that has it in the batch.
    pub(super) async fn place_in(&self, run: RunId, batch: Option<Uuid>) -> Result<usize, StoreError> {
        let Some(batch) = batch else { return self.place_of(run).await };
        if let Some((place, _)) = self.locate(run).await? {
            return Ok(place);
        }
        let has_it = |(_, part): &(usize, BatchRow)| part.frozen.items.iter().any(|(item, _)| *item == run);
        Ok(self.batch_parts(batch).await?.into_iter().find(has_it).map_or(0, |(place, _)| place))
    }

    /// Its time is that of its last part: so it stands in the list where that part does.
    pub(super) async fn whole_batch(&self, batch: Uuid) -> Result<Option<BatchRow>, StoreError> {
        Ok(self.batch_parts(batch).await?.into_iter().map(|(_, part)| part).reduce(|mut whole, part| {
            whole.frozen.items.extend(part.frozen.items);
            BatchRow {
                at: whole.at.max(part.at),
                done: whole.done + part.done,
                refused: whole.refused + part.refused,
                stopped: whole.stopped.or(part.stopped),
                ..whole
            }
        }))
    }

    pub(super) async fn whole_batches(&self, page: Page) -> Result<Vec<BatchRow>, StoreError> {
        let mut parts = self.beginnings(page, |store, page| store.batches(page)).await?;
        parts.sort_by_key(|part| Reverse((part.at, part.frozen.batch)));
        let mut met = BTreeSet::new();
        let batches: Vec<Uuid> =
            parts.iter().map(|part| part.frozen.batch).filter(|batch| met.insert(*batch)).collect();
        let mut rows = Vec::new();
        for batch in part(batches, page) {
            rows.extend(self.whole_batch(batch).await?);
        }
        Ok(rows)
    }
}
