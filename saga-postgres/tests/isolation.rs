//! A transactional step keeps its pool's isolation level, and commits exactly once at each level.

use crate::common::{LEASE, append, claim, commit_one, leased_run, query_number, run_sql, signal, worker};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::store::{Append, Refused, Store, TransactionalStore, Write};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, StepCx, all, saga, step};
use saga_faults::kills::ended;
use saga_faults::wait_until;
use saga_postgres::{PgStore, PgTransaction};
use sqlx::{Connection, Executor, PgConnection, Row};
use std::sync::Arc;

const BOOKINGS: &str = "SELECT count(*) FROM bookings";
const EXPIRE_LEASES: &str = "UPDATE saga.saga_runs SET due = now() - interval '1 hour'";

async fn hotel(level: &str) -> (Cluster, String, PgStore) {
    let cluster = Cluster::with(&[&format!("default_transaction_isolation={level}")]).unwrap();
    let url = cluster.url();
    run_sql(&url, "CREATE TABLE bookings (room int)").await;
    let store = PgStore::open(&url).await.unwrap();
    (cluster, url, store)
}

async fn booking(store: &PgStore) -> PgTransaction {
    let mut tx = store.begin(LEASE).await.unwrap();
    tx.execute("INSERT INTO bookings VALUES (1)").await.unwrap();
    tx
}

/// Blocks while a connection from [`close_gate`] is open.
const PASS_GATE: &str = "SELECT pg_advisory_xact_lock_shared(1)";

async fn close_gate(url: &str) -> PgConnection {
    let mut gate = PgConnection::connect(url).await.unwrap();
    gate.execute("SELECT pg_advisory_lock(1)").await.unwrap();
    gate
}

async fn wait_for_blocked(url: &str, count: i64) {
    wait_until!(query_number(url, "SELECT count(*) FROM pg_locks WHERE NOT granted").await >= count);
}

/// Returns whether the room was free. It has one attempt, so a conflict must not count.
#[step(transactional, irreversible, retry(max_attempts = 1))]
pub async fn book(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<bool, PlainFailure> {
    let booked = tx.execute("INSERT INTO bookings SELECT 7 WHERE NOT EXISTS (TABLE bookings)").await?;
    tx.execute(PASS_GATE).await?;
    Ok(booked.rows_affected() == 1)
}

#[saga(version = 1, owner = "hotel")]
pub async fn stay(cx: &mut Saga) -> Result<bool, PlainFailure> {
    Ok(*book(cx).await?)
}

#[step(transactional, irreversible, retry(max_attempts = 1))]
pub async fn announce(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), PlainFailure> {
    tx.execute(PASS_GATE).await?;
    tx.publish("desk", "key", "arrived").await?;
    Ok(())
}

#[saga(version = 1, owner = "hotel")]
pub async fn arrival(cx: &mut Saga) -> Result<(), PlainFailure> {
    announce(cx).await?;
    Ok(())
}

#[step(transactional, irreversible, retriable)]
pub async fn book_next(_cx: &StepCx<PgStore>, tx: &mut PgTransaction, _guest: u32) -> Result<(), PlainFailure> {
    tx.execute("INSERT INTO bookings SELECT count(*) FROM bookings").await?;
    tx.execute(PASS_GATE).await?;
    Ok(())
}

#[saga(version = 1, owner = "hotel")]
pub async fn group(cx: &mut Saga, guests: Vec<u32>) -> Result<(), PlainFailure> {
    all!(cx, guest in guests => { book_next(cx, guest).await?; Ok(()) }).await?;
    Ok(())
}

async fn engine(store: PgStore) -> Engine<PgStore> {
    Engine::builder(Arc::new(store.clone()), store)
        .saga::<stay>()
        .saga::<arrival>()
        .saga::<group>()
        .start()
        .await
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn serializable_steps_book_a_room_once() {
    let (_cluster, url, store) = hotel("serializable").await;
    let (engine, gate) = (engine(store).await, close_gate(&url).await);
    let runs = [engine.start(stay()).await.unwrap(), engine.start(stay()).await.unwrap()];
    wait_for_blocked(&url, 2).await;
    drop(gate);
    let outcomes = (ended(&runs[0]).await, ended(&runs[1]).await);
    assert!(
        matches!(outcomes, (RunOutcome::Completed(one), RunOutcome::Completed(other)) if one != other),
        "{outcomes:?}"
    );
    assert_eq!(query_number(&url, BOOKINGS).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn conflicts_between_branches_do_not_count_as_crashes() {
    let (_cluster, url, store) = hotel("serializable").await;
    let (engine, gate) = (engine(store).await, close_gate(&url).await);
    let run = engine.start(group(vec![0; 6])).await.unwrap();
    wait_for_blocked(&url, 6).await;
    drop(gate);
    assert!(matches!(ended(&run).await, RunOutcome::Completed(())));
    assert_eq!(query_number(&url, "SELECT sum(room) FROM bookings").await, 15, "the rooms are 0 to 5");
    assert_eq!(query_number(&url, "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_lost'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_conflict_on_an_outbox_key_does_not_fail_the_step() {
    let (_cluster, url, store) = hotel("repeatable read").await;
    let (engine, gate) = (engine(store).await, close_gate(&url).await);
    let runs = [engine.start(arrival()).await.unwrap(), engine.start(arrival()).await.unwrap()];
    wait_for_blocked(&url, 2).await;
    drop(gate);
    for run in &runs {
        assert!(matches!(ended(run).await, RunOutcome::Completed(())));
    }
    assert_eq!(query_number(&url, "SELECT count(*) FROM saga.saga_outbox").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn renewals_signals_and_other_branches_do_not_conflict_with_a_step() {
    for (default, first_statement, level) in [
        ("read committed", "", "read committed"),
        ("repeatable read", "", "repeatable read"),
        ("serializable", "", "serializable"),
        ("read committed", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "serializable"),
        ("serializable", "SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "read committed"),
    ] {
        let (_cluster, url, store) = hotel(default).await;
        let run = leased_run(&store, "a").await;
        let mut tx: PgTransaction = store.begin(LEASE).await.unwrap();
        tx.execute(first_statement).await.unwrap();
        tx.execute("INSERT INTO bookings VALUES (1)").await.unwrap();
        assert_eq!(tx.fetch_one("SHOW transaction_isolation").await.unwrap().get::<&str, _>(0), level);
        store.renew(&worker(), LEASE).await.unwrap();
        commit_one(&store, signal(run)).await;
        store.finish(booking(&store).await, append(run, 1)).await.unwrap().unwrap();
        let mut outcome = append(run, 2);
        outcome.head.step = Some("next".to_owned());
        store.finish(tx, outcome).await.unwrap().unwrap();
        let row = store.run(run).await.unwrap().unwrap();
        assert_eq!((row.length, row.inbox_last, row.step.as_deref()), (3, 1, Some("next")), "{level}");

        let late = booking(&store).await;
        run_sql(&url, EXPIRE_LEASES).await;
        assert_eq!(claim(&store, "w1", 1).await.unwrap().len(), 1);
        assert_eq!(
            store.finish(late, append(run, 3)).await.unwrap().unwrap_err(),
            Refused::StaleFence { run, fence: 1 }
        );
        assert_eq!(query_number(&url, BOOKINGS).await, 2, "{level}");
    }
}

/// The connection breaks at the commit, before the run's row is updated.
#[tokio::test(flavor = "multi_thread")]
async fn the_next_write_or_claim_counts_the_entries_of_a_committed_step() {
    let (cluster, url, store) = hotel("serializable").await;
    let proxy = Proxy::to(cluster.port()).unwrap();
    let proxied = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased_run(&store, "a").await;
    let commit_unanswered = async |length: u64| {
        let tx = booking(&proxied).await;
        proxy.cut_at("COMMIT\0", Cut::Answer);
        proxied.finish(tx, append(run, length)).await.unwrap_err();
        wait_until!(!store.journal(run, length, 1).await.unwrap().is_empty());
        assert!(store.run(run).await.unwrap().unwrap().length <= length, "the row lags");
    };
    commit_unanswered(1).await;
    let repeated = store.finish(booking(&store).await, append(run, 1)).await.unwrap();
    assert_eq!(repeated.unwrap_err(), Refused::WrongLength { run, expected: 1, found: 2 });
    commit_one(&store, Write::Append(append(run, 2))).await;
    commit_unanswered(3).await;
    commit_unanswered(4).await;
    run_sql(&url, EXPIRE_LEASES).await;
    assert_eq!(claim(&store, "w1", 1).await.unwrap()[0].row.length, 5);
    assert_eq!(query_number(&url, BOOKINGS).await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_takes_over_during_the_commit_cannot_repeat_the_step() {
    let (_cluster, url, store) = hotel("serializable").await;
    let slow_commit = format!(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN EXECUTE '{PASS_GATE}'; RETURN NULL; END $$;
         CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON bookings INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait()"
    );
    run_sql(&url, &slow_commit).await;
    let (run, gate) = (leased_run(&store, "a").await, close_gate(&url).await);
    run_sql(&url, EXPIRE_LEASES).await;
    let take_over = async {
        wait_for_blocked(&url, 1).await;
        assert_eq!(claim(&store, "w1", 1).await.unwrap().len(), 1);
        store.commit(vec![Write::Append(Append { fence: 2, ..append(run, 1) })]).await.unwrap().remove(0)
    };
    let open_gate = async {
        wait_for_blocked(&url, 2).await;
        drop(gate);
    };
    let (step, successor, ()) = tokio::join!(store.finish(booking(&store).await, append(run, 1)), take_over, open_gate);
    step.unwrap().unwrap();
    assert_eq!(successor.unwrap_err(), Refused::WrongLength { run, expected: 1, found: 2 });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_is_cut_off_at_its_commit_frees_the_journal_before_the_steps_timeout() {
    let (cluster, url, store) = hotel("serializable").await;
    let proxy = Proxy::to(cluster.port()).unwrap();
    let (proxied, run) = (PgStore::open(&proxy.url()).await.unwrap(), leased_run(&store, "a").await);
    let tx: PgTransaction = proxied.begin(saga_core::time::hours(1)).await.unwrap();
    proxy.cut_at("COMMIT\0", Cut::Silence);
    tokio::spawn(async move { proxied.finish(tx, append(run, 1)).await });
    let writers =
        "SELECT count(*) FROM pg_locks WHERE relation = 'saga.saga_journal'::regclass AND mode = 'RowExclusiveLock'";
    wait_until!(query_number(&url, writers).await == 1);
    wait_until!(query_number(&url, writers).await == 0);
    commit_one(&store, Write::Append(append(run, 1))).await;
}
