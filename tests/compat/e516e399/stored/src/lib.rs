//! The sagas that the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::{PlainFailure, Saga, Signal, StepCx, StepOutput, Timestamp, UndoCx, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, PoisonError};

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Approved;

/// The texts that undos have received, in order.
#[derive(Debug, Clone, Default)]
pub struct Log(Arc<Mutex<Vec<String>>>);

impl Log {
    pub fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

pub fn document() -> String {
    "a \"deed\" ".repeat(500)
}

#[step(compensable(undo = withdraw), idempotent)]
pub async fn file(_cx: &StepCx<Log>, office: u32, text: &str) -> Result<(), PlainFailure> {
    let _ = (office, text);
    Ok(())
}

pub async fn withdraw(cx: &UndoCx<Log>, office: u32, text: &str, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().0.lock().unwrap_or_else(PoisonError::into_inner).push(format!("{office} {text}"));
    Ok(())
}

#[saga(version = 1, owner = "legal")]
pub async fn register(cx: &mut Saga, text: String) -> Result<(), PlainFailure> {
    file(cx, 1, &text).await?;
    file(cx, 2, &text).await?;
    let Approved = signal::<Approved>(cx).forever().await;
    Ok(())
}
