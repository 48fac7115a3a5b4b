//! The register with the time of each saga's last invocation of `run_due`.

use saga_model::run::Timestamp;
use saga_store::registers::{self, families::INVOCATION_SAGAS};
use saga_store::{Store, StoreError};
use std::collections::BTreeMap;
use std::time::Duration;

/// After this time, no further invocation is expected. It allows for a daily job, also when the clocks change.
const LONGEST_GAP: Duration = Duration::from_hours(25);

/// The time of the last invocation, by the name of the saga. A version that a deploy has dropped is not expected back.
pub(crate) type LastInvocations = BTreeMap<String, Timestamp>;

/// Records an invocation that has these sagas.
pub(crate) async fn record(store: &dyn Store, sagas: &[String], now: Timestamp) -> Result<(), StoreError> {
    let Some(table) = registers::of(store).await? else { return Ok(()) };
    let add_sagas = |last: &mut LastInvocations| {
        last.retain(|_, time| now.since(*time) <= LONGEST_GAP);
        last.extend(sagas.iter().map(|saga| (saga.clone(), now)));
    };
    INVOCATION_SAGAS.single(table).rewrite(add_sagas).await
}

/// Returns the sagas for which another invocation is expected.
pub(crate) async fn recent(store: &dyn Store, now: Timestamp) -> Result<LastInvocations, StoreError> {
    let Some(table) = registers::of(store).await? else { return Ok(LastInvocations::new()) };
    let mut last = INVOCATION_SAGAS.single::<LastInvocations>(table).read().await?.value.unwrap_or_default();
    last.retain(|_, time| now.since(*time) <= LONGEST_GAP);
    Ok(last)
}
