//! Backup during writes, and restore.

use rusqlite::Connection;
use saga_core::store::{Page, RunFilter, Store, StoreError, WorkerId};
use saga_core::{Client, PlainFailure, Saga, saga, sleep};
use saga_sqlite::{SqliteStore, backup, restore};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

#[saga(version = 1, owner = "support")]
pub async fn nothing(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, Duration::from_secs(1)).await;
    Ok(())
}

async fn start_run(store: &SqliteStore, key: &str) {
    Client::new(Arc::new(store.clone())).start(nothing()).key(key).await.unwrap();
}

async fn keys(path: &Path) -> Vec<String> {
    let store = SqliteStore::open(path).unwrap();
    let rows = store.list(RunFilter::default(), Page::first(100)).await.unwrap();
    rows.into_iter().map(|row| row.key).rev().collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_write_ahead_log_does_not_overwrite_a_restore() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy) = (folder.path().join("sagas.db"), folder.path().join("copy.db"));
    let store = SqliteStore::open(&path).unwrap();
    start_run(&store, "before").await;
    backup(&path, &copy).unwrap();
    start_run(&store, "after").await;
    assert!(folder.path().join("sagas.db-wal").exists(), "the log is present, as after a crash");

    let kept = restore(&copy, &path).unwrap().unwrap();
    assert_eq!(keys(&path).await, ["before"]);
    assert_eq!(keys(&kept).await, ["before", "after"], "nothing is lost");
    // A store that still has the old file open must not acknowledge more writes.
    let late = Client::new(Arc::new(store.clone())).start(nothing()).key("late").await.unwrap_err();
    assert!(late.to_string().contains("replaced by another file"), "{late}");
    drop(store);

    // Restore a second time. Then restore when the database is gone and only its log is left.
    assert_ne!(restore(&copy, &path).unwrap().unwrap(), kept);
    std::fs::remove_file(&path).unwrap();
    std::fs::write(folder.path().join("sagas.db-wal"), "an old log").unwrap();
    assert_eq!(restore(&copy, &path).unwrap(), None);
    assert_eq!(keys(&path).await, ["before"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_is_consistent_during_writes() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let store = SqliteStore::open(&path).unwrap();
    let writes = tokio::spawn({
        let store = store.clone();
        async move {
            for number in 0..300 {
                start_run(&store, &format!("run {number:03}")).await;
            }
        }
    });
    let mut seen = 0;
    while !writes.is_finished() && seen < 10 {
        let copy = folder.path().join(format!("copy {seen}.db"));
        let (from, to) = (path.clone(), copy.clone());
        tokio::task::spawn_blocking(move || backup(from, to)).await.unwrap().unwrap();
        assert!(!folder.path().join(format!("copy {seen}.db-wal")).exists(), "one file");
        let found = Connection::open(&copy).unwrap();
        let (runs, first, last): (i64, String, String) = found
            .query_row("SELECT count(*), coalesce(min(key), ''), coalesce(max(key), '') FROM saga_runs", [], |row| {
                Ok((row.get(0)?, row.get(1)?, row.get(2)?))
            })
            .unwrap();
        let journal: i64 = found.query_row("SELECT count(*) FROM saga_journal", [], |row| row.get(0)).unwrap();
        assert!(
            runs == 0 || (first == "run 000" && last == format!("run {:03}", runs - 1)),
            "{first} to {last}: {runs}"
        );
        assert_eq!(journal, runs);
        seen += 1;
    }
    writes.await.unwrap();
    assert!(seen > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn unsafe_backups_and_restores_are_refused_and_change_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let store = SqliteStore::open(path("sagas.db")).unwrap();
    start_run(&store, "a").await;
    backup(path("sagas.db"), path("copy.db")).unwrap();
    let message = |result: Result<(), StoreError>| result.unwrap_err().to_string();
    assert!(message(backup(path("sagas.db"), path("copy.db"))).contains("name a new one"));
    assert!(message(backup(path("none.db"), path("new.db"))).contains("no such file"));
    std::fs::write(path("empty.db"), "").unwrap();
    assert!(message(backup(path("empty.db"), path("new.db"))).contains("the file is empty"));

    let worker = WorkerId::fresh("w");
    store.enroll(&worker, Vec::new(), Duration::from_secs(15)).await.unwrap();
    let busy = message(restore(path("copy.db"), path("sagas.db")).map(drop));
    assert!(busy.contains("1 workers use it. Stop them first"), "{busy}");
    store.leave(&worker).await.unwrap();

    std::fs::write(path("text.db"), "this is not a database, but is long enough to be read as the header of one")
        .unwrap();
    assert!(message(restore(path("text.db"), path("sagas.db")).map(drop)).contains("not a SQLite database"));
    Connection::open(path("other.db")).unwrap().execute_batch("CREATE TABLE theirs (a)").unwrap();
    assert!(message(restore(path("copy.db"), path("other.db")).map(drop)).contains("another application"));
    assert!(message(restore(path("other.db"), path("sagas.db")).map(drop)).contains("another application"));
    assert_eq!(keys(&path("sagas.db")).await, ["a"]);
    let mut left: Vec<String> = std::fs::read_dir(folder.path())
        .unwrap()
        .map(|file| file.unwrap().file_name().into_string().unwrap())
        .collect();
    left.retain(|name| !name.ends_with("-wal") && !name.ends_with("-shm"));
    left.sort();
    assert_eq!(left, ["copy.db", "empty.db", "other.db", "sagas.db", "text.db"]);

    // An unreadable store can be replaced.
    assert!(restore(path("copy.db"), path("text.db")).unwrap().is_some());
    assert_eq!(keys(&path("text.db")).await, ["a"]);
}
