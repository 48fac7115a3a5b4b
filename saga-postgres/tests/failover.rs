//! A fail-over under running workers: whoever still reaches the old server, which takes no writes, is not to blame, and neither is the step.

use crate::common::{self, number};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::store::Store;
use saga_core::{
    CancelAnswer, Engine, Environment, Failure, RunOutcome, Saga, Settings, StepCx, StepError, saga, step,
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

/// Steps that have come to this place wait until they are let on.
#[derive(Debug)]
pub struct Gate {
    came: Semaphore,
    open: Semaphore,
}

#[derive(Environment)]
struct Services {
    store: PgStore,
    gate: Arc<Gate>,
}

#[step(compensable(undo = unannounce), idempotent)]
pub async fn announce(cx: &StepCx<Arc<Gate>>) -> Result<(), Shop> {
    cx.env().came.add_permits(1);
    cx.env().open.acquire().await.unwrap().forget();
    Ok(())
}

pub async fn unannounce(_cx: &StepCx<Arc<Gate>>, _made: Option<&()>) -> Result<(), Shop> {
    Ok(())
}

/// Two tries are soon used up.
#[step(transactional, irreversible, retry(times = 2, base = "1ms"))]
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

/// It has one try, and waits in the middle of it for whoever has the till.
#[step(transactional, irreversible, retry(times = 1))]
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

#[step(transactional, compensable(undo = unreserve), retry(times = 2, base = "1ms"))]
pub async fn reserve(_cx: &StepCx<PgStore>, tx: &mut PgTransaction) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount - 1").await?;
    Ok(())
}

pub async fn unreserve(_cx: &StepCx<PgStore>, tx: &mut PgTransaction, _made: Option<&()>) -> Result<(), Shop> {
    tx.execute("UPDATE stock SET amount = amount + 1").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn reservation(cx: &mut Saga) -> Result<(), StepError<Shop>> {
    reserve(cx).await?;
    Ok(())
}

async fn engine(store: &PgStore, gate: &Arc<Gate>) -> Engine<Services> {
    // Longer than all of it takes: nobody takes a run over.
    let mut settings = Settings::default();
    settings.lease = Duration::from_secs(90);
    let services = Services { store: store.clone(), gate: gate.clone() };
    let builder = Engine::builder(Arc::new(store.clone()), services).settings(settings);
    builder.saga::<order>().saga::<slow_order>().saga::<reservation>().start().await.unwrap()
}

fn gate() -> Arc<Gate> {
    Arc::new(Gate { came: Semaphore::new(0), open: Semaphore::new(0) })
}

const STOCK: &str = "CREATE TABLE stock (amount int NOT NULL); INSERT INTO stock VALUES (100);
                     CREATE TABLE till (sales int NOT NULL); INSERT INTO till VALUES (0)";
const FAILED: &str =
    "SELECT count(*) FROM saga.saga_journal WHERE kind IN ('attempt_failed', 'attempt_lost', 'unwind_started')";

/// The old server comes back as a standby, and its address leads there a while longer. Connections that were opened then stay.
async fn fail_over(open: impl AsyncFn(String) -> PgStore) {
    let mut old = Cluster::start().unwrap();
    common::say(&old.url(), STOCK).await;
    let new = old.standby().unwrap();
    let address = Proxy::to(old.port()).unwrap();
    let store = open(address.url()).await;
    let gate = gate();
    let engine = engine(&store, &gate).await;
    let mut runs = Vec::new();
    for _ in 0..6 {
        runs.push(engine.start(order()).await.unwrap());
    }
    gate.came.acquire_many(6).await.unwrap().forget();
    tokio::task::block_in_place(|| old.demote().unwrap());
    tokio::task::block_in_place(|| new.promote().unwrap());
    let reads = (0..8).map(|_| {
        let (store, run) = (store.clone(), runs[0].run());
        tokio::spawn(async move { tokio::time::timeout(Duration::from_secs(2), store.run(run)).await })
    });
    for read in reads.collect::<Vec<_>>() {
        drop(read.await.unwrap());
    }
    address.lead_to(new.port());
    gate.open.add_permits(6);
    for run in &runs {
        let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("it does not end");
        assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    }
    assert_eq!(number(&new.url(), "SELECT amount::bigint FROM stock").await, 94);
    assert_eq!(number(&new.url(), FAILED).await, 0, "no attempt is to blame");
    assert_eq!(store.run(runs[0].run()).await.unwrap().unwrap().state.name(), "completed", "the old server is read");
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_fail_over_local_steps_leave_the_old_server_and_lose_no_attempt() {
    fail_over(async |url| PgStore::open(&url).await.unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_fail_over_a_pool_of_the_application_is_left_with_no_connection_to_the_old_server() {
    fail_over(async |url| {
        let pool = PgPoolOptions::new().max_connections(8).connect(&url).await.unwrap();
        PgOptions::pool(pool).open().await.unwrap()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_crashes_in_the_middle_of_a_local_step_costs_it_no_attempt() {
    let mut cluster = Cluster::start().unwrap();
    let url = cluster.url();
    common::say(&url, STOCK).await;
    let engine = engine(&PgStore::open(&url).await.unwrap(), &gate()).await;
    let mut cashier = PgConnection::connect(&url).await.unwrap();
    cashier.execute("BEGIN; UPDATE till SET sales = 0").await.unwrap();
    let run = engine.start(slow_order()).await.unwrap();
    wait_until!(number(&url, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'").await > 0);
    tokio::task::block_in_place(|| cluster.crash().unwrap());
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("it does not end");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(number(&url, "SELECT amount::bigint FROM stock").await, 99);
    assert_eq!(number(&url, FAILED).await, 0, "no attempt is to blame");
}

/// Somebody else has all connections of the pool: the step waits for one, however few tries it has.
#[tokio::test(flavor = "multi_thread")]
async fn a_local_step_that_gets_no_transaction_waits_for_one() {
    let cluster = Cluster::start().unwrap();
    common::say(&cluster.url(), STOCK).await;
    let pool = PgPoolOptions::new().max_connections(1).acquire_timeout(Duration::from_millis(50));
    // On a busy machine, the set-up can miss that limit too.
    let pool = wait_for!(pool.clone().connect(&cluster.url()).await.ok());
    let engine = engine(&wait_for!(PgOptions::pool(pool.clone()).open().await.ok()), &gate()).await;
    let held = wait_for!(pool.acquire().await.ok());
    let run = engine.start(slow_order()).await.unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    drop(held);
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("it does not end");
    assert_eq!(outcome.unwrap(), RunOutcome::Completed(()));
    assert_eq!(number(&cluster.url(), FAILED).await, 0, "no attempt is to blame");
}

/// Whatever begins the transaction of a step is lost on its way to the server; all else arrives.
#[tokio::test(flavor = "multi_thread")]
async fn a_run_whose_local_step_gets_no_transaction_can_be_cancelled() {
    let cluster = Cluster::start().unwrap();
    common::say(&cluster.url(), STOCK).await;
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
    assert_eq!(run.cancel("anna", "enough").await.unwrap(), CancelAnswer::Accepted);
    let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.expect("it does not end");
    assert!(matches!(outcome.unwrap(), RunOutcome::Cancelled(_)));
    cutting.abort();
    let failed = "SELECT count(*) FROM saga.saga_journal WHERE kind = 'attempt_failed'";
    assert_eq!(number(&cluster.url(), failed).await, 0, "no attempt is to blame");
}
