//! What becomes of a form that is sent twice, by one person or by two who had the same idea.

use crate::shop::{self, Got, TestShop, get, path, payout, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::RunId;
use saga_core::store::{Page, RunFilter, Store};

/// The fields that a page gives its form along, with what somebody enters.
fn filled<'a>(page: &'a Got, to: &str, entered: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    let form = |form: &&str| form.split('>').next().unwrap().contains(to);
    let form = page.text.split("<form ").skip(1).find(form).unwrap_or_else(|| panic!("no form to {to}: {}", page.text));
    let form = form.split("</form>").next().unwrap();
    let hidden = form.split("type=\"hidden\" name=\"").skip(1).map(|field| {
        let (name, after) = field.split_once("\" value=\"").unwrap();
        (name, after.split('"').next().unwrap())
    });
    hidden.chain(entered.iter().copied()).collect()
}

async fn ended(shop: &TestShop) -> RunId {
    let run = shop.engine.start(payout(1.0, 7, "fish".to_owned())).key("first").await.unwrap();
    let _ = run.outcome().await.unwrap();
    run.run()
}

async fn runs(shop: &TestShop) -> usize {
    shop.store.list(RunFilter::default(), Page::first(99)).await.unwrap().len()
}

const INPUT: [(&str, &str); 2] = [("inputs", r#"{"amount":2.0,"account":7,"to":"fish"}"#), ("why", "a typo")];

#[tokio::test]
async fn a_run_is_started_again_once_however_often_and_by_whom_the_form_is_sent() {
    let shop = shop().await;
    let again = format!("/runs/{}/again", ended(&shop).await);
    let (anna, bert) = (get(&shop.app, "anna operator", &again).await, get(&shop.app, "bert operator", &again).await);
    let annas = filled(&anna, "class=\"sheet\"", &INPUT);
    let fresh = post(&shop.app, "anna operator", &again, &annas).await.to().to_owned();
    let twice = post(&shop.app, "anna operator", &again, &annas).await;
    assert_eq!((twice.status, runs(&shop).await), (StatusCode::CONFLICT, 2), "{}", twice.text);
    assert!(twice.text.contains("Nothing was done again") && twice.text.contains(&fresh), "{}", twice.text);

    // Bert had the page open before Anna sent hers.
    let late = post(&shop.app, "bert operator", &again, &filled(&bert, "class=\"sheet\"", &INPUT)).await;
    assert_eq!((late.status, runs(&shop).await), (StatusCode::CONFLICT, 2), "{}", late.text);
    assert!(late.text.contains("anna</b> started it again") && late.text.contains(&fresh), "{}", late.text);
    assert!(late.text.contains("a typo"), "what he wrote is still there");
    // Now he knows, and wants one all the same.
    post(&shop.app, "bert operator", &again, &filled(&late, "class=\"sheet\"", &INPUT)).await.to();
    assert_eq!(runs(&shop).await, 3);
}

#[tokio::test]
async fn of_two_who_start_a_run_again_at_once_at_two_servers_one_does() {
    let shop = shop().await;
    let again = format!("/runs/{}/again", ended(&shop).await);
    // Another server knows nothing of what this one was sent.
    let other = saga_console::Console::new(shop.desk.clone(), shop::named).router();
    let (anna, bert) = (get(&shop.app, "anna operator", &again).await, get(&other, "bert operator", &again).await);
    let (annas, berts) = (filled(&anna, "class=\"sheet\"", &INPUT), filled(&bert, "class=\"sheet\"", &INPUT));
    let (anna, bert) =
        tokio::join!(post(&shop.app, "anna operator", &again, &annas), post(&other, "bert operator", &again, &berts));
    assert_eq!(runs(&shop).await, 2, "{} {}", anna.status, bert.status);
    let late = if anna.status == StatusCode::CONFLICT { anna } else { bert };
    assert!(late.status == StatusCode::CONFLICT && late.text.contains("started it again"), "{}", late.text);
}

#[tokio::test]
async fn a_note_that_comes_twice_is_written_once_and_a_refusal_is_recorded_once() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let page = get(&shop.app, "anna operator", &path(&question, "")).await;
    let to = path(&question, "/note");
    let note = filled(&page, "/note", &[("why", "I called them")]);
    let (first, second) =
        tokio::join!(post(&shop.app, "anna operator", &to, &note), post(&shop.app, "anna operator", &to, &note));
    let mut statuses = [first.status, second.status];
    statuses.sort_unstable();
    assert_eq!((statuses, shop.record().await.len()), ([StatusCode::SEE_OTHER, StatusCode::CONFLICT], 1));
    // Who goes back and writes something else has written something else.
    post(&shop.app, "anna operator", &to, &filled(&page, "/note", &[("why", "They called back")])).await.to();
    assert_eq!(shop.record().await.len(), 2);

    // A refusal that is loaded again is the same refusal.
    let old = filled(&page, "/decide", &[("why", "x"), ("confirm", "undo")]);
    let old: Vec<_> =
        old.into_iter().map(|(name, value)| if name == "seen" { (name, "1") } else { (name, value) }).collect();
    let mut answers = Vec::new();
    for _ in 0..2 {
        let answer = post(&shop.app, "anna operator", &path(&question, "/decide"), &old).await;
        answers.push((answer.status, answer.text));
    }
    assert_eq!(answers[0].0, StatusCode::CONFLICT, "{}", answers[0].1);
    assert!(answers[0] == answers[1] && shop.record().await.len() == 3);
}

#[tokio::test]
async fn every_form_that_does_something_has_its_own_key() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let run = shop.engine.start(reminder("a".to_owned())).key("b").await.unwrap().run();
    shop.remote.script("transfer", &[shop::Act::LoseReply]);
    let paid = shop.engine.start(payout(1.0, 7, "fish".to_owned())).await.unwrap().run();
    let proposed = shop.question(paid).await;
    let form = [("action", "abandon"), ("why", "x"), ("confirm", "abandon")];
    post(&shop.app, "bert approver", &path(&proposed, "/decide"), &form).await.to();
    let mut keys = Vec::new();
    let pages = [
        path(&question, ""),
        path(&proposed, ""),
        format!("/runs/{run}"),
        format!("/runs/{run}/again"),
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
