//! Inputs that are stored as references to earlier entries.

use super::*;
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
