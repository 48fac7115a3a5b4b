//! The sagas that the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::{PlainFailure, Saga, StepCx, Timestamp, saga, step};

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

#[step(no_undo, idempotent)]
pub async fn send(cx: &StepCx<()>) -> Result<u32, PlainFailure> {
    Ok(cx.attempt())
}

#[saga(version = 1, owner = "billing")]
pub async fn invoice(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(send(cx).await?.into_inner())
}
