//! Sweeps and cleans across invocations. A register keeps what a permanent worker has in memory between two passes.

use crate::runtime::shared::Shared;
use crate::worker::sweep::{CLEAN_INTERVAL, Cursors, sweep_once};
use saga_model::run::Timestamp;
use saga_store::{FailureReader, StoreError, registers};

/// The positions at which the next sweep continues. Otherwise no invocation would get past the first pages.
const CURSORS: &str = "invocation-sweep";

/// The time of the last cleanup of the blob store, which is too costly for every invocation.
const CLEANED: &str = "invocation-blobs";

pub(super) async fn sweep(shared: &Shared) -> Result<(), StoreError> {
    let table = shared.incidents.registers();
    let (text, before) = registers::read_json::<Cursors>(table, CURSORS).await?;
    let mut cursors = before.clone();
    sweep_once(shared, &mut cursors, &FailureReader::default()).await;
    if cursors != before {
        // If another invocation has moved them meanwhile, its positions are as good.
        table.swap_register(CURSORS, text, Some(serde_json::json!(cursors).to_string())).await?;
    }
    Ok(())
}

pub(super) async fn clean_blobs(shared: &Shared) -> Result<(), StoreError> {
    let Some(blobs) = shared.encoding.blobs() else { return Ok(()) };
    let (table, now) = (shared.incidents.registers(), shared.clock.now());
    let (text, cleaned) = registers::read_json::<Option<Timestamp>>(table, CLEANED).await?;
    let is_due = cleaned.is_none_or(|cleaned| now.since(cleaned) >= CLEAN_INTERVAL);
    if is_due && table.swap_register(CLEANED, text, Some(serde_json::json!(now).to_string())).await? {
        blobs.cleaner(&*shared.store).clean(CLEAN_INTERVAL).await?;
    }
    Ok(())
}
