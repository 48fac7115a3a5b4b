//! Exploration of parents and their children, with faults in both.

use super::{Decision, RemoteError};
use saga_core::simulate::{World, explore};
use saga_core::{Saga, StepCx, StepError, child, join, saga, signal, sleep, step};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum TripError {
    #[error(transparent)]
    Step(#[from] StepError<RemoteError>),
    #[error("{0}")]
    Child(#[from] StepError<StepError<RemoteError>>),
}

macro_rules! effect {
    ($name:ident, $undo:ident) => {
        #[step(compensable(undo = $undo), idempotent(key))]
        pub async fn $name(cx: &StepCx<World>) -> Result<u64, RemoteError> {
            cx.env().apply(cx.key());
            Ok(1)
        }
        pub async fn $undo(cx: &StepCx<World>, _made: Option<&u64>) -> Result<(), RemoteError> {
            cx.env().revert(cx.effect_key());
            Ok(())
        }
    };
}

effect!(pay, refund);
effect!(board, get_off);

/// Has a bug: its undo does nothing if the reply was lost.
#[step(compensable(undo = take_off), idempotent(key))]
pub async fn put_on(cx: &StepCx<World>) -> Result<u64, RemoteError> {
    cx.env().apply(cx.key());
    Ok(1)
}

pub async fn take_off(cx: &StepCx<World>, made: Option<&u64>) -> Result<(), RemoteError> {
    if made.is_some() {
        cx.env().revert(cx.effect_key());
    }
    Ok(())
}

#[step(irreversible, idempotent(key))]
pub async fn announce(cx: &StepCx<World>) -> Result<u64, RemoteError> {
    cx.env().apply(cx.key());
    Ok(1)
}

#[saga(version = 1, owner = "cashiers")]
pub async fn payment(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    Ok(pay(cx).await?.into_inner())
}

#[saga(version = 1, owner = "cashiers")]
pub async fn delayed_payment(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    let _ = signal::<Decision>(cx).within(Duration::from_secs(86_400)).await;
    Ok(pay(cx).await?.into_inner())
}

#[saga(version = 1, owner = "cashiers")]
pub async fn buggy_child(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    Ok(put_on(cx).await?.into_inner())
}

#[saga(version = 1, owner = "speakers")]
pub async fn announcement(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    pay(cx).await?;
    Ok(announce(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support")]
pub async fn trip(cx: &mut Saga) -> Result<u64, TripError> {
    let paid = child(cx, payment()).await?;
    board(cx).await?;
    Ok(paid)
}

#[saga(version = 1, owner = "support")]
pub async fn parent_of_delayed_payment(cx: &mut Saga) -> Result<u64, TripError> {
    Ok(child(cx, delayed_payment()).await?)
}

#[saga(version = 1, owner = "support")]
pub async fn parent_of_buggy_child(cx: &mut Saga) -> Result<u64, TripError> {
    let put = child(cx, buggy_child()).await?;
    board(cx).await?;
    Ok(put)
}

#[saga(version = 1, owner = "support")]
pub async fn parent_of_announcement(cx: &mut Saga) -> Result<u64, TripError> {
    board(cx).await?;
    Ok(child(cx, announcement()).await?)
}

#[test]
fn a_parent_and_its_child_end_consistently_under_every_fault() {
    let summary = explore(trip).environment(World::clone).child::<payment>().run();
    let summary = summary.unwrap_or_else(|found| panic!("{found}"));
    let ends: Vec<&str> = summary.ends.keys().map(String::as_str).collect();
    assert!(summary.schedules > 500, "{summary}");
    for end in [
        "completed, there: board; payment completed, there: pay",
        "refused, there: nothing; payment cancelled, there: nothing",
        "refused, there: nothing; payment refused, there: nothing",
        "cancelled, there: nothing; payment cancelled, there: nothing",
    ] {
        assert!(ends.contains(&end), "{end}: {summary}");
    }
}

#[test]
fn a_signal_may_reach_a_child_at_any_time() {
    let setup = explore(parent_of_delayed_payment).environment(World::clone).child::<delayed_payment>();
    let summary = setup.signal_of::<delayed_payment, _>(Decision(true)).faults(1).run();
    let summary = summary.unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 30 && summary.ends.len() > 2, "{summary}");
}

/// Waits for its child, but no longer than its deadline.
#[saga(version = 1, owner = "support", deadline = "9d")]
pub async fn parent_with_deadline(cx: &mut Saga) -> Result<u64, TripError> {
    Ok(child(cx, delayed_payment()).await?)
}

#[test]
fn a_signal_reaches_a_child_in_a_schedule_without_faults() {
    let setup = explore(parent_with_deadline).environment(World::clone).child::<delayed_payment>();
    let summary = setup.signal_of::<delayed_payment, _>(Decision(true)).times(1).faults(0).prove();
    assert_eq!(summary.schedules, 2, "expected one schedule with the signal and one without: {summary}");
    assert!(summary.never_ran.is_empty(), "{summary}");
}

#[saga(version = 1, owner = "cashiers", deadline = "2h")]
pub async fn both(cx: &mut Saga) -> Result<u64, StepError<RemoteError>> {
    let (one, two) = join!(cx, { Ok(*pay(cx).await?) }, { Ok(*board(cx).await?) }).await?;
    Ok(one + two)
}

#[saga(version = 1, owner = "support")]
pub async fn parent_of_both(cx: &mut Saga) -> Result<u64, TripError> {
    Ok(child(cx, both()).await?)
}

#[test]
fn a_child_is_explored_as_thoroughly_as_a_root_saga() {
    let alone = explore(both).environment(World::clone);
    let in_a_family = || explore(parent_of_both).environment(World::clone).child::<both>();
    // Either branch may finish first. The parent adds no schedules.
    assert_eq!(in_a_family().faults(0).prove().schedules, alone.faults(0).prove().schedules);
    let late = "cancelled, there: nothing";
    let summary = in_a_family().faults(1).prove();
    assert!(summary.ends.keys().any(|end| end.starts_with("refused") && end.ends_with(late)), "{summary}");
}

#[test]
fn the_pivot_of_a_child_is_also_its_parents_pivot() {
    let summary = explore(parent_of_announcement).environment(World::clone).child::<announcement>().faults(1).run();
    let summary = summary.unwrap_or_else(|found| panic!("{found}"));
    let completed = "completed, there: board; announcement completed, there: pay, announce";
    assert!(summary.ends.contains_key(completed), "{summary}");
    let half = |end: &&String| end.starts_with("cancelled") && end.contains("announce");
    assert!(!summary.ends.keys().any(|end| half(&end)), "{summary}");
}

#[test]
fn exploring_a_parent_finds_a_bug_in_its_child() {
    let found = explore(parent_of_buggy_child).environment(World::clone).child::<buggy_child>().run();
    let found = found.expect_err("the undo ignores an unknown outcome");
    assert!(found.fault.contains("the undo of put_on (0) says that it is undone"), "{found}");
    let again = explore(parent_of_buggy_child).environment(World::clone).child::<buggy_child>().replay(&found.schedule);
    assert_eq!(again.expect_err("the schedule reproduces the bug").fault, found.fault);
}

#[test]
fn an_unregistered_child_is_reported_with_the_fix() {
    let error = explore(trip).environment(World::clone).run().expect_err("the child saga is not registered");
    assert!(error.fault.contains("add `.saga::<payment>()`"), "{error}");
}

/// Starts a second child after the first has failed or was cancelled, possibly on another worker.
#[saga(version = 1, owner = "support")]
pub async fn retries_payment(cx: &mut Saga) -> Result<u64, TripError> {
    board(cx).await?;
    if child(cx, payment()).await.is_err() {
        sleep(cx, Duration::from_secs(43_200)).await;
        child(cx, payment()).await?;
    }
    Ok(announce(cx).await?.into_inner())
}

#[test]
fn a_second_child_may_start_on_another_worker() {
    explore(retries_payment).environment(World::clone).child::<payment>().prove();
}
