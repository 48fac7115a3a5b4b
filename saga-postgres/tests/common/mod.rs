//! Shared test helpers: common requests, and direct access to the database.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a panic fails the test")]
#![allow(dead_code, unused_imports, reason = "some helpers are used only with a feature")]

use saga_core::RunId;
use saga_core::store::conformance::requests;
pub(crate) use saga_core::store::conformance::requests::{append, definition, head_in};
use saga_core::store::{Claim, Claimed, NewRun, Store, StoreError, WorkerId, Write, Written};
use saga_postgres::PgStore;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, Row};
use std::time::Duration;

pub(crate) const LEASE: Duration = Duration::from_secs(60);

pub(crate) fn worker() -> WorkerId {
    WorkerId("w0".to_owned())
}

/// Returns a new run that `w0` leases on creation.
pub(crate) fn new_run(key: &str) -> NewRun {
    NewRun { claim: Some((worker(), LEASE)), ..requests::new_run(key) }
}

pub(crate) fn signal(run: RunId) -> Write {
    Write::Post(requests::signal(run))
}

pub(crate) async fn commit_one(store: &PgStore, write: Write) -> Written {
    store.commit(vec![write]).await.unwrap().remove(0).unwrap()
}

/// Creates a run that `w0` has leased, with one entry and fence 1.
pub(crate) async fn leased_run(store: &PgStore, key: &str) -> RunId {
    let new = new_run(key);
    let run = new.run;
    commit_one(store, Write::Create(new)).await;
    run
}

pub(crate) async fn claim(store: &PgStore, worker: &str, limit: u32) -> Result<Vec<Claimed>, StoreError> {
    let worker = WorkerId(worker.to_owned());
    store.claim(Claim::new(worker, LEASE, limit, vec![definition()])).await
}

/// Creates the self-signed certificate `<name>.crt` and its key `<name>.key` in this directory, for the role `app`.
pub(crate) fn certificate(folder: &std::path::Path, name: &str) {
    self_signed(folder, name, "app", "basicConstraints=critical,CA:FALSE");
}

/// Like [`certificate`], with these space-separated X.509 extensions.
pub(crate) fn server_certificate(folder: &std::path::Path, name: &str, extensions: &str) {
    self_signed(folder, name, name, extensions);
}

fn self_signed(folder: &std::path::Path, name: &str, subject: &str, extensions: &str) {
    let arguments = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN={subject} \
         -addext {} -keyout {name}.key -out {name}.crt",
        extensions.replace(' ', " -addext ")
    );
    let mut openssl = std::process::Command::new("openssl");
    let output = openssl.args(arguments.split_whitespace()).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Executes SQL on a new connection, bypassing the store.
pub(crate) async fn run_sql(url: &str, text: &str) {
    PgConnection::connect(url).await.unwrap().execute(AssertSqlSafe(text.to_owned())).await.unwrap();
}

/// Returns the `bigint` that a query selects.
pub(crate) async fn query_number(url: &str, text: &str) -> i64 {
    let mut connection = PgConnection::connect(url).await.unwrap();
    sqlx::query(AssertSqlSafe(text.to_owned())).fetch_one(&mut connection).await.unwrap().try_get(0).unwrap()
}
