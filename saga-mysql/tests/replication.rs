//! A primary whose semisynchronous replica is cut off. Nothing may rely on a commit that the replica lacks.

use crate::common::{LONG, TABLES, claim, column, count, execute, leased, unprivileged, write};
use saga_cluster::{Cut, MySqlServer, Proxy};
use saga_core::operator::{OperatorClient, Role};
use saga_core::outbox::Outbox;
use saga_core::store::conformance::requests::{append, new_run, signal};
use saga_core::store::{Append, OperatorStore, RelatedWrite, Store, TransactionalStore, Write, Written};
use saga_core::{Client, Engine, PlainFailure, RunOutcome, Saga, Settings, StepCx, saga, step};
use saga_faults::{person, wait_until};
use saga_mysql::MySqlStore;
use sqlx::Executor;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How long a test watches for something that must not happen.
const WATCH: Duration = Duration::from_secs(3);

struct Pair {
    primary: MySqlServer,
    replica: MySqlServer,
    proxy: Proxy,
    /// A store that reaches the primary through the proxy.
    store: MySqlStore,
}

/// Runs statements that use MariaDB's names for the two roles.
async fn configure(server: &MySqlServer, statements: &str) {
    let renamed = statements.replace("CHANGE master", "CHANGE REPLICATION master");
    let renamed = renamed.replace("master", "source").replace("slave", "replica");
    execute(&server.url(), if server.is_mariadb() { statements } else { &renamed }).await;
}

impl Pair {
    async fn start(wait_point: &str) -> Pair {
        let server = |id| MySqlServer::with(&["log_bin=binlog", "sync_binlog=1", id]).unwrap();
        let (primary, mut replica) = (server("server_id=1"), server("server_id=2"));
        if !primary.is_mariadb() {
            // Both servers are copies of one template, and MySQL keeps its identity in this file.
            let identity = column(&replica.url(), "SELECT CONCAT(@@datadir, 'auto.cnf')").await.remove(0);
            replica.while_stopped(|| std::fs::remove_file(identity).unwrap()).unwrap();
            configure(&primary, "INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'").await;
            configure(&replica, "INSTALL PLUGIN rpl_semi_sync_slave SONAME 'semisync_slave.so'").await;
        }
        let source = format!("master_host = '127.0.0.1', master_port = {}, master_user = 'root'", primary.port());
        let follow = format!("SET GLOBAL rpl_semi_sync_slave_enabled = ON; CHANGE master TO {source}; START slave");
        let wait = format!(
            "SET GLOBAL rpl_semi_sync_master_timeout = 4000000000,
             GLOBAL rpl_semi_sync_master_wait_point = {wait_point}, GLOBAL rpl_semi_sync_master_enabled = ON"
        );
        configure(&primary, &wait).await;
        configure(&replica, &follow).await;
        execute(&primary.url(), TABLES).await;
        let proxy = Proxy::to(primary.port()).unwrap();
        let url = unprivileged(&primary).await.replace(&primary.port().to_string(), &proxy.port().to_string());
        Pair { store: MySqlStore::open(&url).await.unwrap(), primary, replica, proxy }
    }

    /// Waits until the replica has applied all commits, and disconnects it.
    async fn disconnect(&self) {
        execute(&self.primary.url(), "CREATE DATABASE applied").await;
        wait_until!(!column(&self.replica.url(), "SHOW DATABASES LIKE 'applied'").await.is_empty());
        configure(&self.replica, "STOP slave IO_THREAD").await;
    }

    async fn reconnect(&self) {
        configure(&self.replica, "START slave IO_THREAD").await;
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn pay(cx: &StepCx<Arc<AtomicU32>>) -> Result<(), PlainFailure> {
    cx.env().fetch_add(1, Ordering::SeqCst);
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_is_sent_once_if_a_failover_loses_its_visible_intent() {
    let (pair, payments) = (Pair::start("AFTER_COMMIT").await, Arc::new(AtomicU32::new(0)));
    let engine = Engine::builder(Arc::new(pair.store.clone()), payments.clone()).saga::<payout>();
    let engine = engine.start().await.unwrap();
    pair.disconnect().await;
    let Pair { primary, replica, proxy, .. } = pair;
    proxy.cut_at("INSERT INTO saga_journal", Cut::Answer);
    let start = async { engine.start(payout()).await.unwrap() };
    let (run, ()) = tokio::join!(start, async {
        wait_until!(proxy.cuts() == 1);
        sleep(WATCH).await;
        assert_eq!(payments.load(Ordering::SeqCst), 0);
        drop(primary);
        proxy.lead_to(replica.port());
    });
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    assert_eq!(payments.load(Ordering::SeqCst), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_was_looked_up_succeeds_once_the_replica_has_it() {
    let pair = Pair::start("AFTER_COMMIT").await;
    let run = leased(&pair.store).await;
    pair.disconnect().await;
    pair.proxy.cut_at("COMMIT;", Cut::Answer);
    let mut post = Box::pin(write(&pair.store, Write::Post(signal(run))));
    timeout(WATCH, &mut post).await.unwrap_err();
    pair.reconnect().await;
    assert!(matches!(post.await, Ok(Written::Posted { number: 1, .. })));
    wait_until!(count(&pair.replica.url(), "saga_inbox").await == 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_other_process_relies_on_a_commit_that_is_only_visible() {
    let pair = Pair::start("AFTER_COMMIT").await;
    let (url, run) = (pair.primary.url(), leased(&pair.store).await);
    execute(&url, "CREATE USER viewer; GRANT SELECT ON shop.* TO viewer").await;
    let client = Client::new(Arc::new(pair.store.clone()));
    let mut step = pair.store.begin(LONG).await.unwrap();
    step.publish("topic", "key", "body").await.unwrap();
    drop(client.start(payout()).key("inside").in_transaction(&pair.store, &mut step).await.unwrap());
    pair.disconnect().await;
    let relatives = vec![RelatedWrite::Begin(Box::new(new_run("child")))];
    tokio::select! {
        result = pair.store.finish(step, Append { relatives, ..append(run, 1) }) => panic!("{result:?}"),
        () = async { wait_until!(count(&url, "saga_outbox").await == 1) } => {}
    }

    let is_answered = async |request: &'static str| {
        let store = MySqlStore::open(&url).await.unwrap();
        let client = Client::new(Arc::new(store.clone()));
        let answer = async {
            match request {
                "find" => drop(store.find("", "child").await),
                "status" => drop(store.run(run).await),
                "journal" => drop(store.journal(run, 0, 9).await),
                "outcome" => drop(store.last_entries(vec![run]).await),
                "claim" => drop(store.claim(claim(9)).await),
                "relay" => drop(store.take("", 9, LONG).await),
                "start" => drop(write(&store, Write::Create(new_run("child"))).await),
                _ => {
                    let mut tx = store.pool().begin().await.unwrap();
                    drop(client.start(payout()).key("inside").in_transaction(&store, &mut tx).await);
                }
            }
        };
        timeout(WATCH, answer).await.map(|()| request)
    };
    let requests = ["find", "status", "journal", "outcome", "claim", "relay", "start", "inside"];
    let answered = futures_util::future::join_all(requests.map(is_answered)).await;
    assert_eq!(Vec::from_iter(answered.into_iter().flatten()), [""; 0]);

    pair.reconnect().await;
    let viewer = MySqlStore::open(&url.replace("root@", "viewer@")).await.unwrap();
    for store in [&pair.store, &viewer] {
        assert_eq!(store.journal(run, 0, 9).await.unwrap().len(), 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_abandoned_commit_of_a_step_keeps_waiting_for_the_replica() {
    let pair = Pair::start("AFTER_SYNC").await;
    let run = leased(&pair.store).await;
    let mut step = pair.store.begin(LONG).await.unwrap();
    step.execute("INSERT INTO orders VALUES (1)").await.unwrap();
    pair.disconnect().await;
    timeout(WATCH, pair.store.finish(step, append(run, 1))).await.unwrap_err();
    sleep(WATCH).await;
    assert_eq!(pair.store.journal(run, 0, 9).await.unwrap().len(), 1);
    pair.reconnect().await;
    wait_until!(count(&pair.replica.url(), "orders").await == 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fallback_to_asynchronous_replication_is_reported() {
    let pair = Pair::start("AFTER_SYNC").await;
    assert_eq!(pair.store.warnings().await.unwrap(), [""; 0]);
    pair.disconnect().await;
    configure(&pair.primary, "SET GLOBAL rpl_semi_sync_master_timeout = 1").await;
    leased(&pair.store).await;
    assert!(pair.store.warnings().await.unwrap().concat().contains("has fallen back"));
    pair.reconnect().await;
    wait_until!(pair.store.warnings().await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_server_is_still_reported_after_a_change_back() {
    let server = MySqlServer::with(&["server_id=7"]).unwrap();
    execute(&server.url(), TABLES).await;
    let store = Arc::new(MySqlStore::open(&unprivileged(&server).await).await.unwrap());
    let mut settings = Settings::default();
    settings.renew = Duration::from_millis(200);
    let engine = Engine::builder(store.clone(), Arc::new(AtomicU32::new(0))).saga::<payout>().settings(settings);
    let _engine = engine.start().await.unwrap();
    let admin = OperatorClient::new(store.clone()).operator(person("ada", Role::Admin));
    let read = || store.registers().unwrap().registers_from("operator-state server", 1);
    for (id, changes) in [(7, 0), (8, 1), (7, 1)] {
        execute(&server.url(), &format!("SET GLOBAL server_id = {id}")).await;
        let recorded = format!(r#""identity":"server {id}"#);
        wait_until!(read().await.unwrap().iter().any(|(_, value)| value.contains(&recorded)));
        assert_eq!(admin.server_changes().await.unwrap().len(), changes);
    }
    assert!(admin.dismiss_server_change("semisynchronous").await.unwrap().is_accepted());
    assert!(admin.server_changes().await.unwrap().is_empty());
}
