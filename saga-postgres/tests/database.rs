//! Adapts PostgreSQL to the tests that all SQL stores share.

use saga_cluster::Cluster;
use saga_core::store::ManualClock;
use saga_postgres::PgOptions;
use sqlx::{AssertSqlSafe, Executor, PgConnection, PgPool, Postgres};

pub(crate) use saga_postgres::{PgStore as Store, PgTransaction as StepTransaction};

pub(crate) type CallerTransaction = sqlx::Transaction<'static, Postgres>;

/// Assignments that make a row of the outbox unreadable. The first one leaves its key intact.
pub(crate) const DAMAGED_MESSAGES: [&str; 2] = ["written = 'infinity'", "number = -1"];

/// Returns the result of a call.
macro_rules! answer {
    ($call:expr) => {
        $call.await
    };
}
pub(crate) use answer;

pub(crate) struct Database {
    pub(crate) store: Store,
    pool: PgPool,
    server: Cluster,
}

impl Database {
    pub(crate) async fn open() -> Database {
        let server = Cluster::start().unwrap();
        let store = Store::open(&server.url()).await.unwrap();
        let pool = PgPool::connect(&server.url()).await.unwrap();
        let tables = "CREATE TABLE orders (number int); CREATE TABLE stock (amount int); INSERT INTO stock VALUES (10)";
        pool.execute(tables).await.unwrap();
        Database { store, pool, server }
    }

    /// Returns the argument of [`open_at`], for another process.
    pub(crate) fn location(&self) -> String {
        self.server.url()
    }

    /// Opens the store again, as another process would.
    pub(crate) async fn reopen(&self) -> Store {
        Store::open(&self.server.url()).await.unwrap()
    }

    /// Opens the store again, with a clock that the test controls.
    pub(crate) async fn reopen_with(&self, clock: ManualClock) -> Store {
        PgOptions::url(&self.server.url()).clock(clock).open().await.unwrap()
    }

    /// Restores a backup of the current state elsewhere. The store works until the second value is dropped.
    pub(crate) async fn copy(&self) -> (Store, impl Sized + use<>) {
        let standby = self.server.standby().unwrap();
        standby.promote().unwrap();
        (Store::open(&standby.url()).await.unwrap(), standby)
    }

    pub(crate) async fn count(&self, from: &str) -> i64 {
        let query = format!("SELECT count(*) FROM {}", from.replace("saga_", "saga.saga_"));
        sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(&self.pool).await.unwrap()
    }

    /// Returns a store, and a function that makes it lose everything that is committed from now on.
    pub(crate) async fn lagging(&mut self) -> (Store, impl AsyncFnOnce()) {
        let standby = self.server.standby().unwrap();
        let pool = PgPool::connect(&standby.url()).await.unwrap();
        pool.execute("ALTER SYSTEM SET primary_conninfo = ''").await.unwrap();
        pool.execute("SELECT pg_reload_conf()").await.unwrap();
        saga_faults::wait_until!(self.count("pg_stat_replication").await == 0);
        let first = format!(":{}", self.server.port());
        let url = self.server.url().replace(&first, &format!("{first},127.0.0.1:{}", standby.port()));
        (Store::open(&url).await.unwrap(), async move || {
            std::mem::replace(&mut self.server, standby).kill();
            self.server.promote().unwrap();
        })
    }

    pub(crate) async fn change(&self, statement: &str) {
        self.pool.execute(AssertSqlSafe(statement.replace("saga_", "saga.saga_"))).await.unwrap();
    }

    /// Runs the book's SQL for purging, on ended runs of any age, as a role that may not read the registers.
    pub(crate) async fn purge_with_sql(&self) {
        let purge = include_str!("queries/forget.sql").replace("'90 days'", "'-1 day'");
        let role = "CREATE ROLE purger; GRANT USAGE ON SCHEMA saga TO purger;
            GRANT SELECT, UPDATE, DELETE ON ALL TABLES IN SCHEMA saga TO purger;
            REVOKE ALL ON saga.saga_registers FROM purger; SET ROLE purger";
        let mut connection = self.pool.acquire().await.unwrap();
        connection.execute(role).await.unwrap();
        connection.execute(AssertSqlSafe(purge)).await.unwrap();
        connection.execute("RESET ROLE; DROP OWNED BY purger; DROP ROLE purger").await.unwrap();
    }

    pub(crate) async fn begin(&self) -> CallerTransaction {
        self.pool.begin().await.unwrap()
    }
}

pub(crate) async fn open_at(location: &str) -> Store {
    Store::open(location).await.unwrap()
}

pub(crate) fn connection(tx: &mut CallerTransaction) -> &mut PgConnection {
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
