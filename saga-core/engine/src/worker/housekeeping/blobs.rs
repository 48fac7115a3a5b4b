//! Removes the blobs of purged runs from the blob store.

use super::scheduler::{Context, Spawner, Ticker, warn_if_failed};
use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::StoreError;
use saga_store::blobs::Blobs;
use saga_store::registers::{Stored, families};
use std::time::Duration;

/// The time between two cleanups. Chunks younger than this stay: their runs may be uncommitted.
pub(super) const INTERVAL: Duration = Duration::from_secs(3_600);

pub(super) fn start(spawner: &mut Spawner<'_>) {
    if let Some(blobs) = spawner.cx.shared.encoding.blobs() {
        spawner.spawn(|cx, ticker| run(cx, ticker, blobs.clone()));
    }
}

async fn run(Context { shared, .. }: Context, mut ticker: Ticker, blobs: Blobs) {
    let mut cleaner = blobs.cleaner(&*shared.store);
    while ticker.tick().await {
        if let Err(error) = cleaner.clean(INTERVAL).await {
            warn!(%error, "could not remove the blobs of purged runs");
        }
    }
}

/// Does the pass of an invocation. A cleanup is too costly for each one, so a register has the time of the last.
pub(super) async fn clean_if_due(cx: &Context) {
    warn_if_failed("remove the blobs of purged runs", try_clean_if_due(&cx.shared).await);
}

async fn try_clean_if_due(shared: &Shared) -> Result<(), StoreError> {
    let Some(blobs) = shared.encoding.blobs() else { return Ok(()) };
    let now = shared.clock.now();
    let register = families::INVOCATION_BLOBS.single::<Timestamp>(shared.incidents.registers());
    let Stored { text, value: cleaned } = register.read().await?;
    let is_due = cleaned.is_none_or(|cleaned| now.since(cleaned) >= INTERVAL);
    if is_due && register.swap(text, Some(&now)).await? {
        blobs.cleaner(&*shared.store).clean(INTERVAL).await?;
    }
    Ok(())
}
