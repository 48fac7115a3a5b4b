//! Keyset pagination with `--after`.

use super::Cli;
use super::input::start_imports_in_review;
use saga_sqlite::SqliteStore;
use std::sync::Arc;

#[tokio::test(flavor = "multi_thread")]
async fn after_continues_from_the_last_row_of_a_page() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let engine = start_imports_in_review(Arc::new(SqliteStore::open(&path).unwrap()), 6).await;
    let saga = Cli { store: path.to_str().unwrap().to_owned() };
    let scenario = move || {
        // Settle each page's reviews before fetching the next page. With offset pagination, that would skip reviews.
        let (mut visited, mut after) = (Vec::new(), None::<String>);
        loop {
            let more = after.as_ref().map_or_else(Vec::new, |after| vec!["--after", after]);
            let page = saga.json(&[&["review", "list", "--limit", "2"], &more[..]].concat());
            let page = page.as_array().unwrap().clone();
            let Some(last) = page.last() else { break };
            after = Some(format!("{}:{}", last["run"].as_str().unwrap(), last["review"]));
            for review in page {
                let key = review["key"].as_str().unwrap().to_owned();
                assert_eq!(saga.json(&["run", "retry", &key, "--yes"])["carried_out"], "yes");
                visited.push(key);
            }
        }
        assert_eq!(visited, ["r0", "r1", "r2", "r3", "r4", "r5"]);

        let keys = |arguments: &[&str]| -> Vec<String> {
            let rows = saga.json(&[&["run", "list", "--all", "--limit", "2"], arguments].concat());
            rows.as_array().unwrap().iter().map(|row| row["key"].as_str().unwrap().to_owned()).collect()
        };
        assert_eq!(
            (keys(&[]), keys(&["--after", "r4"])),
            (vec!["r5".into(), "r4".into()], vec!["r3".into(), "r2".into()])
        );
        assert!(keys(&["--after", "r0"]).is_empty());
        let (_, _, hint) = saga.run(&["run", "list", "--all", "--limit", "2"]);
        assert!(hint.contains("there may be more: add `--after "), "{hint}");
        let batch = |reason: &str| saga.run(&["batch", "start", "cancel", "--reason", reason, "--yes"]).0;
        assert_eq!(batch("none is open"), 3);
        let newest = saga.json(&["audit", "list", "--newest-first", "--limit", "2"]);
        let older = newest[1]["number"].as_u64().unwrap();
        let next = saga.json(&["audit", "list", "--newest-first", "--limit", "2", "--after", &older.to_string()]);
        assert_eq!(next[0]["number"].as_u64().unwrap(), older - 1);
    };
    tokio::task::spawn_blocking(scenario).await.unwrap();
    drop(engine);
}
