//! Duplicate form submissions, by one user or by two.

use crate::shop::{self, TestResponse, TestShop, get, path, payout, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::RunId;
use saga_core::store::{Page, RunFilter, Store};

/// Returns the hidden fields of the form whose tag contains `to`, followed by the `entered` fields.
fn fill_form<'a>(page: &'a TestResponse, to: &str, entered: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    let form = |form: &&str| form.split('>').next().unwrap().contains(to);
    let form = page.text.split("<form ").skip(1).find(form).unwrap_or_else(|| panic!("no form to {to}: {}", page.text));
    let form = form.split("</form>").next().unwrap();
    let hidden = form.split("type=\"hidden\" name=\"").skip(1).map(|field| {
        let (name, after) = field.split_once("\" value=\"").unwrap();
        (name, after.split('"').next().unwrap())
    });
    hidden.chain(entered.iter().copied()).collect()
}

async fn ended_run(shop: &TestShop) -> RunId {
    let run = shop.engine.start(payout(1.0, 7, "fish".to_owned())).key("first").await.unwrap();
    let _ = run.outcome().await.unwrap();
    run.id()
}

async fn run_count(shop: &TestShop) -> usize {
    shop.store.list(RunFilter::default(), Page::first(99)).await.unwrap().len()
}

const INPUT: [(&str, &str); 2] = [("inputs", r#"{"amount":2.0,"account":7,"to":"fish"}"#), ("why", "a typo")];

#[tokio::test]
async fn duplicate_restart_forms_start_one_run() {
    let shop = shop().await;
    let again = format!("/runs/{}/restart", ended_run(&shop).await);
    let (anna, bert) = (get(&shop.app, "anna operator", &again).await, get(&shop.app, "bert operator", &again).await);
    let annas = fill_form(&anna, "class=\"sheet\"", &INPUT);
    let fresh = post(&shop.app, "anna operator", &again, &annas).await.location().to_owned();
    let twice = post(&shop.app, "anna operator", &again, &annas).await;
    assert_eq!((twice.status, run_count(&shop).await), (StatusCode::CONFLICT, 2), "{}", twice.text);
    assert!(twice.text.contains("It was not repeated") && twice.text.contains(&fresh), "{}", twice.text);

    // Bert loaded the form before Anna submitted hers.
    let late = post(&shop.app, "bert operator", &again, &fill_form(&bert, "class=\"sheet\"", &INPUT)).await;
    assert_eq!((late.status, run_count(&shop).await), (StatusCode::CONFLICT, 2), "{}", late.text);
    assert!(late.text.contains("anna</b> started it again") && late.text.contains(&fresh), "{}", late.text);
    assert!(late.text.contains("a typo"), "his reason must be kept");
    // After the warning, he can still start another run.
    post(&shop.app, "bert operator", &again, &fill_form(&late, "class=\"sheet\"", &INPUT)).await.location();
    assert_eq!(run_count(&shop).await, 3);
}

#[tokio::test]
async fn concurrent_restarts_on_two_servers_start_one_run() {
    let shop = shop().await;
    let again = format!("/runs/{}/restart", ended_run(&shop).await);
    // A second server does not share the first one's cache of submissions.
    let other = saga_console::Console::new(shop.client.clone(), shop::authenticate).router();
    let (anna, bert) = (get(&shop.app, "anna operator", &again).await, get(&other, "bert operator", &again).await);
    let (annas, berts) = (fill_form(&anna, "class=\"sheet\"", &INPUT), fill_form(&bert, "class=\"sheet\"", &INPUT));
    let (anna, bert) =
        tokio::join!(post(&shop.app, "anna operator", &again, &annas), post(&other, "bert operator", &again, &berts));
    assert_eq!(run_count(&shop).await, 2, "{} {}", anna.status, bert.status);
    let late = if anna.status == StatusCode::CONFLICT { anna } else { bert };
    assert!(late.status == StatusCode::CONFLICT && late.text.contains("started it again"), "{}", late.text);
}

#[tokio::test]
async fn a_duplicate_note_or_refusal_is_recorded_once() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let page = get(&shop.app, "anna operator", &path(&review, "")).await;
    let to = path(&review, "/note");
    let note = fill_form(&page, "/note", &[("why", "I called them")]);
    let (first, second) =
        tokio::join!(post(&shop.app, "anna operator", &to, &note), post(&shop.app, "anna operator", &to, &note));
    let mut statuses = [first.status, second.status];
    statuses.sort_unstable();
    assert_eq!((statuses, shop.audit_records().await.len()), ([StatusCode::SEE_OTHER, StatusCode::CONFLICT], 1));
    // The same form with other values is not a duplicate.
    post(&shop.app, "anna operator", &to, &fill_form(&page, "/note", &[("why", "They called back")])).await.location();
    assert_eq!(shop.audit_records().await.len(), 2);

    // A refused form that is resubmitted gets the same response, and no second audit record.
    let old = fill_form(&page, "/decide", &[("why", "x"), ("confirm", "undo")]);
    let old: Vec<_> =
        old.into_iter().map(|(name, value)| if name == "seen" { (name, "1") } else { (name, value) }).collect();
    let mut responses = Vec::new();
    for _ in 0..2 {
        let response = post(&shop.app, "anna operator", &path(&review, "/decide"), &old).await;
        responses.push((response.status, response.text));
    }
    assert_eq!(responses[0].0, StatusCode::CONFLICT, "{}", responses[0].1);
    assert!(responses[0] == responses[1] && shop.audit_records().await.len() == 3);
}

#[tokio::test]
async fn every_post_form_has_a_one_time_key() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let run = shop.engine.start(reminder("a".to_owned())).key("b").await.unwrap().id();
    shop.remote.script("transfer", &[shop::Act::LoseReply]);
    let paid = shop.engine.start(payout(1.0, 7, "fish".to_owned())).await.unwrap().id();
    let proposed = shop.open_review(paid).await;
    let form = [("action", "abandon"), ("why", "x"), ("confirm", "abandon")];
    post(&shop.app, "bert approver", &path(&proposed, "/decide"), &form).await.location();
    let mut keys = Vec::new();
    let pages = [
        path(&review, ""),
        path(&proposed, ""),
        format!("/runs/{run}"),
        format!("/runs/{run}/restart"),
        "/batches/new?do=cancel".to_owned(),
        "/sagas/reminder/3".to_owned(),
        "/health".to_owned(),
    ];
    for page in pages {
        let text = get(&shop.app, "ada admin", &page).await.text;
        for form in text.split("<form ").skip(1).filter(|form| form.split('>').next().unwrap().contains("post")) {
            let key = form.split("</form>").next().unwrap().split_once("name=\"once\" value=\"");
            keys.push(key.unwrap_or_else(|| panic!("{page} has a form without a key: {form}")).1[..36].to_owned());
        }
    }
    assert!(keys.len() > 15, "{}", keys.len());
}
