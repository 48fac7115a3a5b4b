//! Several stores side by side, for more throughput than one gives. Each tenant has all its runs on one of them, its *shard*.
//!
//! A child has the tenant of its parent, so a family of runs stays on one shard, and no commit spans two. A [`ShardTable`] says which tenant is where.
//! [`Shards`] holds a store, a client or an engine for each shard, so that a shard that fails holds up no other. [`ShardedStore`] shows all of them to
//! operators as one store.

mod table;
mod view;

pub use table::{BadShardTable, ShardTable};
pub use view::ShardedStore;

use saga_engine::authoring::{RunsOn, SagaType, Start};
use saga_engine::{Client, ClientError, Engine, EngineStart, Handle, StartRun};
use saga_store::OperatorStore;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// One store, client or engine for each shard of a table.
#[derive(Debug, Clone)]
pub struct Shards<T> {
    table: Arc<ShardTable>,
    parts: Arc<[T]>,
}

/// Something failed for one shard.
#[derive(Debug, thiserror::Error)]
#[error("shard `{shard}`: {error}")]
#[non_exhaustive]
pub struct ShardError<E> {
    /// The name of the shard.
    pub shard: String,
    /// What failed.
    pub error: E,
}

impl ShardTable {
    /// Opens the store of each shard. `open` gets its address.
    ///
    /// # Errors
    /// The first error of `open`.
    pub async fn open<T, E>(self, open: impl AsyncFn(&str) -> Result<T, E>) -> Result<Shards<T>, ShardError<E>> {
        let parts = self.addresses().map(|(_, address)| address.to_owned()).collect();
        let addresses: Shards<String> = Shards { table: Arc::new(self), parts };
        addresses.try_map(async |address| open(address).await).await
    }
}

impl<T> Shards<T> {
    /// That of the shard which has this tenant.
    pub fn of(&self, tenant: &str) -> &T {
        &self.parts[self.table.place_of(tenant)]
    }

    /// All of them, with the names of their shards.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.table.addresses().map(|(name, _)| name).zip(self.parts.iter())
    }

    /// Makes something else of each, such as a client of each store.
    pub fn map<U>(&self, make: impl FnMut(&T) -> U) -> Shards<U> {
        Shards { table: Arc::clone(&self.table), parts: self.parts.iter().map(make).collect() }
    }

    /// Makes something else of each, one after the other, such as an engine on each store.
    ///
    /// # Errors
    /// The first error of `make`.
    pub async fn try_map<U, E>(&self, make: impl AsyncFn(&T) -> Result<U, E>) -> Result<Shards<U>, ShardError<E>> {
        let mut parts = Vec::new();
        for (place, part) in self.parts.iter().enumerate() {
            let failed = |error| ShardError { shard: self.table.name(place).to_owned(), error };
            parts.push(make(part).await.map_err(failed)?);
        }
        Ok(Shards { table: Arc::clone(&self.table), parts: parts.into() })
    }
}

impl<S: OperatorStore + Clone> Shards<S> {
    /// All stores as one, for the console, for lists, and to find a run by its ID.
    pub fn view(&self) -> ShardedStore {
        ShardedStore::new(self.map(|store| Arc::new(store.clone()) as Arc<dyn OperatorStore>))
    }
}

impl Shards<Client> {
    /// Starts a run for this tenant on its shard.
    pub fn start<S: SagaType>(&self, tenant: &str, start: Start<S>) -> StartRun<S> {
        self.of(tenant).start(start).tenant(tenant)
    }

    /// Finds the run of this tenant with this key.
    ///
    /// # Errors
    /// As [`Client::find`].
    pub async fn find<S: SagaType>(&self, tenant: &str, key: &str) -> Result<Option<Handle<S>>, ClientError> {
        self.of(tenant).find(key).tenant(tenant).await
    }
}

impl<P: Send + Sync + 'static> Shards<Engine<P>> {
    /// Starts a run for this tenant on the engine of its shard.
    pub fn start<S: RunsOn<P>>(&self, tenant: &str, start: Start<S>) -> EngineStart<'_, P, S> {
        self.of(tenant).start(start).tenant(tenant)
    }

    /// Finds the run of this tenant with this key.
    ///
    /// # Errors
    /// As [`Client::find`].
    pub async fn find<S: SagaType>(&self, tenant: &str, key: &str) -> Result<Option<Handle<S>>, ClientError> {
        self.of(tenant).find(key).tenant(tenant).await
    }

    /// Stops all engines at the same time: see [`Engine::stop`].
    pub async fn stop(&self, grace: Duration) -> bool {
        let stop = |place: usize| {
            let engines = Arc::clone(&self.parts);
            async move { engines[place].stop(grace).await }
        };
        let stopping: JoinSet<bool> = (0..self.parts.len()).map(stop).collect();
        stopping.join_all().await.into_iter().all(|handed_over| handed_over)
    }
}
