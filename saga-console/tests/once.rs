//! What becomes of a form that is sent twice, by one person or by two who had the same idea.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs, reason = "test code")]

mod place;

use axum::http::StatusCode;
use place::{Got, Place, get, path, payout, place, post, reminder};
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

async fn ended(place: &Place) -> RunId {
    let run = place.engine.start(payout(1.0, 7, "fish".to_owned())).key("first").await.unwrap();
    let _ = run.outcome().await.unwrap();
    run.run()
}

async fn runs(place: &Place) -> usize {
    place.store.list(RunFilter::default(), Page::first(99)).await.unwrap().len()
}

const INPUT: [(&str, &str); 2] = [("inputs", r#"{"amount":2.0,"account":7,"to":"fish"}"#), ("why", "a typo")];

#[tokio::test]
async fn a_run_is_started_again_once_however_often_and_by_whom_the_form_is_sent() {
    let place = place().await;
    let again = format!("/runs/{}/again", ended(&place).await);
    let (anna, bert) = (get(&place.app, "anna operator", &again).await, get(&place.app, "bert operator", &again).await);
    let annas = filled(&anna, "class=\"sheet\"", &INPUT);
    let fresh = post(&place.app, "anna operator", &again, &annas).await.to().to_owned();
    let twice = post(&place.app, "anna operator", &again, &annas).await;
    assert_eq!((twice.status, runs(&place).await), (StatusCode::CONFLICT, 2), "{}", twice.text);
    assert!(twice.text.contains("Nothing was done again") && twice.text.contains(&fresh), "{}", twice.text);

    // Bert had the page open before Anna sent hers.
    let late = post(&place.app, "bert operator", &again, &filled(&bert, "class=\"sheet\"", &INPUT)).await;
    assert_eq!((late.status, runs(&place).await), (StatusCode::CONFLICT, 2), "{}", late.text);
    assert!(late.text.contains("anna</b> started it again") && late.text.contains(&fresh), "{}", late.text);
    assert!(late.text.contains("a typo"), "what he wrote is still there");
    // Now he knows, and wants one all the same.
    post(&place.app, "bert operator", &again, &filled(&late, "class=\"sheet\"", &INPUT)).await.to();
    assert_eq!(runs(&place).await, 3);
}

#[tokio::test]
async fn of_two_who_start_a_run_again_at_once_at_two_servers_one_does() {
    let place = place().await;
    let again = format!("/runs/{}/again", ended(&place).await);
    // Another server knows nothing of what this one was sent.
    let other = saga_console::Console::new(place.desk.clone(), place::named).router();
    let (anna, bert) = (get(&place.app, "anna operator", &again).await, get(&other, "bert operator", &again).await);
    let (annas, berts) = (filled(&anna, "class=\"sheet\"", &INPUT), filled(&bert, "class=\"sheet\"", &INPUT));
    let (anna, bert) =
        tokio::join!(post(&place.app, "anna operator", &again, &annas), post(&other, "bert operator", &again, &berts));
    assert_eq!(runs(&place).await, 2, "{} {}", anna.status, bert.status);
    let late = if anna.status == StatusCode::CONFLICT { anna } else { bert };
    assert!(late.status == StatusCode::CONFLICT && late.text.contains("started it again"), "{}", late.text);
}

#[tokio::test]
async fn a_note_that_comes_twice_is_written_once_and_a_refusal_is_recorded_once() {
    let place = place().await;
    let question = place.asked("a").await;
    let page = get(&place.app, "anna operator", &path(&question, "")).await;
    let to = path(&question, "/note");
    let note = filled(&page, "/note", &[("why", "I called them")]);
    let (first, second) =
        tokio::join!(post(&place.app, "anna operator", &to, &note), post(&place.app, "anna operator", &to, &note));
    let mut statuses = [first.status, second.status];
    statuses.sort_unstable();
    assert_eq!((statuses, place.record().await.len()), ([StatusCode::SEE_OTHER, StatusCode::CONFLICT], 1));
    // Who goes back and writes something else has written something else.
    post(&place.app, "anna operator", &to, &filled(&page, "/note", &[("why", "They called back")])).await.to();
    assert_eq!(place.record().await.len(), 2);

    // A refusal that is loaded again is the same refusal.
    let old = filled(&page, "/decide", &[("why", "x"), ("confirm", "undo")]);
    let old: Vec<_> =
        old.into_iter().map(|(name, value)| if name == "seen" { (name, "1") } else { (name, value) }).collect();
    let mut answers = Vec::new();
    for _ in 0..2 {
        let answer = post(&place.app, "anna operator", &path(&question, "/decide"), &old).await;
        answers.push((answer.status, answer.text));
    }
    assert_eq!(answers[0].0, StatusCode::CONFLICT, "{}", answers[0].1);
    assert!(answers[0] == answers[1] && place.record().await.len() == 3);
}

#[tokio::test]
async fn every_form_that_does_something_has_its_own_key() {
    let place = place().await;
    let question = place.asked("a").await;
    let run = place.engine.start(reminder("a".to_owned())).key("b").await.unwrap().run();
    place.remote.script("transfer", &[place::Act::LoseReply]);
    let paid = place.engine.start(payout(1.0, 7, "fish".to_owned())).await.unwrap().run();
    let proposed = place.question(paid).await;
    let form = [("action", "abandon"), ("why", "x"), ("confirm", "abandon")];
    post(&place.app, "bert approver", &path(&proposed, "/decide"), &form).await.to();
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
        let text = get(&place.app, "ada admin", &page).await.text;
        for form in text.split("<form ").skip(1).filter(|form| form.split('>').next().unwrap().contains("post")) {
            let key = form.split("</form>").next().unwrap().split_once("name=\"once\" value=\"");
            keys.push(key.unwrap_or_else(|| panic!("{page} has a form without a key: {form}")).1[..36].to_owned());
        }
    }
    assert!(keys.len() > 15, "{}", keys.len());
}
