//! `requires`, `provisional`, `keeps` and `once`.

use book_snippets::{Act, Gateway, GatewayError, run_scripted};
use std::error::Error;
use typed_sagas::{Done, RunId, Saga, StepCx, StepError, StepOutput, UndoCx, decide::State, saga, step};

// ANCHOR: once
#[step(compensable(undo = refund), idempotent(key), once(payment = invoice))]
pub async fn charge(cx: &StepCx<Gateway>, invoice: &str) -> Result<u64, GatewayError> {
    cx.env().post("charge", cx.key(), invoice).await
}

#[step(compensable(undo = refund), idempotent(key), once(payment = invoice))]
pub async fn debit(cx: &StepCx<Gateway>, invoice: &str) -> Result<u64, GatewayError> {
    cx.env().post("debit", cx.key(), invoice).await
}
// ANCHOR_END: once

// ANCHOR: duplicate
use typed_sagas::Duplicate;

#[saga(version = 1, owner = "billing")]
pub async fn collect(cx: &mut Saga, invoices: Vec<String>) -> Result<Vec<RunId>, StepError<GatewayError>> {
    let mut paid_earlier = Vec::new();
    for invoice in &invoices {
        if let Err(Duplicate { run, .. }) = charge(cx, invoice).or_duplicate().await? {
            paid_earlier.push(run);
        }
    }
    Ok(paid_earlier)
}
// ANCHOR_END: duplicate

pub async fn refund(cx: &UndoCx<Gateway>, _invoice: &str, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("refund", cx.effect_key()).await
}

pub async fn release(cx: &UndoCx<Gateway>, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}

// ANCHOR: requires
#[step(irreversible, idempotent(key), requires(charge | debit))]
pub async fn ship(cx: &StepCx<Gateway>, _stock: Done<reserve>) -> Result<u64, GatewayError> {
    cx.env().apply("ship", cx.key()).await
}
// ANCHOR_END: requires

// ANCHOR: provisional
#[step(compensable(undo = release), idempotent(key), provisional)]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

#[saga(version = 1, owner = "shop", keeps(charge if ship, debit if ship))]
pub async fn order(cx: &mut Saga, invoice: String) -> Result<u64, StepError<GatewayError>> {
    let stock = reserve(cx).await?;
    if charge(cx, &invoice).await.is_err() {
        debit(cx, &invoice).await?;
    }
    Ok(*ship(cx, stock).await?)
}
// ANCHOR_END: provisional

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let run = run_scripted(order("inv-1".to_owned()), &[("charge", &[Act::Refuse])]).await?;
    assert_eq!(run.status.state, State::Completed);
    assert_eq!(run.effects, ["reserve", "debit", "ship"]);
    Ok(())
}

#[test]
fn a_debit_gets_the_claim_of_a_declined_charge_and_meets_the_requirement() -> Result<(), Box<dyn Error>> {
    main()
}
