//! Evidence by reference and by value, and how each affects an unwind.

use book_snippets::{ApiError, Shop, TrackingNumber, reserve, run_in_shop};
use std::error::Error;
use typed_sagas::{CheckResult, prelude::*};

// ANCHOR: steps
#[step(compensable(undo = cancel_label), idempotent(key))]
pub async fn buy_label(cx: &StepCx<Shop>, order: &str, _stock: &Done<reserve>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.buy_label(cx.key(), order).await
}

#[step(verifiable(check = find_shipment), no_undo, idempotent(key))]
pub async fn hand_over(cx: &StepCx<Shop>, order: &str, _stock: Done<reserve>) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

#[saga(version = 1, owner = "shop")]
pub async fn borrowed(cx: &mut Saga, order: String) -> Result<(), PlainFailure> {
    let stock = reserve(cx, "book").await?;
    buy_label(cx, &order, &stock).await?;
    Err(PlainFailure::refused("no longer wanted")) // cancels the label, then releases the stock
}

#[saga(version = 1, owner = "shop")]
pub async fn consumed(cx: &mut Saga, order: String) -> Result<(), PlainFailure> {
    let stock = reserve(cx, "book").await?;
    hand_over(cx, &order, stock).await?;
    Err(PlainFailure::refused("no longer wanted")) // nothing is left to undo
}
// ANCHOR_END: steps

async fn cancel_label(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().carrier.cancel_label(cx.effect_key()).await
}

async fn find_shipment(cx: &StepCx<Shop>) -> Result<CheckResult<TrackingNumber>, ApiError> {
    let parcel = cx.env().carrier.find_shipment(cx.effect_key()).await?;
    Ok(parcel.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let run = run_in_shop(borrowed("order-1".to_owned()), &[]).await?;
    assert_eq!(run.status.state, RunState::Refused);
    assert_eq!(run.sent, ["reserve", "buy_label", "cancel_label", "release"]);
    assert!(run.effects.is_empty());

    let run = run_in_shop(consumed("order-1".to_owned()), &[]).await?;
    assert_eq!(run.status.state, RunState::Refused);
    assert_eq!(run.sent, ["reserve", "ship"]);
    assert_eq!(run.effects, ["reserve", "ship"]); // the handover is `no_undo`
    Ok(())
}

#[test]
fn consumed_evidence_is_not_undone() -> Result<(), Box<dyn Error>> {
    main()
}
