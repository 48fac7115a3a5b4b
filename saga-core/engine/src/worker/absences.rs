//! Keeps the gaps between the invocations of `run_due` from looking like a missing worker.
//!
//! For example, two cron jobs with different sagas share a store, and each is called every ten minutes. Each would find
//! due runs of the other's sagas, for which no worker has been alive within `missing_after`. A register therefore has
//! the time of each saga's last invocation, and every sweep looks back at least that far.

use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::{StoreError, registers};
use std::collections::BTreeMap;
use std::time::Duration;

const REGISTER: &str = "invocation-sagas";

/// After this time, no further invocation is expected. It allows for a daily job, also when the clocks change.
const LONGEST_GAP: Duration = Duration::from_hours(25);

/// The time of the last invocation, by the name of the saga. A version that a deploy has dropped is not expected back.
type LastInvocations = BTreeMap<String, Timestamp>;

/// Records that an invocation has this worker's sagas.
pub(super) async fn record_invocation(shared: &Shared) -> Result<(), StoreError> {
    let Some(table) = registers::of(&*shared.store).await? else { return Ok(()) };
    loop {
        let (text, mut sagas) = registers::read_json::<LastInvocations>(table, REGISTER).await?;
        let now = shared.clock.now();
        sagas.retain(|_, last| now.since(*last) <= LONGEST_GAP);
        sagas.extend(shared.registry.rows().into_iter().map(|row| (row.saga, now)));
        if table.swap_register(REGISTER, text, Some(serde_json::json!(sagas).to_string())).await? {
            return Ok(());
        }
    }
}

/// Returns the longest time for which a saga without a live worker has been waiting for its next invocation.
pub(super) async fn longest_absence(shared: &Shared) -> Result<Duration, StoreError> {
    let Some(table) = registers::of(&*shared.store).await? else { return Ok(Duration::ZERO) };
    let (_, mut sagas) = registers::read_json::<LastInvocations>(table, REGISTER).await?;
    let now = shared.clock.now();
    sagas.retain(|_, last| now.since(*last) <= LONGEST_GAP);
    if !sagas.is_empty() {
        for definition in shared.store.workers().await?.into_iter().flat_map(|worker| worker.definitions) {
            sagas.remove(&definition.saga);
        }
    }
    Ok(sagas.into_values().min().map_or(Duration::ZERO, |last| now.since(last)))
}
