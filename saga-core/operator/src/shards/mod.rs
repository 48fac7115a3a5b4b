//! Sharding by tenant. All runs of a tenant are in one store, its *shard*.
//!
//! A child inherits its parent's tenant, so a family stays on one shard and no commit spans two shards.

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

/// One store, client or engine for each shard of a [`ShardTable`], so that a failing shard does not block the others.
#[derive(Debug, Clone)]
pub struct Shards<T> {
    table: Arc<ShardTable>,
    values: Arc<[T]>,
}

/// An error on one shard.
#[derive(Debug, thiserror::Error)]
#[error("shard `{shard}`: {error}")]
#[non_exhaustive]
pub struct ShardError<E> {
    /// The name of the shard.
    pub shard: String,
    /// The underlying error.
    pub error: E,
}

impl ShardTable {
    /// Opens each shard's store by calling `open` with the shard's address, such as a connection URL.
    /// Stops at the first error.
    pub async fn open<T, E>(self, open: impl AsyncFn(&str) -> Result<T, E>) -> Result<Shards<T>, ShardError<E>> {
        let values = self.addresses().map(|(_, address)| address.to_owned()).collect();
        let addresses: Shards<String> = Shards { table: Arc::new(self), values };
        addresses.try_map(async |address| open(address).await).await
    }
}

impl<T> Shards<T> {
    /// Returns the value for this tenant's shard.
    pub fn of(&self, tenant: &str) -> &T {
        &self.values[self.table.index_of(tenant)]
    }

    /// Iterates over the shards' names and values, in table order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.table.addresses().map(|(name, _)| name).zip(self.values.iter())
    }

    /// Converts each value, for example from a store to a client.
    pub fn map<U>(&self, convert: impl FnMut(&T) -> U) -> Shards<U> {
        Shards { table: Arc::clone(&self.table), values: self.values.iter().map(convert).collect() }
    }

    /// Converts the values one at a time with a fallible function, for example to start an engine on each store.
    /// Stops at the first error.
    pub async fn try_map<U, E>(&self, convert: impl AsyncFn(&T) -> Result<U, E>) -> Result<Shards<U>, ShardError<E>> {
        let mut values = Vec::new();
        for (shard, value) in self.values.iter().enumerate() {
            let failed = |error| ShardError { shard: self.table.name(shard).to_owned(), error };
            values.push(convert(value).await.map_err(failed)?);
        }
        Ok(Shards { table: Arc::clone(&self.table), values: values.into() })
    }
}

impl<S: OperatorStore + Clone> Shards<S> {
    /// Combines all stores into one, for the console, for lists and for lookups by run ID.
    pub fn view(&self) -> ShardedStore {
        ShardedStore::new(self.map(|store| Arc::new(store.clone()) as Arc<dyn OperatorStore>))
    }
}

impl Shards<Client> {
    /// Starts a run for this tenant on its shard.
    pub fn start<S: SagaType>(&self, tenant: &str, start: Start<S>) -> StartRun<S> {
        self.of(tenant).start(start).tenant(tenant)
    }

    /// Finds this tenant's run by its key. Fails like [`Client::find`].
    pub async fn find<S: SagaType>(&self, tenant: &str, key: &str) -> Result<Option<Handle<S>>, ClientError> {
        self.of(tenant).find(key).tenant(tenant).await
    }
}

impl<P: Send + Sync + 'static> Shards<Engine<P>> {
    /// Starts a run for this tenant on the engine of its shard.
    pub fn start<S: RunsOn<P>>(&self, tenant: &str, start: Start<S>) -> EngineStart<'_, P, S> {
        self.of(tenant).start(start).tenant(tenant)
    }

    /// Finds this tenant's run by its key. Fails like [`Client::find`].
    pub async fn find<S: SagaType>(&self, tenant: &str, key: &str) -> Result<Option<Handle<S>>, ClientError> {
        self.of(tenant).find(key).tenant(tenant).await
    }

    /// Stops all engines concurrently. Returns whether [`Engine::stop`] returned `true` for all of them.
    pub async fn stop(&self, grace: Duration) -> bool {
        let stop = |shard: usize| {
            let engines = Arc::clone(&self.values);
            async move { engines[shard].stop(grace).await }
        };
        let stopping: JoinSet<bool> = (0..self.values.len()).map(stop).collect();
        stopping.join_all().await.into_iter().all(|handed_over| handed_over)
    }
}
