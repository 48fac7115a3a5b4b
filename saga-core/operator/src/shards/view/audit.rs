//! The audit logs of all shards as one list.
//!
//! An oldest-first listing goes shard by shard, so that an export keeps each hash chain intact. A newest-first listing
//! is meant for people, so it merges the shards by time.

use super::ShardedStore;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use saga_store::audit::{AuditEntry, AuditFilter};
use std::cmp::Reverse;

type Entries = Result<Vec<AuditEntry>, StoreError>;

/// Splits a combined record number (see [`ShardedStore::AUDIT_NUMBERS`]) into a shard and a number on that shard.
fn split_number(number: u64) -> (usize, u64) {
    let shard = usize::try_from(number / ShardedStore::AUDIT_NUMBERS).unwrap_or(usize::MAX);
    (shard, number % ShardedStore::AUDIT_NUMBERS)
}

fn sort_key(entry: &AuditEntry) -> (Timestamp, u64) {
    (entry.recorded.at, entry.recorded.number)
}

impl ShardedStore {
    /// Reads one shard's records. `after` is a number on that shard, but the results have combined numbers.
    async fn audit_of(&self, shard: usize, filter: AuditFilter, after: u64, limit: u32) -> Entries {
        let mut entries = self.read(shard, |store| store.audit(filter, after, limit)).await?;
        for entry in &mut entries {
            entry.recorded.number += shard as u64 * ShardedStore::AUDIT_NUMBERS;
        }
        Ok(entries)
    }

    pub(super) async fn audit_page(&self, filter: AuditFilter, after: u64, limit: u32) -> Entries {
        let (cursor_shard, cursor_number) = split_number(after);
        // For the records of one run, read only its shard, unless the cursor is on another one.
        if let Some(run) = filter.run
            && let Some((shard, _)) = self.locate(run).await?
            && (after == 0 || cursor_shard == shard)
        {
            return self.audit_of(shard, filter, cursor_number, limit).await;
        }
        if filter.newest_first {
            self.audit_before(filter, after, limit).await
        } else {
            self.audit_after(filter, after, limit).await
        }
    }

    /// Lists oldest first. The cursor applies only to its own shard, and later shards are read from their start.
    async fn audit_after(&self, filter: AuditFilter, after: u64, limit: u32) -> Entries {
        let (cursor_shard, cursor_number) = split_number(after);
        let mut entries = Vec::new();
        for shard in cursor_shard..self.indices().end {
            let after = if shard == cursor_shard { cursor_number } else { 0 };
            entries.extend(self.audit_of(shard, filter.clone(), after, limit).await?);
            if entries.len() >= limit as usize {
                break;
            }
        }
        entries.truncate(limit as usize);
        Ok(entries)
    }

    /// Lists newest first. The cursor names a record of one shard, so that record's time locates the cursor on the
    /// other shards. A cursor of 0 starts at the newest record.
    async fn audit_before(&self, filter: AuditFilter, before: u64, limit: u32) -> Entries {
        let (cursor_shard, number) = split_number(before);
        let has_cursor = number > 0 && self.indices().contains(&cursor_shard);
        let last = if has_cursor { self.sort_key_of(cursor_shard, number).await? } else { None };
        let mut entries = Vec::new();
        for shard in self.indices() {
            let before = match last {
                Some(_) if shard == cursor_shard => number,
                Some(last) => self.first_number_from(shard, last).await?,
                None => 0,
            };
            entries.extend(self.audit_of(shard, filter.clone(), before, limit).await?);
        }
        entries.sort_by_key(|entry| Reverse(sort_key(entry)));
        entries.truncate(limit as usize);
        Ok(entries)
    }

    async fn sort_key_of(&self, shard: usize, number: u64) -> Result<Option<(Timestamp, u64)>, StoreError> {
        Ok(self.audit_of(shard, AuditFilter::default(), number - 1, 1).await?.first().map(sort_key))
    }

    /// Returns the number of the shard's first record at or after `position`. A binary search works because the numbers
    /// have no gaps.
    async fn first_number_from(&self, shard: usize, position: (Timestamp, u64)) -> Result<u64, StoreError> {
        let newest_first = AuditFilter { newest_first: true, ..AuditFilter::default() };
        let newest = self.read(shard, |store| store.audit(newest_first, 0, 1)).await?;
        let mut low = 1;
        let mut high = newest.first().map_or(0, |entry| entry.recorded.number) + 1;
        while low < high {
            let middle = low.midpoint(high);
            if self.sort_key_of(shard, middle).await?.is_some_and(|at| at < position) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        Ok(low)
    }
}
