//! The information that a page gives before a decision: proposals, notes, consequences and earlier failures.

use crate::shop::{self, Act, TestResponse, TestShop, dinner, get, path, payout, post, reminder, shop};
use axum::http::StatusCode;
use axum::http::request::Parts;
use saga_core::decide::State;
use saga_core::operator::{Principal, ReviewView};
use saga_faults::wait_until;

/// Opens a review for a transfer with an unknown outcome. Deciding it takes two people.
async fn transfer(shop: &TestShop) -> ReviewView {
    shop.remote.script("transfer", &[Act::LoseReply]);
    let run = shop.engine.start(payout(1.1, 7, "fish market".to_owned())).await.unwrap().id();
    shop.open_review(run).await
}

async fn propose(shop: &TestShop, review: &ReviewView, form: &[(&str, &str)]) {
    post(&shop.app, "anna approver", &path(review, "/decide"), form).await.location();
}

/// Returns the HTML of the proposal section.
fn proposal(page: &TestResponse) -> &str {
    let (_, proposal) = page.text.split_once("class=\"proposal\"").unwrap_or_else(|| panic!("{}", page.text));
    proposal.split("class=\"offer").next().unwrap()
}

#[tokio::test]
async fn an_approver_sees_the_notes_and_the_remaining_effects() {
    let shop = shop().await;
    let review = transfer(&shop).await;
    let run = format!("/runs/{}", review.run);
    post(&shop.app, "anna operator", &format!("{run}/note"), &[("why", "The supplier went bankrupt")]).await.location();
    propose(&shop, &review, &[("action", "abandon"), ("why", "lost"), ("confirm", "abandon")]).await;
    let page = get(&shop.app, "carl approver", &path(&review, "")).await;
    let section = proposal(&page);
    assert!(section.contains("certain or possible, remain") && section.contains("<b>transfer</b>"), "{section}");
    assert!(page.text.contains("The supplier went bankrupt"), "{}", page.text);
}

#[tokio::test]
async fn approving_a_result_requires_the_right_to_read_it() {
    let shop = shop().await;
    let review = transfer(&shop).await;
    let form = [("action", "mark_applied"), ("output", "1234567"), ("why", "the list"), ("confirm", "applied")];
    propose(&shop, &review, &form).await;
    let without_payloads = |request: &Parts| Some(Principal { payloads: false, ..shop::authenticate(request)? });
    let app = saga_console::Console::new(shop.client.clone(), without_payloads).router();
    let page = get(&app, "carl approver", &path(&review, "")).await;
    assert!(!page.text.contains("1234567") && page.text.contains("hidden: you may not read values"), "{}", page.text);
    assert!(!page.text.contains("Agree, and do it"), "{}", page.text);
    let seen = get(&shop.app, "carl approver", &path(&review, "")).await;
    let form = [("proposed", &*seen.hidden("proposed")), ("confirm", "agree")];
    let blind = post(&app, "carl approver", &path(&review, "/approve"), &form).await;
    assert_eq!(blind.status, StatusCode::CONFLICT, "the server decides, not the page");
    assert!(blind.text.contains("requires permission to read payloads"), "{}", blind.text);
    post(&shop.app, "carl approver", &path(&review, "/approve"), &form).await.location();
}

#[tokio::test]
async fn a_proposer_sees_who_rejected_the_proposal_and_why() {
    let shop = shop().await;
    let review = transfer(&shop).await;
    let (form, to) = ([("action", "abandon"), ("why", "lost"), ("confirm", "abandon")], path(&review, "/withdraw"));
    propose(&shop, &review, &form).await;
    let old = get(&shop.app, "carl approver", &path(&review, "")).await.hidden("proposed");
    let own = post(&shop.app, "anna approver", &path(&review, "/decide"), &form).await;
    assert!(own.text.contains("you have proposed abandon already"), "{}", own.text);
    let (reason, old) = (("why", "They still have money"), ("proposed", &*old));
    post(&shop.app, "carl approver", &to, &[old, reason]).await.location();
    let page = get(&shop.app, "anna operator", &path(&review, "")).await.text;
    assert!(page.contains("Your proposal is no longer open"), "{page}");
    assert!(
        page.contains("turned down what anna proposed: abandon") && page.contains("They still have money"),
        "{page}"
    );
    // Resubmitting Carl's stale form must not reject Anna's next proposal.
    propose(&shop, &review, &form).await;
    assert_eq!(post(&shop.app, "carl approver", &to, &[old, reason]).await.status, StatusCode::CONFLICT);
    assert!(get(&shop.app, "carl approver", &path(&review, "")).await.text.contains("Agree, and do it"));
}

#[tokio::test]
async fn a_review_shows_a_pending_cancellation_and_its_consequences() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let cancel = [("why", "the guests are ill"), ("confirm", "cancel")];
    post(&shop.app, "bert operator", &format!("/runs/{}/cancel", review.run), &cancel).await.location();
    let page = get(&shop.app, "anna operator", &path(&review, "")).await.text;
    assert!(page.contains("BERT</b> cancelled this run") && page.contains("the guests are ill"), "{page}");
    assert!(page.contains("Applied: undo the run"), "{page}");
    assert!(page.contains("a cancel was accepted, so nothing is sent again"), "{page}");
}

#[tokio::test]
async fn a_review_shows_that_the_last_decision_failed() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    // `Client::decide` does not validate the output, so only the worker finds the error.
    let client = saga_core::Client::new(shop.store.clone());
    let output = saga_core::Payload::from_bytes(&b"\"seven\""[..]);
    let decision = saga_core::journal::Decision::MarkApplied { output };
    client.decide(review.run, review.review, decision, "a program", "the list").await.unwrap();
    wait_until!(shop.open_review(review.run).await.length != review.length);
    let page = get(&shop.app, "anna operator", &path(&review, "")).await.text;
    assert!(
        page.contains("A decision failed") && page.contains("the decision of a program was not carried out"),
        "{page}"
    );
}

#[tokio::test]
async fn a_cancel_lists_what_it_undoes() {
    let shop = shop().await;
    let run = shop.engine.start(dinner(4, "4111".to_owned(), 18_000)).key("a").await.unwrap();
    wait_until!(run.status().await.unwrap().state == State::Waiting);
    let page = get(&shop.app, "anna operator", &format!("/runs/{}", run.id())).await.text;
    let form = page.split_once("id=\"cancel\"").unwrap().1.split("</form>").next().unwrap();
    let (charge, table) = (form.find("<b>charge_card</b> is undone"), form.find("<b>reserve_table</b> is undone"));
    assert!(charge.is_some() && charge < table, "{form}");
}

#[tokio::test]
async fn a_stale_form_does_not_reassign_a_review() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let to = path(&review, "/assign");
    let old = get(&shop.app, "anna operator", &path(&review, "")).await;
    post(&shop.app, "bert operator", &to, &[("to", "bert")]).await.location();
    let hidden = old.text.split_once("name=\"was\" value=\"").map(|_| ("was", ""));
    let form: Vec<_> = hidden.into_iter().chain([("to", "anna")]).collect();
    let late = post(&shop.app, "anna operator", &to, &form).await;
    assert_eq!(shop.open_review(review.run).await.assignee.as_deref(), Some("bert"), "{}", late.status);
    assert!(late.text.contains("Take over from bert"), "{}", late.text);
    // Escalation clears the assignee.
    let seen = late.hidden("seen");
    post(
        &shop.app,
        "bert operator",
        &path(&review, "/decide"),
        &[("action", "escalate"), ("seen", &seen), ("owner", "bank")],
    )
    .await
    .location();
    assert_eq!(shop.open_review(review.run).await.assignee, None);
}

#[tokio::test]
async fn a_long_note_is_stored_in_full_and_shown_collapsed() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("a").await.unwrap().id();
    let (run, text) = (format!("/runs/{run}"), "wörter ".repeat(700));
    let page = get(&shop.app, "anna operator", &run).await.text;
    assert!(!page.contains("maxlength"), "a browser would truncate pasted text");
    post(&shop.app, "anna operator", &format!("{run}/note"), &[("why", &text)]).await.location();
    let page = get(&shop.app, "anna operator", &run).await.text;
    assert!(page.contains(text.trim_end()) && page.contains("<details class=\"quote\">"), "{page}");
    let long = "wörter ".repeat(2_000);
    let refused = post(&shop.app, "anna operator", &format!("{run}/note"), &[("why", &long), ("what", "note")]).await;
    assert_eq!(refused.status, StatusCode::CONFLICT);
    assert!(
        refused.text.contains("the limit is 8192") && refused.text.contains(long.trim_end()),
        "the text must be kept"
    );
}

#[tokio::test]
async fn json_fields_describe_the_expected_value() {
    let shop = shop().await;
    let review = transfer(&shop).await;
    let page = get(&shop.app, "anna approver", &path(&review, "")).await.text;
    assert!(page.contains("the result as JSON: a whole number"), "{page}");
    let again = get(&shop.app, "anna approver", &format!("/runs/{}/restart", review.run)).await.text;
    assert!(again.contains("For example <code>{"), "{again}");
}

#[tokio::test]
async fn only_a_truncated_value_gets_a_link_to_its_full_text() {
    let shop = shop().await;
    for (length, query, has_link) in [(10, "", false), (5_000, "", true), (5_000, "?whole=yes", false)] {
        let run = shop.engine.start(reminder("x".repeat(length))).await.unwrap().id();
        let page = get(&shop.app, "anna operator", &format!("/runs/{run}{query}")).await.text;
        assert_eq!(page.contains("Show long values in full"), has_link, "{length}{query}");
    }
}

#[tokio::test]
async fn a_restart_form_is_prefilled_only_with_a_readable_input() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("Quentin".to_owned())).await.unwrap().id();
    let without_payloads = |request: &Parts| Some(Principal { payloads: false, ..shop::authenticate(request)? });
    let restricted = saga_console::Console::new(shop.client.clone(), without_payloads).router();
    for (app, is_readable) in [(&shop.app, true), (&restricted, false)] {
        let page = get(app, "anna operator", &format!("/runs/{run}/restart")).await.text;
        assert_eq!((page.contains("Quentin"), page.contains("hidden from you")), (is_readable, !is_readable), "{page}");
    }
}
