//! Helpers that the tests share.

use saga_cluster::MySqlServer;
use saga_core::RunId;
use saga_core::store::conformance::requests;
use saga_core::store::{Claim, NewRun, Refused, Store, WorkerId, Write, Written};
use saga_faults::wait_until;
use saga_mysql::MySqlStore;
use sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection, Row};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tracing::subscriber::DefaultGuard;

/// Starts a server, and opens a store in its database `shop` as an [unprivileged] user.
pub(crate) async fn start() -> (MySqlServer, MySqlStore) {
    let server = MySqlServer::start().unwrap();
    let store = MySqlStore::open(&unprivileged(&server).await).await.unwrap();
    (server, store)
}

/// Creates a user with only the privileges that the book requires, and returns its URL.
pub(crate) async fn unprivileged(server: &MySqlServer) -> String {
    execute(&server.url(), "CREATE USER store; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON shop.* TO store").await;
    server.url().replace("root@", "store@")
}

pub(crate) async fn connect(url: &str) -> MySqlConnection {
    MySqlConnection::connect(url).await.unwrap()
}

/// Runs statements on a new connection.
pub(crate) async fn execute(url: &str, statements: &str) {
    connect(url).await.execute(AssertSqlSafe(statements)).await.unwrap();
}

/// Runs a query on a new connection, and returns its first column as text.
pub(crate) async fn column(url: &str, query: &str) -> Vec<String> {
    let rows = connect(url).await.fetch_all(AssertSqlSafe(query)).await.unwrap();
    rows.iter().map(|row| row.get_unchecked(0)).collect()
}

pub(crate) async fn count(url: &str, table: &str) -> u64 {
    column(url, &format!("SELECT COUNT(*) FROM {table}")).await[0].parse().unwrap()
}

/// A duration that outlasts any test.
pub(crate) const LONG: Duration = Duration::from_secs(600);

pub(crate) fn worker() -> WorkerId {
    WorkerId("worker".to_owned())
}

pub(crate) fn claim(limit: u32) -> Claim {
    Claim::new(worker(), LONG, limit, vec![requests::definition()])
}

pub(crate) async fn write(store: &MySqlStore, write: Write) -> Result<Written, Refused> {
    store.commit(vec![write]).await.unwrap().remove(0)
}

pub(crate) async fn create(store: &MySqlStore, new: NewRun) -> RunId {
    let run = new.run;
    write(store, Write::Create(new)).await.unwrap();
    run
}

/// Creates a run that [`worker`] holds.
pub(crate) async fn leased(store: &MySqlStore) -> RunId {
    create(store, NewRun { claim: Some((worker(), LONG)), ..requests::new_run(&RunId::fresh().to_string()) }).await
}

/// Waits until a transaction waits for a row lock.
pub(crate) async fn until_blocked(url: &str) {
    // The server refreshes this table only if it has not been read for 0.1 seconds.
    wait_until!({
        tokio::time::sleep(Duration::from_millis(120)).await;
        count(url, "information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'").await > 0
    });
}

/// Makes the open transaction of `victim` lose a deadlock. The server rolls back the smaller transaction.
pub(crate) async fn lose_a_deadlock(url: &str, victim: &mut MySqlConnection) {
    let mut winner = connect(url).await;
    let rows = Vec::from_iter((3..200).map(|number| format!("({number})"))).join(",");
    winner.execute(AssertSqlSafe(format!("BEGIN; INSERT INTO locks VALUES (1), {rows}"))).await.unwrap();
    victim.execute("INSERT INTO locks VALUES (2)").await.unwrap();
    let (won, lost) = tokio::join!(winner.execute("INSERT INTO locks VALUES (2); ROLLBACK"), async {
        until_blocked(url).await;
        victim.execute("INSERT INTO locks VALUES (1)").await
    });
    won.unwrap();
    assert!(lost.unwrap_err().to_string().contains("Deadlock"));
}

/// Creates the tables that the tests' steps and transactions write to.
pub(crate) const TABLES: &str = "CREATE TABLE orders (number INT); CREATE TABLE locks (id INT PRIMARY KEY)";

/// The log of the current thread.
#[derive(Clone, Default)]
pub(crate) struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    /// Records all levels until the guard is dropped.
    pub(crate) fn capture() -> (Log, DefaultGuard) {
        let log = Log::default();
        let writer = log.clone();
        let subscriber =
            tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE).with_writer(move || writer.clone());
        // With only one subscriber, tracing lets a test on another thread disable a log statement for this one too.
        std::mem::forget(tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new()));
        (log, tracing::subscriber::set_default(subscriber.finish()))
    }

    /// Returns the lines since the last call.
    pub(crate) fn take(&self) -> String {
        String::from_utf8(std::mem::take(&mut *self.0.lock().unwrap())).unwrap()
    }
}

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
