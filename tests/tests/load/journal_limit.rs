//! The journal limit stops a runaway body, but neither retries nor a large fan-out.

use super::service::{Service, Site, pass};
use saga_core::contract::Retry;
use saga_core::journal::Decision;
use saga_core::store::{Page, ReviewRow};
use saga_core::{PlainFailure, RunId, RunOutcome, Saga, StepCx, all, child, new_uuid, saga, step};
use saga_faults::{wait_for, wait_until};

#[step(may_stay, idempotent)]
pub async fn pay(cx: &StepCx<Service>, _employee: u32) -> Result<(), PlainFailure> {
    cx.env().call("pay", 0).await
}

#[saga(version = 1, owner = "ops")]
pub async fn payroll(cx: &mut Saga, employees: u32) -> Result<(), PlainFailure> {
    all!(cx, employee in 0..employees, at most 500 => { pay(cx, employee).await?; Ok(()) }).await?;
    pay(cx, u32::MAX).await?;
    Ok(())
}

/// Pays in one fan-out, makes `drawn` calls without an effect, and pays again.
#[saga(version = 1, owner = "ops")]
pub async fn two_payrolls(cx: &mut Saga, drawn: u32) -> Result<(), PlainFailure> {
    all!(cx, employee in 0..100, at most 9 => { pay(cx, employee).await?; Ok(()) }).await?;
    for _ in 0..drawn {
        let _ = new_uuid(cx).await;
    }
    all!(cx, employee in 0..100, at most 9, fail fast => { pay(cx, employee).await?; Ok(()) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn payroll_in_children(cx: &mut Saga, children: u32, employees: u32) -> Result<(), PlainFailure> {
    for _ in 0..children {
        child(cx, payroll(employees)).await?;
    }
    Ok(())
}

async fn review_of(site: &Site, run: RunId) -> ReviewRow {
    let review = wait_for!(site.client.reviews(Page::first(1)).await.unwrap().pop());
    assert_eq!((review.run, review.last.code.as_deref()), (run, Some("journal_limit")));
    review
}

#[tokio::test(start_paused = true)]
async fn outage_does_not_use_up_the_journal() {
    let site = Site::new();
    let engine = site.worker().saga::<payroll>().default_retry(Retry::PATIENT).start().await.unwrap();
    site.service.set_down(true);
    let run = engine.start(payroll(600)).await.unwrap();
    pass(12 * 60).await;
    assert!(site.rows(&[run.id()]).await[0].length > saga_core::decide::JOURNAL_LIMIT);
    site.service.set_down(false);
    wait_until!(site.service.total() == 601, seconds = 600);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn fan_out_gets_room_for_its_items_also_in_a_child() {
    let site = Site::new();
    let engine = site.worker().saga::<payroll_in_children>().saga::<payroll>().start().await.unwrap();
    let run = engine.start(payroll_in_children(1, 6_000)).await.unwrap();
    wait_until!(site.service.total() == 6_001);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn fan_out_with_too_many_items_stops_before_its_first_effect() {
    let site = Site::new();
    let engine = site.worker().saga::<payroll>().start().await.unwrap();
    let run = engine.start(payroll(100_001)).await.unwrap();
    let message = review_of(&site, run.id()).await.last.message;
    assert!(message.contains("100001 items") && message.contains("give each child run at most 100000"), "{message}");
    assert_eq!(site.service.total(), 0);
}

/// In one run, these batches would need 12,000 entries.
#[tokio::test(start_paused = true)]
async fn batches_in_children_stay_within_the_limit() {
    let site = Site::new();
    let engine = site.worker().saga::<payroll_in_children>().saga::<payroll>().start().await.unwrap();
    let run = engine.start(payroll_in_children(150, 40)).await.unwrap();
    wait_until!(site.service.total() == 150 * 41);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
}

/// A fan-out of 100 items raises the limit to 12,000 entries, and needs room for 1,000.
#[tokio::test(start_paused = true)]
async fn run_stops_before_a_fan_out_or_a_call_that_does_not_fit_and_retry_raises_its_limit() {
    for (drawn, expected) in
        [(11_000, "a fan-out of 100 items does not fit"), (12_000, "the journal has 12000 entries")]
    {
        let site = Site::new();
        let engine = site.worker().saga::<two_payrolls>().start().await.unwrap();
        let run = engine.start(two_payrolls(drawn)).await.unwrap();
        let review = review_of(&site, run.id()).await;
        assert!(review.last.message.starts_with(expected), "{}", review.last.message);
        assert_eq!(site.service.total(), 100);
        engine.decide(run.id(), review.review, Decision::Retry, "anna", "it is expected").await.unwrap();
        wait_until!(site.service.total() == 200);
    }
}
