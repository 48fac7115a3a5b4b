//! The connections that idle workers and clients hold.

use crate::common::{new_run, query_number, run_sql};
use saga_cluster::{Bouncer, Cluster};
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{Page, RunFilter, Store, Write};
use saga_core::time::{millis, seconds};
use saga_core::{BuildError, Client, Engine, RunOutcome, Settings};
use saga_faults::shop::{Paid, order, worker};
use saga_faults::{FakeRemote, person, wait_until};
use saga_postgres::{PgOptions, PgStore};
use saga_programs::skip_without;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{Connection, PgConnection, PgPool};
use std::sync::Arc;

/// Counts the connections of others than the caller.
async fn connections(cluster: &Cluster) -> i64 {
    query_number(&cluster.url(), "SELECT count(*) - 1 FROM pg_stat_activity WHERE backend_type = 'client backend'")
        .await
}

async fn application_pool(url: &str, size: u32) -> PgPool {
    let options = url.parse::<PgConnectOptions>().unwrap().extra_float_digits(None);
    PgPoolOptions::new().max_connections(size).connect_with(options).await.unwrap()
}

/// Starts, signals and awaits an order, and cancels another.
async fn sell(client: &Client, number: u32) {
    let (paid, cancelled) =
        (client.start(order(number, vec![])).await.unwrap(), client.start(order(0, vec![])).await.unwrap());
    paid.send(Paid::Cash).await.unwrap();
    assert!(matches!(paid.outcome().await.unwrap(), RunOutcome::Completed(_)));
    let _ = cancelled.cancel("anna", "a mistake").await.unwrap();
    assert!(matches!(cancelled.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_worker_and_client_give_their_connections_back() {
    let cluster = Cluster::start().unwrap();
    let open = || PgOptions::url(&cluster.url()).idle_timeout(seconds(1)).open();
    let mut settings = Settings::default();
    (settings.renew, settings.lease) = (millis(300), seconds(30));
    let engine = Engine::builder(Arc::new(open().await.unwrap()), FakeRemote::default());
    let _engine = engine.saga::<order>().settings(settings).start().await.unwrap();
    let client = Client::new(Arc::new(open().await.unwrap()));
    for number in 1..3 {
        sell(&client, number).await;
        // Both listen. The worker also claims, renews, polls through its pool, and keeps a writer.
        wait_until!(connections(&cluster).await <= 6);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn client_works_from_one_pooled_connection_and_leaves_its_settings_alone() {
    let cluster = Cluster::with(&["synchronous_commit=off"]).unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    let pool = application_pool(&cluster.url(), 1).await;
    let store = Arc::new(PgOptions::pool(pool.clone()).pool_only().open().await.unwrap());
    let durable = "CREATE FUNCTION check_durable() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN ASSERT current_setting('synchronous_commit') = 'on'; RETURN NEW; END $$;
        CREATE TRIGGER durable BEFORE INSERT OR UPDATE ON saga.saga_runs FOR EACH ROW EXECUTE FUNCTION check_durable()";
    run_sql(&cluster.url(), durable).await;
    let client = Client::new(store.clone());
    let run = client.start(order(1, vec![])).await.unwrap();
    run.send(Paid::Cash).await.unwrap();
    assert_eq!(client.runs(RunFilter::default(), Page::first(9)).await.unwrap().len(), 1);
    wait_until!(connections(&cluster).await == 1);
    let setting = sqlx::query_scalar::<_, String>("SHOW synchronous_commit").fetch_one(&pool).await;
    assert_eq!(setting.unwrap(), "off");

    let error = Engine::builder(store, FakeRemote::default()).saga::<order>().start().await.unwrap_err();
    assert!(matches!(error, BuildError::Store(_)) && error.to_string().contains("without `pool_only`"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_work_through_a_transaction_pooler() {
    skip_without!(PgBouncer);
    let cluster = Cluster::start().unwrap();
    let _engine = worker(PgStore::open(&cluster.url()).await.unwrap(), &FakeRemote::default()).await.unwrap();
    let settings = ["pool_mode = transaction", "server_round_robin = 1", "default_pool_size = 3"];
    let (bouncer, mut clients) = (Bouncer::before(&cluster, &settings).unwrap(), tokio::task::JoinSet::new());
    for number in 1..=6 {
        let pool = application_pool(&bouncer.url(), 2).await;
        let store = PgOptions::pool(pool.clone()).pool_only().open().await.unwrap();
        clients.spawn(async move {
            let client = Client::new(Arc::new(store.clone()));
            sell(&client, number).await;
            let mut tx = pool.begin().await.unwrap();
            let run = client.start(order(number, vec![])).key(number.to_string()).in_transaction(&store, &mut tx);
            let run = run.await.unwrap().commit(tx).await.unwrap();
            let operator = OperatorClient::new(Arc::new(store)).operator(person("anna", Role::Admin));
            assert!(operator.cancel(run.id(), "a test").await.unwrap().is_accepted());
            assert!(
                operator.overview().await.unwrap().health.workers == 1 && operator.warnings().await.unwrap().is_empty()
            );
            assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
        });
    }
    clients.join_all().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_worker_can_still_write_when_the_server_refuses_new_connections() {
    let cluster = Cluster::with(&["max_connections=30"]).unwrap();
    let store = Arc::new(PgOptions::url(&cluster.url()).idle_timeout(seconds(1)).open().await.unwrap());
    let mut settings = Settings::default();
    (settings.renew, settings.lease) = (millis(300), seconds(30));
    let engine = Engine::builder(store.clone(), FakeRemote::default());
    let _engine = engine.saga::<order>().settings(settings).start().await.unwrap();
    sell(&Client::new(store.clone()), 1).await;
    tokio::time::sleep(seconds(3)).await;
    let mut others = Vec::new();
    while let Ok(connection) = PgConnection::connect(&cluster.url()).await {
        others.push(connection);
    }
    let written = tokio::time::timeout(seconds(20), store.commit(vec![Write::Create(new_run("late"))])).await;
    assert!(written.unwrap().unwrap()[0].is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn cancelled_request_gives_its_pooled_connection_back() {
    let cluster = Cluster::start().unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    let pool = application_pool(&cluster.url(), 1).await;
    let store = Arc::new(PgOptions::pool(pool.clone()).pool_only().open().await.unwrap());
    let run = Client::new(store.clone()).start(order(1, vec![])).await.unwrap();
    let slow =
        "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(2); RETURN NEW; END $$;
        CREATE TRIGGER slow BEFORE INSERT ON saga.saga_audit FOR EACH ROW EXECUTE FUNCTION slow()";
    run_sql(&cluster.url(), slow).await;
    let operator = OperatorClient::new(store).operator(person("ada", Role::Admin));
    assert!(tokio::time::timeout(seconds(1), operator.cancel(run.id(), "a mistake")).await.is_err());
    assert!(tokio::time::timeout(seconds(15), pool.acquire()).await.unwrap().is_ok());
}
