//! Several processes on one file: no run is claimed twice, and lock conflicts are retried.
#![allow(clippy::print_stdout, reason = "test code")]

use crate::common;
use crate::common::{TestStore, append, child_process, claim, new_run};
use rusqlite::Connection;
use saga_core::RunId;
use saga_core::store::{Append, Store, StoreError, Write};
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::collections::HashSet;
use std::process::Stdio;
use std::time::{Duration, Instant};

const RUNS: usize = 120;

/// Takes the write lock before returning, and holds it for `duration` on another thread.
fn hold_lock(connection: Connection, duration: Duration) -> std::thread::JoinHandle<()> {
    connection.execute_batch("BEGIN IMMEDIATE").unwrap();
    std::thread::spawn(move || {
        std::thread::sleep(duration);
        connection.execute_batch("ROLLBACK").unwrap();
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_wait_for_a_lock_beyond_the_busy_timeout() {
    let db = TestStore::open_with(|options| options.busy_timeout(Duration::from_millis(20)));
    let run = db.leased("order-1").await;
    let holder = hold_lock(db.sql(), Duration::from_secs(2));
    let started = Instant::now();
    let (append, create, claimed, renewed) = tokio::join!(
        db.store.commit(vec![Write::Append(append(run, 1))]),
        db.store.commit(vec![Write::Create(new_run("order-2"))]),
        claim(&db.store, "w1", 10),
        db.store.renew(&saga_core::store::WorkerId("w0".to_owned()), Duration::from_secs(60)),
    );
    assert!(started.elapsed() > Duration::from_millis(1_500), "the lock was not held");
    assert!(append.unwrap()[0].is_ok() && create.unwrap()[0].is_ok());
    assert_eq!((claimed.len(), renewed.unwrap().len()), (1, 1));
    holder.join().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_do_not_wait_for_writers() {
    let db = TestStore::open();
    let run = db.leased("order-1").await;
    let holder = db.sql();
    holder.execute_batch("BEGIN IMMEDIATE").unwrap();
    let reads = async { (db.store.run(run).await.unwrap(), db.store.health().await.unwrap()) };
    let (row, _) = tokio::time::timeout(Duration::from_secs(20), reads).await.expect("the reads waited for the lock");
    assert!(row.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_timeout_is_a_store_error_not_a_refusal() {
    let db = TestStore::open_with(|options| {
        options.busy_timeout(Duration::from_millis(10)).patience(Duration::from_millis(300))
    });
    let holder = db.sql();
    holder.execute_batch("BEGIN IMMEDIATE").unwrap();
    let commit = db.store.commit(vec![Write::Create(new_run("order-1"))]);
    let failed = tokio::time::timeout(Duration::from_secs(2), commit).await.expect("the store did not time out");
    assert!(matches!(failed, Err(StoreError::Unavailable(_))), "{failed:?}");
    drop(holder);
    db.accepted(Write::Create(new_run("order-1"))).await;
}

/// A child process of the next test. It claims runs until none is left, and appends an entry to each.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "started as a process by another test"]
async fn claims_and_writes() {
    let store = SqliteOptions::file(common::child_store_path()).busy_timeout(Duration::from_millis(5)).open().unwrap();
    let name = std::process::id().to_string();
    let workers: Vec<_> = (0..4)
        .map(|number| {
            let (store, name) = (store.clone(), format!("{name}-{number}"));
            tokio::spawn(async move {
                let mut runs = Vec::new();
                loop {
                    let claimed = claim(&store, &name, 2).await;
                    if claimed.is_empty() {
                        return runs;
                    }
                    for one in claimed {
                        let more = Append { fence: one.row.fence, ..append(one.row.run, one.row.length) };
                        common::accepted(&store, Write::Append(more)).await;
                        runs.push(one.row.run);
                    }
                }
            })
        })
        .collect();
    for worker in workers {
        for run in worker.await.unwrap() {
            println!("\nclaimed {run}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn competing_processes_claim_each_run_once() {
    let db = TestStore::open();
    let creates = (0..RUNS).map(|number| Write::Create(new_run(&format!("order-{number}")))).collect();
    assert!(db.store.commit(creates).await.unwrap().iter().all(Result::is_ok));
    let start = || {
        child_process("processes::claims_and_writes", &db.path)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap()
    };
    let children = [start(), start()];
    let locker = db.path.clone();
    let locks = std::thread::spawn(move || {
        for millis in [30, 80, 200, 50] {
            let connection = Connection::open(&locker).unwrap();
            connection.busy_timeout(Duration::from_secs(10)).unwrap();
            hold_lock(connection, Duration::from_millis(millis)).join().unwrap();
        }
    });
    let mut claimed = Vec::new();
    for child in children {
        let output = child.wait_with_output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).unwrap();
        claimed.extend(text.lines().filter_map(|line| line.strip_prefix("claimed ")?.parse::<RunId>().ok()));
    }
    locks.join().unwrap();
    assert_eq!(claimed.len(), RUNS);
    assert_eq!(claimed.iter().collect::<HashSet<_>>().len(), RUNS);
    for run in claimed {
        let row = db.store.run(run).await.unwrap().unwrap();
        assert_eq!((row.length, row.fence), (2, 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_opens_migrate_a_new_file_once() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let openers: Vec<_> = (0..8)
        .map(|_| {
            let path = path.clone();
            std::thread::spawn(move || SqliteStore::open(path).map(drop))
        })
        .collect();
    for opener in openers {
        opener.join().unwrap().unwrap();
    }
    let twice: i64 = Connection::open(&path)
        .unwrap()
        .query_row("SELECT count(*) - max(version) FROM saga_migrations", [], |row| row.get(0))
        .unwrap();
    assert_eq!(twice, 0, "each migration is applied once");
}
