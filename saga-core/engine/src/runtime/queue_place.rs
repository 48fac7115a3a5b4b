//! The register with which a suspended run waits in the queue of a limit or a circuit breaker.

use super::concurrent::try_join_all;
use saga_model::run::{RunId, RunMap};
use saga_store::registers::{Family, Listed};
use saga_store::{RegisterStore, RunRow, Store, StoreError};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A run's place in a stored queue.
pub(crate) trait QueuePlace: Serialize + DeserializeOwned + Send + Sync {
    const FAMILY: &'static Family;

    /// Returns the name of its register. Names sort in the order in which the runs are served.
    fn name(&self) -> String;

    /// Returns the run, and the fence of the lease that it releases. Once the run is leased again, the place is void.
    fn lease(&self) -> (RunId, u64);

    fn value(&self) -> String {
        serde_json::json!(self).to_string()
    }

    async fn join(&self, registers: &dyn RegisterStore) -> Result<(), StoreError> {
        Self::FAMILY.named(registers, self.name()).swap(None, Some(self)).await.map(drop)
    }

    /// Removes the register, and returns whether it still existed.
    async fn leave(&self, registers: &dyn RegisterStore) -> Result<bool, StoreError> {
        Self::FAMILY.named::<Self>(registers, self.name()).delete(self.value()).await
    }

    /// Returns the first waiters whose names start with `prefix`, from the name `from` on. Removes damaged registers:
    /// their runs join again at their last-resort check.
    async fn read(
        registers: &dyn RegisterStore,
        prefix: &str,
        from: &str,
        limit: u32,
    ) -> Result<Vec<Self>, StoreError> {
        let mut entries = registers.registers_from(from, limit).await?;
        entries.retain(|(name, _)| name.starts_with(prefix));
        // `leave` computes the name and the text from the value, so it could never remove a place in which they differ.
        let is_valid = |place: &Listed<Self>| place.value.name() == place.name && place.value.value() == place.text;
        let places = Self::FAMILY.decode_valid(registers, entries, is_valid).await?;
        Ok(places.into_iter().map(|place| place.value).collect())
    }
}

pub(crate) async fn rows_of(store: &dyn Store, runs: Vec<RunId>) -> Result<RunMap<RunRow>, StoreError> {
    let rows = if runs.is_empty() { Vec::new() } else { store.runs_by_id(runs).await? };
    Ok(rows.into_iter().map(|row| (row.run, row)).collect())
}

/// Returns the waiters whose runs have not been leased since they joined the queue, and removes the others from it.
pub(crate) async fn still_waiting<P: QueuePlace>(
    store: &dyn Store,
    registers: &dyn RegisterStore,
    waiters: Vec<P>,
) -> Result<Vec<(P, RunRow)>, StoreError> {
    let rows = rows_of(store, waiters.iter().map(|waiter| waiter.lease().0).collect()).await?;
    let mut waiting = Vec::new();
    let mut void = Vec::new();
    for waiter in waiters {
        let (run, fence) = waiter.lease();
        match rows.get(&run).filter(|row| row.fence == fence && !row.state.is_terminal()) {
            Some(row) => waiting.push((waiter, row.clone())),
            None => void.push(waiter),
        }
    }
    try_join_all(void.iter().map(|waiter| waiter.leave(registers)).collect()).await?;
    Ok(waiting)
}
