//! Batches that span shards.
//!
//! Each shard stores its share of the runs under the batch's ID, because it counts progress from its own audit log.

use super::{ShardedStore, paginate};
use saga_model::run::RunId;
use saga_store::{BatchRow, Change, NewBatch, Page, StoreError};
use std::collections::BTreeSet;
use uuid::Uuid;

impl ShardedStore {
    pub(super) async fn split_batch(&self, batch: &NewBatch) -> Result<Vec<(usize, Change)>, StoreError> {
        // If a shard already has a batch with this ID, send the whole batch there to be refused. Ignore a failed
        // lookup, so that the outage of one shard does not block new batches.
        let id = batch.batch;
        if let Ok(Some((shard, _))) = self.any(move |store| store.batch(id)).await {
            return Ok(vec![(shard, Change::Freeze(batch.clone()))]);
        }
        let mut items = vec![Vec::new(); self.indices().len()];
        for item in &batch.items {
            items[self.shard_of(item.0).await?].push(*item);
        }
        let create = |items| Change::Freeze(NewBatch { batch: id, what: batch.what.clone(), items });
        let parts = items.into_iter().enumerate().filter(|(_, items)| !items.is_empty());
        Ok(parts.map(|(shard, items)| (shard, create(items))).collect())
    }

    pub(super) async fn batch_parts(&self, batch: Uuid) -> Result<Vec<(usize, BatchRow)>, StoreError> {
        let parts = self.all(move |store| store.batch(batch)).await?.into_iter().enumerate();
        Ok(parts.filter_map(|(shard, part)| Some((shard, part?))).collect())
    }

    /// Returns the shard of a run. A purged run belongs to the shard whose part of `batch` lists it.
    pub(super) async fn shard_in_batch(&self, run: RunId, batch: Option<Uuid>) -> Result<usize, StoreError> {
        let Some(batch) = batch else { return self.shard_of(run).await };
        if let Some((shard, _)) = self.locate(run).await? {
            return Ok(shard);
        }
        let lists_run = |(_, part): &(usize, BatchRow)| part.frozen.items.iter().any(|(item, _)| *item == run);
        Ok(self.batch_parts(batch).await?.into_iter().find(lists_run).map_or(0, |(shard, _)| shard))
    }

    /// Merges the parts of a batch. The result has the time of the latest part, which determines its position in lists.
    pub(super) async fn merged_batch(&self, batch: Uuid) -> Result<Option<BatchRow>, StoreError> {
        Ok(self.batch_parts(batch).await?.into_iter().map(|(_, part)| part).reduce(|mut merged, part| {
            merged.frozen.items.extend(part.frozen.items);
            BatchRow {
                at: merged.at.max(part.at),
                done: merged.done + part.done,
                refused: merged.refused + part.refused,
                stopped: merged.stopped.or(part.stopped),
                ..merged
            }
        }))
    }

    pub(super) async fn merged_batches(&self, page: Page) -> Result<Vec<BatchRow>, StoreError> {
        let mut parts = self.rows_through(page, |store, page| store.batches(page)).await?;
        parts.sort_by_key(BatchRow::sort_key);
        let mut seen = BTreeSet::new();
        let batches: Vec<Uuid> =
            parts.iter().map(|part| part.frozen.batch).filter(|batch| seen.insert(*batch)).collect();
        let mut rows = Vec::new();
        for batch in paginate(batches, page) {
            rows.extend(self.merged_batch(batch).await?);
        }
        Ok(rows)
    }
}
