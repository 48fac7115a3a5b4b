//! `saga batch stop` while another process is running the batch.

use super::{Cli, order};
use saga_core::Client;
use saga_core::store::{Page, RunFilter};
use saga_faults::wait_until;
use saga_sqlite::SqliteStore;
use std::sync::Arc;

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_batch_skips_remaining_runs_and_exits_with_4() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let client = Client::new(Arc::new(SqliteStore::open(&path).unwrap()));
    let saga = Cli { store: path.to_str().unwrap().to_owned() };
    for cents in 0..60 {
        client.start(order("4111".to_owned(), cents)).await.unwrap();
    }
    let cancelled = async || {
        let runs = client.store().list(RunFilter::default(), Page::first(99)).await.unwrap();
        runs.iter().filter(|run| run.cancel_requested).count()
    };
    let other = Cli { store: saga.store.clone() };
    let start = ["batch", "start", "cancel", "--all", "--pause", "300ms", "--reason", "closing", "--yes"];
    let working = std::thread::spawn(move || other.run(&start));
    wait_until!(cancelled().await > 0);
    let batch = saga.json(&["batch", "list"])[0]["batch"].as_str().unwrap().to_owned();
    assert_eq!(saga.run(&["--role", "viewer", "batch", "stop", &batch]).0, 3);
    saga.json(&["--as", "bert", "batch", "stop", &batch, "--reason", "the wrong runs"]);

    let (code, printed, stderr) = working.join().unwrap();
    assert!(code == 4 && printed.contains("bert stopped it"), "exit code {code}: {printed} {stderr}");
    let (done, shown) = (cancelled().await, saga.json(&["batch", "show", &batch]));
    assert!(done < 60 && shown["done"] == done && shown["left"] == 60 - done, "{done} are cancelled: {shown}");
    assert_eq!(saga.run(&["batch", "resume", &batch, "--yes"]).0, 4);
    assert_eq!(cancelled().await, done, "a stopped batch does not resume");
}
