//! `saga store backup` and `saga store restore`.

use super::Cli;
use super::input::start_imports_in_review;
use saga_sqlite::SqliteStore;
use serde_json::Value;
use std::sync::Arc;

#[tokio::test(flavor = "multi_thread")]
async fn a_store_is_backed_up_and_restored() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let saga = Cli { store: path("sagas.db") };
    let engine = start_imports_in_review(Arc::new(SqliteStore::open(path("sagas.db")).unwrap()), 1).await;
    let (copy, other) = (path("copy.db"), path("other.db"));
    let scenario = move || {
        assert_eq!(saga.json(&["store", "backup", &copy])["file"], Value::from(copy.clone()));
        let (code, _, stderr) = saga.run(&["store", "backup", &copy]);
        assert!(code == 1 && stderr.contains("name a new one"), "{code} {stderr}");
        let (code, _, stderr) = saga.run(&["store", "restore", &copy]);
        assert!(code == 2 && stderr.contains("--yes"), "{code} {stderr}");
        let (code, _, stderr) = saga.run(&["store", "restore", &copy, "--yes"]);
        assert!(code == 1 && stderr.contains("1 workers use it. Stop them first"), "{code} {stderr}");
        assert_eq!(saga.run(&["--role", "operator", "store", "restore", &copy, "--yes"]).0, 3);
        let elsewhere = Cli { store: other };
        assert_eq!(elsewhere.json(&["store", "restore", &copy, "--yes"])["kept"], Value::Null);
        assert_eq!(elsewhere.json(&["review", "list"])[0]["key"], "r0");
        let server = Cli { store: "postgres://nobody@localhost/none".to_owned() };
        for (command, tool) in [("backup", "pg_dump"), ("restore", "pg_restore")] {
            let (code, _, stderr) = server.run(&["store", command, &copy, "--yes"]);
            assert!(code == 2 && stderr.contains(tool) && stderr.trim().lines().count() == 1, "{code} {stderr}");
        }
    };
    tokio::task::spawn_blocking(scenario).await.unwrap();
    drop(engine);
}
