//! Evidence by reference and by value, and how each affects an unwind.

use book_snippets::{Gateway, GatewayError, run_scripted};
use serde::{Deserialize, Serialize};
use std::error::Error;
use typed_sagas::{CheckResult, Done, Saga, StepCx, StepError, StepOutput, UndoCx, decide::State, saga, step};

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

pub async fn release(cx: &UndoCx<Gateway>, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}

// ANCHOR: needs
/// Borrows the evidence: the reservation can still be undone.
#[step(compensable(undo = remove_label), idempotent(key))]
pub async fn label(cx: &StepCx<Gateway>, slot: &Done<reserve>) -> Result<u64, GatewayError> {
    cx.env().post("label", cx.key(), &format!("slot {}", **slot)).await
}
// ANCHOR_END: needs

pub async fn remove_label(
    cx: &UndoCx<Gateway>,
    _slot: &Done<reserve>,
    _made: StepOutput<'_, u64>,
) -> Result<(), GatewayError> {
    cx.env().revert("remove_label", cx.effect_key()).await
}

// ANCHOR: consumes
/// Consumes the evidence: once this step completes, the reservation is no longer undone.
#[step(verifiable(check = find_handover), no_undo, idempotent(key))]
pub async fn hand_over(cx: &StepCx<Gateway>, slot: Done<reserve>) -> Result<u64, GatewayError> {
    cx.env().post("hand_over", cx.key(), &format!("slot {}", *slot)).await
}
// ANCHOR_END: consumes

pub async fn find_handover(cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<CheckResult<u64>, GatewayError> {
    let number = cx.env().query("find").await?;
    Ok(if cx.env().has(cx.effect_key()) { CheckResult::Applied(number) } else { CheckResult::NotApplied })
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("changed our mind")]
    ChangedOurMind,
    #[error(transparent)]
    Gateway(#[from] StepError<GatewayError>),
}

// ANCHOR: sagas
#[saga(version = 1, owner = "support")]
pub async fn borrowed(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx).await?;
    label(cx, &slot).await?;
    Err(Refusal::ChangedOurMind) // unwinds: remove_label, then release
}

#[saga(version = 1, owner = "support")]
pub async fn consumed(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx).await?;
    hand_over(cx, slot).await?;
    Err(Refusal::ChangedOurMind) // unwinds: nothing is left to undo
}
// ANCHOR_END: sagas

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let run = run_scripted(borrowed(), &[]).await?;
    assert_eq!(run.status.state, State::Refused);
    assert_eq!(run.sent, ["reserve", "label", "remove_label", "release"]);
    assert!(run.effects.is_empty());

    let run = run_scripted(consumed(), &[]).await?;
    assert_eq!(run.status.state, State::Refused);
    assert_eq!(run.sent, ["reserve", "hand_over"]);
    assert_eq!(run.effects, ["reserve", "hand_over"]); // the handover is `no_undo`
    Ok(())
}

#[test]
fn consumed_evidence_is_not_undone() -> Result<(), Box<dyn Error>> {
    main()
}
