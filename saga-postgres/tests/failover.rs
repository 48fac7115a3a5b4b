//! Failovers under running workers. Losing the database must not use up a step's attempts.

use crate::common::{self, query_number};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::store::Store;
use saga_core::{
    CancelResult, Engine, Environment, Failure, RunOutcome, Saga, Settings, StepCx, StepError, saga, step,
};
use saga_faults::{wait_for, wait_until};
use saga_postgres::sqlx::{self, Connection, Executor, PgConnection};
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use serde::{Deserialize, Serialize};
use sqlx::postgres::PgPoolOptions;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Shop {
    #[failure(transient)]
    #[error("the database: {0}")]
    Database(String),
}

impl From<sqlx::Error> for Shop {
    fn from(error: sqlx::Error) -> Shop {
        Shop::Database(error.to_string())
    }
}

/// Blocks steps until the test releases them.
#[derive(Debug)]
pub struct Gate {
    arrived: Semaphore,
    open: Semaphore,
}

#[derive(Environment)]
struct Services {
    store: PgStore,
    gate: Arc<Gate>,
}

#[step(compensable(undo = unannounce), idempotent)]
pub async fn announce(cx: &StepCx<Arc<Gate>>) -> Result<(), Shop> {
    cx.env().arrived.add_permits(1);
    cx.env().open.acquire().await.unwrap().forget();
    Ok(())
}

pub async fn unannounce(_cx: &StepCx<Arc<Gate>>, _output: Option<&()>) -> Result<(), Shop> {
    Ok(())
}

/// Has only two attempts, so the step would fail if a failover used them up.
#[step(transactional, irreversible, retry(max_attempts = 2, initial_interval = "1ms"))]
pub async fn sell(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    announce(cx).await?;
    sell(cx).await?;
    Ok(())
}

/// Has one attempt, and blocks halfway while the table `till` is locked.
#[step(transactional, irreversible, retry(max_attempts = 1))]
pub async fn sell_at_the_till(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1").await?;
    tx.execute("UPDATE till SET sales = sales + 1").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn slow_order(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    sell_at_the_till(cx).await?;
    Ok(())
}

#[step(transactional, compensable(undo = unreserve), retry(max_attempts = 2, initial_interval = "1ms"))]
pub async fn reserve(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1").await?;
    Ok(())
}

pub async fn unreserve(_cx: &StepCx<PgStore>, tx: &mut PgTransaction, _output: Option<&()>) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount + 1").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn reservation(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    reserve(cx).await?;
    Ok(())
}

async fn engine(store: &PgStore, gate: &Arc<Gate>) -> Engine<Services> {
    // Longer than the test, so that no run is taken over.
    let mut settings = Settings::default();
    settings.lease = Duration::from_secs(90);
    let services = Services { store: store.clone(), gate: gate.clone() };
    let builder = Engine::builder(Arc::new(store.clone()), services).settings(settings);
    builder.saga::<order>().saga::<slow_order>().saga::<reservation>().start().await.unwrap()
}

fn gate() -> Arc<Gate> {
    Arc::new(Gate { arrived: Semaphore::new(0), open: Semaphore::new(0) })
}

const STOCK: &str = "CREATE TABLE stock (amount int NOT NULL); INSERT INTO stock VALUES (100);
                     CREATE TABLE till (sales int NOT NULL); INSERT INTO till VALUES (0)";
const FAILED: &str =
    "SELECT count(*) FROM saga.saga_journal WHERE kind IN ('attempt_failed', 'attempt_lost', 'unwind_started')";

/// The old primary comes back as a standby, and the URL still leads to it for a while. Connections opened during that
/// time stay open.
async fn fail_over(open: impl AsyncFn(String) -> PgStore) {
    let mut old = Cluster::start().unwrap();
    common::run_sql(&old.url(), STOCK).await;
    let new = old.standby().unwrap();
    let address = Proxy::to(old.port()).unwrap();
    let store = open(address.url()).await;
    let gate = gate();
    let engine = engine(&store, &gate).await;
    let mut runs = Vec::new();
    for _ in 0..6 {
        runs.push(engine.start(order()).await.unwrap());
    }
    gate.arrived.acquire_many(6).await.unwrap().forget();
    tokio::task::block_in_place(|| old.demote().unwrap());
    tokio::task::block_in_place(|| new.promote().unwrap());
    let reads = (0..8).map(|_| {
        let (store, run) = (store.clone(), runs[0].id());
        tokio::spawn(async move { tokio::time::timeout(Duration::from_secs(2), store.run(run)).await })
    });
    for read in reads.collect::<Vec<_>>() {
        drop(read.await.unwrap());
    }
    address.lead_to(new.port());
    gate.open.add_permits(6);
    for run in &runs {
        let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("the run did not end");
        assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    }
    assert_eq!(query_number(&new.url(), "SELECT amount::bigint FROM stock").await, 94);
    assert_eq!(query_number(&new.url(), FAILED).await, 0, "no attempt may count as failed");
    assert_eq!(
        store.run(runs[0].id()).await.unwrap().unwrap().state.name(),
        "completed",
        "a read went to the old server"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn transactional_steps_follow_a_failover_without_losing_an_attempt() {
    fail_over(async |url| PgStore::open(&url).await.unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_pool_drops_the_old_primary_after_a_failover() {
    fail_over(async |url| {
        let pool = PgPoolOptions::new().max_connections(8).connect(&url).await.unwrap();
        PgOptions::pool(pool).open().await.unwrap()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn server_crash_during_a_transactional_step_costs_no_attempt() {
    let mut cluster = Cluster::start().unwrap();
    let url = cluster.url();
    common::run_sql(&url, STOCK).await;
    let engine = engine(&PgStore::open(&url).await.unwrap(), &gate()).await;
    let mut cashier = PgConnection::connect(&url).await.unwrap();
    cashier.execute("BEGIN; UPDATE till SET sales = 0").await.unwrap();
    let run = engine.start(slow_order()).await.unwrap();
    wait_until!(query_number(&url, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'").await > 0);
    tokio::task::block_in_place(|| cluster.crash().unwrap());
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("the run did not end");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(query_number(&url, "SELECT amount::bigint FROM stock").await, 99);
    assert_eq!(query_number(&url, FAILED).await, 0, "no attempt may count as failed");
}

/// The pool is exhausted. The step waits for a connection, although it has only one attempt.
#[tokio::test(flavor = "multi_thread")]
async fn transactional_step_waits_for_a_connection() {
    let cluster = Cluster::start().unwrap();
    common::run_sql(&cluster.url(), STOCK).await;
    let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(Duration::from_millis(50));
    // On a busy machine, the setup can miss that timeout too.
    let pool = wait_for!(pool.clone().connect(&cluster.url()).await.ok());
    let engine = engine(&wait_for!(PgOptions::pool(pool.clone()).open().await.ok()), &gate()).await;
    let held = wait_for!(pool.acquire().await.ok());
    let run = engine.start(slow_order()).await.unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    drop(held);
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("the run did not end");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(query_number(&cluster.url(), FAILED).await, 0, "no attempt may count as failed");
}

/// The proxy drops the statement that sets up a step's transaction, and forwards all others.
#[tokio::test(flavor = "multi_thread")]
async fn run_waiting_for_a_transaction_can_be_cancelled() {
    let cluster = Cluster::start().unwrap();
    common::run_sql(&cluster.url(), STOCK).await;
    let proxy = Proxy::to(cluster.port()).unwrap();
    let engine = engine(&PgStore::open(&proxy.url()).await.unwrap(), &gate()).await;
    let cutting = tokio::spawn({
        let proxy = proxy.clone();
        async move {
            loop {
                proxy.cut_at("SET LOCAL plan_cache_mode", Cut::Message);
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
    });
    let run = engine.start(reservation()).await.unwrap();
    wait_until!(proxy.cuts() >= 4);
    assert_eq!(run.cancel("anna", "enough").await.unwrap(), CancelResult::Accepted);
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("the run did not end");
    assert!(matches!(outcome.unwrap(), RunOutcome::Cancelled(_)));
    cutting.abort();
    let failed = "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_failed'";
    assert_eq!(query_number(&cluster.url(), failed).await, 0, "no attempt may count as failed");
}
