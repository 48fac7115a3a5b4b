//! Lists of the runs in one state.

use super::reading::{SeasonStateKind, season};
use super::{OrderStateKind, order};
use crate::fixtures::{Act, Decision};
use crate::harness::{Go, Harness, let_workers_run};
use saga_core::Client;
use saga_core::state::StateKind;
use saga_core::store::{Page, RunQuery, StoreFuture};
use saga_core::time::seconds;
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

async fn keys(client: &Client, state: impl StateKind, query: RunQuery, page: Page) -> Vec<String> {
    client.runs_in_state(state, query, page).await.unwrap().into_iter().map(|row| row.key).collect()
}

#[tokio::test(start_paused = true)]
async fn each_run_is_listed_under_its_own_state() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().saga::<season>().start().await.unwrap();
    engine.start(season(1)).key("another saga").await.unwrap();
    engine.start(order(1)).key("Starting").after(seconds(3_600)).await.unwrap();
    engine.start(order(2)).key("WaitForDecision").await.unwrap();
    engine.start(order(3)).key("Sleep").await.unwrap().send(Decision::Approve).await.unwrap();
    engine.start(order(4)).key("Refused").await.unwrap().send(Decision::Reject).await.unwrap();
    let_workers_run().await;
    harness.remote.always("refund", Act::Refuse);
    engine.start(order(5)).key("InReview").await.unwrap().send(Decision::Reject).await.unwrap();
    let_workers_run().await;
    harness.remote.always("charge", Act::Hold);
    engine.start(order(6)).key("Charge").await.unwrap();
    let_workers_run().await;

    let mut listed = 0;
    for state in OrderStateKind::ALL {
        for key in keys(&engine, *state, RunQuery::default(), Page::first(10)).await {
            assert_eq!(key, state.name());
            listed += 1;
        }
    }
    assert_eq!(listed, 6);
}

/// Counts the requests for journals.
struct JournalReads(Arc<AtomicUsize>);

impl Interceptor for JournalReads {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        self.0.fetch_add(usize::from(name.starts_with("journal")), Ordering::Relaxed);
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test(start_paused = true)]
async fn a_list_has_pages_and_labels_and_skips_the_journals_that_it_does_not_need() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    for cents in 0..250 {
        let run = engine.start(order(cents)).key(cents.to_string()).await.unwrap();
        if cents % 2 == 1 {
            run.send(Decision::Approve).await.unwrap();
        }
        tokio::time::sleep(seconds(1)).await;
    }
    let_workers_run().await;
    let reads = Arc::new(AtomicUsize::new(0));
    let counter = Arc::new(JournalReads(reads.clone()));
    let client = Client::new(Arc::new(InterceptedStore::new(harness.store.clone(), counter)));
    for state in [OrderStateKind::Unwinding, OrderStateKind::Completed] {
        assert_eq!(keys(&client, state, RunQuery::default(), Page::first(10)).await, [""; 0]);
    }
    // Only the runs past their pivot could be completed children.
    assert!((1..=3).contains(&reads.load(Ordering::Relaxed)));

    let waiting = OrderStateKind::WaitForDecision;
    assert_eq!(keys(&client, waiting, RunQuery::default(), Page::first(2)).await, ["248", "246"]);
    assert_eq!(keys(&client, waiting, RunQuery::default(), Page { skip: 123, limit: 5 }).await, ["2", "0"]);
    let labelled = |cents: u64| RunQuery::default().label(order::cents().is(cents));
    assert_eq!(keys(&client, waiting, labelled(8), Page::first(5)).await, ["8"]);
    assert_eq!(keys(&client, waiting, labelled(9), Page::first(5)).await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn an_earlier_turn_is_not_listed_as_completed() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<season>().start().await.unwrap();
    engine.start(season(2)).key("anna").await.unwrap().send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!(keys(&engine, SeasonStateKind::Completed, RunQuery::default(), Page::first(5)).await, [""; 0]);
    assert_eq!(keys(&engine, SeasonStateKind::WaitForGo, RunQuery::default(), Page::first(5)).await, ["anna"]);
}
