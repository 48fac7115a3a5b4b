//! Interactions between features, explored with `everything()`. Each test also asserts that the events it targets were
//! simulated.

mod archive;
mod changed_types;
mod competition;
mod deploys;
mod disconnects;
mod divergences;
mod exploration;
mod outages;
mod part_releases;
mod pauses;
mod reports;
mod retries;
mod rewinds;
mod shared_inputs;
mod shortcuts;
mod signals;
mod states;
mod sweeps;
mod takeovers;

use saga_core::simulate::{End, Explore, Summary, World};
use saga_core::{PlainFailure, RunsOn, Saga, Signal, StepCx, StepOutput, UndoCx, child, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Runs a simulation that must pass, and collects the values that `read` finds at the ends of its schedules.
#[track_caller]
fn observe<S: RunsOn<World>, T: Ord + Send + 'static>(
    simulation: Explore<S, World>,
    read: impl Fn(&End) -> Option<T> + Send + Sync + 'static,
) -> (Summary, BTreeSet<T>) {
    let (sender, receiver) = std::sync::mpsc::channel();
    let summary = simulation.check("the end is observed", move |end| sender.send(read(end)).is_ok()).prove();
    (summary, receiver.try_iter().flatten().collect())
}

#[track_caller]
fn assert_simulated(summary: &Summary, events: &[&str]) {
    for event in events {
        assert!(summary.events.contains_key(event), "`{event}` was not simulated: {summary}");
    }
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Packed;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "editors")]
pub struct Approved;

#[step(compensable(undo = undo_nothing), not_idempotent, unknown = review, retry(max_attempts = 3, initial_interval = "1s"))]
pub async fn charge(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[step(compensable(undo = undo_nothing), idempotent)]
pub async fn reserve(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(2)
}

pub async fn undo_nothing(_cx: &UndoCx, _made: StepOutput<'_, u64>) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn ship(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(read_only, idempotent)]
pub async fn quote(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(no_undo, idempotent)]
pub async fn notify(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    signal::<Packed>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "warehouse")]
pub async fn delivery(cx: &mut Saga) -> Result<(), PlainFailure> {
    ship(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order_with_child(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, payment()).await?;
    signal::<Packed>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}
