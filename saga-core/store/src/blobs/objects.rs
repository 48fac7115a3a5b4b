//! A blob store in S3, Google Cloud Storage, Azure or a folder, through the crate `object_store`.

use super::BlobStore;
use crate::{StoreError, StoreFuture};
use object_store::path::Path;
use object_store::{Error, ObjectStore, ObjectStoreExt};
use saga_model::run::{RunId, Timestamp};
use std::sync::Arc;

/// Keeps each piece as the object `<prefix>/<run>/<digest>`.
///
/// **`LocalFileSystem` does not sync by default.** After a power failure, a journal can then name a piece that never
/// reached the disk. Create it with `.with_fsync(true)`.
#[derive(Debug, Clone)]
pub struct ObjectBlobs {
    objects: Arc<dyn ObjectStore>,
    prefix: Path,
}

impl ObjectBlobs {
    /// Uses the objects below this prefix.
    pub fn new(objects: Arc<dyn ObjectStore>, prefix: impl Into<Path>) -> ObjectBlobs {
        ObjectBlobs { objects, prefix: prefix.into() }
    }

    fn folder(&self, run: RunId) -> Path {
        self.prefix.clone().join(run.to_string())
    }
}

fn unavailable(error: Error) -> StoreError {
    StoreError::Unavailable(error.to_string())
}

impl BlobStore for ObjectBlobs {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        let path = self.folder(run).join(digest);
        Box::pin(async move { self.objects.put(&path, bytes.into()).await.map(drop).map_err(unavailable) })
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        let path = self.folder(run).join(digest);
        Box::pin(async move {
            let object = match self.objects.get(&path).await {
                Ok(object) => object,
                Err(Error::NotFound { .. }) => return Ok(None),
                Err(error) => return Err(unavailable(error)),
            };
            let bytes = object.bytes().await.map_err(unavailable)?;
            Ok(Some(bytes.into()))
        })
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(async move {
            let listed = self.objects.list_with_delimiter(Some(&self.prefix)).await.map_err(unavailable)?;
            Ok(listed.common_prefixes.iter().filter_map(|folder| folder.filename()?.parse().ok()).collect())
        })
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let listed = self.objects.list_with_delimiter(Some(&self.folder(run))).await.map_err(unavailable)?;
            for piece in listed.objects.iter().filter(|piece| piece.last_modified.timestamp_micros() < written_before.0)
            {
                match self.objects.delete(&piece.location).await {
                    // Another worker may have deleted the piece first.
                    Ok(()) | Err(Error::NotFound { .. }) => {}
                    Err(error) => return Err(unavailable(error)),
                }
            }
            Ok(())
        })
    }
}
