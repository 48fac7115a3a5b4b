//! Unit tests of a step and of a body.

use book_snippets::{Act, ApiError, PaymentId, ReservationId, Shop, reserve};
use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;
use typed_sagas::testing::{BodyOutcome, TestCx, body};
use typed_sagas::{CheckResult, Defaults, StepOutput};

#[step(compensable(undo = cancel_payment), verifiable(check = find_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

async fn find_payment(cx: &StepCx<Shop>) -> Result<CheckResult<PaymentId>, ApiError> {
    let payment = cx.env().payments.find_payment(cx.effect_key()).await?;
    Ok(payment.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Shipped;

// ANCHOR: step
#[tokio::test]
async fn a_charge_can_be_found_and_undone() {
    let test = TestCx::new(Shop::default());
    let call = test.call(|cx| charge(cx, "order-1", 1500));

    let payment = call.run().await.unwrap();
    assert_eq!(call.check().await, Ok(CheckResult::Applied(*payment)));

    assert_eq!(call.undo(StepOutput::Unknown).await, Ok(())); // as after a lost reply
    assert_eq!(call.check().await, Ok(CheckResult::NotApplied));
}
// ANCHOR_END: step

#[tokio::test]
async fn a_lost_reply_leaves_a_possible_effect() {
    let shop = Shop::default();
    shop.mock.script("charge", &[Act::LoseReply]);
    let call = TestCx::new(shop.clone()).call(|cx| charge(cx, "order-1", 1500));
    assert_eq!(call.run().await.unwrap_err(), ApiError::NoReply);
    assert!(call.has_possible_effect());
    call.attempt(2).run().await.unwrap();
    assert_eq!(shop.mock.effects(), ["charge"]);
}

// ANCHOR: body
#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga, id: String, item: String) -> Result<(), PlainFailure> {
    reserve(cx, &item).await?;
    charge(cx, &id, 1500).await?;
    signal::<Shipped>(cx).within(days(5)).await.ok_or(PlainFailure::refused("not shipped"))?;
    Ok(())
}

#[test]
fn an_order_that_is_not_shipped_is_undone() {
    let run = body(order("order-1".to_owned(), "book".to_owned()))
        .defaults(Defaults::V1)
        .stub(reserve, |_item| Ok(ReservationId(7)))
        .stub(charge, |(_order, _cents)| Ok(PaymentId(1)))
        .run();

    assert_eq!(run.outcome, BodyOutcome::Refused(PlainFailure::refused("not shipped")));
    assert_eq!(run.inputs(charge), [("order-1", 1500)]);
    assert_eq!(run.undone(), ["charge", "reserve"]);
}
// ANCHOR_END: body
