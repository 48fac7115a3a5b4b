//! Adapts MySQL to the tests that all SQL stores share.

use saga_cluster::MySqlServer;
use saga_core::store::ManualClock;
use saga_mysql::MySqlOptions;
use sqlx::{AssertSqlSafe, Executor, MySql, MySqlConnection, MySqlPool};

pub(crate) use saga_mysql::{MySqlStore as Store, MySqlTransaction as StepTransaction};

pub(crate) type CallerTransaction = sqlx::Transaction<'static, MySql>;

/// Assignments that make a row of the outbox unreadable. The first one leaves its key intact.
pub(crate) const DAMAGED_MESSAGES: [&str; 3] = ["written = -1", "topic = x'ff'", "message_key = x'ff'"];

/// Returns the result of a call.
macro_rules! answer {
    ($call:expr) => {
        $call.await
    };
}
pub(crate) use answer;

pub(crate) struct Database {
    pub(crate) store: Store,
    pool: MySqlPool,
    server: MySqlServer,
}

impl Database {
    pub(crate) async fn open() -> Database {
        let (server, store) = crate::common::start().await;
        let pool = MySqlPool::connect(&server.url()).await.unwrap();
        let tables = "CREATE TABLE orders (number int); CREATE TABLE stock (amount int); INSERT INTO stock VALUES (10)";
        pool.execute(tables).await.unwrap();
        Database { store, pool, server }
    }

    /// Opens the store again, as another process would.
    pub(crate) async fn reopen(&self) -> Store {
        Store::open(&self.server.url()).await.unwrap()
    }

    /// Opens the store again, with a clock that the test controls.
    pub(crate) async fn reopen_with(&self, clock: ManualClock) -> Store {
        MySqlOptions::url(&self.server.url()).clock(clock).open().await.unwrap()
    }

    /// Restores a backup of the current state elsewhere. The store works until the second value is dropped.
    pub(crate) async fn copy(&self) -> (Store, impl Sized + use<>) {
        self.change("CREATE DATABASE restored").await;
        for (table, columns) in self.tables().await {
            self.change(&format!("CREATE TABLE restored.{table} LIKE {table}")).await;
            self.change(&format!("INSERT INTO restored.{table} ({columns}) SELECT {columns} FROM {table}")).await;
        }
        (Store::open(&MySqlServer::url_at(self.server.port(), "restored")).await.unwrap(), ())
    }

    pub(crate) async fn count(&self, from: &str) -> i64 {
        let query = format!("SELECT count(*) FROM {from}");
        sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(&self.pool).await.unwrap()
    }

    /// Returns each table with its stored columns.
    async fn tables(&self) -> Vec<(String, String)> {
        let list = "SELECT CAST(table_name AS CHAR), CAST(GROUP_CONCAT('`', column_name, '`') AS CHAR)
            FROM information_schema.columns
            WHERE table_schema = 'shop' AND COALESCE(generation_expression, '') = '' GROUP BY table_name";
        sqlx::query_as::<_, (String, String)>(list).fetch_all(&self.pool).await.unwrap()
    }

    /// Returns a store, and a function that makes it lose everything that is committed from now on.
    pub(crate) async fn lagging(&mut self) -> (Store, impl AsyncFnOnce()) {
        self.copy().await;
        let copy_back = |(table, columns)| {
            format!("DELETE FROM {table}; INSERT INTO {table} ({columns}) SELECT {columns} FROM restored.{table};")
        };
        let statements: String = self.tables().await.into_iter().map(copy_back).collect();
        let store = self.store.clone();
        let restore = async move || {
            // The transaction can deadlock with a worker's.
            let restore = || self.pool.execute(AssertSqlSafe(format!("BEGIN; {statements} COMMIT")));
            saga_faults::wait_until!(restore().await.is_ok());
        };
        (store, restore)
    }

    pub(crate) async fn change(&self, statement: &str) {
        self.pool.execute(AssertSqlSafe(statement)).await.unwrap();
    }

    pub(crate) async fn begin(&self) -> CallerTransaction {
        self.pool.begin().await.unwrap()
    }
}

pub(crate) fn connection(tx: &mut CallerTransaction) -> &mut MySqlConnection {
    tx
}

pub(crate) async fn insert_order(tx: &mut CallerTransaction) {
    tx.execute("INSERT INTO orders VALUES (1)").await.unwrap();
}

pub(crate) async fn execute(tx: &mut StepTransaction, statement: &'static str) {
    tx.execute(statement).await.unwrap();
}

pub(crate) async fn publish(tx: &mut StepTransaction, topic: &str, key: &str, body: &str) -> sqlx::Result<()> {
    tx.publish(topic, key, body).await.map(drop)
}
