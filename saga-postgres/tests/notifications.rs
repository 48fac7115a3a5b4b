//! `LISTEN` and `NOTIFY`. Most workers here poll once an hour, so a run can only finish if a notification arrives.

use crate::common::{query_number, run_sql};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::decide::State;
use saga_core::time::days;
use saga_core::{Client, Engine, Handle, Saga, Settings, Signal, saga, signal};
use saga_faults::wait_until;
use saga_postgres::sqlx::postgres::PgListener;
use saga_postgres::{PgOptions, PgStore};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
#[error("nobody said go")]
pub struct Forgotten;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), Forgotten> {
    signal::<Go>(cx).within(days(1)).await.map(|Go| ()).ok_or(Forgotten)
}

const LISTENING: &str = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'typed-sagas listen'";
const KILL_LISTENING: &str =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'typed-sagas listen'";

async fn worker(store: PgStore, poll: Duration) -> Engine {
    let mut settings = Settings::default();
    settings.poll = poll;
    Engine::builder(Arc::new(store), ()).settings(settings).saga::<order>().start().await.unwrap()
}

async fn wait_for_state(run: &Handle<order>, state: State) {
    wait_until!(run.status().await.unwrap().state == state);
}

/// Starts, signals and awaits a run through a client with its own store, as in another process.
async fn complete_a_run(client: &Client) {
    let run = client.start(order()).await.unwrap();
    wait_for_state(&run, State::Waiting).await;
    run.send(Go).await.unwrap();
    wait_for_state(&run, State::Completed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_is_notified_of_started_signalled_and_released_runs() {
    let cluster = Cluster::start().unwrap();
    let hour = Duration::from_secs(3_600);
    let client = Client::new(Arc::new(PgStore::open(&cluster.url()).await.unwrap()));
    let first = worker(PgStore::open(&cluster.url()).await.unwrap(), hour).await;
    for _ in 0..5 {
        complete_a_run(&client).await;
    }
    let second = worker(PgStore::open(&cluster.url()).await.unwrap(), hour).await;
    let run = client.start(order()).await.unwrap();
    wait_for_state(&run, State::Waiting).await;
    assert!(first.stop(Duration::ZERO).await);
    run.send(Go).await.unwrap();
    wait_for_state(&run, State::Completed).await;
    drop(second);
}

#[tokio::test(flavor = "multi_thread")]
async fn listener_reconnects_after_a_lost_connection_or_a_restart() {
    let mut cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let client = Client::new(Arc::new(PgStore::open(&proxy.url()).await.unwrap()));
    let _worker = worker(PgStore::open(&cluster.url()).await.unwrap(), Duration::from_secs(3_600)).await;
    // The first notification is lost with its connection.
    proxy.cut_at("pg_notify", Cut::Message);
    complete_a_run(&client).await;
    assert_eq!(proxy.cuts(), 1);
    for _ in 0..5 {
        complete_a_run(&client).await;
        run_sql(&cluster.url(), KILL_LISTENING).await;
    }
    tokio::task::block_in_place(|| cluster.restart().unwrap());
    complete_a_run(&client).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_without_a_listener_finds_runs_by_polling() {
    let cluster = Cluster::start().unwrap();
    let open = async || PgOptions::url(&cluster.url()).listen(false).open().await.unwrap();
    let _worker = worker(open().await, Duration::from_millis(50)).await;
    complete_a_run(&Client::new(Arc::new(open().await))).await;
    assert_eq!(query_number(&cluster.url(), LISTENING).await, 0);
}

/// A notification takes a server-wide lock, so a worker sends none for a run that it holds itself.
#[tokio::test(flavor = "multi_thread")]
async fn only_claimable_runs_are_announced() {
    let cluster = Cluster::start().unwrap();
    let worker = worker(PgStore::open(&cluster.url()).await.unwrap(), Duration::from_secs(3_600)).await;
    let mut listener = PgListener::connect(&cluster.url()).await.unwrap();
    listener.listen("typed_sagas").await.unwrap();
    let run = worker.start(order()).await.unwrap();
    wait_for_state(&run, State::Waiting).await;
    run_sql(&cluster.url(), "NOTIFY typed_sagas, 'so far'").await;
    assert_eq!(listener.recv().await.unwrap().payload(), "so far");
    // The worker would claim the run together with its own signal.
    let client = Client::new(worker.store().clone());
    client.run::<order>(run.id()).await.unwrap().send(Go).await.unwrap();
    assert_eq!(listener.recv().await.unwrap().payload(), "\"saga\"");
    wait_for_state(&run, State::Completed).await;
    run_sql(&cluster.url(), "NOTIFY typed_sagas, 'since then'").await;
    assert_eq!(listener.recv().await.unwrap().payload(), "since then");
}

#[tokio::test(flavor = "multi_thread")]
async fn client_is_notified_of_a_run_that_ended_elsewhere() {
    use saga_core::store::Store;
    let cluster = Cluster::start().unwrap();
    let _worker = worker(PgStore::open(&cluster.url()).await.unwrap(), Duration::from_millis(50)).await;
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let mut listener = store.news().unwrap().listen();
    wait_until!(
        query_number(&cluster.url(), &format!("{LISTENING} AND query LIKE 'LISTEN%' AND state = 'idle'")).await == 2
    );
    let run = Client::new(Arc::new(store)).start(order()).await.unwrap();
    run.send(Go).await.unwrap();
    let named = async { while listener.next().await.runs() != Some(&[run.id()]) {} };
    tokio::time::timeout(Duration::from_secs(60), named).await.unwrap();
    assert_eq!(run.status().await.unwrap().state, State::Completed);
}
