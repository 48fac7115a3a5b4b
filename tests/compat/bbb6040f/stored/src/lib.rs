//! The sagas that the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::time::days;
use saga_core::{KeyForm, PlainFailure, Saga, StepCx, StepOutput, Timestamp, UndoCx, all, saga, sleep, step};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::Mutex;

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

/// The keys of the bookings that exist.
pub type Provider = Arc<Mutex<BTreeSet<String>>>;

#[step(compensable(undo = void), idempotent(key))]
pub async fn book(cx: &StepCx<Provider>, _night: u32) -> Result<(), PlainFailure> {
    cx.env().lock().await.insert(cx.key_in(KeyForm::Short));
    Ok(())
}

async fn void(cx: &UndoCx<Provider>, _night: u32, _output: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().lock().await.remove(&cx.effect_key_in(KeyForm::Short));
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, night in [1_u32, 8] => {
        book(cx, night).await?;
        book(cx, night + 1).await?;
        Ok(())
    })
    .await?;
    sleep(cx, days(1)).await;
    Err(PlainFailure::refused("not paid"))
}
