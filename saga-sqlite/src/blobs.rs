//! The blob store, in the table `saga_blobs`.

use crate::store::SqliteStore;
use crate::writer::Priority;
use rusqlite::{OptionalExtension, params};
use saga_model::run::{RunId, Timestamp};
use saga_store::StoreFuture;
use saga_store::blobs::BlobStore;

const PUT: &str = "INSERT INTO saga_blobs VALUES (?1, ?2, ?3, ?4) ON CONFLICT DO NOTHING";
const GET: &str = "SELECT bytes FROM saga_blobs WHERE run = ?1 AND digest = ?2";
const OWNERS: &str = "SELECT DISTINCT run FROM saga_blobs";
const REMOVE: &str = "DELETE FROM saga_blobs WHERE run = ?1 AND written < ?2";

impl BlobStore for SqliteStore {
    fn put(&self, run: RunId, digest: &str, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        let run = run.to_string();
        let digest = digest.to_owned();
        self.backend().write(Priority::Normal, move |connection, now| {
            Ok(connection.prepare_cached(PUT)?.execute(params![run, digest, now.0, bytes]).map(drop)?)
        })
    }

    fn get(&self, run: RunId, digest: &str) -> StoreFuture<'_, Option<Vec<u8>>> {
        let run = run.to_string();
        let digest = digest.to_owned();
        self.backend().read(move |connection| {
            Ok(connection.prepare_cached(GET)?.query_row([&run, &digest], |row| row.get(0)).optional()?)
        })
    }

    fn owners(&self) -> StoreFuture<'_, Vec<RunId>> {
        self.backend().read(|connection| {
            let owners: Vec<String> =
                connection.prepare_cached(OWNERS)?.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?;
            Ok(owners.iter().filter_map(|run| run.parse().ok()).collect())
        })
    }

    fn remove(&self, run: RunId, written_before: Timestamp) -> StoreFuture<'_, ()> {
        self.backend().write(Priority::Normal, move |connection, _| {
            Ok(connection.prepare_cached(REMOVE)?.execute(params![run.to_string(), written_before.0]).map(drop)?)
        })
    }
}
