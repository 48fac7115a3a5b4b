//! The overview's figures and charts.

use crate::shop::{authenticate, get, reminder};
use saga_console::Console;
use saga_core::operator::OperatorClient;
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::{millis, minutes, seconds};
use saga_core::{Client, Engine, PlainFailure, Saga, StepCx, child, saga, step};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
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

    start(4_999).await;
    assert_shows(&["<b>4999</b>", "4999 runs started in the last hour", "Runs started per 1 s"]).await;

    sleep(minutes(19)).await;
    start(7).await;
    let notice = "The charts have only the newest 5000 runs, which cover the last 19 min.";
    assert_shows(&["<b>5000</b>", notice, "Runs started per 10 s"]).await;

    sleep(minutes(45)).await;
    assert_shows(&["<b>7</b>", "\"7 runs started in the last hour", "Runs started per 30 s"]).await;
}

#[derive(Clone, Default)]
struct Oven {
    is_broken: Arc<AtomicBool>,
}

#[step(irreversible, idempotent, retry(max_attempts = 1000, initial_interval = "5s", max_interval = "5s"))]
async fn bake(cx: &StepCx<Oven>) -> Result<(), PlainFailure> {
    if cx.env().is_broken.load(SeqCst) { Err(PlainFailure::transient("the oven is cold")) } else { Ok(()) }
}

#[saga(version = 1, owner = "kitchen")]
async fn pizza(cx: &mut Saga) -> Result<(), PlainFailure> {
    bake(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "kitchen")]
async fn meal(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, pizza()).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_outage_of_two_minutes_is_an_event_even_after_it_has_ended() {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let oven = Oven::default();
    let engine = Engine::builder(store.clone(), oven.clone()).saga_with_children::<meal>().start().await.unwrap();
    let app = Console::new(OperatorClient::new(store), authenticate).router();
    let order_for_two_minutes = async |is_broken| {
        oven.is_broken.store(is_broken, SeqCst);
        for _ in 0..12 {
            engine.start(meal()).await.unwrap();
            sleep(seconds(10)).await;
        }
        get(&app, "anna operator", "/").await.text
    };

    let page = order_for_two_minutes(false).await;
    assert!(page.contains("<b>12</b>") && page.contains("in the last hour, plus 12 child runs"), "{page}");
    let page = order_for_two_minutes(true).await;
    assert_eq!(page.matches(" ago: 1 retrying<").count(), 12, "each meal has its own bar: {page}");
    let list = get(&app, "anna operator", "/runs").await.text;
    assert!(list.contains("state=retrying") && !list.contains("state=running"), "no run counts twice: {list}");
    assert!(list.contains(">2 min ago</time>"), "{list}");
    let page = order_for_two_minutes(false).await;
    assert!(!page.contains(" retrying</title>") && page.contains("36 runs started in the last hour, and 36 completed"));
    assert!(page.contains(" ago: 12 open<"), "{page}");
}
