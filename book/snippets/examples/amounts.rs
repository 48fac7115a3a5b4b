//! Three charges with amounts: one succeeds and two are in doubt. Compensating the largest needs a second operator.

use book_snippets::{Act, ApiError, PaymentId, Shop, operator, settings, wait_for_state};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, Saga, StepCx, StepError, UndoCx,
    decide::State,
    journal::Decision,
    operator::{Answer, Role},
    saga, sleep, step,
    store::{MemoryStore, RunFilter},
    time::days,
};

#[step(
    compensable(undo = refund),
    idempotent(key),
    unknown = review,
    amount(value = cents, currency = "EUR"),
    approval(above = 100_000),
    link = "https://bank.example/payments?key={key}"
)]
pub async fn charge(cx: &StepCx<Shop>, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), "order-1", cents).await
}

pub async fn refund(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

#[saga(version = 1, owner = "payments")]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<(), StepError<ApiError>> {
    charge(cx, cents).await?;
    sleep(cx, days(14)).await;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    let engine = Engine::builder(store.clone(), shop.clone()).saga::<order>().settings(settings()).start().await?;
    let anna = operator(&store, "anna", Role::Operator);
    let paid = engine.start(order(1_250)).await?;
    wait_for_state(&paid, State::Waiting).await?;
    shop.mock.script("charge", &[Act::LoseReply, Act::LoseReply]);
    let (small, large) = (engine.start(order(100_000)).await?, engine.start(order(100_001)).await?);
    wait_for_state(&small, State::Review).await?;
    wait_for_state(&large, State::Review).await?;

    let (saga, amounts) = anna.amounts(RunFilter::default()).await?.pop().ok_or("no saga has amounts")?;
    assert_eq!(format!("{saga}: {amounts}"), "order: 12.50 EUR held, 2000.01 EUR in doubt");

    let answer = anna.decide(small.id(), 1, Decision::Compensate, "1000.00 EUR: refund it", None).await?;
    assert!(matches!(answer, Answer::Done { .. }));
    let answer = anna.decide(large.id(), 1, Decision::Compensate, "1000.01 EUR: refund it", None).await?;
    assert!(matches!(answer, Answer::Proposed { .. }));

    let page = anna.run(paid.id(), false).await?;
    let (_, facts) = anna.step_facts(paid.id(), &page.steps).await?.pop_first().ok_or("the charge has no link")?;
    assert_eq!(facts.link, Some(format!("https://bank.example/payments?key={}%3A0%3Acharge", paid.id())));
    Ok(())
}

#[test]
fn amounts_are_totalled_and_large_ones_need_approval() -> Result<(), Box<dyn Error>> {
    main()
}
