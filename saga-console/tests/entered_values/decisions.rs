//! The values in decisions: a step's output, and an answer that needs two people.

use super::terms::Code;
use crate::shop::{Act, FakeRemote, RemoteError, get, path, post, shop};
use rust_decimal::Decimal;
use saga_core::operator::Role;
use saga_core::{Engine, RunOutcome, Saga, Signal, StepCx, StepError, saga, signal, step};
use saga_faults::wait_until;
use serde::{Deserialize, Serialize};

#[step(no_undo, not_idempotent, unknown = review, timeout = "200ms")]
pub async fn book(cx: &StepCx<FakeRemote>) -> Result<(Decimal, chrono::NaiveDate), RemoteError> {
    cx.env().act("book", cx.key(), 1).await.map(|_| Default::default())
}

#[saga(version = 1, owner = "accounting")]
pub async fn booking(cx: &mut Saga) -> Result<String, StepError<RemoteError>> {
    Ok(format!("{:?}", book(cx).await?.into_inner()))
}

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "accounting", approval = "two")]
pub struct Release(Code);

#[saga(version = 1, owner = "accounting")]
pub async fn hold(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    signal::<Release>(cx).forever().await;
    Ok(())
}

#[tokio::test]
async fn the_output_of_an_applied_step_is_checked_and_keeps_its_digits() {
    let shop = shop().await;
    shop.remote.script("book", &[Act::LoseReply]);
    let engine = Engine::builder(shop.store.clone(), shop.remote.clone()).saga::<booking>().start().await.unwrap();
    let run = engine.start(booking()).await.unwrap();
    let review = shop.open_review(run.id()).await;
    let decide = async |output| {
        let form = [("action", "mark_applied"), ("output", output), ("why", "in the ledger"), ("confirm", "applied")];
        post(&shop.app, "anna operator", &path(&review, "/decide"), &form).await
    };
    let wrong = decide(r#"[12.50, "31.01.2026"]"#).await.text;
    assert!(wrong.contains("must be a date such as") && wrong.contains("31.01.2026"), "{wrong}");
    decide(r#"[12.50, "2026-01-31"]"#).await.location();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("(12.50, 2026-01-31)".to_owned()));
}

#[tokio::test]
async fn an_approval_that_the_worker_rejects_is_listed_as_refused() {
    let shop = shop().await;
    let engine = Engine::builder(shop.store.clone(), shop.remote.clone()).saga::<hold>().start().await.unwrap();
    let review = shop.open_review(engine.start(hold()).await.unwrap().id()).await;
    let form = [("action", "answer"), ("value", "mistyped"), ("why", "checked")];
    post(&shop.app, "anna approver", &path(&review, "/answer"), &form).await.location();
    let page = get(&shop.app, "bert approver", &path(&review, "")).await;
    let agree = [("proposed", &*page.hidden("proposed")), ("confirm", "agree")];
    post(&shop.app, "bert approver", &path(&review, "/approve"), &agree).await.location();
    let refused = async || {
        let records = shop.operator("eve", Role::Viewer).run(review.run, false).await.unwrap().deeds.into_iter();
        Vec::from_iter(records.filter(|record| record.refused.is_some()).map(|record| record.deed.action))
    };
    wait_until!(refused().await == ["approve"], seconds = 20, "{:?}", refused().await);
    // Only the person who typed the answer gets it back.
    let has_input = async |user| get(&shop.app, user, &path(&review, "")).await.text.contains(">mistyped</textarea>");
    assert_eq!((has_input("anna approver").await, has_input("bert approver").await), (true, false));
}
