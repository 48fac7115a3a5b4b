//! Kills a worker process just before and just after each commit. The store is in another database than the ledger.
//!
//! A deferred trigger holds the commit back until the worker is dead. The test then aborts the commit, or lets it end.

use super::adapter;
use super::fixture::{App, Then, order};
use saga_core::{Client, Engine, RunOutcome};
use saga_faults::kills::{WORKER_STORE, WorkerProcess, short_leases};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore};
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};
use std::sync::Arc;
use std::time::Duration;

/// The commits of the step, of its journal entry, of the undo, and of its journal entry.
const COMMITS: [(&str, &str); 4] = [
    ("saga_barriers", "state = 'applied'"),
    ("saga_journal", "kind = 'step_done'"),
    ("saga_barriers", "state = 'undone'"),
    ("saga_journal", "kind = 'undone'"),
];

fn store_url(url: &str) -> String {
    format!("{}/store", url.strip_suffix("/postgres").unwrap())
}

async fn open_store(url: &str, schema: &str) -> Arc<PgStore> {
    Arc::new(PgOptions::url(&store_url(url)).schema(schema).open().await.unwrap())
}

async fn worker(url: &str, schema: &str) -> Engine<adapter::Database> {
    let builder = Engine::builder(open_store(url, schema).await, adapter::connect(url, 1));
    builder.settings(short_leases()).saga::<order>().start().await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "the worker process of the test below"]
async fn worker_process() {
    let Ok(arguments) = std::env::var(WORKER_STORE) else { return };
    let (url, schema) = arguments.split_once(' ').unwrap();
    let _engine = worker(url, schema).await;
    // The limit ends a worker whose test was itself killed.
    tokio::time::sleep(Duration::from_secs(120)).await;
}

fn spawn_worker(url: &str, schema: &str) -> WorkerProcess {
    let (_, module) = module_path!().split_once("::").unwrap();
    WorkerProcess::start(&format!("{module}::worker_process"), format!("{url} {schema}"))
}

async fn kill_at(app: &App, schema: &str, (table, condition): (&str, &str), commits: bool) {
    let url = app.cluster.url();
    let client = Client::new(open_store(&url, schema).await);
    let run = client.start(order(Then::Return, false)).key("order").await.unwrap().id();
    let (gate_url, table) = match table {
        "saga_journal" => (store_url(&url), format!("{schema}.{table}")),
        _ => (url.clone(), table.to_owned()),
    };
    let mut gate = PgConnection::connect(&gate_url).await.unwrap();
    let close = format!(
        "SELECT pg_advisory_lock(1);
         CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END $$;
         CREATE CONSTRAINT TRIGGER gate AFTER INSERT OR UPDATE ON {table} INITIALLY DEFERRED
         FOR EACH ROW WHEN (NEW.{condition}) EXECUTE FUNCTION wait()"
    );
    gate.execute(AssertSqlSafe(close)).await.unwrap();

    let waiting = "pg_locks WHERE locktype = 'advisory' AND objid = 1 AND NOT granted";
    let process = spawn_worker(&url, schema);
    wait_until!(app.count(waiting).await > 0, seconds = 60);
    drop(process);
    if !commits {
        app.sql(&format!("SELECT pg_terminate_backend(pid) FROM {waiting}")).await;
        wait_until!(app.count(waiting).await == 0);
    }
    gate.execute("SELECT pg_advisory_unlock(1)").await.unwrap();
    // This waits for the commit to end.
    gate.execute("DROP FUNCTION wait CASCADE").await.unwrap();
    let exists = format!("SELECT EXISTS (SELECT FROM {table} WHERE run = '{run}' AND {condition})");
    let is_committed: bool = sqlx::query_scalar(AssertSqlSafe(exists)).fetch_one(&mut gate).await.unwrap();
    assert_eq!(is_committed, commits, "{condition}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_at_any_commit_neither_doubles_nor_loses_an_effect() {
    let app = App::start().await;
    app.sql("CREATE DATABASE store").await;
    let mut schemas = Vec::new();
    // Other crash tests cover the journal's commits, so the default check leaves them out.
    let is_short = std::env::var_os("SAGA_SHORT_TESTS").is_some();
    for commit in COMMITS.into_iter().filter(|(table, _)| !is_short || *table == "saga_barriers") {
        for commits in [false, true] {
            let schema = format!("store{}", schemas.len());
            kill_at(&app, &schema, commit, commits).await;
            schemas.push(schema);
        }
    }
    for schema in schemas {
        let engine = worker(&app.cluster.url(), &schema).await;
        let run = engine.find::<order>("order").await.unwrap().unwrap();
        let outcome = tokio::time::timeout(Duration::from_secs(90), run.outcome()).await.unwrap().unwrap();
        assert!(
            matches!(&outcome, RunOutcome::Refused(error) if error.to_string().contains("declined")),
            "{outcome:?}"
        );
        let ledger = app.ledger(run.id()).await;
        let id = ledger[0].strip_prefix('+').unwrap();
        assert_eq!(ledger, [format!("+{id}"), format!("-{id}")], "{schema}");
        engine.stop(Duration::ZERO).await;
    }
}
