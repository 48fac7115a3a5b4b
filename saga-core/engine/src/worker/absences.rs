//! Keeps the gaps between the invocations of `run_due` from looking like a missing worker.
//!
//! For example, two cron jobs with different sagas share a store, and each is called every ten minutes. Each would find
//! due runs of the other's sagas, for which no worker has been alive within `missing_after`. A register therefore has
//! the time of each saga's last invocation, and every sweep looks back at least that far.

use crate::runtime::shared::Shared;
use crate::storage::invocations;
use saga_store::StoreError;
use std::time::Duration;

/// Records that an invocation has this worker's sagas.
pub(super) async fn record_invocation(shared: &Shared) -> Result<(), StoreError> {
    let sagas = Vec::from_iter(shared.registry.rows().into_iter().map(|row| row.saga));
    invocations::record(&*shared.store, &sagas, shared.clock.now()).await
}

/// Returns the longest time for which a saga without a live worker has been waiting for its next invocation.
pub(super) async fn longest_absence(shared: &Shared) -> Result<Duration, StoreError> {
    let now = shared.clock.now();
    let mut sagas = invocations::recent(&*shared.store, now).await?;
    if !sagas.is_empty() {
        for definition in shared.store.workers().await?.into_iter().flat_map(|worker| worker.definitions) {
            sagas.remove(&definition.saga);
        }
    }
    Ok(sagas.into_values().min().map_or(Duration::ZERO, |last| now.since(last)))
}
