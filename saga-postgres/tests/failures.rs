//! Server and network failures: no acknowledged write is lost, and none is applied twice.

use crate::common::{
    self, append, claim, commit_one, head_in, leased_run, new_run, query_number, run_sql, signal, worker,
};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::decide::State;
use saga_core::store::{Append, NewRun, Refused, Store, Write, Written};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore};
use saga_store::backend::{Operation, Outcome};
use saga_store::{Extras, RegisterChange};
use sqlx::postgres::PgPoolOptions;
use sqlx::{Connection, Executor, PgConnection};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const KILL_ALL: &str = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND backend_type = 'client backend'";

#[tokio::test(flavor = "multi_thread")]
async fn killed_connections_are_reopened() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    for length in 1..20 {
        run_sql(&cluster.url(), KILL_ALL).await;
        commit_one(&store, Write::Append(append(run, length))).await;
        assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
        assert!(claim(&store, "w1", 9).await.unwrap().is_empty());
        assert_eq!(store.run(run).await.unwrap().unwrap().length, length + 1);
    }
}

/// The response to a successful commit is lost. On a retry, an append would be refused and a signal duplicated, so the
/// store looks up the transaction's outcome instead.
#[tokio::test(flavor = "multi_thread")]
async fn commit_with_a_lost_response_is_acknowledged_and_not_repeated() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    for round in 1..=5 {
        // A single append is one statement, which contains the entry.
        proxy.cut_at("value_drawn", Cut::Answer);
        commit_one(&store, Write::Append(append(run, round))).await;
        // The NUL avoids matching `BEGIN ISOLATION LEVEL READ COMMITTED`.
        proxy.cut_at("COMMIT\0", Cut::Answer);
        assert!(
            matches!(commit_one(&store, signal(run)).await, Written::Posted { number, .. } if number == 2 * round - 1)
        );
        proxy.cut_at("COMMIT\0", Cut::Answer);
        assert!(matches!(commit_one(&store, signal(run)).await, Written::Posted { number, .. } if number == 2 * round));
    }
    assert_eq!(proxy.cuts(), 15);
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.length, row.inbox_last, row.unconsumed_signals), (6, 10, 10));
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_that_never_arrived_is_retried() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    for round in 1..=3 {
        proxy.cut_at("value_drawn", Cut::Message);
        commit_one(&store, Write::Append(append(run, round))).await;
        proxy.cut_at("COMMIT\0", Cut::Message);
        commit_one(&store, signal(run)).await;
        proxy.cut_at("saga_journal", Cut::Message);
        commit_one(&store, signal(run)).await;
    }
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.length, row.inbox_last), (4, 6));
}

/// The second write connection only adds throughput. Failing to open it must not fail any write.
#[tokio::test(flavor = "multi_thread")]
async fn writes_succeed_while_the_server_refuses_new_connections() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    leased_run(&store, "order-0").await;
    proxy.refuse_connections(true);
    let starts = (1..=200).map(|order| {
        let store = store.clone();
        tokio::spawn(async move { leased_run(&store, &format!("order-{order}")).await })
    });
    for start in starts.collect::<Vec<_>>() {
        start.await.unwrap();
    }
    proxy.refuse_connections(false);
    assert_eq!(query_number(&cluster.url(), "SELECT count(*) FROM saga.saga_runs").await, 201);
}

/// The pool wants more connections than the server allows.
#[tokio::test(flavor = "multi_thread")]
async fn reads_share_existing_connections_at_the_connection_limit() {
    let cluster = Cluster::start().unwrap();
    run_sql(&cluster.url(), "CREATE ROLE app LOGIN; GRANT CREATE ON DATABASE postgres TO app").await;
    let store = PgStore::open(&cluster.url().replace("postgres@", "app@")).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    store.run(run).await.unwrap().unwrap();
    run_sql(&cluster.url(), "ALTER ROLE app CONNECTION LIMIT 1").await;
    let reads = (0..50).map(|_| {
        let store = store.clone();
        tokio::spawn(async move { store.run(run).await.unwrap().unwrap() })
    });
    let reads = reads.collect::<Vec<_>>();
    let all = async {
        for read in reads {
            read.await.unwrap();
        }
    };
    tokio::time::timeout(Duration::from_secs(10), all).await.expect("reads must not wait for a refused connection");
}

/// A user has left a transaction open in a SQL console. The second write connection is not open yet.
#[tokio::test(flavor = "multi_thread")]
async fn locked_run_does_not_block_writes_to_other_runs() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let (locked, other) = (leased_run(&store, "order-1").await, leased_run(&store, "order-2").await);
    let mut console = PgConnection::connect(&cluster.url()).await.unwrap();
    console.execute("BEGIN; SELECT 1 FROM saga.saga_runs WHERE key = 'order-1' FOR UPDATE").await.unwrap();
    let waits = store.clone();
    let waits = tokio::spawn(async move { commit_one(&waits, signal(locked)).await });
    wait_until!(
        query_number(&cluster.url(), "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'").await > 0
    );
    let answer = tokio::time::timeout(Duration::from_secs(5), commit_one(&store, signal(other)));
    answer.await.expect("the other run is free");
    console.execute("ROLLBACK").await.unwrap();
    waits.await.unwrap();
}

/// With a remote server, the round trips dominate the cost of a commit.
#[tokio::test(flavor = "multi_thread")]
async fn single_append_is_one_statement() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    proxy.cut_at("COMMIT\0", Cut::Answer);
    for length in 1..=3 {
        commit_one(&store, Write::Append(append(run, length))).await;
    }
    let ended = Append { head: head_in(State::Completed), ..append(run, 4) };
    commit_one(&store, Write::Append(ended)).await;
    assert_eq!(proxy.cuts(), 0, "a transaction was committed");
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.length, row.worker, row.due), (5, None, None));
}

/// The server commits the append and then becomes unreachable. The caller gets an error, retries, and gets an
/// acknowledgement.
#[tokio::test(flavor = "multi_thread")]
async fn in_doubt_append_is_acknowledged_on_retry() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    proxy.cut_at("value_drawn", Cut::Answer);
    proxy.refuse_connections(true);
    let again = || store.commit(vec![Write::Append(append(run, 1)), signal(run)]);
    store.commit(vec![Write::Append(append(run, 1))]).await.unwrap_err();
    again().await.unwrap_err();
    proxy.refuse_connections(false);
    let answers = again().await.unwrap();
    assert!(
        matches!(answers[..], [Ok(Written::Appended { .. }), Ok(Written::Posted { number: 1, .. })]),
        "{answers:?}"
    );
    let answers = again().await.unwrap();
    assert!(matches!(answers[0], Err(Refused::WrongLength { expected: 1, found: 2, .. })), "{answers:?}");
}

/// Without a session, the fast path is a transaction, and its outcome cannot be looked up while the server is away.
#[tokio::test]
async fn in_doubt_append_of_a_pool_only_store_is_acknowledged_on_retry() {
    let cluster = Cluster::start().unwrap();
    let run = leased_run(&PgStore::open(&cluster.url()).await.unwrap(), "order-1").await;
    let proxy = Proxy::to(cluster.port()).unwrap();
    let pool = PgPoolOptions::new().max_connections(1).connect(&proxy.url()).await.unwrap();
    let store = PgOptions::pool(pool).pool_only().open().await.unwrap();
    commit_one(&store, Write::Append(append(run, 1))).await;
    proxy.cut_at("COMMIT\0", Cut::Answer);
    proxy.refuse_connections(true);
    let mut commit = store.commit(vec![Write::Append(append(run, 2))]);
    tokio::time::timeout(Duration::from_secs(2), &mut commit).await.unwrap_err();
    // Skip the minute for which the store keeps trying.
    tokio::time::pause();
    commit.await.unwrap_err();
    tokio::time::resume();
    proxy.refuse_connections(false);
    assert!(matches!(commit_one(&store, Write::Append(append(run, 2))).await, Written::Appended { .. }));
    assert_eq!((proxy.cuts(), store.run(run).await.unwrap().unwrap().length), (1, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn in_doubt_start_with_a_register_is_acknowledged_on_retry() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let register = Some(RegisterChange::Add { name: "the-register".to_owned(), value: "a".to_owned() });
    let start = Operation::with_extras(Write::Create(new_run("a")), Extras { claim: None, register });
    proxy.cut_at("the-register", Cut::Answer);
    let result = store.operations().unwrap().commit_operations(vec![start]).await.unwrap().remove(0);
    assert!(matches!(result, Ok(Outcome::Written(Written::Created { .. }))), "{result:?}");
}

/// The server sends the result row before it commits.
#[tokio::test(flavor = "multi_thread")]
async fn an_append_that_fails_at_its_commit_is_not_acknowledged() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    let late = "CREATE FUNCTION no() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'not today'; END $$;
                CREATE CONSTRAINT TRIGGER late AFTER INSERT ON saga.saga_journal DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION no()";
    run_sql(&cluster.url(), late).await;
    let answers = store.commit(vec![Write::Append(append(run, 1))]).await.unwrap();
    assert!(matches!(&answers[0], Err(Refused::Rejected(reason)) if reason.contains("not today")), "{answers:?}");
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 1);
}

/// The server crashes repeatedly during writes. The caller retries each unacknowledged write.
#[tokio::test(flavor = "multi_thread")]
async fn server_crashes_lose_no_acknowledged_write() {
    let mut cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let over = Arc::new(AtomicBool::new(false));
    let stop = over.clone();
    let writing = tokio::spawn(async move {
        let mut acknowledged = Vec::new();
        while !stop.load(Ordering::SeqCst) {
            let order = acknowledged.len();
            let new = NewRun { claim: None, ..new_run(&format!("order-{order}")) };
            loop {
                match store.commit(vec![Write::Create(new.clone())]).await {
                    Ok(answers) => {
                        assert!(answers[0].is_ok(), "{answers:?}");
                        break acknowledged.push(new.run);
                    }
                    Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
                }
            }
        }
        (store, acknowledged)
    });
    for _ in 0..5 {
        tokio::time::sleep(Duration::from_millis(150)).await;
        tokio::task::block_in_place(|| cluster.crash().unwrap());
    }
    over.store(true, Ordering::SeqCst);
    let (store, acknowledged) = writing.await.unwrap();
    for run in &acknowledged {
        assert_eq!(store.run(*run).await.unwrap().unwrap().length, 1);
    }
    for table in ["saga_runs", "saga_journal"] {
        let stored = query_number(&cluster.url(), &format!("SELECT count(*) FROM saga.{table}")).await;
        assert_eq!(usize::try_from(stored).unwrap(), acknowledged.len(), "{table}");
    }
}

/// The application has exhausted the shared pool. Reads and blobs fall back to a dedicated connection.
#[tokio::test(flavor = "multi_thread")]
async fn exhausted_pool_does_not_block_commits_claims_or_renewals() {
    let cluster = Cluster::start().unwrap();
    let pool = PgPoolOptions::new().max_connections(2).acquire_timeout(Duration::from_secs(5));
    let pool = pool.connect(&cluster.url()).await.unwrap();
    let store = PgOptions::pool(pool.clone()).open().await.unwrap();
    let held = (pool.acquire().await.unwrap(), pool.acquire().await.unwrap());
    let run = leased_run(&store, "order-1").await;
    commit_one(&store, Write::Append(append(run, 1))).await;
    commit_one(&store, Write::Create(NewRun { claim: None, ..new_run("order-2") })).await;
    assert_eq!(claim(&store, "w1", 9).await.unwrap().len(), 1);
    assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
    // A step's request is not polled while its run waits for the store.
    let mut unpolled = store.journals(vec![run], 9);
    assert!(std::future::poll_fn(|context| unpolled.as_mut().poll(context).is_pending().into()).await);
    tokio::time::timeout(common::LEASE, store.journals(vec![run], 9)).await.unwrap().unwrap();
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 2);
    assert_eq!(store.journal(run, 0, 9).await.unwrap().len(), 2);
    saga_store::blobs::BlobStore::put(&store, run, "digest", vec![1]).await.unwrap();
    drop(held);
}

/// The commit waits for a lock for longer than the server's `statement_timeout`.
#[tokio::test(flavor = "multi_thread")]
async fn server_statement_timeout_does_not_abort_a_commit() {
    let cluster = Cluster::with(&["statement_timeout=100", "idle_in_transaction_session_timeout=100"]).unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    let url = cluster.url();
    let holder = tokio::spawn(async move {
        let held =
            "SET statement_timeout = 0; BEGIN; UPDATE saga.saga_runs SET step = 'x'; SELECT pg_sleep(0.6); ROLLBACK";
        run_sql(&url, held).await;
    });
    tokio::time::sleep(Duration::from_millis(200)).await;
    commit_one(&store, Write::Append(append(run, 1))).await;
    assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
    holder.await.unwrap();
}

/// Two stores write batches to the same runs, in opposite orders.
#[tokio::test(flavor = "multi_thread")]
async fn concurrent_writes_to_the_same_runs_do_not_deadlock() {
    let cluster = Cluster::start().unwrap();
    let stores = [PgStore::open(&cluster.url()).await.unwrap(), PgStore::open(&cluster.url()).await.unwrap()];
    let mut runs = Vec::new();
    for order in 0..20 {
        runs.push(leased_run(&stores[0], &format!("order-{order}")).await);
    }
    let mut writing = Vec::new();
    for (store, reverse) in stores.iter().cloned().zip([false, true]) {
        let mut runs = runs.clone();
        if reverse {
            runs.reverse();
        }
        writing.push(tokio::spawn(async move {
            for _ in 0..25 {
                let writes = runs.iter().map(|run| signal(*run)).collect();
                assert!(store.commit(writes).await.unwrap().iter().all(Result::is_ok));
                assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 20);
            }
        }));
    }
    for writer in writing {
        writer.await.unwrap();
    }
    for run in runs {
        let row = stores[0].run(run).await.unwrap().unwrap();
        assert_eq!((row.inbox_last, row.unconsumed_signals), (50, 50));
    }
}

/// Several stores create the same keys concurrently. Each key gets one run, and every caller learns its ID.
#[tokio::test(flavor = "multi_thread")]
async fn concurrent_starts_with_one_key_create_one_run() {
    let cluster = Cluster::start().unwrap();
    let mut tasks = Vec::new();
    for _ in 0..4 {
        let store = PgStore::open(&cluster.url()).await.unwrap();
        for key in 0..25 {
            let store = store.clone();
            tasks.push(tokio::spawn(async move {
                let new = new_run(&format!("order-{key}"));
                match commit_one(&store, Write::Create(new.clone())).await {
                    Written::Created { .. } => (key, new.run),
                    Written::Existing(row) => (key, row.run),
                    other => panic!("{other:?}"),
                }
            }));
        }
    }
    let mut run_of_key = std::collections::BTreeMap::new();
    for answer in tasks {
        let (key, run) = answer.await.unwrap();
        assert_eq!(*run_of_key.entry(key).or_insert(run), run, "order-{key}");
    }
    assert_eq!(query_number(&cluster.url(), "SELECT count(*) FROM saga.saga_runs").await, 25);
}

/// Two stores create the same keys concurrently, in opposite orders. A deadlock would stall both for a second.
#[tokio::test(flavor = "multi_thread")]
async fn concurrent_starts_of_the_same_keys_do_not_deadlock() {
    let cluster = Cluster::start().unwrap();
    let stores = [PgStore::open(&cluster.url()).await.unwrap(), PgStore::open(&cluster.url()).await.unwrap()];
    for round in 0..10 {
        for claim in [None, Some((worker(), common::LEASE))] {
            let begin = |store: &PgStore, is_first: bool| {
                let new = |order: u32| {
                    let key = format!("order-{round}-{}-{order}", claim.is_some());
                    Write::Create(NewRun { claim: claim.clone(), ..new_run(&key) })
                };
                let store = store.clone();
                let mut writes: Vec<Write> = (0..60).map(new).collect();
                if is_first {
                    writes.reverse();
                }
                async move { store.commit(writes).await.unwrap() }
            };
            let (one, other) = tokio::join!(begin(&stores[0], true), begin(&stores[1], false));
            assert!(one.iter().chain(&other).all(Result::is_ok));
        }
    }
    // A session publishes its statistics at most once a second, when it is used.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    for store in &stores {
        commit_one(store, Write::Create(new_run("last"))).await;
    }
    let sql = "SELECT deadlocks FROM pg_stat_database WHERE datname = 'postgres'";
    assert_eq!(query_number(&cluster.url(), sql).await, 0);
}

/// Concurrent sweeps find the same orphans and are committed as one group. Each orphan gets one review, and exactly one
/// sweep returns it.
#[tokio::test(flavor = "multi_thread")]
async fn concurrent_sweeps_report_each_orphan_once() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    for order in 0..5 {
        commit_one(&store, Write::Create(NewRun { claim: None, ..new_run(&format!("order-{order}")) })).await;
    }
    let mut blocker = PgConnection::connect(&cluster.url()).await.unwrap();
    blocker.execute("BEGIN; LOCK TABLE saga.saga_runs IN EXCLUSIVE MODE").await.unwrap();
    let (busy, sweeper) = (store.clone(), store.clone());
    let busy = tokio::spawn(async move { commit_one(&busy, Write::Create(new_run("order-5"))).await });
    tokio::time::sleep(Duration::from_millis(200)).await;
    let sweeps: Vec<_> = (0..6)
        .map(|_| {
            let store = sweeper.clone();
            tokio::spawn(async move { store.sweep(Duration::ZERO, 9).await.unwrap().len() })
        })
        .collect();
    tokio::time::sleep(Duration::from_millis(500)).await;
    blocker.execute("COMMIT").await.unwrap();
    busy.await.unwrap();
    let mut found = 0;
    for sweep in sweeps {
        found += sweep.await.unwrap();
    }
    assert_eq!((found, store.health().await.unwrap().open_reviews), (5, 5));
}

#[tokio::test(flavor = "multi_thread")]
async fn write_completes_after_its_future_is_dropped() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased_run(&store, "order-1").await;
    let mut console = PgConnection::connect(&cluster.url()).await.unwrap();
    console.execute("BEGIN; SELECT 1 FROM saga.saga_runs FOR UPDATE").await.unwrap();
    let result = tokio::time::timeout(Duration::from_millis(50), store.commit(vec![signal(run)])).await;
    assert!(result.is_err(), "the write waits for the lock");
    console.execute("ROLLBACK").await.unwrap();
    wait_until!(store.run(run).await.unwrap().unwrap().inbox_last == 1);
}
