//! An idle worker hears of runs that others made due. It looks by itself once in an hour here: what ends in these tests was heard of.

use crate::common::{number, say};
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

#[saga(version = 1, owner = "me")]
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

async fn is_in(run: &Handle<order>, state: State) {
    wait_until!(run.status().await.unwrap().state == state);
}

/// Started and signalled by a client with a store of its own, as in another process.
async fn is_done(client: &Client) {
    let run = client.start(order()).await.unwrap();
    is_in(&run, State::Waiting).await;
    run.send(Go).await.unwrap();
    is_in(&run, State::Completed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_hears_of_runs_that_others_started_signalled_or_handed_over() {
    let cluster = Cluster::start().unwrap();
    let hour = Duration::from_secs(3_600);
    let client = Client::new(Arc::new(PgStore::open(&cluster.url()).await.unwrap()));
    let first = worker(PgStore::open(&cluster.url()).await.unwrap(), hour).await;
    for _ in 0..5 {
        is_done(&client).await;
    }
    let second = worker(PgStore::open(&cluster.url()).await.unwrap(), hour).await;
    let run = client.start(order()).await.unwrap();
    is_in(&run, State::Waiting).await;
    assert!(first.stop(Duration::ZERO).await);
    run.send(Go).await.unwrap();
    is_in(&run, State::Completed).await;
    drop(second);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_listens_comes_back_after_its_connection_or_its_server_was_lost() {
    let mut cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let client = Client::new(Arc::new(PgStore::open(&proxy.url()).await.unwrap()));
    let _worker = worker(PgStore::open(&cluster.url()).await.unwrap(), Duration::from_secs(3_600)).await;
    // The first hint is lost with its connection.
    proxy.cut_at("pg_notify", Cut::Message);
    is_done(&client).await;
    assert_eq!(proxy.cuts(), 1);
    for _ in 0..5 {
        is_done(&client).await;
        say(&cluster.url(), KILL_LISTENING).await;
    }
    tokio::task::block_in_place(|| cluster.restart().unwrap());
    is_done(&client).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn who_does_not_listen_finds_runs_at_its_next_look() {
    let cluster = Cluster::start().unwrap();
    let open = async || PgOptions::url(&cluster.url()).listen(false).open().await.unwrap();
    let _worker = worker(open().await, Duration::from_millis(50)).await;
    is_done(&Client::new(Arc::new(open().await))).await;
    assert_eq!(number(&cluster.url(), LISTENING).await, 0);
}

/// Hints cost a lock of the whole server: what a worker does with a run that it has is no news for others.
#[tokio::test(flavor = "multi_thread")]
async fn only_what_others_can_take_up_is_said() {
    let cluster = Cluster::start().unwrap();
    let worker = worker(PgStore::open(&cluster.url()).await.unwrap(), Duration::from_secs(3_600)).await;
    let mut listener = PgListener::connect(&cluster.url()).await.unwrap();
    listener.listen("typed_sagas").await.unwrap();
    let run = worker.start(order()).await.unwrap();
    is_in(&run, State::Waiting).await;
    say(&cluster.url(), "NOTIFY typed_sagas, 'so far'").await;
    assert_eq!(listener.recv().await.unwrap().payload(), "so far");
    run.send(Go).await.unwrap();
    assert_eq!(listener.recv().await.unwrap().payload(), "\"saga\"");
    is_in(&run, State::Completed).await;
    say(&cluster.url(), "NOTIFY typed_sagas, 'since then'").await;
    assert_eq!(listener.recv().await.unwrap().payload(), "since then");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_hears_which_run_has_ended_in_another_process() {
    use saga_core::store::Store;
    let cluster = Cluster::start().unwrap();
    let _worker = worker(PgStore::open(&cluster.url()).await.unwrap(), Duration::from_millis(50)).await;
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let mut listener = store.news().unwrap().listen();
    wait_until!(number(&cluster.url(), &format!("{LISTENING} AND query LIKE 'LISTEN%' AND state = 'idle'")).await == 2);
    let run = Client::new(Arc::new(store)).start(order()).await.unwrap();
    // Nobody is told of a run that has just begun.
    tokio::time::sleep(Duration::from_millis(100)).await;
    run.send(Go).await.unwrap();
    let named = async { while listener.next().await.runs() != Some(&[run.run()]) {} };
    tokio::time::timeout(Duration::from_secs(60), named).await.unwrap();
    assert_eq!(run.status().await.unwrap().state, State::Completed);
}
