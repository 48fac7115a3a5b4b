//! Provider reports and disputes.

use super::*;
use saga_core::continue_as_new;
use saga_core::simulate::explore;

#[test]
fn a_missing_payment_in_a_child_stops_the_parent() {
    let summary = explore(order_with_child).child::<payment>().signal(Packed).everything().faults(0).prove();
    assert_simulated(&summary, &["report-missing", "correct"]);
}

#[saga(version = 1, owner = "warehouse")]
pub async fn packing(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Packed>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order_of_siblings(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, payment()).await?;
    child(cx, packing()).await?;
    Ok(())
}

#[test]
fn a_missing_payment_in_a_child_stops_its_sibling() {
    let siblings = explore(order_of_siblings).child::<payment>().child::<packing>().signal_of::<packing, _>(Packed);
    assert_simulated(&siblings.everything().faults(0).prove(), &["report-missing"]);
}

#[test]
fn reports_and_disputes_are_combined_with_every_fault() {
    let summary = explore(order).signal(Packed).everything().faults(1).prove();
    let events =
        ["dispute-and-report", "report-other-output", "report-failed", "report-failed-untimed", "settle-applied"];
    assert_simulated(&summary, &events);
}

#[step(irreversible, not_idempotent, unknown = review, retriable)]
pub async fn pay_out(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay_out(cx).await?;
    Ok(())
}

#[test]
fn a_repeated_failure_report_does_not_pay_out_twice() {
    assert_simulated(&explore(payout).events(0).faults(2).prove(), &["settle-failed"]);
}

#[test]
fn a_late_failure_report_does_not_refuse_a_payment_that_was_made() {
    assert_simulated(&explore(payment).events(0).faults(2).prove(), &["settle-failed"]);
}

#[saga(version = 1, owner = "shop", keeps(charge), allow(busy_loop))]
pub async fn subscription(cx: &mut Saga, month: u32) -> Result<(), PlainFailure> {
    charge(cx).await?;
    continue_as_new(cx, subscription(month + 1)).await
}

#[test]
fn a_report_reaches_a_later_turn() {
    assert_simulated(&explore(|| subscription(1)).events(0).faults(2).prove(), &["settle-applied"]);
}
