//! Data that is too large for a journal. It is kept in a [`BlobStore`], in pieces that are named by their digests, and belongs to one run.
//!
//! Knows nothing of journals: the engine decides what goes here.

#[cfg(feature = "conformance")]
pub mod conformance;
mod error;
mod memory;
#[cfg(feature = "object-store")]
mod objects;
mod stream;

pub use error::BlobError;
pub use memory::MemoryBlobs;
#[cfg(feature = "object-store")]
pub use objects::ObjectBlobs;
pub(crate) use stream::BlobAccess;
pub use stream::{Blob, BlobReader, BlobWriter};

use crate::payload::LARGEST_PAYLOAD;
use crate::run::{RunId, Timestamp};
use crate::store::{Store, StoreError, StoreFuture, limits};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A blob is cut into pieces of this size, 4 MiB, before a codec encodes them.
pub const PIECE: usize = 4 << 20;

/// The largest input or output with a blob store, 128 MiB. A worker has all values of a run in memory.
pub const LARGEST_VALUE: usize = 128 << 20;

/// A place for the pieces of blobs. `SqliteStore` and `PgStore` are one, and so is every store of the crate `object_store`, through `ObjectBlobs`.
pub trait BlobStore: Send + Sync + 'static {
    /// Keeps a piece. It is durable when this returns. The same digest always comes with the same bytes, and may come again.
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()>;

    /// The piece, if it is there. The caller checks it.
    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>>;

    /// The runs that have pieces, each once.
    fn owners(&self) -> StoreFuture<'_, Vec<RunId>>;

    /// Removes those pieces of a run that were written before this instant.
    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()>;
}

/// A blob store, and the size from which payloads go there. Pass it to [`EngineBuilder::blobs`](crate::EngineBuilder::blobs) and
/// [`Client::with_blobs`](crate::Client::with_blobs). Cheap to clone.
#[derive(Clone)]
pub struct Blobs {
    store: Arc<dyn BlobStore>,
    pub(crate) above: usize,
}

impl fmt::Debug for Blobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Blobs").field("above", &self.above).finish_non_exhaustive()
    }
}

impl Blobs {
    /// Keeps payloads of more than 256 KiB there. The place must belong to one store of runs alone: workers remove what has no run in theirs.
    pub fn new(store: impl BlobStore) -> Blobs {
        Blobs { store: Arc::new(store), above: 256 << 10 }
    }

    /// Keeps payloads of more than this many bytes there. More than [`LARGEST_PAYLOAD`] counts as that.
    #[must_use]
    pub fn above(self, bytes: usize) -> Blobs {
        Blobs { above: bytes.min(LARGEST_PAYLOAD), ..self }
    }

    /// Removes the pieces of runs that are not in `runs`: they were purged, or their start failed. Pieces that are younger than `grace` stay, because the
    /// input of a run is written before the run. Each worker calls this when it starts and once an hour, with a grace of one hour.
    ///
    /// # Errors
    /// When one of the two stores does not answer.
    pub async fn clean(&self, runs: &dyn Store, grace: Duration) -> Result<(), StoreError> {
        let before = runs.now().await?.minus(grace);
        for owners in self.store.owners().await?.chunks(limits::LONGEST_BATCH as usize) {
            for run in runs.ended(owners.to_vec()).await? {
                if runs.run(run).await?.is_none() {
                    self.store.remove(run, before).await?;
                }
            }
        }
        Ok(())
    }
}
