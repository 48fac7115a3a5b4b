//! Tests of the simulator. This file explores a saga with a compensable step, a wait and a pivot, and holds the
//! fixtures that the modules share.

#![cfg(feature = "simulate")]
#![allow(clippy::unwrap_used, clippy::panic, clippy::expect_used, missing_docs, unreachable_pub, reason = "test code")]

mod blob_store;
mod branches;
mod broken;
mod children;
mod configuration;
mod dead_ends;
mod declarations;
mod events;
mod free_faults;
mod keys;
mod leases;
mod long_steps;
mod lookups;
mod namesakes;
mod partial_failures;
mod record_ids;
mod restored_tables;
mod restores;
mod sampling;
mod second_runs;
mod server_change;
mod starts;
mod unproven;

use saga_core::simulate::{World, explore};
use saga_core::{CheckResult, Done, Failure, Saga, Signal, StepCx, StepError, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum RemoteError {
    #[failure(refused)]
    #[error("refused")]
    Refused,
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum ApprovalError {
    #[error(transparent)]
    Step(#[from] StepError<RemoteError>),
    #[error("no")]
    Rejected,
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Decision(pub bool);

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<World>) -> Result<u64, RemoteError> {
    cx.env().apply(cx.key());
    Ok(1)
}

pub async fn release(cx: &StepCx<World>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

#[step(irreversible, verifiable(check = find, settle = "10s"), idempotent(key))]
pub async fn publish(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, RemoteError> {
    cx.env().apply(cx.key());
    Ok(2)
}

pub async fn find(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<CheckResult<u64>, RemoteError> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(2) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "support", deadline = "7d")]
pub async fn approval(cx: &mut Saga) -> Result<u64, ApprovalError> {
    let slot = reserve(cx).await?;
    match signal::<Decision>(cx).within(Duration::from_secs(3 * 86_400)).await {
        Some(Decision(true)) => {}
        _ => return Err(ApprovalError::Rejected),
    }
    Ok(publish(cx, slot).await?.into_inner())
}

fn exploration() -> saga_core::simulate::Explore<approval, World> {
    explore(approval).environment(World::clone).signal(Decision(true)).signal(Decision(false))
}

#[test]
fn a_correct_saga_is_fully_explored() {
    let summary = exploration().faults(2).walks(200, 7).run().unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 1_000 && summary.states > 1_000, "{summary}");
    let ends: Vec<&str> = summary.ends.keys().map(String::as_str).collect();
    for end in ["completed, there: reserve, publish", "refused, there: nothing", "cancelled, there: nothing"] {
        assert!(ends.contains(&end), "{end} is not among {ends:?}");
    }
}

/// Waits for an approval, and returns the number of rejections before it.
#[saga(version = 1, owner = "support")]
pub async fn waits_for_approval(cx: &mut Saga) -> Result<u64, ApprovalError> {
    let mut refusals = 0;
    while !signal::<Decision>(cx).forever().await.0 {
        refusals += 1;
    }
    Ok(refusals)
}

#[test]
fn an_unbounded_signal_is_reported_and_can_be_bounded() {
    let exploration = || explore(waits_for_approval).signal(Decision(true)).signal(Decision(false));
    let found = exploration().run().expect_err("the signal can arrive without limit");
    assert!(found.fault.starts_with("`Decision`, message 2, may arrive any number of times"), "{found}");
    let summary = exploration().times(3).faults(0).prove();
    assert_eq!(summary.ends.values().sum::<usize>(), summary.schedules);
    assert!(summary.schedules >= 4, "{summary}");
}

#[test]
fn exploration_is_deterministic() {
    let [mut one, mut two] = [(); 2].map(|()| exploration().faults(1).walks(20, 3).run().unwrap());
    (one.took, two.took) = Default::default();
    assert_eq!(one, two);
}

#[test]
fn declared_outputs_replace_step_bodies() {
    let exploration = explore(approval).environment(World::clone).output::<reserve>(|| 5).output::<publish>(|| 6);
    let summary = exploration.signal(Decision(true)).faults(1).check("a publication is number 6", |end| {
        let published = end.run.steps().find(|(_, step)| step.step == "publish").and_then(|(_, step)| step.output());
        published.is_none_or(|output| output.read::<u64>() == Ok(6))
    });
    let summary = summary.run().unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.schedules > 20 && summary.ends.len() >= 3, "{summary}");
}

#[test]
fn a_failed_custom_check_reports_the_shortest_schedule() {
    let checked = || {
        exploration()
            .check("nothing is ever published", |end| !end.world.keys().iter().any(|key| key.ends_with("publish")))
    };
    let found = checked().run().unwrap_err();
    assert_eq!(found.fault, "not so: nothing is ever published");
    assert_eq!(found.schedule, "", "the check fails without any fault");
    assert_eq!(checked().replay(&found.schedule).unwrap_err().fault, found.fault);
    assert!(checked().replay("3=boom").unwrap_err().fault.contains("`boom`"));
}

#[test]
#[should_panic(expected = "the saga waits for `Decision`, but this test never sends one")]
fn prove_fails_if_an_awaited_signal_is_never_sent() {
    explore(approval).environment(World::clone).prove();
}
