//! Pausing and rewinding a run.

use crate::events::{self, Verdict, party};
use crate::shop::{get, post, shop};
use axum::http::StatusCode;
use saga_faults::wait_until;

#[tokio::test]
async fn a_paused_run_consumes_its_signal_only_after_resuming() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap();
    shop.open_review(run.id()).await;
    let to = |suffix: &str| format!("/runs/{}{suffix}", run.id());
    let page = async || get(&shop.app, "anna operator", &to("")).await.text;
    assert!(post(&shop.app, "anna operator", &to("/pause"), &[]).await.text.contains("say why"));
    post(&shop.app, "anna operator", &to("/pause"), &[("why", "<script>call first")]).await.location();
    assert!(page().await.contains("Resume the run"), "even before a worker has seen the pause");
    wait_until!(page().await.contains("anna pauses the run: &lt;script&gt;call first"), seconds = 30);
    assert!(!page().await.contains("<script>call"));
    assert!(post(&shop.app, "bert operator", &to("/pause"), &[("why", "x")]).await.text.contains("paused already"));

    run.send(Verdict::Declined("no".to_owned())).await.unwrap();
    post(&shop.app, "bert operator", &to("/resume"), &[]).await.location();
    let _ = run.outcome().await.unwrap();
    let page = page().await;
    assert!(page.find("bert resumes the run").unwrap() < page.find("the signal was received").unwrap(), "{page}");
}

#[tokio::test]
async fn a_rewind_of_a_small_amount_follows_its_preview() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap().id();
    shop.open_review(run).await;
    let to = format!("/runs/{run}/rewind");
    let preview = get(&shop.app, "anna operator", &format!("{to}?to=0")).await;
    let plan = "<li><b>take_deposit</b>, 5.00 EUR, is undone</li><li><b>book_room</b> is undone</li>";
    assert!(preview.text.contains(plan) && !preview.text.contains("second person"), "{}", preview.text);
    let nowhere = get(&shop.app, "anna operator", &format!("{to}?to=99")).await.text;
    assert!(nowhere.contains("cannot be rewound") && !nowhere.contains("name=\"confirm\""), "{nowhere}");
    assert_eq!(get(&shop.app, "anna operator", &format!("{to}?to=x")).await.status, StatusCode::BAD_REQUEST);

    let seen = preview.hidden("seen");
    let send = async |seen: &str, confirmation| {
        post(
            &shop.app,
            "anna operator",
            &to,
            &[("to", "0"), ("seen", seen), ("why", "other room"), ("confirm", confirmation)],
        )
        .await
    };
    assert_eq!(send(&seen, "yes").await.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert_eq!(send("", "go back").await.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(send("1", "go back").await.text.contains("moved on since the preview"));
    let proposal = [("to", "0"), ("seen", &*seen), ("two_people", "yes"), ("why", "x"), ("confirm", "go back")];
    let refused = post(&shop.app, "anna operator", &to, &proposal).await;
    assert_eq!(refused.status, StatusCode::CONFLICT, "a form that offered to propose must not rewind the run");
    send(&seen, "go back").await.location();
    wait_until!(shop.remote.sent().len() == 6, seconds = 30);
    assert_eq!(shop.remote.sent()[2..], ["pay_back", "free_room", "book_room", "take_deposit"]);
}

#[tokio::test]
async fn a_rewind_of_a_large_amount_needs_approval() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 250_000)).key("<i>june").await.unwrap().id();
    shop.open_review(run).await;
    let (to, preview) = (format!("/runs/{run}/rewind"), format!("/runs/{run}/rewind?to=1"));
    let seen = get(&shop.app, "anna approver", &preview).await.hidden("seen");
    let form = [("to", "1"), ("seen", &*seen), ("why", "<script>wrong card"), ("confirm", "go back")];
    assert_eq!(post(&shop.app, "anna approver", &to, &form).await.location(), preview);
    assert_eq!(post(&shop.app, "anna approver", &to, &form).await.status, StatusCode::CONFLICT);
    assert!(get(&shop.app, "Anna approver", &preview).await.text.contains("This proposal is yours"));
    assert!(get(&shop.app, "Anna approver", "/reviews?agreement=yes").await.text.contains("Nothing is awaiting"));
    assert_eq!(post(&shop.app, "carl operator", &to, &form).await.status, StatusCode::FORBIDDEN);

    let withdraw = [("to", "1"), ("seen", &*seen), ("withdraw", "yes")];
    assert_eq!(post(&shop.app, "carl operator", &to, &withdraw).await.status, StatusCode::FORBIDDEN);
    assert!(get(&shop.app, "bert approver", &preview).await.text.contains("Reject the proposal"));
    post(&shop.app, "bert approver", &to, &withdraw).await.location();
    assert!(get(&shop.app, "anna approver", &preview).await.text.contains("Propose the rewind"));
    assert_eq!(post(&shop.app, "anna approver", &to, &form).await.location(), preview);

    let waiting = async |who| get(&shop.app, who, "/reviews?agreement=yes").await.text;
    assert!(waiting("anna approver").await.contains("Nothing is awaiting your approval"));
    let list = waiting("bert approver").await;
    assert!(list.contains(&preview) && list.contains("&lt;i&gt;june"), "{list}");
    assert!(get(&shop.app, "bert approver", &format!("/runs/{run}")).await.text.contains(&preview));
    let page = get(&shop.app, "bert approver", &preview).await.text;
    assert!(page.contains("Agree, and rewind") && page.contains("&lt;script&gt;wrong card"), "{page}");
    assert_eq!(shop.remote.sent().len(), 2);
    post(&shop.app, "bert approver", &to, &form).await.location();
    wait_until!(shop.remote.sent().len() == 4, seconds = 30);
    assert_eq!(shop.remote.sent()[2..], ["pay_back", "take_deposit"]);
    assert!(waiting("bert approver").await.contains("Nothing is awaiting your approval"));
}

#[tokio::test]
async fn a_rewind_form_is_refused_if_the_proposal_has_changed() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 250_000)).await.unwrap().id();
    shop.open_review(run).await;
    let to = format!("/runs/{run}/rewind");
    let preview = async || get(&shop.app, "bert approver", &format!("{to}?to=1")).await;
    let seen = preview().await.hidden("seen");
    let send = async |who, proposed: &str, button| {
        let form = [("to", "1"), ("seen", &*seen), ("proposed", proposed), ("why", "wrong card"), button];
        post(&shop.app, who, &to, &form).await.status
    };
    let (rewind, withdraw) = (("confirm", "go back"), ("withdraw", "yes"));
    let none = preview().await.hidden("proposed");
    assert_eq!(preview().await.hidden("two_people"), "yes");
    assert!(send("anna approver", &none, rewind).await.is_redirection());
    assert_eq!(send("bert approver", &none, rewind).await, StatusCode::CONFLICT);

    let first = preview().await.hidden("proposed");
    assert!(send("anna approver", &first, withdraw).await.is_redirection());
    assert_eq!(send("bert approver", &first, rewind).await, StatusCode::CONFLICT);
    assert!(send("anna approver", &none, rewind).await.is_redirection());
    for button in [rewind, withdraw] {
        assert_eq!(send("bert approver", &first, button).await, StatusCode::CONFLICT);
    }
    assert_eq!(shop.remote.sent().len(), 2);
    assert!(send("bert approver", &preview().await.hidden("proposed"), rewind).await.is_redirection());
    wait_until!(shop.remote.sent().len() == 4, seconds = 30);
}
