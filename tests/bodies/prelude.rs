//! The steps that generated bodies call: one of each class, all acting on the simulated world.

pub use saga_core::simulate::World;
pub use saga_core::{Done, Failure, CheckResult, Saga, StepCx, StepError, saga, step};
pub use serde::{Deserialize, Serialize};

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("refused")]
#[failure(refused)]
pub struct Refused;

#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error(transparent)]
    Step(#[from] StepError<Refused>),
    #[error("no")]
    No,
}

fn apply(cx: &StepCx<World>) -> Result<u64, Refused> {
    cx.env().apply(cx.key());
    Ok(1)
}

fn find(cx: &StepCx<World>) -> Result<CheckResult<u64>, Refused> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(1) } else { CheckResult::NotApplied })
}

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 2))]
pub async fn reserve(cx: &StepCx<World>) -> Result<u64, Refused> {
    apply(cx)
}

pub async fn release(cx: &StepCx<World>, _made: Option<&u64>) -> Result<(), Refused> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

/// Borrows the evidence of a reservation.
#[step(compensable(undo = tear_off), idempotent(key), retry(max_attempts = 2))]
pub async fn label(cx: &StepCx<World>, _slot: &Done<reserve>) -> Result<u64, Refused> {
    apply(cx)
}

pub async fn tear_off(cx: &StepCx<World>, _slot: &Done<reserve>, _made: Option<&u64>) -> Result<(), Refused> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

/// A pivot without requirements.
#[step(irreversible, idempotent(key), retry(max_attempts = 2))]
pub async fn publish(cx: &StepCx<World>) -> Result<u64, Refused> {
    apply(cx)
}

/// A pivot that requires any earlier reservation.
#[step(irreversible, idempotent(key), retry(max_attempts = 2), requires(reserve))]
pub async fn publish_any(cx: &StepCx<World>) -> Result<u64, Refused> {
    apply(cx)
}

/// A pivot that consumes the evidence of a reservation.
#[step(irreversible, idempotent(key), retry(max_attempts = 2))]
pub async fn publish_reserved(cx: &StepCx<World>, _slot: Done<reserve>) -> Result<u64, Refused> {
    apply(cx)
}

/// A retriable step, which may follow a pivot.
#[step(verifiable(check = find_thanks), idempotent(key), retriable, retry(max_attempts = 2))]
pub async fn thank(cx: &StepCx<World>) -> Result<u64, Refused> {
    apply(cx)
}

pub async fn find_thanks(cx: &StepCx<World>) -> Result<CheckResult<u64>, Refused> {
    find(cx)
}

#[step(read_only, idempotent)]
pub async fn look(_cx: &StepCx<World>) -> Result<u64, Refused> {
    Ok(1)
}
