//! The throughput on the overview, in a store with many recent runs.

use crate::shop::{authenticate, get, reminder};
use saga_console::Console;
use saga_core::Client;
use saga_core::operator::OperatorClient;
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::{millis, minutes};
use std::sync::Arc;
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn the_overview_counts_a_bounded_number_of_runs_and_says_which() {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let client = Client::new(store.clone());
    let app = Console::new(OperatorClient::new(store), authenticate).router();
    let start = async |count| {
        for _ in 0..count {
            client.start(reminder(String::new())).await.unwrap();
        }
        sleep(millis(1)).await;
    };
    let assert_shows = async |fragments: &[&str]| {
        let page = get(&app, "anna operator", "/").await.text;
        assert!(fragments.iter().all(|fragment| page.contains(fragment)), "{fragments:?}: {page}");
    };

    start(10_000).await;
    assert_shows(&["<b>10000</b>", "10000 runs started in the last hour", "Runs started per 5 min"]).await;
    start(1).await;
    assert_shows(&["<b>10000+</b>", "More than 10000 runs have started in the last 12 s."]).await;

    sleep(minutes(20)).await;
    start(7).await;
    let notice = "More than 10000 runs have started in the last hour, so the chart covers only the last 12 min.";
    assert_shows(&["<b>10000+</b>", notice, "\"7 runs started in the last 12 min", "Runs started per 1 min"]).await;

    sleep(minutes(45)).await;
    assert_shows(&["<b>7</b>", "\"7 runs started in the last hour"]).await;
}
