//! The audit records of all shards. Decides their order: oldest first goes shard after shard, so that an export has each chain of hashes whole; newest
//! first goes by time, for people.

use super::ShardedStore;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use saga_store::audit::{AuditEntry, AuditFilter};
use std::cmp::Reverse;

type Entries = Result<Vec<AuditEntry>, StoreError>;

/// The shard of a record, and its number there.
fn taken_apart(number: u64) -> (usize, u64) {
    let place = usize::try_from(number / ShardedStore::AUDIT_NUMBERS).unwrap_or(usize::MAX);
    (place, number % ShardedStore::AUDIT_NUMBERS)
}

fn moment(entry: &AuditEntry) -> (Timestamp, u64) {
    (entry.recorded.at, entry.recorded.number)
}

impl ShardedStore {
    /// `after` is a number of this shard. The answer has those of the view.
    async fn audit_of(&self, place: usize, filter: AuditFilter, after: u64, limit: u32) -> Entries {
        let mut entries = self.read(place, |store| store.audit(filter, after, limit)).await?;
        entries.iter_mut().for_each(|entry| entry.recorded.number += place as u64 * ShardedStore::AUDIT_NUMBERS);
        Ok(entries)
    }

    pub(super) async fn audit_page(&self, filter: AuditFilter, after: u64, limit: u32) -> Entries {
        if let Some(run) = filter.run
            && let Some((place, _)) = self.locate(run).await?
            && (after == 0 || taken_apart(after).0 == place)
        {
            return self.audit_of(place, filter, taken_apart(after).1, limit).await;
        }
        match filter.newest_first {
            true => self.audit_before(filter, after, limit).await,
            false => self.audit_after(filter, after, limit).await,
        }
    }

    async fn audit_after(&self, filter: AuditFilter, after: u64, limit: u32) -> Entries {
        let ((first, mut after), mut entries) = (taken_apart(after), Vec::new());
        for place in first..self.places().end {
            entries.extend(self.audit_of(place, filter.clone(), std::mem::take(&mut after), limit).await?);
            if entries.len() >= limit as usize {
                break;
            }
        }
        entries.truncate(limit as usize);
        Ok(entries)
    }

    async fn audit_before(&self, filter: AuditFilter, before: u64, limit: u32) -> Entries {
        let (own, number) = taken_apart(before);
        let last = if number > 0 && self.places().contains(&own) { self.moment_of(own, number).await? } else { None };
        let mut entries = Vec::new();
        for place in self.places() {
            let before = match last {
                Some(_) if place == own => number,
                Some(last) => self.first_later(place, last).await?,
                None => 0,
            };
            entries.extend(self.audit_of(place, filter.clone(), before, limit).await?);
        }
        entries.sort_by_key(|entry| Reverse(moment(entry)));
        entries.truncate(limit as usize);
        Ok(entries)
    }

    async fn moment_of(&self, place: usize, number: u64) -> Result<Option<(Timestamp, u64)>, StoreError> {
        Ok(self.audit_of(place, AuditFilter::default(), number - 1, 1).await?.first().map(moment))
    }

    /// The number of the shard's first record after this moment, by halving: its numbers have no gaps.
    async fn first_later(&self, place: usize, than: (Timestamp, u64)) -> Result<u64, StoreError> {
        let newest_first = AuditFilter { newest_first: true, ..AuditFilter::default() };
        let newest = self.read(place, |store| store.audit(newest_first, 0, 1)).await?;
        let (mut low, mut high) = (1, newest.first().map_or(0, |entry| entry.recorded.number) + 1);
        while low < high {
            let middle = low.midpoint(high);
            if self.moment_of(place, middle).await?.is_some_and(|at| at < than) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        Ok(low)
    }
}
