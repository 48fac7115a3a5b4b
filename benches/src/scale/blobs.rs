//! Memory growth while a large blob passes from one step to the next, through the store's blob table.

use super::Figures;
use crate::Result;
use crate::harness::database::Database;
use crate::harness::memory::resident;
use crate::harness::report::{Spread, Threshold};
use saga_core::blobs::{Blob, BlobError, Blobs};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_mysql::MySqlStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const MEGABYTE: usize = 1_000_000;

/// The highest resident memory of the process during a step, in bytes.
type Peak = Arc<AtomicU64>;

fn record_peak(peak: &Peak) {
    peak.fetch_max(resident().unwrap_or(f64::MAX) as u64, Ordering::Relaxed);
}

#[step(read_only, idempotent, timeout = "10m")]
async fn produce(cx: &StepCx<Peak>, megabytes: u32) -> Result<Blob, BlobError> {
    let mut blob = cx.write_blob()?;
    for number in 0..megabytes {
        // Every chunk is different.
        blob.write(&number.to_le_bytes().repeat(MEGABYTE / 4)).await?;
        record_peak(cx.env());
    }
    blob.finish().await
}

#[step(read_only, idempotent, timeout = "10m")]
async fn consume(cx: &StepCx<Peak>, blob: &Blob) -> Result<usize, BlobError> {
    let (mut blob, mut size) = (cx.read_blob(blob).await?, 0);
    while let Some(piece) = blob.next().await? {
        size += piece.len();
        record_peak(cx.env());
    }
    Ok(size)
}

#[saga(version = 1, owner = "bench")]
async fn transfer(cx: &mut Saga, megabytes: u32) -> Result<usize, StepError<BlobError>> {
    let blob = produce(cx, megabytes).await?.into_inner();
    Ok(consume(cx, &blob).await?.into_inner())
}

pub(super) async fn measure(database: &Database) -> Result<Figures> {
    let (address, peak) = (database.address()?, Peak::default());
    let blobs = match database {
        Database::Postgres(_) => Blobs::new(PgStore::open(&address).await?),
        Database::MySql(_) => Blobs::new(MySqlStore::open(&address).await?),
        _ => Blobs::new(SqliteStore::open(&address)?),
    };
    let engine = Engine::builder(database.open().await?, peak.clone()).saga::<transfer>().blobs(blobs).start().await?;
    let (before, mut figures) = (resident()?, Vec::new());
    for megabytes in [100, 400] {
        if engine.start(transfer(megabytes)).await?.outcome().await?
            != RunOutcome::Completed(megabytes as usize * MEGABYTE)
        {
            return Err("the blob arrived incomplete".into());
        }
        let growth = (peak.load(Ordering::Relaxed) as f64 - before) / MEGABYTE as f64;
        figures.push((
            format!("megabytes of memory for a blob of {megabytes} MB"),
            Spread::of(vec![growth]),
            Threshold::AtMost(64.0),
        ));
    }
    Ok(figures)
}
