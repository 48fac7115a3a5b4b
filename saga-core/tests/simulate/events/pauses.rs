//! Pauses of a run and of a saga.

use super::*;
use saga_core::Limit;
use saga_core::simulate::explore;
use saga_core::time::seconds;

#[saga(version = 1, owner = "accounting")]
pub async fn deposit_later(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Paid>(cx).forever().await;
    reserve(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn purchase(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, deposit_later()).await?;
    Ok(())
}

#[test]
fn pausing_a_run_also_pauses_its_children() {
    let purchase = explore(purchase).child::<deposit_later>().signal_of::<deposit_later, _>(Paid);
    assert_simulated(&purchase.everything().faults(0).prove(), &["pause", "resume", "operator-cancel"]);
}

#[saga(version = 1, owner = "shop", deadline = "1d")]
pub async fn refusal(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    charge(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

#[test]
fn a_cancel_or_deadline_ends_a_pause_during_an_unwind() {
    assert_simulated(&explore(refusal).everything().faults(0).prove(), &["pause", "operator-cancel"]);
}

const TEXTS: Limit = Limit::named("texts").rate(1, seconds(60));

#[step(no_undo, idempotent, limit = TEXTS)]
pub async fn text(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn two_texts(cx: &mut Saga) -> Result<(), PlainFailure> {
    text(cx).await?;
    text(cx).await?;
    Ok(())
}

#[test]
fn pausing_a_saga_stops_a_run_that_waits_at_a_limit() {
    assert_simulated(&explore(two_texts).everything().faults(0).prove(), &["pause-saga"]);
}
