//! The store conformance suite, under various server defaults.

use saga_cluster::{Bouncer, Cluster};
use saga_core::store::conformance::{Fresh, answers, run, run_part};
use saga_core::store::{ManualClock, MemoryStore};
use saga_postgres::PgOptions;
use saga_programs::skip_without;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};

/// Opens the store in this schema, and deletes its data.
async fn empty(url: &str, schema: &str, options: PgOptions) -> saga_postgres::PgStore {
    let store = options.schema(schema).open().await.unwrap();
    let mut connection = PgConnection::connect(url).await.unwrap();
    // A trigger keeps the audit log append-only.
    let clear = format!(
        "
        ALTER TABLE {schema}.saga_audit DISABLE TRIGGER saga_audit_is_not_changed;
        DELETE FROM {schema}.saga_runs; DELETE FROM {schema}.saga_workers; DELETE FROM {schema}.saga_audit;
        DELETE FROM {schema}.saga_definitions; DELETE FROM {schema}.saga_paused; DELETE FROM {schema}.saga_batches;
        UPDATE {schema}.saga_audit_end SET number = 0, hash = '';
        ALTER TABLE {schema}.saga_audit ENABLE TRIGGER saga_audit_is_not_changed"
    );
    connection.execute(AssertSqlSafe(clear)).await.unwrap();
    store
}

/// Returns an empty store with a manual clock.
async fn fresh(url: &str) -> Fresh {
    let clock = ManualClock::at(Fresh::START);
    Fresh::with_operators(empty(url, "saga", PgOptions::url(url).clock(clock.clone())).await).with_clock(clock)
}

#[tokio::test(flavor = "multi_thread")]
async fn results_match_the_memory_store() {
    skip_without!(PgBouncer);
    let cluster = Cluster::start().unwrap();
    let bouncer = Bouncer::reusing_sessions(&cluster).unwrap();
    let memory = async || {
        let clock = ManualClock::at(Fresh::START);
        Fresh::with_operators(MemoryStore::with_clock(clock.clone())).with_clock(clock)
    };
    let expected = answers(memory).await;
    let actual = answers(async || fresh(&bouncer.url()).await).await;
    assert_eq!(expected.len(), actual.len());
    for (memory, database) in expected.iter().zip(&actual) {
        assert_eq!(memory, database);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn conforms_with_the_server_clock() {
    skip_without!(PgBouncer);
    let cluster = Cluster::start().unwrap();
    let bouncer = Bouncer::reusing_sessions(&cluster).unwrap();
    let url = bouncer.url();
    // Most cases wait in real time for a lease to expire, so run four parts concurrently.
    let part = async |part: usize| {
        let schema = format!("part_{part}");
        run_part(part, 4, async || Fresh::with_operators(empty(&url, &schema, PgOptions::url(&url)).await)).await;
    };
    tokio::join!(part(0), part(1), part(2), part(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn conforms_when_the_default_isolation_is_repeatable_read() {
    skip_without!(PgBouncer);
    let cluster = Cluster::with(&["default_transaction_isolation=repeatable read"]).unwrap();
    let bouncer = Bouncer::reusing_sessions(&cluster).unwrap();
    run(async || fresh(&bouncer.url()).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conforms_when_the_default_isolation_is_serializable() {
    skip_without!(PgBouncer);
    let cluster = Cluster::with(&["default_transaction_isolation=serializable"]).unwrap();
    let bouncer = Bouncer::reusing_sessions(&cluster).unwrap();
    run(async || fresh(&bouncer.url()).await).await;
}
