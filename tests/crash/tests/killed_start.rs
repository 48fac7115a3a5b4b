//! A client is killed around the commit that creates a run, and the start is retried with the same key. There must be
//! one run, and its effect must apply once.

use crate::support::{Fixture, ReusedStore, journal, settled, was_killed};
use saga_cluster::{MySqlServer, shared};
use saga_core::store::{Page, RunFilter};
use saga_crash::sagas::{Plan, start_run};
use saga_faults::skip_unless;
use std::time::Duration;

#[tokio::test]
async fn retrying_a_killed_start_creates_one_run_on_sqlite() {
    skip_unless!(Sqlite);
    retry_killed_starts(None).await;
}

#[tokio::test]
async fn retrying_a_killed_start_creates_one_run_on_mysql() {
    skip_unless!(MySql);
    retry_killed_starts(Some(&MySqlServer::url_at(shared::mysql_port().unwrap(), "shop"))).await;
}

async fn retry_killed_starts(server: Option<&str>) {
    let store = ReusedStore::create(server).await;
    for (point, expected_runs) in [("before-commit:started", 0), ("after-commit:started", 1)] {
        let (fixture, client) = Fixture::reusing(&store).await;
        let mut starter = fixture.worker(&["--start", "keyed", "--die", point]);
        let status = starter.ended_within(Duration::from_secs(20)).await;
        assert!(status.is_some_and(was_killed), "{point}: {status:?}");
        let runs = client.store().list(RunFilter::default(), Page::first(10)).await.unwrap();
        assert_eq!(runs.len(), expected_runs, "{point}: the commit must be atomic");

        let retried = start_run(&client, "keyed", Plan { item: "item".to_owned(), refuse: false }).await.unwrap();
        assert!(runs.iter().all(|row| row.run == retried), "{point}: the same key must return the same run");
        let _worker = fixture.worker(&[]);
        let outcome = settled(&client, retried, Duration::from_secs(60)).await;
        assert_eq!(outcome.as_deref(), Some("completed"), "{point}\n{}", journal(&client, retried).await);
        assert_eq!(client.store().list(RunFilter::default(), Page::first(10)).await.unwrap().len(), 1, "{point}");
        let count = fixture.ledger().count(&retried.to_string(), "reserve").unwrap();
        assert_eq!((count.applied, count.sent), (1, 1), "{point}");
    }
}
