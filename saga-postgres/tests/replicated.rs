//! A primary and its standbys in one URL. With a response timeout of an hour, only the watcher can interrupt a request.

use crate::common::{self, leased_run, signal};
use saga_cluster::{Cluster, Cut, Proxy, Replicated, url_of};
use saga_core::outbox::Outbox;
use saga_core::store::conformance::requests;
use saga_core::store::{Due, LeaseAction, NewRun, OperatorStore, Store, StoreError, TransactionalStore, Write};
use saga_faults::{wait_for, wait_until};
use saga_postgres::sqlx;
use saga_postgres::{PgOptions, PgStore, PgTransaction};
use std::time::Duration;
use tokio::task::block_in_place;

const HOUR: Duration = Duration::from_secs(3_600);
const WAITING: &str = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";

async fn open(url: &str) -> PgStore {
    PgOptions::url(url).replicated().request_timeout(HOUR).open().await.unwrap()
}

async fn port(store: &PgStore) -> Option<u16> {
    let port: i32 = sqlx::query_scalar("SELECT inet_server_port()").fetch_one(&store.pool().await.ok()?).await.ok()?;
    port.try_into().ok()
}

async fn soon<T>(request: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(20), request).await.expect("it still waits for the old primary")
}

#[tokio::test(flavor = "multi_thread")]
async fn open_finds_the_primary_and_refuses_invalid_clusters() {
    let cluster = Replicated::start().unwrap();
    let [first, second, third] = cluster.servers.each_ref().map(Cluster::port);
    let silent = Proxy::to(third).unwrap();
    silent.stall(HOUR);
    assert_eq!(port(&soon(open(&url_of([silent.port(), second, first]))).await).await, Some(first));

    let refusal = async |ports: &[u16]| {
        PgOptions::url(&url_of(ports.to_vec())).replicated().open().await.unwrap_err().to_string()
    };
    let message = refusal(&[second, third]).await;
    assert!(
        message.contains("no server accepts writes") && message.contains(&format!("{third} is a standby")),
        "{message}"
    );
    let standalone = Cluster::start().unwrap();
    assert!(refusal(&[standalone.port()]).await.contains("has no synchronous standby"));
    assert!(refusal(&[first, Cluster::unrelated().unwrap().port()]).await.contains("not copies of each other"));
}

#[tokio::test(flavor = "multi_thread")]
async fn primary_is_refused_while_replication_is_asynchronous() {
    let cluster = Replicated::start().unwrap();
    let store = open(&cluster.url()).await;
    let run = leased_run(&store, "a").await;
    block_in_place(|| cluster.servers[0].set("synchronous_standby_names", "").unwrap());
    // Poll with a read. An interrupted commit would block until there is a primary on which to look up its outcome.
    wait_until!(matches!(store.run(run).await, Err(StoreError::Unsafe(_))));
    assert!(matches!(store.commit(vec![signal(run)]).await, Err(StoreError::Unsafe(_))));
    block_in_place(|| cluster.servers[0].wait_for(&cluster.servers[1]).unwrap());
    wait_until!(store.commit(vec![signal(run)]).await.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn all_connections_leave_a_deposed_primary_for_good() {
    let mut cluster = Replicated::start().unwrap();
    let (store, other) = (open(&cluster.url()).await, open(&cluster.url()).await);
    let run = leased_run(&store, "a").await;
    store.journals(vec![run], 9).await.unwrap();
    let mut transaction: PgTransaction = store.begin(HOUR).await.unwrap();
    transaction.publish("topic", "key", "body").await.unwrap();
    store.finish(transaction, common::append(run, 1)).await.unwrap().unwrap();
    let old_pool = store.pool().await.unwrap();

    // Disconnect the standby, so that these writes block on the old primary.
    block_in_place(|| cluster.servers[1].set("primary_conninfo", "").unwrap());
    wait_until!(cluster.servers[0].sql("SELECT count(*) FROM pg_stat_replication").unwrap() == "0");
    let waiting = tokio::spawn({
        let store = store.clone();
        async move {
            let worker = common::worker();
            tokio::join!(store.commit(vec![signal(run)]), store.take("", 1, HOUR), store.renew(&worker, HOUR))
                .0
                .map(|_| ())
        }
    });
    wait_until!(cluster.servers[0].sql(WAITING).unwrap().parse::<u32>().unwrap() >= 2);
    assert!(!waiting.is_finished());
    block_in_place(|| cluster.promote().unwrap());
    soon(waiting).await.unwrap().unwrap();

    let new = &cluster.servers[1];
    assert_eq!(new.sql("SELECT attempts FROM saga.saga_outbox").unwrap(), "1", "the message was taken there");
    assert_eq!(store.inbox(run, 0, 9).await.unwrap().len(), 1);
    common::commit_one(&store, Write::Append(common::append(run, 2))).await;
    assert_eq!(store.journals(vec![run], 9).await.unwrap()[0].len(), 3);
    assert!(store.notices(HOUR, 9).await.unwrap().is_empty());
    assert!(old_pool.is_closed() && port(&store).await == Some(new.port()));
    wait_until!(
        new.sql("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'typed-sagas listen'").unwrap() == "2"
    );
    assert_eq!(port(&open(&cluster.url()).await).await, Some(new.port()), "a new store takes the higher timeline");
    wait_until!(other.warnings().await.is_ok_and(|found| {
        found.iter().any(|warning| warning.contains("accepts writes although it is not the primary"))
    }));

    block_in_place(|| cluster.servers[1].kill());
    wait_until!(matches!(store.pool().await, Err(StoreError::Replaced(_))));
    assert!(matches!(store.run(run).await, Err(StoreError::Replaced(_))));
    assert!(matches!(store.commit(vec![signal(run)]).await, Err(StoreError::Replaced(_))));
    block_in_place(|| cluster.servers[1].restart().unwrap());
    assert_eq!(wait_for!(store.run(run).await.ok()).unwrap().length, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_pool_follows_a_failover_behind_one_address() {
    let cluster = Replicated::start().unwrap();
    let [old, new, _] = cluster.servers.each_ref().map(Cluster::port);
    let address = Proxy::to(old).unwrap();
    let pool = sqlx::PgPool::connect(&address.url()).await.unwrap();
    let store = PgOptions::pool(pool).replicated().request_timeout(HOUR).open().await.unwrap();
    let run = leased_run(&store, "a").await;
    store.run(run).await.unwrap();
    block_in_place(|| cluster.promote().unwrap());
    address.lead_to(new);
    soon(common::commit_one(&store, signal(run))).await;
    assert_eq!(store.inbox(run, 0, 9).await.unwrap().len(), 1);
    address.lead_to(old);
    wait_until!(matches!(store.run(run).await, Err(StoreError::Replaced(_))));
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_during_a_failover_is_applied_once() {
    for cut in [Cut::Answer, Cut::Message] {
        let mut cluster = Replicated::start().unwrap();
        let wire = Proxy::to(cluster.servers[0].port()).unwrap();
        let store = open(&url_of([wire.port(), cluster.servers[1].port()])).await;
        let run = leased_run(&store, "a").await;
        wire.refuse_connections(true);
        wire.cut_at("COMMIT\0", cut);
        let posted = tokio::spawn({
            let store = store.clone();
            async move { store.commit(vec![signal(run)]).await }
        });
        let has_arrived = || cluster.servers[1].sql("SELECT count(*) FROM saga.saga_inbox").unwrap() == "1";
        wait_until!(wire.cuts() == 1 && (cut == Cut::Message || has_arrived()));
        block_in_place(|| cluster.fail_over().unwrap());
        posted.await.unwrap().unwrap().remove(0).unwrap();
        assert_eq!(store.inbox(run, 0, 9).await.unwrap().len(), 1, "{cut:?}");
    }
}

/// During a failover, claims are slow and runs become visible long after their due time.
#[tokio::test(flavor = "multi_thread")]
async fn waiting_for_a_standby_does_not_delay_full_scans() {
    let mut cluster = Replicated::start().unwrap();
    let (worker, client) = (open(&cluster.url()).await, open(&cluster.url()).await);
    common::commit_one(&client, Write::Create(requests::new_run("first"))).await;
    block_in_place(|| cluster.servers[1].kill());
    let claimed = tokio::spawn({
        let worker = worker.clone();
        async move { common::claim(&worker, "w", 9).await }
    });
    wait_until!(cluster.servers[0].sql(WAITING).unwrap() == "1");
    tokio::time::sleep(Duration::from_secs(2)).await;
    block_in_place(|| cluster.servers[1].restart().unwrap());
    assert_eq!(claimed.await.unwrap().unwrap().len(), 1);
    let then = LeaseAction::Release(Due::At(client.now().await.unwrap().minus(HOUR)));
    common::commit_one(&client, Write::Create(NewRun { then, ..requests::new_run("late") })).await;
    wait_for!(common::claim(&worker, "w", 9).await.unwrap().pop(), seconds = 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn warnings_list_exactly_the_unsafe_settings() {
    let primary = Cluster::start().unwrap();
    let mut standbys = [primary.standby().unwrap(), primary.standby().unwrap()];
    let url = url_of([primary.port(), standbys[0].port(), standbys[1].port()]);
    let store = PgStore::open(&url).await.unwrap();
    let warns = async |expected: &[&str]| {
        wait_until!({
            let found = store.warnings().await.unwrap_or_default();
            found.len() == expected.len() && found.iter().zip(expected).all(|(found, warning)| found.contains(warning))
        });
    };
    // From PostgreSQL 18 on, a new server has checksums.
    let rewind = (primary.sql("SHOW data_checksums").unwrap() == "off").then_some("pg_rewind");
    warns(&["has no synchronous standby"].into_iter().chain(rewind).collect::<Vec<&str>>()).await;
    let mut primary = primary;
    primary.sql("ALTER SYSTEM SET wal_log_hints = on").unwrap();
    block_in_place(|| primary.wait_for(&standbys[0]).and_then(|()| primary.restart()).unwrap());
    wait_until!(store.warnings().await.is_ok_and(|found| found.is_empty()));

    store.enroll(&common::worker(), vec![requests::definition()], Duration::from_secs(25)).await.unwrap();
    warns(&["Settings::replicated()"]).await;
    store.leave(&common::worker()).await.unwrap();
    block_in_place(|| {
        standbys[1].set("fsync", "off").and_then(|()| primary.set("synchronous_commit", "local")).unwrap()
    });
    warns(&["fsync = off", "your own transactions"]).await;
    block_in_place(|| standbys[0].kill());
    warns(&["does not answer", "fsync = off", "every commit waits", "only one standby", "your own transactions"]).await;
    assert_eq!(
        PgStore::open(&primary.url()).await.unwrap().warnings().await.unwrap(),
        [""; 0],
        "a single address is not watched"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn before_connect_applies_to_the_first_read_after_a_failover() {
    let mut cluster = Replicated::start().unwrap();
    let options = PgOptions::url(&cluster.url()).replicated().listen(false);
    let options = options.before_connect(|options| async { Ok(options.application_name("prepared")) });
    let store = options.open().await.unwrap();
    let run = leased_run(&store, "a").await;
    block_in_place(|| cluster.fail_over().unwrap());
    wait_until!(store.run(run).await.is_ok());
    let prepared = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'prepared'";
    assert_ne!(cluster.servers[1].sql(prepared).unwrap(), "0");
}
