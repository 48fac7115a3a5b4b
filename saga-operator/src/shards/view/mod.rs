//! All shards as one store. Decides which shard a request goes to, and that an answer about all of them is whole or an error.

mod audit;
mod batches;
mod operators;
mod outages;
mod runs;
mod schedules;
#[cfg(test)]
mod tests;
mod warnings;

use super::Shards;
use saga_model::run::RunId;
use saga_store::limits::LONGEST_BATCH;
use saga_store::{OperatorStore, Page, RunRow, StoreError, StoreFuture};
use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::task::JoinSet;

/// The shards of so many runs are remembered: those of the largest batch, and as many again.
const MOST_KNOWN: usize = 200_000;

/// The stores of all shards as one, for an [`OperatorClient`](crate::OperatorClient) or a [`Client`](saga_engine::Client). It runs no workers: start an
/// engine on each store.
///
/// Lists and counts ask every shard, and fail with the name of one that does not answer. The runs of the other shards can still be read and acted on.
#[derive(Clone)]
pub struct ShardedStore {
    shards: Shards<Arc<dyn OperatorStore>>,
    /// A run never moves.
    known: Arc<Mutex<HashMap<RunId, usize>>>,
    /// For each shard, whether it has stopped answering.
    away: Arc<[AtomicBool]>,
}

impl fmt::Debug for ShardedStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ShardedStore").field(&self.shards.table).finish()
    }
}

impl ShardedStore {
    /// Each shard keeps audit records of its own, with their own chain of hashes. Here, those of the second shard have this added to their numbers, those
    /// of the third twice this, and so on.
    pub const AUDIT_NUMBERS: u64 = 1_000_000_000;

    /// Shows these stores as one. [`Shards::view`] does the same for stores of one type.
    pub fn new(shards: Shards<Arc<dyn OperatorStore>>) -> ShardedStore {
        let away = shards.parts.iter().map(|_| AtomicBool::new(false)).collect();
        ShardedStore { shards, known: Arc::default(), away }
    }

    fn name(&self, place: usize) -> &str {
        self.shards.table.name(place)
    }

    fn places(&self) -> std::ops::Range<usize> {
        0..self.shards.parts.len()
    }

    fn named(&self, place: usize, error: StoreError) -> StoreError {
        let words = match error {
            StoreError::Unavailable(words) => words,
            error => error.to_string(),
        };
        StoreError::Unavailable(format!("shard `{}`: {words}", self.name(place)))
    }

    /// Asks one shard.
    async fn on<'a, T>(
        &'a self,
        place: usize,
        ask: impl FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T>,
    ) -> Result<T, StoreError> {
        ask(&*self.shards.parts[place]).await.map_err(|error| self.named(place, error))
    }

    fn ask_all<T: Send + 'static>(&self, ask: impl Ask<T>) -> JoinSet<(usize, Result<T, StoreError>)> {
        let asked = |place: usize| {
            let (view, ask) = (self.clone(), ask.clone());
            async move { (place, view.read(place, ask).await) }
        };
        self.places().map(asked).collect()
    }

    /// The answer or the error of each shard, in their order.
    async fn each<T: Send + 'static>(&self, ask: impl Ask<T>) -> Vec<Result<T, StoreError>> {
        let mut answers = self.ask_all(ask).join_all().await;
        answers.sort_by_key(|(place, _)| *place);
        answers.into_iter().map(|(_, answer)| answer).collect()
    }

    /// The answers of all shards, in their order.
    async fn all<T: Send + 'static>(&self, ask: impl Ask<T>) -> Result<Vec<T>, StoreError> {
        self.each(ask).await.into_iter().collect()
    }

    /// The answers of the shards that answer, if any does. For what the page of one run asks beside that run.
    async fn available<T: Send + 'static>(&self, ask: impl Ask<T>) -> Result<Vec<T>, StoreError> {
        let mut answers = self.each(ask).await;
        if answers.iter().any(Result::is_ok) {
            answers.retain(Result::is_ok);
        }
        answers.into_iter().collect()
    }

    /// The rows of all shards, one shard after the other.
    async fn joined<T: Send + 'static>(&self, ask: impl Ask<Vec<T>>) -> Result<Vec<T>, StoreError> {
        Ok(self.all(ask).await?.into_iter().flatten().collect())
    }

    /// The first shard that finds something. One that fails matters only if no other finds it.
    async fn any<T: Send + 'static>(&self, ask: impl Ask<Option<T>>) -> Result<Option<(usize, T)>, StoreError> {
        let (mut asked, mut failure) = (self.ask_all(ask), None);
        while let Some(answer) = asked.join_next().await {
            match answer {
                Ok((place, Ok(Some(found)))) => return Ok(Some((place, found))),
                Ok((_, Ok(None))) => {}
                Ok((_, Err(error))) => failure = Some(error),
                Err(error) => failure = Some(StoreError::Unavailable(error.to_string())),
            }
        }
        failure.map_or(Ok(None), Err)
    }

    /// One page of a list that each shard has in the order of `key`.
    async fn merged<T: Send + 'static, K: Ord>(
        &self,
        page: Page,
        read: impl for<'a> Fn(&'a dyn OperatorStore, Page) -> StoreFuture<'a, Vec<T>> + Clone + Send + Sync + 'static,
        key: impl Fn(&T) -> K,
    ) -> Result<Vec<T>, StoreError> {
        let mut rows = self.beginnings(page, read).await?;
        rows.sort_by_key(key);
        Ok(part(rows, page))
    }

    /// Of each shard, the rows up to the end of this page.
    async fn beginnings<T: Send + 'static>(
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
                    // A short page is not the last one: a store leaves out rows that it cannot read.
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

    fn known(&self) -> MutexGuard<'_, HashMap<RunId, usize>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The run with its shard.
    async fn locate(&self, run: RunId) -> Result<Option<(usize, RunRow)>, StoreError> {
        let known = self.known().get(&run).copied();
        if let Some(place) = known {
            return Ok(self.read(place, |store| store.run(run)).await?.map(|row| (place, row)));
        }
        let found = self.any(move |store| store.run(run)).await?;
        let mut known = self.known();
        if known.len() >= MOST_KNOWN {
            known.clear();
        }
        known.extend(found.as_ref().map(|(place, _)| (run, *place)));
        Ok(found)
    }

    /// The shard of a run. Of one that there is not, the first: it answers as for any such run.
    async fn place_of(&self, run: RunId) -> Result<usize, StoreError> {
        let known = self.known().get(&run).copied();
        match known {
            Some(place) => Ok(place),
            None => Ok(self.locate(run).await?.map_or(0, |(place, _)| place)),
        }
    }
}

/// A request that can go to every shard.
trait Ask<T>: for<'a> FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Clone + Send + 'static {}

impl<T, F: for<'a> FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Clone + Send + 'static> Ask<T> for F {}

fn part<T>(rows: Vec<T>, page: Page) -> Vec<T> {
    let skip = usize::try_from(page.skip).unwrap_or(usize::MAX);
    rows.into_iter().skip(skip).take(page.limit.min(LONGEST_BATCH) as usize).collect()
}
