//! The blob store, in the table `saga_blobs`.

use crate::backend::boxed;
use crate::connection::{WorkKind, sql, work};
use crate::statements::now;
use crate::store::MySqlStore;
use saga_core::blobs::BlobStore;
use saga_core::store::StoreFuture;
use saga_core::{RunId, Timestamp};

impl BlobStore for MySqlStore {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        let piece = sql!("?, ?", run, digest);
        let injected = self.backend().time.injected();
        let put = work!(pipeline, [piece, bytes] {
            let written = now(pipeline, injected).await?;
            pipeline.push_replica_guard();
            pipeline.execute(sql!("REPLACE INTO saga_blobs VALUES (?, ?, ?)", piece, written, bytes)).await.map(drop)
        });
        boxed(self.sessions().run(WorkKind::Writes, put))
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        let sql = sql!("SELECT bytes FROM saga_blobs WHERE run = ? AND digest = ?", run, digest);
        boxed(self.sessions().run(WorkKind::Lookups, work!(pipeline, [sql] Ok(pipeline.select(sql).await?.pop()))))
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        let owners = work!(pipeline, [] pipeline.select(sql!("SELECT DISTINCT run FROM saga_blobs")).await);
        boxed(self.sessions().run(WorkKind::Searches, owners))
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        let sql = sql!("DELETE FROM saga_blobs WHERE run = ? AND written < ?", run, written_before);
        let remove = work!(pipeline, [sql] {
            pipeline.push_replica_guard();
            pipeline.execute(sql).await.map(drop)
        });
        boxed(self.sessions().run(WorkKind::Writes, remove))
    }
}
