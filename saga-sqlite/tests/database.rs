//! Adapts SQLite to the tests that all SQL stores share.

use crate::common::TestStore;
use rusqlite::{Connection, TransactionBehavior};
use saga_core::store::ManualClock;
use saga_sqlite::SqliteOptions;

pub(crate) use saga_sqlite::{SqliteStore as Store, SqliteTransaction as StepTransaction};

pub(crate) type CallerTransaction = rusqlite::Transaction<'static>;

/// Assignments that make a row of the outbox unreadable. The first one leaves its key intact.
pub(crate) const DAMAGED_MESSAGES: [&str; 5] =
    ["written = -1", "number = -1", "topic = CAST(x'ff' AS TEXT)", "key = CAST(x'ff' AS TEXT)", "id = 'damaged'"];

/// Returns the result of a call. This driver blocks, so there is nothing to await.
macro_rules! answer {
    ($call:expr) => {
        $call
    };
}
pub(crate) use answer;

pub(crate) struct Database {
    pub(crate) store: Store,
    file: TestStore,
}

impl Database {
    pub(crate) async fn open() -> Database {
        let file = TestStore::open();
        let tables = "CREATE TABLE orders (number); CREATE TABLE stock (amount); INSERT INTO stock VALUES (10)";
        file.sql().execute_batch(tables).unwrap();
        Database { store: file.store.clone(), file }
    }

    /// Returns the argument of [`open_at`], for another process.
    pub(crate) fn location(&self) -> String {
        self.file.path.to_str().unwrap().to_owned()
    }

    /// Opens the store again, as another process would.
    pub(crate) async fn reopen(&self) -> Store {
        Store::open(&self.file.path).unwrap()
    }

    /// Opens the store again, with a clock that the test controls.
    pub(crate) async fn reopen_with(&self, clock: ManualClock) -> Store {
        SqliteOptions::file(&self.file.path).clock(clock).open().unwrap()
    }

    /// Opens a copy of the current state, without a recovery. The store works until the second value is dropped.
    pub(crate) async fn copy(&self) -> (Store, impl Sized + use<>) {
        let folder = tempfile::tempdir().unwrap();
        let backup = folder.path().join("backup.db");
        saga_sqlite::backup(&self.file.path, &backup).unwrap();
        (Store::open(backup).unwrap(), folder)
    }

    pub(crate) async fn count(&self, from: &str) -> i64 {
        self.file.sql().query_row(&format!("SELECT count(*) FROM {from}"), [], |row| row.get(0)).unwrap()
    }

    /// Returns a store, and a function that makes it lose everything that is committed from now on.
    pub(crate) async fn lagging(&mut self) -> (Store, impl AsyncFnOnce()) {
        let backup = self.file.path.with_extension("backup");
        saga_sqlite::backup(&self.file.path, &backup).unwrap();
        (self.store.clone(), async move || self.file.sql().restore("main", backup, Some(drop)).unwrap())
    }

    pub(crate) async fn change(&self, statement: &str) {
        self.file.sql().execute_batch(statement).unwrap();
    }

    /// Runs the SQL of `SCHEMA.md` for purging, on ended runs of any age.
    pub(crate) async fn purge_with_sql(&self) {
        let purge = saga_sqlite::SCHEMA.split("```").find(|block| block.contains("DELETE FROM saga_runs")).unwrap();
        self.change(&purge.trim_start_matches("sql").replace("- 90 * 86400", "+ 86400")).await;
    }

    pub(crate) async fn begin(&self) -> CallerTransaction {
        // The transaction borrows its connection.
        Box::leak(Box::new(self.file.sql())).transaction_with_behavior(TransactionBehavior::Immediate).unwrap()
    }
}

pub(crate) async fn open_at(location: &str) -> Store {
    Store::open(location).unwrap()
}

pub(crate) fn connection(tx: &mut CallerTransaction) -> &Connection {
    tx
}

pub(crate) async fn insert_order(tx: &mut CallerTransaction) {
    tx.execute("INSERT INTO orders VALUES (1)", []).unwrap();
}

pub(crate) async fn execute(tx: &mut StepTransaction, statement: &'static str) {
    tx.execute(statement, []).unwrap();
}

pub(crate) async fn publish(tx: &mut StepTransaction, topic: &str, key: &str, body: &str) -> rusqlite::Result<()> {
    tx.publish(topic, key, body).map(drop)
}
