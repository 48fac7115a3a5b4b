//! Shared definitions, so that each case contains only its mistake.

pub use serde::{Deserialize, Serialize};
pub use typed_sagas::time::{days, seconds};
pub use typed_sagas::{
    CheckResult, Done, Environment, Failure, Saga, Signal, StepCx, StepError, all, child, join, new_uuid, now, saga,
    signal, sleep, step,
};

/// The remote service.
#[derive(Debug)]
pub struct Gateway;

/// The remote service refused the request.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("refused")]
#[failure(refused)]
pub struct Refused;

/// The error of a saga.
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    /// A step was refused.
    #[error(transparent)]
    Step(#[from] StepError<Refused>),
    /// The saga itself refused.
    #[error("no")]
    No,
}

/// A signal with a person's decision.
#[derive(Debug, Serialize, Deserialize, Signal)]
pub enum Decision {
    /// The saga may continue.
    Approve,
    /// The saga should stop.
    Reject,
}

/// A compensable step.
#[step(compensable(undo = release), idempotent)]
pub async fn reserve(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

/// The undo of `reserve`.
pub async fn release(_cx: &StepCx<Gateway>, _id: u64, _made: Option<&u64>) -> Result<(), Refused> {
    Ok(())
}

/// A pivot.
#[step(irreversible, idempotent)]
pub async fn publish(_cx: &StepCx<Gateway>, id: u64) -> Result<(), Refused> {
    if id == 0 { Err(Refused) } else { Ok(()) }
}

/// A pivot that consumes the reservation.
#[step(irreversible, idempotent)]
pub async fn publish_reserved(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

/// A pivot that is retried until it succeeds.
#[step(irreversible, idempotent, retriable)]
pub async fn announce(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

/// Consumes the reservation, but is not a pivot.
#[step(verifiable(check = find_handed_over), no_undo, idempotent)]
pub async fn hand_over(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

/// The check of `hand_over`.
pub async fn find_handed_over(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

/// Borrows the evidence of the reservation.
#[step(verifiable(check = find_label), idempotent)]
pub async fn label(_cx: &StepCx<Gateway>, _slot: &Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

/// The check of `label`.
pub async fn find_label(_cx: &StepCx<Gateway>, _slot: &Done<reserve>) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

/// A pivot that requires an earlier `reserve`.
#[step(irreversible, idempotent, requires(reserve))]
pub async fn publish_any(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

/// A step that is retried until it succeeds.
#[step(verifiable(check = find_thanks), idempotent, retriable)]
pub async fn thank(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

/// The check of `thank`.
pub async fn find_thanks(_cx: &StepCx<Gateway>) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

/// A read-only step.
#[step(read_only, idempotent)]
pub async fn look(_cx: &StepCx<Gateway>) -> Result<bool, Refused> {
    Ok(true)
}

/// Neither a step nor a wait.
pub async fn helper(_cx: &mut Saga) -> Result<(), Refused> {
    Ok(())
}

/// The error of a saga that has a child.
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Failed {
    /// A step was refused.
    #[error(transparent)]
    Step(#[from] StepError<Refused>),
    /// A child saga was refused.
    #[error("{0}")]
    Child(#[from] StepError<Refusal>),
}

/// A saga that can be undone.
#[saga(version = 1, owner = "me")]
pub async fn reservation(cx: &mut Saga, id: u64) -> Result<u64, Refusal> {
    Ok(reserve(cx, id).await?.into_inner())
}

/// A saga that cannot be undone.
#[saga(version = 1, owner = "me")]
pub async fn publication(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    Ok(())
}
