//! A body that succeeds with a provisional effect opens a review, in which an operator undoes or keeps the effect.

use super::steps::{capture, charge, hold, mark_applied};
use crate::fixtures::Act;
use crate::harness::{Failed, Go, Harness, let_workers_run, outcome, ship, to_refusal};
use saga_core::journal::{Decision, Reason};
use saga_core::{PlainFailure, RunOutcome, Saga, child, continue_as_new, saga, signal, undo};

const LEFT_OVER: &str = "effect_left_over";

#[saga(version = 1, owner = "shop")]
pub async fn captures_the_last(cx: &mut Saga, count: u32) -> Result<(), Failed> {
    let mut holds = Vec::new();
    for _ in 0..count {
        holds.push(hold(cx).await?);
    }
    if let Some(last) = holds.pop() {
        capture(cx, last).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn each_leftover_is_decided_even_after_the_pivot() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<captures_the_last>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(captures_the_last(1)).await.unwrap()), RunOutcome::Completed(()));

    let run = engine.start(captures_the_last(4)).await.unwrap();
    let decisions = [
        (2, Decision::Retry),
        (2, Decision::Compensate),
        (1, mark_applied("8")),
        (1, mark_applied("null")),
        (0, Decision::MarkUndone),
    ];
    for (call, decision) in decisions {
        let review = harness.violation(run.id(), LEFT_OVER).await;
        assert_eq!(review.call.unwrap().0, call);
        harness.settle(&review, decision).await;
    }
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.keys("void"), [format!("{}:2:hold:undo", run.id())]);
}

#[tokio::test(start_paused = true)]
async fn a_refused_undo_of_a_leftover_opens_another_review() {
    let harness = Harness::new();
    harness.remote.script("void", &[Act::Refuse]);
    let engine = harness.worker().saga::<captures_the_last>().start().await.unwrap();
    let run = engine.start(captures_the_last(2)).await.unwrap();
    harness.settle(&harness.violation(run.id(), LEFT_OVER).await, Decision::Compensate).await;
    let review = harness.review(run.id()).await;
    assert_eq!(review.reason, Reason::UndoRefused);
    harness.settle(&review, Decision::Retry).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.standing("hold"), 1);
}

#[saga(version = 1, owner = "shop", keeps(charge if ship))]
pub async fn subscription(cx: &mut Saga, months: Vec<u32>) -> Result<(), Failed> {
    let Some((parcels, later)) = months.split_first() else { return Ok(()) };
    charge(cx, later.len() as u32).await?;
    for _ in 0..*parcels {
        ship(cx).await.ok();
    }
    continue_as_new(cx, subscription(later.to_vec())).await
}

#[tokio::test(start_paused = true)]
async fn the_next_turn_waits_for_the_undo_of_an_effect_whose_condition_is_not_met() {
    let harness = Harness::new();
    harness.remote.script("refund", &[Act::Busy]);
    let engine = harness.worker().saga::<subscription>().start().await.unwrap();
    let run = engine.start(subscription(vec![0, 1])).await.unwrap();
    let review = harness.violation(run.id(), LEFT_OVER).await;
    assert!(review.last.message.contains("`charge` may remain only together with `ship`"), "{review:?}");
    harness.settle(&review, Decision::Compensate).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["charge", "refund", "refund", "charge", "ship"]);
}

#[saga(version = 1, owner = "shop", keeps(hold))]
pub async fn secure(cx: &mut Saga) -> Result<u64, Failed> {
    Ok(*hold(cx).await?)
}

#[saga(version = 1, owner = "shop", keeps(secure if ship))]
pub async fn secured_order(cx: &mut Saga, parcels: u32) -> Result<(), PlainFailure> {
    child(cx, secure()).await.map_err(to_refusal)?;
    for _ in 0..parcels {
        ship(cx).await.ok();
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_child_that_is_left_over_undoes_its_effects() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<secure>().saga::<secured_order>().start().await.unwrap();
    let run = engine.start(secured_order(0)).await.unwrap();
    harness.settle(&harness.violation(run.id(), LEFT_OVER).await, Decision::Compensate).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["hold", "void"]);
}

#[saga(version = 1, owner = "shop")]
pub async fn locked_work(cx: &mut Saga, unlocks: bool) -> Result<(), Failed> {
    let lock = hold(cx).await.ok();
    if let Some(lock) = lock.filter(|_| unlocks) {
        undo(cx, lock).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn supervisor(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, locked_work(false)).await.map_err(to_refusal)?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_effect_that_an_operator_kept_in_a_child_is_undone_with_the_parent() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<locked_work>().saga::<supervisor>().start().await.unwrap();
    let run = engine.start(supervisor()).await.unwrap();
    let_workers_run().await;
    let (_, child) = engine.inspect(run.id()).await.unwrap().live_children().next().unwrap();
    harness.settle(&harness.violation(child, LEFT_OVER).await, mark_applied("7")).await;
    assert_eq!(harness.remote.standing("hold"), 1);
    assert_eq!(run.cancel("anna", "not needed").await.unwrap(), typed_sagas::CancelResult::Accepted);
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    assert_eq!(harness.remote.standing("hold"), 0);
}

mod fixed {
    use super::*;

    #[saga(version = 1, owner = "shop", keeps(hold))]
    pub async fn locked_work(cx: &mut Saga, unlocks: bool) -> Result<(), Failed> {
        let lock = hold(cx).await.ok();
        if let Some(lock) = lock.filter(|_| unlocks) {
            undo(cx, lock).await?;
        }
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_succeeds_after_a_deploy_adds_keeps_under_the_same_version() {
    let harness = Harness::new();
    let old = harness.worker().saga::<locked_work>().start().await.unwrap();
    let run = old.start(locked_work(false)).await.unwrap().id();
    let review = harness.violation(run, LEFT_OVER).await;
    old.stop(std::time::Duration::from_secs(1)).await;
    let new = harness.worker().saga::<fixed::locked_work>().start().await.unwrap();
    harness.settle(&review, Decision::Retry).await;
    assert_eq!(outcome!(new.run::<fixed::locked_work>(run).await.unwrap()), RunOutcome::Completed(()));
}
