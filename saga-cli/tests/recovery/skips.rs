//! Skipping a refused step in the command, the API and the console.

use super::assert_has;
use crate::company::{ADMIN, Company};
use saga_core::store::{Page, Store};
use saga_core::{Engine, Saga, Settings, StepCx, StepError, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError, wait_until};
use std::time::Duration;

const ANNA: &str = "anna/operator//";

#[step(irreversible, idempotent(key), retriable, amount(value = cents, currency = "EUR"), approval(above = 100))]
pub async fn pay(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("pay", cx.key(), 1).await
}

#[saga(version = 1, owner = "payments")]
pub async fn salary(cx: &mut Saga, cents: u64) -> Result<(), StepError<RemoteError>> {
    pay(cx, cents).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn each_front_end_offers_a_skip_and_names_a_proposed_one() {
    let company = Company::open().await;
    company.bank.always("pay", Act::Refuse);
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(200);
    let builder = Engine::builder(company.store.clone(), company.bank.clone()).settings(settings);
    let engine = builder.saga::<salary>().start().await.unwrap();
    let mut runs = Vec::new();
    for (key, cents) in [("command", 1), ("api", 1), ("console", 1), ("large", 1_000)] {
        runs.push(engine.start(salary(cents)).key(key).await.unwrap().id());
    }
    wait_until!(engine.reviews(Page::first(9)).await.unwrap().len() == 4);

    assert_has(&company.command(ANNA, "review show command").text, "The step is never applied");
    let skipped = company.command(ANNA, "review resolve command --with skip --reason closed --yes");
    assert_has(&skipped.text, "carried out: skip");

    // A list loads no journal, so it cannot offer a skip.
    let listed = company.call(ANNA, "GET /v1/reviews").await.json()["reviews"].to_string();
    assert!(listed.contains("mark_not_applied") && !listed.contains(r#""decision":"skip""#), "{listed}");
    let review = format!("/v1/runs/{}/reviews/1", runs[1]);
    assert_has(&company.call(ANNA, &format!("GET {review}")).await.json()["offers"].to_string(), "skip");
    let skipped = company.call(ANNA, &format!(r#"POST {review}/decisions/skip {{"reason":"closed"}}"#)).await;
    assert_eq!(skipped.json()["result"], "carried_out");

    let review = format!("/runs/{}/reviews/1", runs[2]);
    assert_has(&company.page(ANNA, &format!("GET {review}")).await.text, "Skip the step");
    company.page(ANNA, &format!("POST {review}/decide action=skip&why=closed&confirm=skip")).await;

    company.command(ANNA, "review resolve large --with skip --reason closed --yes");
    assert_has(&company.command(ADMIN, "review list").text, "proposes skip");
    let proposal = company.call(ADMIN, &format!("GET /v1/runs/{}/reviews/1", runs[3])).await.json();
    assert_eq!(proposal["proposal"]["decision"], "skip");
    assert_has(&company.command(ADMIN, "review approve large --yes").text, "carried out: skip");

    wait_until!(company.store.ended(runs.clone()).await.unwrap().len() == 4);
    let page = company.page(ANNA, &format!("GET /runs/{}", runs[2])).await.text;
    assert_has(&page, "anna skipped the step");
    assert_has(&page, ">skipped</span>");
    assert_eq!(company.bank.count("pay"), 4);
}
