//! Storage for data that is too large for a journal.
//!
//! A blob belongs to one run. It is kept in a [`BlobStore`] as pieces that are named by their digests.

mod cleaner;
mod error;
mod memory;
#[cfg(feature = "object-store")]
mod objects;
mod ownership;
mod stream;

pub use error::BlobError;
pub use memory::MemoryBlobs;
#[cfg(feature = "object-store")]
pub use objects::ObjectBlobs;
pub use stream::{Blob, BlobAccess, BlobReader, BlobWriter};

use self::cleaner::{Caller, Cleaner};
use crate::{Store, StoreError, StoreFuture};
use saga_model::payload::LARGEST_PAYLOAD;
use saga_model::run::{RunId, Timestamp};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// The size of a blob's pieces before a codec encodes them: 4 MiB.
pub const PIECE: usize = 4 << 20;

/// The largest input or output if a blob store is configured: 128 MiB. A worker holds all values of a run in memory.
pub const LARGEST_VALUE: usize = 128 << 20;

/// Storage for the pieces of blobs. `SqliteStore`, `PgStore` and `MySqlStore` implement it, and `ObjectBlobs` adapts
/// any store of the `object_store` crate.
pub trait BlobStore: Send + Sync + 'static {
    /// Stores a piece durably. If the same digest is stored again, either copy may be kept.
    ///
    /// `digest` is the SHA-256 of `bytes`. The exception is each run's marker, a small piece that names the run's
    /// store. If a marker is stored again, keep the later copy.
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()>;

    /// Returns the piece, if it exists. The caller verifies its digest.
    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>>;

    /// Returns the distinct runs that have pieces.
    fn owners(&self) -> StoreFuture<'_, Vec<RunId>>;

    /// Deletes the pieces of a run that were written before `written_before`.
    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()>;
}

/// A blob store, and the size above which payloads are offloaded to it. Pass it to `EngineBuilder::blobs` and
/// `Client::with_blobs`. Cheap to clone.
#[derive(Clone)]
pub struct Blobs {
    store: Arc<dyn BlobStore>,
    #[doc(hidden)]
    pub above: usize,
    /// The saga store of the engine or client that this blob store was given to.
    runs: Option<Arc<dyn Store>>,
}

impl fmt::Debug for Blobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Blobs").field("above", &self.above).finish_non_exhaustive()
    }
}

impl Blobs {
    /// Offloads payloads larger than 256 KiB to `store`.
    pub fn new(store: impl BlobStore) -> Blobs {
        Blobs { store: Arc::new(store), above: 256 << 10, runs: None }
    }

    /// Sets the size above which payloads are offloaded. It is capped at [`LARGEST_PAYLOAD`].
    #[must_use]
    pub fn above(self, bytes: usize) -> Blobs {
        Blobs { above: bytes.min(LARGEST_PAYLOAD), ..self }
    }

    /// Removes the pieces of runs that were purged from the store `runs`, or whose start failed. Pieces younger than
    /// `grace` are kept, because a run's input is written before the run is created. Each worker does this when it
    /// starts and once an hour, with a grace of one hour.
    ///
    /// The pieces of other stores stay. If `runs` turns out to be a restored or copied store, all pieces stay, and a
    /// warning is logged.
    ///
    /// Releases up to 0.1.1 did not mark pieces with their store. Unmarked pieces are removed only if `runs` contains
    /// either the oldest run that has pieces in the blob store, or any run whose pieces were found unmarked.
    ///
    /// With shards, pass the `ShardedStore` as `runs` to clean up for every shard.
    pub async fn clean(&self, runs: &dyn Store, grace: Duration) -> Result<(), StoreError> {
        Cleaner::new(&*self.store, runs, Caller::Program).clean(grace).await?;
        // The ownership records are in the individual shards, so clean each shard too. A shard cannot see the runs of
        // the other shards, so it uses a worker's stricter rules.
        for shard in runs.shards() {
            self.cleaner(shard).clean(grace).await?;
        }
        Ok(())
    }

    /// Removes the pieces of **all** runs that are not in `runs`, whichever store wrote them, unless they are younger
    /// than `grace`. Call it after a restore, when no other store uses the blob store. If shards share the blob store,
    /// pass the `ShardedStore` as `runs`.
    pub async fn clean_unchecked(&self, runs: &dyn Store, grace: Duration) -> Result<(), StoreError> {
        let before = runs.now().await?.minus(grace);
        let owners = self.store.owners().await?.into_iter().collect();
        for run in cleaner::gone(runs, &owners).await? {
            self.store.remove(run, before).await?;
        }
        Ok(())
    }

    /// Returns the cleaner that a worker runs periodically.
    #[doc(hidden)]
    pub fn cleaner<'a>(&'a self, runs: &'a dyn Store) -> Cleaner<'a> {
        Cleaner::new(&*self.store, runs, Caller::Worker)
    }

    /// Binds the blob store to the store that holds its runs.
    #[doc(hidden)]
    pub fn for_store(self, runs: Arc<dyn Store>) -> Blobs {
        Blobs { runs: Some(runs), ..self }
    }
}
