//! The size of the write-ahead log stays bounded.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "test code")]

mod common;

use common::{TestStore, append, new_entry};
use metrics_util::debugging::{DebugValue, DebuggingRecorder};
use saga_core::store::{Append, OperatorStore, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const MIB: u64 = 1 << 20;

/// The gauge of the log's size is global, so the tests take turns when they share a process.
static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Captures the output of `tracing`.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend(bytes);
        Ok(bytes.len())
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Writes `entries` entries of 512 KiB. Returns the largest size that the log reached.
async fn fill(db: &TestStore, key: &str, entries: u64) -> u64 {
    let run = db.leased(key).await;
    let log = db.path.with_extension("db-wal");
    let mut largest = 0;
    for length in 1..=entries {
        let entry = new_entry("noted", None, None, &vec![b'x'; 1 << 19]);
        db.accepted(Write::Append(Append { entries: vec![entry], ..append(run, length) })).await;
        largest = largest.max(std::fs::metadata(&log).unwrap().len());
    }
    largest
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_stays_bounded_with_overlapping_readers() {
    let _turn = TURN.lock().await;
    let db = TestStore::open();
    let stop = Arc::new(AtomicBool::new(false));
    let readers: Vec<_> = (0..4)
        .map(|number| {
            let (sql, stop) = (db.sql(), stop.clone());
            std::thread::spawn(move || {
                std::thread::sleep(Duration::from_millis(10 * number));
                while !stop.load(Ordering::Relaxed) {
                    sql.execute_batch("BEGIN; SELECT count(*) FROM saga_runs").unwrap();
                    std::thread::sleep(Duration::from_millis(40));
                    sql.execute_batch("COMMIT").unwrap();
                }
            })
        })
        .collect();
    fill(&db, "a", 200).await;
    // A truncation can fail on a slow disk. The writer retries some seconds later, but only if it has commits.
    let mut keys = (0..100).map(|number| number.to_string());
    while fill(&db, &keys.next().expect("the log stays long"), 1).await > 32 * MIB {
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    stop.store(true, Ordering::Relaxed);
    readers.into_iter().for_each(|reader| reader.join().unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stuck_reader_causes_a_warning_until_it_finishes() {
    let _turn = TURN.lock().await;
    let (lines, recorder) = (Lines::default(), DebuggingRecorder::new());
    let (written, metrics) = (lines.clone(), recorder.snapshotter());
    tracing_subscriber::fmt().with_writer(move || lines.clone()).init();
    recorder.install().unwrap();
    let db = TestStore::open();
    let reader = db.sql();
    reader.execute_batch("BEGIN; SELECT count(*) FROM saga_runs").unwrap();
    assert_eq!(db.store.warnings().await.unwrap(), Vec::<String>::new());
    assert!(fill(&db, "a", 150).await > 64 * MIB, "the reader did not block the truncation");
    let warnings = db.store.warnings().await.unwrap();
    assert!(warnings[0].contains("sagas.db-wal has ") && warnings[0].contains("find that program"), "{warnings:?}");
    let logged = String::from_utf8(written.0.lock().unwrap().clone()).unwrap();
    assert!(logged.contains("WARN") && logged.contains("find that program"), "{logged}");
    let metric =
        metrics.snapshot().into_vec().into_iter().find(|(key, ..)| key.key().name() == "saga_sqlite_log_bytes");
    let DebugValue::Gauge(bytes) = metric.unwrap().3 else { panic!("expected a gauge") };
    assert!(*bytes > (64 * MIB) as f64, "{bytes}");
    reader.execute_batch("COMMIT").unwrap();
    // Wait for the writer's backoff to end.
    tokio::time::sleep(Duration::from_secs(11)).await;
    fill(&db, "b", 2).await;
    assert_eq!(db.store.warnings().await.unwrap(), Vec::<String>::new());
}
