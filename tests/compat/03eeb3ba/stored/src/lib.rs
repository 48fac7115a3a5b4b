//! The sagas that the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::{PlainFailure, Saga, Signal, StepCx, Timestamp, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, PoisonError};

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Approved;

/// The names that steps have logged, in order.
#[derive(Debug, Clone, Default)]
pub struct Log(Arc<Mutex<Vec<String>>>);

impl Log {
    pub fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[step(no_undo, idempotent)]
pub async fn write(cx: &StepCx<Log>, name: &str) -> Result<(), PlainFailure> {
    cx.env().0.lock().unwrap_or_else(PoisonError::into_inner).push(name.to_owned());
    Ok(())
}

#[saga(version = 1, owner = "billing", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u32, name: String) -> Result<u32, PlainFailure> {
    if name == "holder" {
        let Approved = signal::<Approved>(cx).forever().await;
    }
    write(cx, &name).await?;
    Ok(account)
}

#[saga(version = 1, owner = "billing", priority = low)]
pub async fn export(cx: &mut Saga, name: String) -> Result<(), PlainFailure> {
    write(cx, &name).await?;
    Ok(())
}
