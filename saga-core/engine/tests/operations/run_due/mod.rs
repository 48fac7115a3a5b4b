//! `run_due`: an invocation does all that is due, stays within its budget, and leaves nothing behind.

mod deploys;
mod long_steps;
mod periodic;

use crate::outages::bank::*;
use saga_core::decide::State;
use saga_core::store::Store;
use saga_core::time::{hours, millis, minutes, seconds};
use saga_core::{
    BuildError, Client, DueReport, EngineBuilder, PlainFailure, Saga, Settings, Signal, StepCx, child, continue_as_new,
    saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout};

const BUDGET: Duration = minutes(1);

fn client(site: &Site) -> Client {
    Client::new(site.store.clone())
}

/// Invokes a worker, and checks that it returns in time and leaves nothing behind.
async fn invoke(site: &Site, builder: EngineBuilder<Bank>) -> DueReport {
    let tasks = Handle::current().metrics().num_alive_tasks();
    let report = timeout(BUDGET, builder.run_due(BUDGET)).await.unwrap().unwrap();
    assert_eq!(Handle::current().metrics().num_alive_tasks(), tasks);
    assert!(site.store.workers().await.unwrap().is_empty());
    report
}

#[derive(Debug, Serialize, Deserialize, Signal)]
struct Paid;

#[saga(version = 1, owner = "shop", exclusive(account))]
async fn booking(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    fee(cx).await?;
    Ok(account)
}

#[saga(version = 1, owner = "shop", deadline = "2h")]
async fn family(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, order()).await?;
    child(cx, order()).await?;
    let _ = signal::<Paid>(cx).within(hours(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn countdown(cx: &mut Saga, left: u32) -> Result<(), PlainFailure> {
    if left == 0 {
        return Ok(());
    }
    continue_as_new(cx, countdown(left - 1)).await
}

#[saga(version = 1, owner = "shop")]
async fn napping(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, minutes(10)).await;
    Ok(())
}

/// An interrupted attempt needs a review.
#[step(irreversible, not_idempotent, unknown = review, timeout = "21s")]
async fn slow_wire(cx: &StepCx<Bank>) -> Result<(), PlainFailure> {
    tokio::time::sleep(seconds(20)).await;
    cx.env().call("slow wire", cx.key()).await
}

#[saga(version = 1, owner = "finance")]
async fn slow_payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    slow_wire(cx).await?;
    Ok(())
}

fn with_one_slot(builder: EngineBuilder<Bank>) -> EngineBuilder<Bank> {
    let mut settings = Settings::default();
    settings.concurrency = 1;
    builder.settings(settings)
}

#[tokio::test(start_paused = true)]
async fn an_idle_invocation_returns_at_once() {
    let site = Site::new();
    let report = timeout(millis(100), invoke(&site, site.builder())).await.unwrap();
    assert_eq!((report.next_due_in, report.has_due_work()), (None, false));
}

#[tokio::test(start_paused = true)]
async fn one_invocation_follows_children_signals_keys_and_turns() {
    for has_one_slot in [false, true] {
        let site = Site::new();
        let parent = client(&site).start(family()).await.unwrap();
        parent.send(Paid).await.unwrap();
        client(&site).start(countdown(5)).await.unwrap();
        for _ in 0..5 {
            client(&site).start(booking(7)).await.unwrap();
        }
        let builder = site.builder().saga::<family>().saga::<countdown>().saga::<booking>();
        let builder = if has_one_slot { with_one_slot(builder) } else { builder };
        let report = timeout(seconds(2), invoke(&site, builder)).await.unwrap();
        assert_eq!(report.next_due_in, None);
        assert_eq!(site.count(State::Completed).await, 3 + 6 + 5);
        assert_eq!((site.effects("debit"), site.effects("fee")), (2, 5));
    }
}

#[tokio::test(start_paused = true)]
async fn the_report_gives_the_time_of_the_next_invocation() {
    let site = Site::new();
    let run = client(&site).start(napping()).await.unwrap();
    // This worker cannot execute it, so it is not this worker's next work.
    client(&site).start(countdown(0)).await.unwrap();
    let pause = invoke(&site, site.builder().saga::<napping>()).await.next_due_in.unwrap();
    assert!(minutes(9) < pause && pause <= minutes(10), "{pause:?}");
    tokio::time::sleep(pause).await;
    assert_eq!(invoke(&site, site.builder().saga::<napping>()).await.next_due_in, None);
    assert_eq!(run.status().await.unwrap().state, State::Completed);
}

#[tokio::test(start_paused = true)]
async fn the_end_of_the_budget_interrupts_no_attempt() {
    let site = Site::new();
    for _ in 0..7 {
        client(&site).start(slow_payout()).await.unwrap();
    }
    let mut has_due_work = Vec::new();
    for _ in 0..4 {
        has_due_work.push(invoke(&site, with_one_slot(site.builder().saga::<slow_payout>())).await.has_due_work());
    }
    assert_eq!(has_due_work, [true, true, true, false]);
    assert_eq!((site.count(State::Completed).await, site.requests("slow wire")), (7, 7));
    assert!(site.reviews().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_budget_without_room_for_a_step_is_refused_with_advice_that_works() {
    let site = Site::new();
    client(&site).start(slow_payout()).await.unwrap();
    let builder = |limit| site.builder().saga::<slow_payout>().step_policy::<slow_wire>(|policy| policy.timeout(limit));
    let error = builder(hours(1)).run_due(BUDGET).await.unwrap_err();
    assert_eq!(
        error.to_string(),
        "the budget must be at least 3605s, so that `slow_wire` can finish: raise the budget, or give that step a \
         shorter `timeout`"
    );
    let BuildError::BudgetTooShort { minimum, .. } = error else { panic!("{error}") };
    builder(seconds(55)).run_due(BUDGET).await.unwrap();
    assert_eq!(site.effects("slow wire"), 1);
    builder(hours(1)).run_due(minimum).await.unwrap();
    builder(hours(1)).run_due(Duration::MAX).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn overlapping_invocations_share_the_work() {
    let site = Site::new();
    for _ in 0..4 {
        client(&site).start(slow_payout()).await.unwrap();
    }
    let invocation = || with_one_slot(site.builder().saga::<slow_payout>()).run_due(seconds(80));
    let (first, second) = tokio::join!(invocation(), invocation());
    assert!(!first.unwrap().has_due_work() && !second.unwrap().has_due_work());
    assert_eq!((site.count(State::Completed).await, site.requests("slow wire")), (4, 4));
}

/// Invokes workers as their reports ask, until one asks for no more or `length` has passed.
async fn follow_reports(site: &Site, length: Duration, builder: impl Fn() -> EngineBuilder<Bank>) -> DueReport {
    let end = Instant::now() + length;
    loop {
        let report = invoke(site, builder()).await;
        match report.next_due_in {
            Some(pause) if Instant::now() + pause < end => tokio::time::sleep(pause.max(millis(1))).await,
            _ => return report,
        }
    }
}
