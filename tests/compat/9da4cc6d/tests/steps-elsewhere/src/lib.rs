//! Steps in a separate crate, to test that step contracts are checked across crate boundaries.

use saga_core::{Failure, StepCx, step};
use serde::{Deserialize, Serialize};

/// An error from the postal service.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum PostError {
    /// The recipient's address does not exist.
    #[error("no such address")]
    #[failure(refused)]
    NoAddress,
}

/// Sends a parcel.
#[step(compensable(undo = recall), idempotent)]
pub async fn send_parcel(_cx: &StepCx, to: &str) -> Result<u64, PostError> {
    if to.is_empty() { Err(PostError::NoAddress) } else { Ok(1) }
}

/// Recalls a parcel, if it was sent.
pub async fn recall(_cx: &StepCx, _to: &str, _made: Option<&u64>) -> Result<(), PostError> {
    Ok(())
}

/// Burns the archive.
#[step(irreversible, idempotent)]
pub async fn burn(_cx: &StepCx) -> Result<(), PostError> {
    Ok(())
}

/// Publishes an announcement. The step is retried until it succeeds.
#[step(irreversible, idempotent, retriable)]
pub async fn announce(_cx: &StepCx) -> Result<(), PostError> {
    Ok(())
}
