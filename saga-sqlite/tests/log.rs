//! The write-ahead log of a file does not grow without end.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test that ends is a test that says so")]

mod common;

use common::{Sagas, append, appended};
use metrics_util::debugging::{DebugValue, DebuggingRecorder};
use saga_core::store::{Append, OperatorStore, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const MIB: u64 = 1 << 20;

/// What was written to the log of the program.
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

/// Writes so many entries of half a MiB. Returns the largest size that the log had.
async fn fill(sagas: &Sagas, key: &str, entries: u64) -> u64 {
    let run = sagas.leased(key).await;
    let log = sagas.path.with_extension("db-wal");
    let mut largest = 0;
    for length in 1..=entries {
        let entry = appended("noted", None, None, &vec![b'x'; 1 << 19]);
        sagas.accepted(Write::Append(Append { entries: vec![entry], ..append(run, length) })).await;
        largest = largest.max(std::fs::metadata(&log).unwrap().len());
    }
    largest
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_that_overlap_do_not_make_it_grow_without_end() {
    let sagas = Sagas::open();
    let stop = Arc::new(AtomicBool::new(false));
    let readers: Vec<_> = (0..4)
        .map(|number| {
            let (sql, stop) = (sagas.sql(), stop.clone());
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
    fill(&sagas, "a", 200).await;
    // After a try in vain, as on a slow disk, the writer lets some seconds pass. It tries only between commits.
    let mut keys = (0..100).map(|number| number.to_string());
    while fill(&sagas, &keys.next().expect("the log stays long"), 1).await > 32 * MIB {
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    stop.store(true, Ordering::Relaxed);
    readers.into_iter().for_each(|reader| reader.join().unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_never_ends_is_warned_of_until_it_does() {
    let (lines, recorder) = (Lines::default(), DebuggingRecorder::new());
    let (written, figures) = (lines.clone(), recorder.snapshotter());
    tracing_subscriber::fmt().with_writer(move || lines.clone()).init();
    recorder.install().unwrap();
    let sagas = Sagas::open();
    let reader = sagas.sql();
    reader.execute_batch("BEGIN; SELECT count(*) FROM saga_runs").unwrap();
    assert_eq!(sagas.store.warnings().await.unwrap(), Vec::<String>::new());
    assert!(fill(&sagas, "a", 150).await > 64 * MIB, "the reader did not hold the log back");
    let warnings = sagas.store.warnings().await.unwrap();
    assert!(warnings[0].contains("sagas.db-wal has ") && warnings[0].contains("find that program"), "{warnings:?}");
    let logged = String::from_utf8(written.0.lock().unwrap().clone()).unwrap();
    assert!(logged.contains("WARN") && logged.contains("find that program"), "{logged}");
    let figure =
        figures.snapshot().into_vec().into_iter().find(|(key, ..)| key.key().name() == "saga_sqlite_log_bytes");
    let DebugValue::Gauge(bytes) = figure.unwrap().3 else { panic!("it is no gauge") };
    assert!(*bytes > (64 * MIB) as f64, "{bytes}");
    reader.execute_batch("COMMIT").unwrap();
    // The writer tries again after a while.
    tokio::time::sleep(Duration::from_secs(11)).await;
    fill(&sagas, "b", 2).await;
    assert_eq!(sagas.store.warnings().await.unwrap(), Vec::<String>::new());
}
