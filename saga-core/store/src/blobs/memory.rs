//! A blob store in memory, for tests.

use super::BlobStore;
use crate::{Clock, StoreFuture, SystemClock};
use saga_model::run::{RunId, Timestamp};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

type Pieces = BTreeMap<(RunId, String), (Timestamp, Vec<u8>)>;

/// A blob store in memory. Clones share their data.
#[derive(Clone, Default)]
pub struct MemoryBlobs(Arc<Mutex<Pieces>>);

impl fmt::Debug for MemoryBlobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryBlobs").finish_non_exhaustive()
    }
}

impl MemoryBlobs {
    fn with<T: Send + 'static>(&self, work: impl FnOnce(&mut Pieces) -> T) -> StoreFuture<'_, T> {
        Box::pin(std::future::ready(Ok(work(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner)))))
    }
}

impl BlobStore for MemoryBlobs {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        self.with(|pieces| drop(pieces.insert((run, digest.to_owned()), (SystemClock.reading(), bytes))))
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        self.with(|pieces| pieces.get(&(run, digest.to_owned())).map(|(_, bytes)| bytes.clone()))
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        self.with(|pieces| {
            let mut owners: Vec<RunId> = pieces.keys().map(|(run, _)| *run).collect();
            owners.dedup();
            owners
        })
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        self.with(|pieces| pieces.retain(|(owner, _), (written, _)| *owner != run || *written >= written_before))
    }
}
