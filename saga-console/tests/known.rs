//! What people know when they decide: the second person all that the first one did, and everybody what becomes of the run.

use crate::shop::{self, Act, Got, TestShop, dinner, get, path, payout, post, reminder, shop};
use axum::http::StatusCode;
use axum::http::request::Parts;
use saga_core::decide::State;
use saga_core::operator::{Principal, ReviewView};
use saga_faults::wait_until;

/// A transfer about which nobody knows, and two people have to decide.
async fn transfer(shop: &TestShop) -> ReviewView {
    shop.remote.script("transfer", &[Act::LoseReply]);
    let run = shop.engine.start(payout(1.1, 7, "fish market".to_owned())).await.unwrap().run();
    shop.question(run).await
}

async fn propose(shop: &TestShop, question: &ReviewView, form: &[(&str, &str)]) {
    post(&shop.app, "anna approver", &path(question, "/decide"), form).await.to();
}

/// What stands beside the button that agrees.
fn proposal(page: &Got) -> &str {
    let (_, proposal) = page.text.split_once("class=\"proposal\"").unwrap_or_else(|| panic!("{}", page.text));
    proposal.split("class=\"offer").next().unwrap()
}

#[tokio::test]
async fn the_second_person_sees_the_notes_and_the_effects_that_stay() {
    let shop = shop().await;
    let question = transfer(&shop).await;
    let run = format!("/runs/{}", question.run);
    post(&shop.app, "anna operator", &format!("{run}/note"), &[("why", "The supplier went bankrupt")]).await.to();
    propose(&shop, &question, &[("action", "abandon"), ("why", "lost"), ("confirm", "abandon")]).await;
    let page = get(&shop.app, "carl approver", &path(&question, "")).await;
    let beside = proposal(&page);
    assert!(beside.contains("certain or possible, stay") && beside.contains("<b>transfer</b>"), "{beside}");
    assert!(page.text.contains("The supplier went bankrupt"), "{}", page.text);
}

#[tokio::test]
async fn nobody_agrees_to_a_result_that_they_may_not_read() {
    let shop = shop().await;
    let question = transfer(&shop).await;
    let form = [("action", "mark_applied"), ("output", "1234567"), ("why", "the list"), ("confirm", "applied")];
    propose(&shop, &question, &form).await;
    let who = |request: &Parts| Some(Principal { payloads: false, ..shop::named(request)? });
    let app = saga_console::Console::new(shop.desk.clone(), who).router();
    let page = get(&app, "carl approver", &path(&question, "")).await;
    assert!(!page.text.contains("1234567") && page.text.contains("hidden: you may not read values"), "{}", page.text);
    assert!(!page.text.contains("Agree, and do it"), "{}", page.text);
    let seen = get(&shop.app, "carl approver", &path(&question, "")).await;
    let form = [("proposed", &*seen.hidden("proposed")), ("confirm", "agree")];
    let blind = post(&app, "carl approver", &path(&question, "/approve"), &form).await;
    assert_eq!(blind.status, StatusCode::CONFLICT, "the server decides, not the page");
    assert!(blind.text.contains("requires the right to read payloads"), "{}", blind.text);
    post(&shop.app, "carl approver", &path(&question, "/approve"), &form).await.to();
}

#[tokio::test]
async fn who_proposed_something_learns_who_turned_it_down_and_why() {
    let shop = shop().await;
    let question = transfer(&shop).await;
    let (form, to) = ([("action", "abandon"), ("why", "lost"), ("confirm", "abandon")], path(&question, "/withdraw"));
    propose(&shop, &question, &form).await;
    let old = get(&shop.app, "carl approver", &path(&question, "")).await.hidden("proposed");
    let own = post(&shop.app, "anna approver", &path(&question, "/decide"), &form).await;
    assert!(own.text.contains("you have proposed abandon already"), "{}", own.text);
    let (why, old) = (("why", "They still have money"), ("proposed", &*old));
    post(&shop.app, "carl approver", &to, &[old, why]).await.to();
    let told = get(&shop.app, "anna operator", &path(&question, "")).await.text;
    assert!(told.contains("What you proposed is no longer open"), "{told}");
    assert!(
        told.contains("turned down what anna proposed: abandon") && told.contains("They still have money"),
        "{told}"
    );
    // The same form does not turn down what she proposes next.
    propose(&shop, &question, &form).await;
    assert_eq!(post(&shop.app, "carl approver", &to, &[old, why]).await.status, StatusCode::CONFLICT);
    assert!(get(&shop.app, "carl approver", &path(&question, "")).await.text.contains("Agree, and do it"));
}

#[tokio::test]
async fn a_review_says_that_its_run_is_being_cancelled_and_what_an_answer_then_does() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let cancel = [("why", "the guests are ill"), ("confirm", "cancel")];
    post(&shop.app, "bert operator", &format!("/runs/{}/cancel", question.run), &cancel).await.to();
    let page = get(&shop.app, "anna operator", &path(&question, "")).await.text;
    assert!(page.contains("BERT</b> cancelled this run") && page.contains("the guests are ill"), "{page}");
    assert!(page.contains("The run was cancelled: it undoes this effect too"), "{page}");
    assert!(page.contains("a cancel was accepted, so nothing is sent again"), "{page}");
}

#[tokio::test]
async fn a_review_says_that_the_last_decision_could_not_be_carried_out() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    // As a program sends it, whose word nobody checks before a worker does.
    let client = saga_core::Client::new(shop.store.clone());
    let output = saga_core::Payload::from_bytes(&b"\"seven\""[..]);
    let decision = saga_core::journal::Decision::MarkApplied { output };
    client.decide(question.run, question.review, decision, "a program", "the list").await.unwrap();
    wait_until!(shop.question(question.run).await.length != question.length);
    let page = get(&shop.app, "anna operator", &path(&question, "")).await.text;
    assert!(page.contains("A decision failed") && page.contains("what a program decided about question 1"), "{page}");
}

#[tokio::test]
async fn a_cancel_lists_what_it_undoes() {
    let shop = shop().await;
    let run = shop.engine.start(dinner(4, "4111".to_owned(), 18_000)).key("a").await.unwrap();
    wait_until!(run.status().await.unwrap().state == State::Waiting);
    let page = get(&shop.app, "anna operator", &format!("/runs/{}", run.run())).await.text;
    let form = page.split_once("id=\"cancel\"").unwrap().1.split("</form>").next().unwrap();
    let (charge, table) = (form.find("<b>charge_card</b> is undone"), form.find("<b>reserve_table</b> is undone"));
    assert!(charge.is_some() && charge < table, "{form}");
}

#[tokio::test]
async fn a_review_is_not_taken_from_a_colleague_who_has_just_begun() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let to = path(&question, "/assign");
    let old = get(&shop.app, "anna operator", &path(&question, "")).await;
    post(&shop.app, "bert operator", &to, &[("to", "bert")]).await.to();
    let hidden = old.text.split_once("name=\"was\" value=\"").map(|_| ("was", ""));
    let form: Vec<_> = hidden.into_iter().chain([("to", "anna")]).collect();
    let late = post(&shop.app, "anna operator", &to, &form).await;
    assert_eq!(shop.question(question.run).await.assignee.as_deref(), Some("bert"), "{}", late.status);
    assert!(late.text.contains("Take over from bert"), "{}", late.text);
    // Whoever gets it next is not the one who passed it on.
    let seen = late.hidden("seen");
    post(
        &shop.app,
        "bert operator",
        &path(&question, "/decide"),
        &[("action", "escalate"), ("seen", &seen), ("owner", "bank")],
    )
    .await
    .to();
    assert_eq!(shop.question(question.run).await.assignee, None);
}

#[tokio::test]
async fn a_long_text_is_kept_whole_and_shown_folded() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("a").await.unwrap().run();
    let (run, text) = (format!("/runs/{run}"), "wörter ".repeat(700));
    let page = get(&shop.app, "anna operator", &run).await.text;
    assert!(!page.contains("maxlength"), "a browser would cut what is pasted");
    post(&shop.app, "anna operator", &format!("{run}/note"), &[("why", &text)]).await.to();
    let page = get(&shop.app, "anna operator", &run).await.text;
    assert!(page.contains(text.trim_end()) && page.contains("<details class=\"said\">"), "{page}");
    let long = "wörter ".repeat(2_000);
    let refused = post(&shop.app, "anna operator", &format!("{run}/note"), &[("why", &long), ("what", "note")]).await;
    assert_eq!(refused.status, StatusCode::CONFLICT);
    assert!(refused.text.contains("the limit is 8192") && refused.text.contains(long.trim_end()), "it is not lost");
}

#[tokio::test]
async fn whoever_types_a_value_sees_what_it_has_to_be() {
    let shop = shop().await;
    let question = transfer(&shop).await;
    let page = get(&shop.app, "anna approver", &path(&question, "")).await.text;
    assert!(page.contains("What the step returned, as JSON: a whole number"), "{page}");
    let again = get(&shop.app, "anna approver", &format!("/runs/{}/again", question.run)).await.text;
    assert!(again.contains("For example <code>{"), "{again}");
}
