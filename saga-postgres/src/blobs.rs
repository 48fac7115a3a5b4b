//! The blob store, in the table `saga_blobs`. It uses the pool, so that a large write does not delay the commits of
//! runs.

use crate::decode::all;
use crate::store::PgStore;
use crate::timestamptz::Timestamptz;
use saga_connection::internal::DURABLE_COMMIT;
use saga_model::run::{RunId, Timestamp};
use saga_store::StoreFuture;
use saga_store::blobs::BlobStore;
use std::sync::LazyLock;

/// Turns `synchronous_commit` on, because sessions from the application's pool may commit asynchronously.
static PUT: LazyLock<String> = LazyLock::new(|| {
    format!(
        "WITH durable AS (SELECT set_config('synchronous_commit', {DURABLE_COMMIT}, true))
         INSERT INTO {{schema}}.saga_blobs SELECT $1, $2, coalesce($3, now()), $4 FROM durable ON CONFLICT DO NOTHING"
    )
});
const GET: &str = "SELECT bytes FROM {schema}.saga_blobs WHERE run = $1 AND digest = $2";
const OWNERS: &str = "SELECT DISTINCT run FROM {schema}.saga_blobs";
const REMOVE: &str = "DELETE FROM {schema}.saga_blobs WHERE run = $1 AND written < $2";

impl BlobStore for PgStore {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        let digest = digest.to_owned();
        let now = self.backend().reading().map(Timestamptz);
        self.backend().execute(&PUT, move |insert| insert.bind(run.0).bind(&digest).bind(now).bind(&bytes))
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        let digest = digest.to_owned();
        let found = self.backend().fetch(GET, move |select| select.bind(run.0).bind(&digest), all);
        Box::pin(async move { Ok(found.await?.pop()) })
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        self.backend().fetch(OWNERS, |select| select, all)
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        self.backend().execute(REMOVE, move |delete| delete.bind(run.0).bind(Timestamptz(written_before)))
    }
}
