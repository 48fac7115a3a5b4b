//! The stored queue of a limit: one register for each run that has released its lease to wait for a permit.

use super::limit_queue::{QueueId, Rank};
use super::queue_place::QueuePlace;
use saga_model::run::{RunId, Timestamp};
use saga_store::registers::Family;
use saga_store::registers::families::LIMIT_QUEUE;
use serde::{Deserialize, Serialize};

/// The common prefix of the registers of all these queues.
pub(crate) const PREFIX: &str = LIMIT_QUEUE.prefix;

/// A run's place in the stored queue of one limit.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Waiter {
    pub(crate) queue: QueueId,
    pub(crate) rank: Rank,
    pub(crate) since: Timestamp,
    pub(crate) run: RunId,
    /// The fence of the lease that the run releases. Once the run is leased again, the place is void.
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
    let rank_index = Rank::all().take_while(|earlier| *earlier < rank).count();
    format!("{}{rank_index} ", prefix_of(queue))
}

impl QueuePlace for Waiter {
    const FAMILY: &'static Family = &LIMIT_QUEUE;

    fn name(&self) -> String {
        let Waiter { queue, rank, since, run, fence, inbox_seen } = self;
        format!("{}{:020} {run} {fence} {inbox_seen}", prefix_of_rank(queue, *rank), since.0)
    }

    fn lease(&self) -> (RunId, u64) {
        (self.run, self.fence)
    }
}
