//! What the writer and the test share: the saga, and a worker whose store has a fixed time.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::store::ManualClock;
use saga_core::time::hours;
use saga_core::{Engine, Found, PlainFailure, Saga, Settings, StepCx, Timestamp, saga, step};
use saga_sqlite::{SqliteOptions, SqliteStore};
use std::path::Path;
use std::sync::Arc;

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2026-12-29 at 06:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_524_000_000_000);

/// Ends the process, so a test that sends the request again fails.
#[step(irreversible, not_idempotent, verifiable(check = find, settle = "0s"))]
pub async fn transfer(_cx: &StepCx) -> Result<u32, PlainFailure> {
    std::process::exit(3)
}

pub async fn find(_cx: &StepCx) -> Result<Found<u32>, PlainFailure> {
    Ok(Found::Applied(7))
}

#[saga(version = 1, owner = "treasury")]
pub async fn payout(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(*transfer(cx).await?)
}

pub async fn worker(file: &Path, now: Timestamp) -> Result<(SqliteStore, Engine), Fault> {
    let store = SqliteOptions::file(file).clock(ManualClock::at(now)).open()?;
    let mut settings = Settings::default();
    (settings.name, settings.lease) = ("worker".to_owned(), hours(1));
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<payout>().settings(settings).start().await?;
    Ok((store, engine))
}
