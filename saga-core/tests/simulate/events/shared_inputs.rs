//! Inputs that are stored as references to earlier entries.

use super::*;
use crate::sampling::sampled;
use saga_core::continue_as_new;
use saga_core::simulate::explore;

#[step(compensable(undo = undo_filing), idempotent)]
pub async fn filing(_cx: &StepCx, copy: u32, text: &str) -> Result<u32, PlainFailure> {
    assert_eq!(text.len(), 5_000);
    Ok(copy)
}

pub async fn undo_filing(_cx: &UndoCx, _: u32, text: &str, _: Option<&u32>) -> Result<(), PlainFailure> {
    assert_eq!(text.len(), 5_000);
    Ok(())
}

#[saga(version = 1, owner = "legal")]
pub async fn registration(cx: &mut Saga, text: String) -> Result<(), PlainFailure> {
    filing(cx, 1, &text).await?;
    filing(cx, 2, &text).await?;
    Ok(())
}

#[test]
fn inputs_that_are_stored_once_survive_every_fault() {
    assert_simulated(&explore(|| registration("x".repeat(5_000))).everything().faults(1).prove(), &["rewind", "adopt"]);
}

#[saga(version = 1, owner = "legal")]
pub async fn renewal(cx: &mut Saga, text: String, is_due: bool) -> Result<(), PlainFailure> {
    if !is_due {
        signal::<Paid>(cx).forever().await;
        return continue_as_new(cx, renewal(text, true)).await;
    }
    filing(cx, 0, &text).await?;
    child(cx, registration(text)).await?;
    Err(PlainFailure::refused("withdrawn"))
}

#[test]
fn later_turn_and_its_child_undo_with_inputs_that_are_stored_once() {
    let simulation = explore(|| renewal("x".repeat(5_000), false))
        .environment(World::clone)
        .child::<registration>()
        .signal(Paid)
        .faults(1);
    let undone_steps = |end: &End| end.run.steps().filter(|(_, step)| step.undone.is_some()).count();
    let (summary, undone) =
        observe(sampled(simulation), move |end| Some(end.children.iter().map(undone_steps).sum::<usize>()));
    assert!(undone.contains(&4), "{summary}");
}
