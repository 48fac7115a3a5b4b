//! The sagas that the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::{Limit, PlainFailure, Saga, Signal, StepCx, Timestamp, saga, signal, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, PoisonError};

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

/// The number of runs in each queue.
pub const LENGTH: u32 = 10;

const BANK: Limit = Limit::named("bank").at_once(1);

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Approved;

/// The names that steps have logged, in order.
#[derive(Debug, Clone, Default)]
pub struct Log {
    names: Arc<Mutex<Vec<String>>>,
    /// Whether the bank never answers.
    pub hangs: bool,
}

impl Log {
    pub fn names(&self) -> Vec<String> {
        self.names.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn add(&self, name: &str) {
        self.names.lock().unwrap_or_else(PoisonError::into_inner).push(name.to_owned());
    }
}

#[step(may_stay, idempotent)]
pub async fn write(cx: &StepCx<Log>, name: &str) -> Result<(), PlainFailure> {
    cx.env().add(name);
    Ok(())
}

#[step(may_stay, idempotent, limit = BANK, timeout = "1h")]
pub async fn transfer(cx: &StepCx<Log>, name: &str) -> Result<(), PlainFailure> {
    if cx.env().hangs {
        std::future::pending::<()>().await;
    }
    cx.env().add(name);
    Ok(())
}

#[saga(version = 1, owner = "billing", alone(account))]
pub async fn deposit(cx: &mut Saga, account: u32, name: String) -> Result<u32, PlainFailure> {
    if name == "key 0" {
        let Approved = signal::<Approved>(cx).forever().await;
    }
    write(cx, &name).await?;
    Ok(account)
}

#[saga(version = 1, owner = "billing")]
pub async fn payout(cx: &mut Saga, name: String) -> Result<(), PlainFailure> {
    transfer(cx, &name).await?;
    Ok(())
}

#[saga(version = 1, owner = "billing")]
pub async fn export(cx: &mut Saga, name: String) -> Result<(), PlainFailure> {
    write(cx, &name).await?;
    Ok(())
}

#[saga(version = 1, owner = "billing")]
pub async fn order(cx: &mut Saga, waits: bool) -> Result<(), PlainFailure> {
    write(cx, "order").await?;
    if waits {
        let Approved = signal::<Approved>(cx).forever().await;
    }
    Ok(())
}
