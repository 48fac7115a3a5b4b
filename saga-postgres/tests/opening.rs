//! Opening a store: checks of the server, schema creation, and connection limits.

use crate::common::{LEASE, append, claim, commit_one, leased_run, query_number, run_sql, worker};
use saga_cluster::Cluster;
use saga_core::RunId;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Store, StoreError, TransactionalStore, Write};
use saga_faults::person;
use saga_postgres::{Participant, PgOptions, PgStore, PgTransaction};
use sqlx::{Connection, PgConnection};
use std::sync::Arc;
use std::time::Duration;

async fn refused(options: PgOptions) -> StoreError {
    options.open().await.map(drop).unwrap_err()
}

#[tokio::test(flavor = "multi_thread")]
async fn server_without_fsync_is_refused() {
    let cluster = Cluster::with(&["fsync=off"]).unwrap();
    let error = refused(PgOptions::url(&cluster.url())).await;
    assert!(matches!(error, StoreError::Unsafe(_)) && error.to_string().contains("fsync = off"), "{error}");
    assert_eq!(query_number(&cluster.url(), "SELECT count(*) FROM pg_namespace WHERE nspname = 'saga'").await, 0);
}

/// The server has `fsync = off` like Neon, has no standby, and rejects the WAL functions like Aurora.
#[tokio::test(flavor = "multi_thread")]
async fn durable_storage_needs_no_fsync_no_standby_and_no_timeline() {
    let cluster = Cluster::with(&["fsync=off"]).unwrap();
    let aurora = "ALTER FUNCTION pg_catalog.pg_current_wal_lsn RENAME TO hidden;
                  CREATE FUNCTION pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
                  AS $$ BEGIN RAISE 'wal_level must be set to ''logical'''; END $$";
    run_sql(&cluster.url(), aurora).await;
    for options in [PgOptions::url(&cluster.url()), PgOptions::url(&cluster.url()).replicated()] {
        let error = refused(options.clone()).await;
        assert!(error.to_string().contains("durable_storage()"), "{error}");
        leased_run(&options.durable_storage().open().await.unwrap(), &error.to_string()[..40]).await;
    }
    let two = saga_cluster::url_of([cluster.port(), cluster.port()]).replacen("127.0.0.1", "localhost", 1);
    let error = refused(PgOptions::url(&two).durable_storage()).await;
    assert!(error.to_string().contains("one host"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn url_sets_keepalives_and_the_connect_timeout() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&format!("{}?keepalives_idle=77", cluster.url())).await.unwrap();
    let pool = store.pool().await.unwrap();
    assert_eq!(sqlx::query_scalar::<_, String>("SHOW tcp_keepalives_idle").fetch_one(&pool).await.unwrap(), "77");
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("postgres://app@{}/shop?connect_timeout=1", silent.local_addr().unwrap());
    let error = refused(PgOptions::url(&url)).await;
    assert!(error.to_string().contains("within 1s"), "{error}");
}

/// Opens a store on a server with `synchronous_commit = off`. The table `commits` records the setting at each entry's
/// commit.
async fn with_asynchronous_commit() -> (Cluster, PgStore) {
    recording_commits("synchronous_commit=off").await
}

async fn recording_commits(setting: &str) -> (Cluster, PgStore) {
    let cluster = Cluster::with(&[setting]).unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let record = "
        CREATE TABLE public.commits (setting text DEFAULT current_setting('synchronous_commit'));
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.commits DEFAULT VALUES; RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER note AFTER INSERT ON saga.saga_journal INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()";
    run_sql(&cluster.url(), record).await;
    (cluster, store)
}

async fn commits(cluster: &Cluster) -> Vec<String> {
    let mut connection = PgConnection::connect(&cluster.url()).await.unwrap();
    sqlx::query_scalar("SELECT setting FROM commits").fetch_all(&mut connection).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_are_synchronous_despite_the_server_default() {
    let (cluster, store) = with_asynchronous_commit().await;
    let run = leased_run(&store, "order-1").await;
    commit_one(&store, Write::Append(append(run, 1))).await;
    assert_eq!(commits(&cluster).await, ["on", "on"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn step_commits_are_synchronous_despite_the_server_default() {
    let (cluster, store) = with_asynchronous_commit().await;
    let run = leased_run(&store, "order-1").await;
    let step: PgTransaction = store.begin(LEASE).await.unwrap();
    store.finish(step, append(run, 1)).await.unwrap().unwrap();
    assert_eq!(commits(&cluster).await, ["on", "on"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_keep_remote_apply() {
    let (cluster, store) = recording_commits("synchronous_commit=remote_apply").await;
    let run = leased_run(&store, "order-1").await;
    let step: PgTransaction = store.begin(LEASE).await.unwrap();
    store.finish(step, append(run, 1)).await.unwrap().unwrap();
    let pool_only = PgOptions::url(&cluster.url()).pool_only().open().await.unwrap();
    leased_run(&pool_only, "order-2").await;
    assert_eq!(commits(&cluster).await, ["remote_apply"; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn uses_at_most_seven_dedicated_and_eight_pooled_connections() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let mut requests = tokio::task::JoinSet::new();
    for order in 0..40 {
        let store = store.clone();
        requests.spawn(async move {
            let run = leased_run(&store, &format!("order-{order}")).await;
            commit_one(&store, Write::Append(append(run, 1))).await;
            claim(&store, "w1", 1).await.unwrap();
            store.journals(vec![run], 9).await.unwrap();
            store.renew(&worker(), LEASE).await.unwrap();
            drop(tokio::time::timeout(Duration::from_millis(50), store.changed()).await);
            let anna = OperatorClient::new(Arc::new(store)).operator(person("anna", Role::Operator));
            assert!(anna.cancel(run, "closed").await.unwrap().is_accepted());
        });
    }
    requests.join_all().await;
    let mut steps: Vec<PgTransaction> = Vec::new();
    for _ in 0..8 {
        steps.push(store.begin(LEASE).await.unwrap());
    }
    let ninth = tokio::time::timeout(Duration::from_millis(500), store.begin(LEASE)).await;
    steps.extend(ninth.map(Result::unwrap));
    let all = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
    let (pooled, dedicated) = (steps.len(), query_number(&cluster.url(), all).await - steps.len() as i64);
    assert!(pooled == 8 && dedicated <= 7, "{pooled} connections in the pool, and {dedicated} dedicated ones");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_schema_names_and_urls_are_reported() {
    for schema in ["", "Saga", "1saga", "saga; DROP TABLE users", "sa\"ga", &"s".repeat(64)] {
        let error = refused(PgOptions::url("postgres://localhost/x").schema(schema)).await;
        assert!(matches!(error, StoreError::NotAStore(_)) && error.to_string().contains("schema"), "{error}");
        assert!(PgStore::migrations(schema).is_err());
    }
    let error = refused(PgOptions::url("sqlite://sagas.db")).await;
    assert!(matches!(error, StoreError::NotAStore(_)) && error.to_string().contains("connection URL"), "{error}");
    let error = refused(PgOptions::url("postgres://postgres@127.0.0.1:1/postgres")).await;
    assert!(matches!(error, StoreError::Unavailable(_)), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_opens_apply_each_migration_once() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let opening: Vec<_> = (0..8).map(|_| PgOptions::url(&url).open()).map(tokio::spawn).collect();
    for open in opening {
        open.await.unwrap().unwrap();
    }
    assert_eq!(query_number(&url, "SELECT count(*) - max(number) FROM saga.saga_migrations").await, 0, "each once");
}

/// Schema 2 ties the journal to its run with a foreign key, which a later migration drops. Deleting a run must still
/// delete its journal.
#[tokio::test(flavor = "multi_thread")]
async fn older_schema_is_migrated_and_keeps_its_runs() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let older = concat!(
        "CREATE SCHEMA saga;
         CREATE TABLE saga.saga_migrations (number bigint NOT NULL PRIMARY KEY, name text NOT NULL,
                                            applied timestamptz NOT NULL DEFAULT clock_timestamp());",
        include_str!("../src/migrations/001_first.sql"),
        include_str!("../src/migrations/002_operators.sql"),
        "INSERT INTO saga.saga_migrations VALUES (1, 'first'), (2, 'operators');
         INSERT INTO saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, past_pivot, length, inbox_last,
                                     fence, claims, created, updated)
         VALUES ('01a283f5-e4c8-7192-9556-d5bafe6c4a04', '', 'old', 'approval', 1, '0123456789abcdef', 'd', 'me', 'completed', true, 1, 0, 1, 0,
                 clock_timestamp(), clock_timestamp());
         INSERT INTO saga.saga_journal SELECT run, 1, created, 'ended', NULL, NULL, '{}' FROM saga.saga_runs;"
    );
    run_sql(&url, &older.replace("{schema}", "saga")).await;
    let store = PgStore::open(&url).await.unwrap();
    let run = RunId("01a283f5-e4c8-7192-9556-d5bafe6c4a04".parse().unwrap());
    assert_eq!(store.run(run).await.unwrap().unwrap().key, "old");
    assert_eq!(store.journal(run, 0, 9).await.unwrap().len(), 1);
    run_sql(&url, "DELETE FROM saga.saga_runs").await;
    assert_eq!(query_number(&url, "SELECT count(*) FROM saga.saga_journal").await, 0);
}

/// The application's role may not change tables, so an administrator runs the script. The store then has nothing to
/// migrate.
#[tokio::test(flavor = "multi_thread")]
async fn schema_can_be_created_by_hand() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    run_sql(&url, &PgStore::migrations("orders").unwrap()).await;
    run_sql(&url, "CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA orders TO app").await;
    run_sql(&url, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA orders TO app").await;
    let store = PgOptions::url(&url.replace("postgres@", "app@")).schema("orders").open().await.unwrap();
    let run = leased_run(&store, "order-1").await;
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 1);
}

/// An administrator has created the schema for the application, whose role may not create schemas.
#[tokio::test(flavor = "multi_thread")]
async fn role_needs_only_its_own_schema() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    run_sql(
        &url,
        "CREATE ROLE app LOGIN; CREATE SCHEMA saga AUTHORIZATION app; CREATE SCHEMA payments AUTHORIZATION app",
    )
    .await;
    let url = url.replace("postgres@", "app@");
    let store = PgStore::open(&url).await.unwrap();
    leased_run(&store, "order-1").await;
    let mut connection = PgConnection::connect(&url).await.unwrap();
    let participant = Participant::in_schema("payments").unwrap();
    for _ in 0..2 {
        participant.install(&mut connection).await.unwrap();
    }
    let error = refused(PgOptions::url(&url).schema("orders")).await.to_string();
    assert!(error.contains("CREATE SCHEMA \"orders\" AUTHORIZATION \"app\""), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn non_utf8_database_is_refused_with_advice() {
    let cluster = Cluster::start().unwrap();
    for encoding in ["LATIN1", "SQL_ASCII"] {
        let create = format!("CREATE DATABASE {encoding} ENCODING '{encoding}' TEMPLATE template0");
        run_sql(&cluster.url(), &create).await;
        let url = format!("{}/{}", cluster.url().trim_end_matches("/postgres"), encoding.to_lowercase());
        let error = refused(PgOptions::url(&url)).await.to_string();
        assert!(error.contains(encoding) && error.contains("ENCODING 'UTF8'"), "{error}");
        assert_eq!(query_number(&url, "SELECT count(*) FROM pg_namespace WHERE nspname = 'saga'").await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn newer_schema_is_refused_with_its_version() {
    let cluster = Cluster::start().unwrap();
    PgStore::open(&cluster.url()).await.unwrap();
    run_sql(&cluster.url(), "INSERT INTO saga.saga_migrations (number, name) VALUES (99, 'of tomorrow')").await;
    let error = refused(PgOptions::url(&cluster.url())).await;
    assert!(matches!(error, StoreError::NewerSchema { found: 99, .. }), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn existing_neither_creates_nor_migrates_the_schema() {
    let cluster = Cluster::start().unwrap();
    let existing = || PgOptions::url(&cluster.url()).existing();
    assert!(matches!(refused(existing()).await, StoreError::NotAStore(_)));
    assert_eq!(query_number(&cluster.url(), "SELECT count(*) FROM pg_namespace WHERE nspname = 'saga'").await, 0);
    drop(PgStore::open(&cluster.url()).await.unwrap());
    drop(existing().open().await.unwrap());
    run_sql(&cluster.url(), "DELETE FROM saga.saga_migrations WHERE number > 1").await;
    assert!(matches!(refused(existing()).await, StoreError::OlderSchema { found: 1, .. }));
}
