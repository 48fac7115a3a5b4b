//! The stored queue of a limit: one register for each run that has released its lease to wait for a permit.

use super::limit_queue::{QueueId, Rank};
use saga_model::run::{RunId, Timestamp};
use saga_store::{RegisterStore, StoreError};
use serde::{Deserialize, Serialize};

/// The common prefix of the registers of all these queues.
pub(crate) const PREFIX: &str = "limit-queue ";

/// A run's place in the stored queue of one limit.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Waiter {
    pub(crate) queue: QueueId,
    pub(crate) rank: Rank,
    pub(crate) since: Timestamp,
    pub(crate) run: RunId,
    /// The fence of the lease that the run releases. After its next claim, the place is void.
    pub(crate) fence: u64,
    /// The last inbox item that the run has seen. With it, a run that was woken never reuses the name of its register.
    pub(crate) inbox_seen: u64,
}

/// Returns the prefix of the registers of a limit's queues. The length keeps it from being a prefix of another limit's.
pub(crate) fn prefix_of_limit(limit: &str) -> String {
    format!("{PREFIX}{} {limit} ", limit.len())
}

/// Returns the prefix of the registers of one queue.
pub(crate) fn prefix_of(QueueId { limit, key }: &QueueId) -> String {
    format!("{}{} ", prefix_of_limit(limit), key.as_deref().unwrap_or("-"))
}

/// Returns the prefix of the registers of one rank in a queue.
pub(crate) fn prefix_of_rank(queue: &QueueId, rank: Rank) -> String {
    format!("{}{} ", prefix_of(queue), Rank::all().take_while(|earlier| *earlier < rank).count())
}

impl Waiter {
    /// Returns the name of its register. Names sort in the order in which the runs get permits.
    pub(crate) fn name(&self) -> String {
        let Waiter { queue, rank, since, run, fence, inbox_seen } = self;
        format!("{}{:020} {run} {fence} {inbox_seen}", prefix_of_rank(queue, *rank), since.0)
    }

    fn value(&self) -> String {
        serde_json::json!(self).to_string()
    }

    pub(crate) async fn join(&self, registers: &dyn RegisterStore) -> Result<(), StoreError> {
        registers.swap_register(&self.name(), None, Some(self.value())).await.map(drop)
    }

    /// Removes the register, and returns whether it still existed.
    pub(crate) async fn leave(&self, registers: &dyn RegisterStore) -> Result<bool, StoreError> {
        registers.swap_register(&self.name(), Some(self.value()), None).await
    }

    /// Returns the first waiters whose names start with `prefix`, from the name `from` on. Removes damaged registers:
    /// their runs join again at their last-resort check.
    pub(crate) async fn read(
        registers: &dyn RegisterStore,
        prefix: &str,
        from: &str,
        limit: u32,
    ) -> Result<Vec<Waiter>, StoreError> {
        let mut waiters = Vec::new();
        for (name, value) in
            registers.registers_from(from, limit).await?.into_iter().filter(|(name, _)| name.starts_with(prefix))
        {
            match serde_json::from_str::<Waiter>(&value)
                .ok()
                .filter(|waiter| waiter.name() == name && waiter.value() == value)
            {
                Some(waiter) => waiters.push(waiter),
                None => drop(registers.swap_register(&name, Some(value), None).await?),
            }
        }
        Ok(waiters)
    }
}
