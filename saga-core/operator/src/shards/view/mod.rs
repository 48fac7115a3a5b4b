//! All shards as one store: request routing, and merging of results.

mod audit;
mod batches;
mod fan_out;
mod operators;
mod outages;
mod runs;
mod schedules;
#[cfg(test)]
mod tests;
mod warnings;

use self::fan_out::FanOut;
use super::Shards;
use saga_model::run::RunId;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{OperatorStore, Page, RunRow, StoreError, StoreFuture};
use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The number of runs whose shard is cached: twice the size of the largest batch.
const CACHE_CAPACITY: usize = 200_000;

/// The stores of all shards as one, for an [`OperatorClient`](crate::OperatorClient) or a
/// [`Client`](saga_engine::Client). It cannot run workers: start an engine on each shard's store instead.
///
/// Lists and counts query every shard. If a shard is down, they return an error that names it, not a partial result.
/// Runs on the other shards can still be read and acted on.
#[derive(Clone)]
pub struct ShardedStore {
    shards: Shards<Arc<dyn OperatorStore>>,
    /// The shard of each run that was looked up. It never goes stale, because runs do not move.
    cache: Arc<Mutex<HashMap<RunId, usize>>>,
    /// For each shard, whether it has stopped responding.
    is_down: Arc<[AtomicBool]>,
}

impl fmt::Debug for ShardedStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ShardedStore").field(&self.shards.table).finish()
    }
}

impl ShardedStore {
    /// The offset between the audit numbers of consecutive shards. Each shard has its own audit log and hash chain.
    /// This store adds the offset to the second shard's numbers, twice the offset to the third's, and so on.
    pub const AUDIT_NUMBERS: u64 = 1_000_000_000;

    /// Combines these stores into one. [`Shards::view`] does the same for stores of one type.
    pub fn new(shards: Shards<Arc<dyn OperatorStore>>) -> ShardedStore {
        let is_down = shards.values.iter().map(|_| AtomicBool::new(false)).collect();
        ShardedStore { shards, cache: Arc::default(), is_down }
    }

    fn name(&self, shard: usize) -> &str {
        self.shards.table.name(shard)
    }

    fn indices(&self) -> std::ops::Range<usize> {
        0..self.shards.values.len()
    }

    fn shard_error(&self, shard: usize, error: StoreError) -> StoreError {
        StoreError::Unavailable(format!("shard `{}`: {}", self.name(shard), error.into_message()))
    }

    /// Sends a request to one shard.
    async fn on<'a, T>(
        &'a self,
        shard: usize,
        request: impl FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T>,
    ) -> Result<T, StoreError> {
        request(&*self.shards.values[shard]).await.map_err(|error| self.shard_error(shard, error))
    }

    fn send_to_all<T: Send + 'static>(&self, request: impl Request<T>) -> FanOut<T> {
        let mut requests: Vec<StoreFuture<'static, T>> = Vec::new();
        for shard in self.indices() {
            let view = self.clone();
            let request = request.clone();
            requests.push(Box::pin(async move { view.read(shard, request).await }));
        }
        FanOut::spawn(requests)
    }

    /// Returns the result of each shard, in table order.
    async fn each<T: Send + 'static>(&self, request: impl Request<T>) -> Vec<Result<T, StoreError>> {
        self.send_to_all(request).join_all().await
    }

    /// Returns the responses of all shards in table order, or the first error.
    async fn all<T: Send + 'static>(&self, request: impl Request<T>) -> Result<Vec<T>, StoreError> {
        self.each(request).await.into_iter().collect()
    }

    /// Returns the responses of the shards that succeed, and fails only if all shards fail. This keeps the page of a
    /// single run working while another shard is down.
    async fn available<T: Send + 'static>(&self, request: impl Request<T>) -> Result<Vec<T>, StoreError> {
        let mut results = self.each(request).await;
        if results.iter().any(Result::is_ok) {
            results.retain(Result::is_ok);
        }
        results.into_iter().collect()
    }

    /// Concatenates the rows of all shards, in table order.
    async fn joined<T: Send + 'static>(&self, request: impl Request<Vec<T>>) -> Result<Vec<T>, StoreError> {
        Ok(self.all(request).await?.into_iter().flatten().collect())
    }

    /// Returns the first `Some` to arrive, with its shard. An error is returned only if no shard finds anything.
    async fn any<T: Send + 'static>(&self, request: impl Request<Option<T>>) -> Result<Option<(usize, T)>, StoreError> {
        let mut pending = self.send_to_all(request);
        let mut failure = None;
        while let Some(result) = pending.next().await {
            match result {
                Ok((shard, Some(found))) => return Ok(Some((shard, found))),
                Ok((_, None)) => {}
                Err(error) => failure = Some(error),
            }
        }
        failure.map_or(Ok(None), Err)
    }

    /// Returns one page of the merged list. Each shard must sort its rows by `key`.
    async fn merged<T: Send + 'static, K: Ord>(
        &self,
        page: Page,
        read: impl for<'a> Fn(&'a dyn OperatorStore, Page) -> StoreFuture<'a, Vec<T>> + Clone + Send + Sync + 'static,
        key: impl Fn(&T) -> K,
    ) -> Result<Vec<T>, StoreError> {
        let mut rows = self.rows_through(page, read).await?;
        rows.sort_by_key(key);
        Ok(paginate(rows, page))
    }

    /// Reads each shard's list from its start to the end of `page`.
    async fn rows_through<T: Send + 'static>(
        &self,
        page: Page,
        read: impl for<'a> Fn(&'a dyn OperatorStore, Page) -> StoreFuture<'a, Vec<T>> + Clone + Send + Sync + 'static,
    ) -> Result<Vec<T>, StoreError> {
        let end = page.skip.saturating_add(u64::from(page.limit.min(LONGEST_BATCH)));
        self.joined(move |store| {
            Box::pin(async move {
                let mut rows = Vec::new();
                for skip in (0..end).step_by(LONGEST_BATCH as usize) {
                    let limit = u32::try_from(end - skip).unwrap_or(LONGEST_BATCH).min(LONGEST_BATCH);
                    // A short page is not necessarily the last page, because a store omits rows that it cannot read.
                    let more = read(store, Page { skip, limit }).await?;
                    if more.is_empty() {
                        break;
                    }
                    rows.extend(more);
                }
                Ok(rows)
            })
        })
        .await
    }

    fn cache(&self) -> MutexGuard<'_, HashMap<RunId, usize>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn locate(&self, run: RunId) -> Result<Option<(usize, RunRow)>, StoreError> {
        let cached = self.cache().get(&run).copied();
        if let Some(shard) = cached {
            return Ok(self.read(shard, |store| store.run(run)).await?.map(|row| (shard, row)));
        }
        let found = self.any(move |store| store.run(run)).await?;
        let mut cache = self.cache();
        if cache.len() >= CACHE_CAPACITY {
            cache.clear();
        }
        cache.extend(found.as_ref().map(|(shard, _)| (run, *shard)));
        Ok(found)
    }

    /// Returns the shard of a run. For an unknown run, returns the first shard, which then reports the run as missing.
    async fn shard_of(&self, run: RunId) -> Result<usize, StoreError> {
        let cached = self.cache().get(&run).copied();
        match cached {
            Some(shard) => Ok(shard),
            None => Ok(self.locate(run).await?.map_or(0, |(shard, _)| shard)),
        }
    }
}

/// A request that can be cloned for every shard.
trait Request<T>: for<'a> FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Clone + Send + 'static {}

impl<T, F: for<'a> FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Clone + Send + 'static> Request<T> for F {}

fn paginate<T>(rows: Vec<T>, page: Page) -> Vec<T> {
    let skip = usize::try_from(page.skip).unwrap_or(usize::MAX);
    rows.into_iter().skip(skip).take(page.limit.min(LONGEST_BATCH) as usize).collect()
}
