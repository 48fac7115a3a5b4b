//! What the store does while its server, or the way to it, fails: nothing that was acknowledged is lost, nothing is done twice.

use crate::common::{self, append, claim, head_in, leased, new_run, number, say, signal, worker, written};
use saga_cluster::{Cluster, Cut, Proxy};
use saga_core::decide::State;
use saga_core::store::{Append, NewRun, Refused, Store, Write, Written};
use saga_faults::wait_until;
use saga_postgres::{PgOptions, PgStore};
use sqlx::postgres::PgPoolOptions;
use sqlx::{Connection, Executor, PgConnection};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const KILL_ALL: &str = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND backend_type = 'client backend'";

#[tokio::test(flavor = "multi_thread")]
async fn connections_that_are_killed_are_opened_anew() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    for length in 1..20 {
        say(&cluster.url(), KILL_ALL).await;
        written(&store, Write::Append(append(run, length))).await;
        assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
        assert!(claim(&store, "w1", 9).await.unwrap().is_empty());
        assert_eq!(store.run(run).await.unwrap().unwrap().length, length + 1);
    }
}

/// The answer to a commit is lost after the server did it. Asked again, an append would be refused and a message would be there
/// twice; the server is asked what became of the transaction instead.
#[tokio::test(flavor = "multi_thread")]
async fn a_commit_whose_answer_is_lost_is_acknowledged_and_not_repeated() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    for round in 1..=5 {
        // Alone it is one statement, with the entry in it.
        proxy.cut_at("value_drawn", Cut::Answer);
        written(&store, Write::Append(append(run, round))).await;
        // With its end: every transaction begins as `READ COMMITTED`.
        proxy.cut_at("COMMIT\0", Cut::Answer);
        assert!(
            matches!(written(&store, signal(run)).await, Written::Posted { number, .. } if number == 2 * round - 1)
        );
        proxy.cut_at("COMMIT\0", Cut::Answer);
        assert!(matches!(written(&store, signal(run)).await, Written::Posted { number, .. } if number == 2 * round));
    }
    assert_eq!(proxy.cuts(), 15);
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.length, row.inbox_last, row.unconsumed_signals), (6, 10, 10));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_never_arrived_is_repeated() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    for round in 1..=3 {
        proxy.cut_at("value_drawn", Cut::Message);
        written(&store, Write::Append(append(run, round))).await;
        proxy.cut_at("COMMIT\0", Cut::Message);
        written(&store, signal(run)).await;
        proxy.cut_at("saga_journal", Cut::Message);
        written(&store, signal(run)).await;
    }
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.length, row.inbox_last), (4, 6));
}

/// A second connection helps where much arrives; what the first can do must not fail because the server takes no more of them.
#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_takes_no_more_connections_is_written_to_by_those_it_has() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    leased(&store, "order-0").await;
    proxy.refuse_connections(true);
    let starts = (1..=200).map(|order| {
        let store = store.clone();
        tokio::spawn(async move { leased(&store, &format!("order-{order}")).await })
    });
    for start in starts.collect::<Vec<_>>() {
        start.await.unwrap();
    }
    proxy.refuse_connections(false);
    assert_eq!(number(&cluster.url(), "SELECT count(*) FROM saga.saga_runs").await, 201);
}

/// The pool would like to have more connections than the server gives.
#[tokio::test(flavor = "multi_thread")]
async fn reads_share_the_connections_that_the_server_gives() {
    let cluster = Cluster::start().unwrap();
    say(&cluster.url(), "CREATE ROLE app LOGIN; GRANT CREATE ON DATABASE postgres TO app").await;
    let store = PgStore::open(&cluster.url().replace("postgres@", "app@")).await.unwrap();
    let run = leased(&store, "order-1").await;
    store.run(run).await.unwrap().unwrap();
    say(&cluster.url(), "ALTER ROLE app CONNECTION LIMIT 1").await;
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
    tokio::time::timeout(Duration::from_secs(10), all).await.expect("nobody waits for what the server does not give");
}

/// Somebody left a transaction open in a console. The second connection is not there yet.
#[tokio::test(flavor = "multi_thread")]
async fn a_write_to_a_run_that_somebody_has_locked_does_not_hold_up_the_others() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let (locked, other) = (leased(&store, "order-1").await, leased(&store, "order-2").await);
    let mut console = PgConnection::connect(&cluster.url()).await.unwrap();
    console.execute("BEGIN; SELECT 1 FROM saga.saga_runs WHERE key = 'order-1' FOR UPDATE").await.unwrap();
    let waits = store.clone();
    let waits = tokio::spawn(async move { written(&waits, signal(locked)).await });
    wait_until!(
        number(&cluster.url(), "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'").await > 0
    );
    let answer = tokio::time::timeout(Duration::from_secs(5), written(&store, signal(other)));
    answer.await.expect("the other run is free");
    console.execute("ROLLBACK").await.unwrap();
    waits.await.unwrap();
}

/// A round trip for each statement is what a commit costs where the server is another machine.
#[tokio::test(flavor = "multi_thread")]
async fn an_append_that_comes_alone_is_one_statement() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    proxy.cut_at("COMMIT\0", Cut::Answer);
    for length in 1..=3 {
        written(&store, Write::Append(append(run, length))).await;
    }
    let ended = Append { head: head_in(State::Completed), ..append(run, 4) };
    written(&store, Write::Append(ended)).await;
    assert_eq!(proxy.cuts(), 0, "a transaction was committed");
    let row = store.run(run).await.unwrap().unwrap();
    assert_eq!((row.length, row.worker, row.due), (5, None, None));
}

/// The server does it, and cannot be reached after that: whoever is told so asks again, and is told that it is done.
#[tokio::test(flavor = "multi_thread")]
async fn an_append_that_was_done_while_its_server_was_lost_is_acknowledged_when_it_is_asked_for_again() {
    let cluster = Cluster::start().unwrap();
    let proxy = Proxy::to(cluster.port()).unwrap();
    let store = PgStore::open(&proxy.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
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

/// A row is answered before the end of the statement, and the commit comes after that.
#[tokio::test(flavor = "multi_thread")]
async fn an_append_that_fails_at_its_commit_is_not_acknowledged() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    let late = "CREATE FUNCTION no() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'not today'; END $$;
                CREATE CONSTRAINT TRIGGER late AFTER INSERT ON saga.saga_journal DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION no()";
    say(&cluster.url(), late).await;
    let answers = store.commit(vec![Write::Append(append(run, 1))]).await.unwrap();
    assert!(matches!(&answers[0], Err(Refused::Rejected(why)) if why.contains("not today")), "{answers:?}");
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 1);
}

/// The machine of the server fails again and again while runs are written to. Whoever asks repeats what was not acknowledged.
#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_crashes_keeps_all_that_was_acknowledged() {
    let mut cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let over = Arc::new(AtomicBool::new(false));
    let told = over.clone();
    let writing = tokio::spawn(async move {
        let mut acknowledged = Vec::new();
        while !told.load(Ordering::SeqCst) {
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
        let stored = number(&cluster.url(), &format!("SELECT count(*) FROM saga.{table}")).await;
        assert_eq!(usize::try_from(stored).unwrap(), acknowledged.len(), "{table}");
    }
}

/// Others have taken all connections of the pool that the store shares. Reads wait; what must not wait does not.
#[tokio::test(flavor = "multi_thread")]
async fn with_a_full_pool_runs_are_still_written_claimed_and_renewed() {
    let cluster = Cluster::start().unwrap();
    let pool = PgPoolOptions::new().max_connections(2).acquire_timeout(Duration::from_millis(300));
    let pool = pool.connect(&cluster.url()).await.unwrap();
    let store = PgOptions::pool(pool.clone()).open().await.unwrap();
    let held = (pool.acquire().await.unwrap(), pool.acquire().await.unwrap());
    let run = leased(&store, "order-1").await;
    written(&store, Write::Append(append(run, 1))).await;
    written(&store, Write::Create(NewRun { claim: None, ..new_run("order-2") })).await;
    assert_eq!(claim(&store, "w1", 9).await.unwrap().len(), 1);
    assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
    let error = store.run(run).await.unwrap_err();
    assert!(error.to_string().contains("pool timed out"), "{error}");
    drop(held);
    assert_eq!(store.run(run).await.unwrap().unwrap().length, 2);
}

/// A limit that an operator set for people's queries ends no commit, though it waits for a lock for longer than that.
#[tokio::test(flavor = "multi_thread")]
async fn a_statement_timeout_of_the_server_ends_no_commit() {
    let cluster = Cluster::with(&["statement_timeout=100", "idle_in_transaction_session_timeout=100"]).unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    let url = cluster.url();
    let holder = tokio::spawn(async move {
        let held =
            "SET statement_timeout = 0; BEGIN; UPDATE saga.saga_runs SET step = 'x'; SELECT pg_sleep(0.6); ROLLBACK";
        say(&url, held).await;
    });
    tokio::time::sleep(Duration::from_millis(200)).await;
    written(&store, Write::Append(append(run, 1))).await;
    assert_eq!(store.renew(&worker(), common::LEASE).await.unwrap().len(), 1);
    holder.await.unwrap();
}

/// Two stores write to the same runs, in opposite orders and many at a time: nobody waits for the other for ever.
#[tokio::test(flavor = "multi_thread")]
async fn two_writers_of_the_same_runs_never_lock_each_other_out() {
    let cluster = Cluster::start().unwrap();
    let stores = [PgStore::open(&cluster.url()).await.unwrap(), PgStore::open(&cluster.url()).await.unwrap()];
    let mut runs = Vec::new();
    for order in 0..20 {
        runs.push(leased(&stores[0], &format!("order-{order}")).await);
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

/// Many create a run with the same key at the same time, from several stores: one run, and all are told of it.
#[tokio::test(flavor = "multi_thread")]
async fn one_key_makes_one_run_whoever_asks() {
    let cluster = Cluster::start().unwrap();
    let mut asking = Vec::new();
    for _ in 0..4 {
        let store = PgStore::open(&cluster.url()).await.unwrap();
        for key in 0..25 {
            let store = store.clone();
            asking.push(tokio::spawn(async move {
                let new = new_run(&format!("order-{key}"));
                match written(&store, Write::Create(new.clone())).await {
                    Written::Created { .. } => (key, new.run),
                    Written::Existing(row) => (key, row.run),
                    other => panic!("{other:?}"),
                }
            }));
        }
    }
    let mut told = std::collections::BTreeMap::new();
    for answer in asking {
        let (key, run) = answer.await.unwrap();
        assert_eq!(*told.entry(key).or_insert(run), run, "order-{key}");
    }
    assert_eq!(number(&cluster.url(), "SELECT count(*) FROM saga.saga_runs").await, 25);
}

/// Two are asked to begin the same runs at the same time, one of them in the other order. Whoever waits for the other's key must not have one that the
/// other waits for: the server would let both stand for a second.
#[tokio::test(flavor = "multi_thread")]
async fn two_that_begin_the_same_runs_never_lock_each_other_out() {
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
    // The server counts once a second, when a session has something to do.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    for store in &stores {
        written(store, Write::Create(new_run("last"))).await;
    }
    let sql = "SELECT deadlocks FROM pg_stat_database WHERE datname = 'postgres'";
    assert_eq!(number(&cluster.url(), sql).await, 0);
}

/// All who look for runs without a worker find the same ones, and what they found is written in one commit: each is asked about once,
/// and one of them says that it did.
#[tokio::test(flavor = "multi_thread")]
async fn a_missing_run_is_reported_by_one_of_those_who_looked_together() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    for order in 0..5 {
        written(&store, Write::Create(NewRun { claim: None, ..new_run(&format!("order-{order}")) })).await;
    }
    let mut blocker = PgConnection::connect(&cluster.url()).await.unwrap();
    blocker.execute("BEGIN; LOCK TABLE saga.saga_runs IN EXCLUSIVE MODE").await.unwrap();
    let (busy, looking) = (store.clone(), store.clone());
    let busy = tokio::spawn(async move { written(&busy, Write::Create(new_run("order-5"))).await });
    tokio::time::sleep(Duration::from_millis(200)).await;
    let looks: Vec<_> = (0..6)
        .map(|_| {
            let store = looking.clone();
            tokio::spawn(async move { store.sweep(Duration::ZERO, 9).await.unwrap().len() })
        })
        .collect();
    tokio::time::sleep(Duration::from_millis(500)).await;
    blocker.execute("COMMIT").await.unwrap();
    busy.await.unwrap();
    let mut found = 0;
    for look in looks {
        found += look.await.unwrap();
    }
    assert_eq!((found, store.health().await.unwrap().open_reviews), (5, 5));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_goes_on_when_its_caller_has_gone() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let run = leased(&store, "order-1").await;
    let mut console = PgConnection::connect(&cluster.url()).await.unwrap();
    console.execute("BEGIN; SELECT 1 FROM saga.saga_runs FOR UPDATE").await.unwrap();
    let asked = tokio::time::timeout(Duration::from_millis(50), store.commit(vec![signal(run)])).await;
    assert!(asked.is_err(), "the write waits for the lock");
    console.execute("ROLLBACK").await.unwrap();
    wait_until!(store.run(run).await.unwrap().unwrap().inbox_last == 1);
}

/// The store answers a failure of that statement with a transaction, so only the count of transactions shows a mistake in it.
#[tokio::test(flavor = "multi_thread")]
async fn any_mix_of_appends_and_new_runs_is_one_statement_and_a_stale_append_fails_alone() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let fresh = || saga_core::RunId::fresh().to_string();
    for with_stale in [false, true] {
        for (appends, new) in (0..3).flat_map(|appends| (0..3).map(move |new| (appends, new))) {
            let mut writes: Vec<Write> = (0..new).map(|_| Write::Create(new_run(&fresh()))).collect();
            for _ in 0..appends {
                writes.push(Write::Append(append(leased(&store, &fresh()).await, 1)));
            }
            if with_stale {
                writes.push(Write::Append(Append { fence: 7, ..append(leased(&store, &fresh()).await, 1) }));
            }
            let answers = store.commit(writes).await.unwrap();
            let (good, stale) = answers.split_at(appends + new);
            assert!(good.iter().all(Result::is_ok), "{answers:?}");
            assert_eq!(matches!(stale, [Err(Refused::StaleFence { .. })]), with_stale, "{answers:?}");
        }
        let transactions =
            number(&cluster.url(), "SELECT coalesce(sum(commits), 0)::bigint FROM saga.saga_writers").await;
        assert_eq!(transactions, if with_stale { 9 } else { 0 });
    }
    for entries in ["SELECT count(*) FROM saga.saga_journal", "SELECT sum(length)::bigint FROM saga.saga_runs"] {
        assert_eq!(number(&cluster.url(), entries).await, 63, "45 runs, of which 18 went on");
    }
}
