//! A payment provider that outlives the workers: a SQLite file of the requests that it has received.

use rusqlite::{Connection, params};
use saga_core::{PlainFailure, RunId};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// One reply in this many is lost after its request has taken effect.
const LOSS_INTERVAL: i64 = 11;

const SCHEMA: &str = "
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS requests (run TEXT NOT NULL, key TEXT NOT NULL, cents INTEGER NOT NULL) STRICT;
";

#[derive(Debug, Clone)]
pub struct Provider(Arc<Mutex<Connection>>);

impl Provider {
    pub fn open(folder: &Path) -> Provider {
        let connection = Connection::open(folder.join("provider.db")).unwrap();
        connection.busy_timeout(Duration::from_secs(20)).unwrap();
        connection.execute_batch(SCHEMA).unwrap();
        Provider(Arc::new(Mutex::new(connection)))
    }

    /// Moves money. A refund has the key of its charge, and a negative amount.
    pub async fn transfer(&self, run: RunId, key: &str, cents: i64) -> Result<(), PlainFailure> {
        let (connection, key) = (self.0.clone(), key.to_owned());
        let insert = move || {
            let connection = connection.lock().unwrap();
            connection
                .execute("INSERT INTO requests VALUES (?1, ?2, ?3)", params![run.to_string(), key, cents])
                .unwrap();
            connection.last_insert_rowid()
        };
        let number = tokio::task::spawn_blocking(insert).await.unwrap();
        if number % LOSS_INTERVAL == 0 { Err(PlainFailure::unknown("the reply was lost")) } else { Ok(()) }
    }

    /// Returns the amounts of a run in ascending order, deduplicated by key. A retry with another amount is listed too.
    pub fn amounts(&self, run: RunId) -> Vec<i64> {
        let connection = self.0.lock().unwrap();
        let query = "SELECT DISTINCT cents, key FROM requests WHERE run = ?1 ORDER BY cents";
        let mut statement = connection.prepare(query).unwrap();
        statement.query_map([run.to_string()], |row| row.get::<_, i64>(0)).unwrap().map(Result::unwrap).collect()
    }
}
