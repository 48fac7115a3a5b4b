//! Pausing one run, and taking it back to a step.

use crate::events::{self, Verdict, party};
use crate::shop::{get, post, shop};
use axum::http::StatusCode;
use saga_faults::wait_until;

#[tokio::test]
async fn a_paused_run_takes_its_signal_only_after_it_is_resumed() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap();
    shop.question(run.run()).await;
    let to = |what: &str| format!("/runs/{}{what}", run.run());
    let page = async || get(&shop.app, "anna operator", &to("")).await.text;
    assert!(post(&shop.app, "anna operator", &to("/pause"), &[]).await.text.contains("say why"));
    post(&shop.app, "anna operator", &to("/pause"), &[("why", "<script>call first")]).await.to();
    assert!(page().await.contains("Resume the run"), "also before a worker has read it");
    wait_until!(page().await.contains("anna pauses the run: &lt;script&gt;call first"), seconds = 30);
    assert!(!page().await.contains("<script>call"));
    assert!(post(&shop.app, "bert operator", &to("/pause"), &[("why", "x")]).await.text.contains("paused already"));

    run.send(Verdict::Declined("no".to_owned())).await.unwrap();
    post(&shop.app, "bert operator", &to("/resume"), &[]).await.to();
    let _ = run.outcome().await.unwrap();
    let page = page().await;
    assert!(page.find("bert resumes the run").unwrap() < page.find("the signal was received").unwrap(), "{page}");
}

#[tokio::test]
async fn a_small_amount_goes_back_as_it_was_previewed() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap().run();
    shop.question(run).await;
    let to = format!("/runs/{run}/back");
    let preview = get(&shop.app, "anna operator", &format!("{to}?to=0")).await;
    let plan = "<li><b>take_deposit</b> is undone: 5.00 EUR</li><li><b>book_room</b> is undone</li>";
    assert!(preview.text.contains(plan) && !preview.text.contains("second person"), "{}", preview.text);
    let nowhere = get(&shop.app, "anna operator", &format!("{to}?to=99")).await.text;
    assert!(nowhere.contains("cannot go back") && !nowhere.contains("name=\"confirm\""), "{nowhere}");
    assert_eq!(get(&shop.app, "anna operator", &format!("{to}?to=x")).await.status, StatusCode::BAD_REQUEST);

    let seen = preview.hidden("seen");
    let send = async |seen: &str, word| {
        post(&shop.app, "anna operator", &to, &[("to", "0"), ("seen", seen), ("why", "other room"), ("confirm", word)])
            .await
    };
    assert_eq!(send(&seen, "yes").await.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert_eq!(send("", "go back").await.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(send("1", "go back").await.text.contains("moved on since the preview"));
    send(&seen, "go back").await.to();
    wait_until!(shop.remote.sent().len() == 6, seconds = 30);
    assert_eq!(shop.remote.sent()[2..], ["pay_back", "free_room", "book_room", "take_deposit"]);
}

#[tokio::test]
async fn a_large_amount_goes_back_when_an_approver_agrees() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 250_000)).key("<i>june").await.unwrap().run();
    shop.question(run).await;
    let (to, preview) = (format!("/runs/{run}/back"), format!("/runs/{run}/back?to=1"));
    let seen = get(&shop.app, "anna approver", &preview).await.hidden("seen");
    let form = [("to", "1"), ("seen", &*seen), ("why", "<script>wrong card"), ("confirm", "go back")];
    assert_eq!(post(&shop.app, "anna approver", &to, &form).await.to(), preview);
    assert_eq!(post(&shop.app, "anna approver", &to, &form).await.status, StatusCode::CONFLICT);
    assert!(get(&shop.app, "Anna approver", &preview).await.text.contains("This proposal is yours"));
    assert!(get(&shop.app, "Anna approver", "/questions?agreement=yes").await.text.contains("Nothing waits"));
    assert_eq!(post(&shop.app, "carl operator", &to, &form).await.status, StatusCode::FORBIDDEN);

    let withdraw = [("to", "1"), ("seen", &*seen), ("withdraw", "yes")];
    assert_eq!(post(&shop.app, "carl operator", &to, &withdraw).await.status, StatusCode::FORBIDDEN);
    assert!(get(&shop.app, "bert approver", &preview).await.text.contains("Turn it down"));
    post(&shop.app, "bert approver", &to, &withdraw).await.to();
    assert!(get(&shop.app, "anna approver", &preview).await.text.contains("Propose to go back"));
    assert_eq!(post(&shop.app, "anna approver", &to, &form).await.to(), preview);

    let waiting = async |who| get(&shop.app, who, "/questions?agreement=yes").await.text;
    assert!(waiting("anna approver").await.contains("Nothing waits for your agreement"));
    let list = waiting("bert approver").await;
    assert!(list.contains(&preview) && list.contains("&lt;i&gt;june"), "{list}");
    assert!(get(&shop.app, "bert approver", &format!("/runs/{run}")).await.text.contains(&preview));
    let page = get(&shop.app, "bert approver", &preview).await.text;
    assert!(page.contains("Agree, and go back") && page.contains("&lt;script&gt;wrong card"), "{page}");
    assert_eq!(shop.remote.sent().len(), 2);
    post(&shop.app, "bert approver", &to, &form).await.to();
    wait_until!(shop.remote.sent().len() == 4, seconds = 30);
    assert_eq!(shop.remote.sent()[2..], ["pay_back", "take_deposit"]);
    assert!(waiting("bert approver").await.contains("Nothing waits for your agreement"));
}
