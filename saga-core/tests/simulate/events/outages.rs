//! Outages and maintenance windows at a circuit breaker.

use super::*;
use crate::sampling::sampled;
use saga_core::journal::Reason;
use saga_core::simulate::explore;
use saga_core::time::{hours, minutes};
use saga_core::{Breaker, Defaults, Limit, continue_as_new, join, sleep};

const BANK: Breaker = Breaker::named("bank").failure_threshold(2);
const LINE: Limit = Limit::named("line").max_concurrent(1);

#[step(compensable(undo = undo_nothing), idempotent(key), breaker = BANK)]
pub async fn debit(cx: &StepCx) -> Result<u64, PlainFailure> {
    std::hint::black_box(cx.key());
    Ok(1)
}

#[step(compensable(undo = undo_nothing), not_idempotent, unknown = review, breaker = BANK, limit = LINE)]
pub async fn wire(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[saga(version = 1, owner = "finance")]
pub async fn collection(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "finance", deadline = "1h")]
pub async fn regretted(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    Err(PlainFailure::refused("withdrawn"))
}

#[saga(version = 1, owner = "finance")]
pub async fn both(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(
        cx,
        {
            debit(cx).await?;
            Ok(())
        },
        {
            wire(cx).await?;
            Ok(())
        }
    )
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn billing(cx: &mut Saga, is_due: bool) -> Result<(), PlainFailure> {
    if !is_due {
        signal::<Paid>(cx).forever().await;
        return continue_as_new(cx, billing(true)).await;
    }
    debit(cx).await?;
    child(cx, collection()).await?;
    Err(PlainFailure::refused("withdrawn"))
}

const EVENTS: [&str; 4] = ["outage", "long-outage", "lost-replies", "maintenance"];

#[test]
fn step_and_undo_survive_an_outage_with_every_fault() {
    assert_simulated(&sampled(explore(regretted).everything().faults(1)).prove(), &EVENTS);
}

#[test]
fn branches_share_a_breaker_and_a_limit() {
    assert_simulated(&explore(both).everything().faults(0).prove(), &EVENTS);
}

#[test]
fn long_outage_reaches_a_person_in_a_later_turn_and_in_its_child() {
    let simulation = explore(|| billing(false)).environment(World::clone).child::<collection>().signal(Paid);
    let overdue = |end: &End| {
        let review = end.run.reviews.iter().find(|review| review.last.code.as_deref() == Some("breaker_open"))?;
        Some((end.run.turn, review.reason == Reason::UndoFailed))
    };
    let (summary, seen) = observe(simulation.everything().faults(0), move |end| end.children.iter().find_map(overdue));
    assert_eq!(seen, [(1, false), (1, true), (2, false), (2, true)].into(), "{summary}");
}

/// A simulated pause of the saga outlasts this breaker's `max_wait`.
const COURIER: Breaker = Breaker::named("courier").failure_threshold(1).max_wait(hours(1));

#[step(compensable(undo = undo_nothing), idempotent, breaker = COURIER)]
pub async fn call_courier(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[saga(version = 1, owner = "logistics")]
pub async fn pickup(cx: &mut Saga) -> Result<(), PlainFailure> {
    call_courier(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "logistics")]
pub async fn pickups(cx: &mut Saga, is_due: bool) -> Result<(), PlainFailure> {
    if !is_due {
        signal::<Packed>(cx).forever().await;
        return continue_as_new(cx, pickups(true)).await;
    }
    child(cx, pickup()).await?;
    Ok(())
}

#[test]
fn review_follows_a_probe_after_a_pause_in_the_child_of_a_later_turn() {
    let simulation = explore(|| pickups(false)).environment(World::clone).child::<pickup>().signal(Packed);
    let has_probed = |end: &End| {
        let review = end.run.reviews.first().filter(|review| review.last.code.as_deref() == Some("breaker_open"))?;
        let step = end.run.step(review.call?)?;
        // The first failure opens the breaker.
        (review.reason == Reason::ForwardExhausted).then_some(step.forward.started > 1)
    };
    let simulation = simulation.everything().events(2).faults(0);
    let (summary, seen) = observe(simulation, move |end| end.children.iter().find_map(has_probed));
    assert_eq!(seen, [true].into(), "{summary}");
}

#[step(compensable(undo = undo_nothing), idempotent, breaker = BANK, timeout = "5s", total_timeout = "20s")]
pub async fn quick_debit(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[saga(version = 1, owner = "finance")]
pub async fn with_fallback(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Packed>(cx).forever().await;
    sleep(cx, minutes(1)).await;
    if quick_debit(cx).await.is_err() {
        reserve(cx).await?;
    }
    Ok(())
}

#[test]
fn total_timeout_fails_a_step_that_a_window_has_kept_unsent() {
    let simulation =
        explore(with_fallback).environment(World::clone).defaults(Defaults::V1).signal(Packed).everything().faults(0);
    let attempts = |end: &End| Some(Vec::from_iter(end.run.steps().map(|(_, step)| step.forward.started)));
    let (summary, seen) = observe(simulation, attempts);
    assert!(seen.contains(&vec![0, 1]), "{seen:?}: {summary}");
}

#[test]
fn summary_lists_breakers_as_skipped_without_events() {
    assert!(explore(collection).prove().to_string().contains("circuit breakers"));
}
