//! Filters. An invalid filter shows no rows, and a batch never has more runs than its preview.

use crate::shop::{get, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::store::{OperatorStore, Page};
use saga_faults::wait_until;

#[tokio::test]
async fn an_invalid_filter_shows_no_rows_and_offers_no_batch() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("reminded").await.unwrap().id();
    let review = shop.dinner_in_review("asked").await;
    post(&shop.app, "anna operator", &format!("/runs/{run}/note"), &[("why", "noted")]).await.location();
    let mut shown = Vec::new();
    for page in [
        "/runs?version=two",
        "/runs?state=runing",
        "/runs?reason=unknown",
        "/runs?older=1x",
        "/runs?saga=reminder&saga=dinner",
        "/runs?sga=dinner",
        "/runs?page=x",
        "/reviews?reason=unknown",
        "/reviews?asignee=bert",
        "/batches/new?version=two&do=cancel",
        "/batches/new?sga=dinner&do=cancel",
        "/batches/new?do=cancle",
        "/batches?page=x",
        "/audit?run=remind",
        "/audit?batch=x",
        "/audit?acter=bert",
        "/audit.jsonl?batch=x",
    ] {
        let response = get(&shop.app, "anna operator", page).await;
        let row_contents = ["reminded", &run.to_string(), &review.run.to_string(), "noted", "name=\"confirm\""];
        if response.status != StatusCode::BAD_REQUEST || row_contents.iter().any(|line| response.text.contains(line)) {
            shown.push((page, response.status));
        }
    }
    assert!(shown.is_empty(), "{shown:#?}");
    let page = get(&shop.app, "anna operator", "/runs?version=two&saga=reminder").await.text;
    assert!(page.contains("it must be a number such as 2") && page.contains("value=\"reminder\""), "{page}");

    // A version can be written as in lists (`v1`), and the audit filter accepts a run key.
    let preview = async |query: &str| get(&shop.app, "anna operator", &format!("/batches/new?{query}")).await.text;
    assert!(preview("version=v1&saga=reminder&do=cancel").await.contains("cancel is possible for 0 runs"));
    assert!(preview("version=v3&do=cancel").await.contains("cancel is possible for 1 run"));
    assert!(preview("do=escalate").await.contains("enter the new owner"));
    let record = get(&shop.app, "anna operator", "/audit?run=reminded").await;
    assert!(record.status == StatusCode::OK && record.text.contains("noted"));
}

#[tokio::test]
async fn a_mistyped_confirmation_keeps_the_previewed_runs() {
    let shop = shop().await;
    let start = async |key: &str| shop.engine.start(reminder("a".to_owned())).key(key).await.unwrap().id();
    let seen = [start("a").await, start("b").await];
    let preview = get(&shop.app, "anna operator", "/batches/new?saga=reminder&do=cancel").await;
    let to = "/batches?saga=reminder&do=cancel";
    // One run ends and another starts, so the count is still two.
    post(&shop.app, "bert operator", &format!("/runs/{}/cancel", seen[0]), &[("why", "x"), ("confirm", "cancel")])
        .await;
    start("c").await;
    let form = [("list", &*preview.hidden("list")), ("why", "closed"), ("confirm", "cancle 2")];
    let again = post(&shop.app, "anna operator", to, &form).await;
    assert_eq!(again.status, StatusCode::UNPROCESSABLE_ENTITY);
    let form = [("list", &*again.hidden("list")), ("why", "closed"), ("confirm", "cancel 2")];
    let page = post(&shop.app, "anna operator", to, &form).await.location().to_owned();
    let batch = shop.store.batches(Page::first(1)).await.unwrap().remove(0);
    let mut runs: Vec<_> = batch.frozen.items.into_iter().map(|(run, _)| run).collect();
    runs.sort_unstable();
    assert_eq!(runs, seen);
    // The batch page reports the runs' actual states.
    wait_until!(
        get(&shop.app, "anna operator", &page).await.text.contains("Current states: 2 cancelled"),
        seconds = 10
    );
}

#[tokio::test]
async fn the_formats_of_the_command_are_accepted_and_kept_in_the_form() {
    let shop = shop().await;
    for (query, field) in [
        ("older=90+min", r#"value="90 min" selected"#),
        ("still=1+d+2+h", r#"value="1 d 2 h" selected"#),
        ("within=%2B5m", r#"value="+5m" selected"#),
        ("from=2026-12-28+14:30", r#"type="text" name="from" value="2026-12-28 14:30""#),
        ("until=2026-12-28T14:30", r#"type="datetime-local" name="until""#),
        ("until=2026-12-28", r#"type="date" name="until""#),
    ] {
        let response = get(&shop.app, "anna operator", &format!("/runs?{query}")).await;
        assert!(response.status == StatusCode::OK && response.text.contains(field), "{query}: {}", response.status);
    }
}

#[tokio::test]
async fn a_batch_for_one_run_asks_only_for_what_applies() {
    let shop = shop().await;
    shop.dinner_in_review("first").await;
    let preview = async |action: &str| get(&shop.app, "adam admin", &format!("/batches/new?{action}")).await;
    assert!(preview("do=abandon").await.text.contains("Type <b>abandon 1</b>"));

    let one = preview("do=retry").await;
    for needless in ["to confirm", "Rate limit", "A run in backoff"] {
        assert!(!one.text.contains(needless), "{needless}: {}", one.text);
    }
    shop.dinner_in_review("second").await;
    assert!(preview("do=retry").await.text.contains("Type <b>retry 2</b>"));
    let form = [("list", &*one.hidden("list")), ("why", "the bank is back")];
    post(&shop.app, "adam admin", "/batches?do=retry", &form).await.location();
}
