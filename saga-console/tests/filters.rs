//! What a filter means on the pages of the console: what is not understood shows nothing, and no batch is about more than somebody has seen.

use crate::shop::{get, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::store::{OperatorStore, Page};
use saga_faults::wait_until;

#[tokio::test]
async fn a_filter_that_is_not_understood_shows_nothing_and_reaches_no_run() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("reminded").await.unwrap().run();
    let question = shop.asked("asked").await;
    post(&shop.app, "anna operator", &format!("/runs/{run}/note"), &[("why", "noted")]).await.to();
    let mut shown = Vec::new();
    for page in [
        "/runs?version=two",
        "/runs?state=runing",
        "/runs?reason=unknown",
        "/runs?older=1y",
        "/runs?saga=reminder&saga=dinner",
        "/runs?sga=dinner",
        "/runs?page=x",
        "/questions?reason=unknown",
        "/questions?asignee=bert",
        "/batches/new?version=two&do=cancel",
        "/batches/new?sga=dinner&do=cancel",
        "/batches/new?do=cancle",
        "/batches?page=x",
        "/record?run=remind",
        "/record?batch=x",
        "/record?acter=bert",
        "/record.jsonl?batch=x",
    ] {
        let got = get(&shop.app, "anna operator", page).await;
        let has_lines = ["reminded", &run.to_string(), &question.run.to_string(), "noted", "name=\"confirm\""];
        if got.status != StatusCode::BAD_REQUEST || has_lines.iter().any(|line| got.text.contains(line)) {
            shown.push((page, got.status));
        }
    }
    assert!(shown.is_empty(), "{shown:#?}");
    let page = get(&shop.app, "anna operator", "/runs?version=two&saga=reminder").await.text;
    assert!(page.contains("it must be a number such as 2") && page.contains("value=\"reminder\""), "{page}");

    // As lists show it, and as the record names a run.
    let preview = async |query: &str| get(&shop.app, "anna operator", &format!("/batches/new?{query}")).await.text;
    assert!(preview("version=v1&saga=reminder&do=cancel").await.contains("cancel is possible for 0 runs"));
    assert!(preview("version=v3&do=cancel").await.contains("cancel is possible for 1 run"));
    assert!(preview("do=escalate").await.contains("enter the new owner"));
    let record = get(&shop.app, "anna operator", "/record?run=reminded").await;
    assert!(record.status == StatusCode::OK && record.text.contains("noted"));
}

#[tokio::test]
async fn who_mistypes_the_word_confirms_the_runs_that_they_saw() {
    let shop = shop().await;
    let start = async |key: &str| shop.engine.start(reminder("a".to_owned())).key(key).await.unwrap().run();
    let seen = [start("a").await, start("b").await];
    let look = get(&shop.app, "anna operator", "/batches/new?saga=reminder&do=cancel").await;
    let to = "/batches?saga=reminder&do=cancel";
    // One goes, and another one comes: there are two again.
    post(&shop.app, "bert operator", &format!("/runs/{}/cancel", seen[0]), &[("why", "x"), ("confirm", "cancel")])
        .await;
    start("c").await;
    let form = [("list", &*look.hidden("list")), ("why", "closed"), ("confirm", "cancle 2")];
    let again = post(&shop.app, "anna operator", to, &form).await;
    assert_eq!(again.status, StatusCode::UNPROCESSABLE_ENTITY);
    let form = [("list", &*again.hidden("list")), ("why", "closed"), ("confirm", "cancel 2")];
    let page = post(&shop.app, "anna operator", to, &form).await.to().to_owned();
    let batch = shop.store.batches(Page::first(1)).await.unwrap().remove(0);
    let mut runs: Vec<_> = batch.frozen.items.into_iter().map(|(run, _)| run).collect();
    runs.sort_unstable();
    assert_eq!(runs, seen);
    // What was accepted is done when the runs say so.
    wait_until!(get(&shop.app, "anna operator", &page).await.text.contains("Now 2 cancelled"), seconds = 10);
}
