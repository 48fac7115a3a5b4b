//! The conformance suites for stores and blobs, under various server defaults.

use crate::common::{column, execute, start, unprivileged};
use saga_cluster::MySqlServer;
use saga_core::blobs;
use saga_core::store::ManualClock;
use saga_core::store::conformance::{Fresh, run, run_part};
use saga_mysql::{MySqlOptions, MySqlStore};

/// Opens the store, and deletes its data.
async fn empty(url: &str, options: MySqlOptions) -> MySqlStore {
    let store = options.open().await.unwrap();
    let kept = ["saga_store", "saga_claim_lock", "saga_migrations", "saga_audit_end"];
    let tables = column(url, "SET sql_select_limit = 99; SHOW TABLES").await;
    let clear =
        tables.iter().filter(|table| !kept.contains(&table.as_str())).map(|table| format!("DELETE FROM {table};"));
    let clear = String::from_iter(clear) + "UPDATE saga_audit_end SET number = 0, hash = ''";
    execute(url, &format!("SET sql_safe_updates = 0; BEGIN; {clear}; COMMIT")).await;
    store
}

async fn conforms_with_a_manual_clock(server: &MySqlServer) {
    let url = unprivileged(server).await;
    run(async || {
        let clock = ManualClock::at(Fresh::START);
        Fresh::with_operators(empty(&url, MySqlOptions::url(&url).clock(clock.clone())).await).with_clock(clock)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conforms_with_the_server_clock() {
    let server = MySqlServer::with(&["default_time_zone=+09:30"]).unwrap();
    // Most cases wait in real time for a lease to expire, so run four parts concurrently.
    let part = async |part: usize| {
        execute(&server.url(), &format!("CREATE DATABASE part_{part}")).await;
        let url = MySqlServer::url_at(server.port(), &format!("part_{part}"));
        run_part(part, 4, async || Fresh::with_operators(empty(&url, MySqlOptions::url(&url)).await)).await;
    };
    tokio::join!(part(0), part(1), part(2), part(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn conforms_whatever_the_defaults_of_the_server_are() {
    let server = MySqlServer::with(&[
        "transaction_isolation=SERIALIZABLE",
        "character_set_server=latin1",
        "collation_server=latin1_swedish_ci",
        "sql_mode=ANSI,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH",
        "default_storage_engine=MyISAM",
        "completion_type=CHAIN",
        "autocommit=OFF",
        "max_allowed_packet=9M",
    ])
    .unwrap();
    execute(&server.url(), "SET GLOBAL sql_safe_updates = 1, GLOBAL sql_select_limit = 1").await;
    conforms_with_a_manual_clock(&server).await;
}

#[tokio::test]
async fn the_blob_store_conforms() {
    let (_server, store) = start().await;
    blobs::conformance::check(&store).await;
}
