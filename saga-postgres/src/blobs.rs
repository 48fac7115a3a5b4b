//! The blob store, in the table `saga_blobs`. It uses the pool, so that a large write does not delay the commits of
//! runs.

use crate::dedicated_connection::work;
use crate::fault::Fault;
use crate::store::PgStore;
use crate::timestamptz::Timestamptz;
use saga_model::run::{RunId, Timestamp};
use saga_store::StoreFuture;
use saga_store::blobs::BlobStore;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{PgConnection, Postgres, Row};
use std::sync::Arc;

/// Turns `synchronous_commit` on, because the pool may be the application's, whose sessions may commit asynchronously.
const PUT: &str = "
    WITH durable AS (SELECT CASE WHEN current_setting('synchronous_commit') <> 'remote_apply' THEN set_config('synchronous_commit', 'on', true) END)
    INSERT INTO {schema}.saga_blobs SELECT $1, $2, coalesce($3, now()), $4 FROM durable ON CONFLICT DO NOTHING";
const GET: &str = "SELECT bytes FROM {schema}.saga_blobs WHERE run = $1 AND digest = $2";
const OWNERS: &str = "SELECT DISTINCT run FROM {schema}.saga_blobs";
const REMOVE: &str = "DELETE FROM {schema}.saga_blobs WHERE run = $1 AND written < $2";

async fn rows(connection: &mut PgConnection, query: Query<'_, Postgres, PgArguments>) -> Result<Vec<PgRow>, Fault> {
    Ok(query.fetch_all(connection).await?)
}

fn first_column<T: for<'a> sqlx::Decode<'a, Postgres> + sqlx::Type<Postgres>>(
    rows: &[PgRow],
) -> Result<Vec<T>, saga_store::StoreError> {
    rows.iter().map(|row| row.try_get(0).map_err(|error| Fault::from(error).into_store_error())).collect()
}

impl BlobStore for PgStore {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        let (sql, digest, now, bytes) = (
            self.backend().statements.get(PUT),
            digest.to_owned(),
            self.backend().reading().map(Timestamptz),
            Arc::new(bytes),
        );
        let put = work!(connection, [sql, digest, now, bytes] rows(connection, sqlx::query(sql).bind(run.0).bind(digest).bind(now).bind(bytes.as_slice())));
        Box::pin(async move { self.backend().pool.perform(put).await.map(drop) })
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        let (sql, digest) = (self.backend().statements.get(GET), digest.to_owned());
        let get = work!(connection, [sql, digest] rows(connection, sqlx::query(sql).bind(run.0).bind(digest)));
        Box::pin(async move { Ok(first_column(&self.backend().pool.perform(get).await?)?.pop()) })
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        let sql = self.backend().statements.get(OWNERS);
        let owners = work!(connection, [sql] rows(connection, sqlx::query(sql)));
        Box::pin(async move {
            Ok(first_column(&self.backend().pool.perform(owners).await?)?.into_iter().map(RunId).collect())
        })
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        let sql = self.backend().statements.get(REMOVE);
        let remove =
            work!(connection, [sql] rows(connection, sqlx::query(sql).bind(run.0).bind(Timestamptz(written_before))));
        Box::pin(async move { self.backend().pool.perform(remove).await.map(drop) })
    }
}
