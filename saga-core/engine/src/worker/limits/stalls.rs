//! Finds the stored queues that stand still: a run has waited for an hour, and no attempt has got a permit in that time.
//!
//! A rate of one export a day keeps its queue waiting as declared, so the hour counts from the end of the rate's period.

use super::ledger::register_of;
use crate::runtime::concurrent::try_join_all;
use crate::runtime::limit_queue::QueueId;
use crate::runtime::limit_waiters::{Waiter, prefixes_of_queue};
use crate::runtime::queue_place::QueuePlace;
use crate::runtime::shared::Shared;
use crate::worker::queues::still_waiting;
use saga_model::decide::long_waits::review_time;
use saga_store::registers::{Register, RegisterPage};
use saga_store::{RegisterStore, RunRow, StoreError};
use std::collections::BTreeMap;

/// A queue that stands still, and a run that waits in it.
pub(crate) struct Stall {
    pub(crate) queue: QueueId,
    pub(crate) run: RunRow,
}

/// Returns a stall for each limit at which one of these waiters stands still. It makes no request for recent waiters.
pub(super) async fn find(
    shared: &Shared,
    registers: &dyn RegisterStore,
    waiters: &[Waiter],
) -> Result<Vec<Stall>, StoreError> {
    let now = shared.clock.now();
    let mut overdue = BTreeMap::new();
    for waiter in waiters {
        if review_time(waiter.since, waiter.since) <= now {
            overdue.entry(&waiter.queue).or_insert(waiter);
        }
    }
    let ledgers = Vec::from_iter(overdue.keys().map(|queue| register_of(registers, queue)));
    let ledgers = try_join_all(ledgers.iter().map(Register::read).collect()).await?;
    let mut by_limit = BTreeMap::new();
    for (waiter, stored) in overdue.into_values().zip(ledgers) {
        let held_since = stored.value.and_then(|ledger| ledger.held_since);
        if held_since.is_some_and(|held_since| review_time(waiter.since, held_since) <= now) {
            by_limit.entry(&waiter.queue.limit).or_insert_with(|| waiter.clone());
        }
    }
    let stalled = still_waiting(shared, registers, by_limit.into_values().collect()).await?;
    Ok(stalled.into_iter().map(|(waiter, run)| Stall { queue: waiter.queue, run }).collect())
}

/// Returns the stall of this queue, unless the queue has moved or is empty.
pub(crate) async fn of_queue(
    shared: &Shared,
    registers: &dyn RegisterStore,
    queue: &QueueId,
) -> Result<Option<Stall>, StoreError> {
    let mut entries = Vec::new();
    for prefix in prefixes_of_queue(queue) {
        entries.extend(RegisterPage::read(registers, &prefix, None).await?.entries);
    }
    let waiters = Waiter::decode(registers, entries).await?;
    Ok(find(shared, registers, &waiters).await?.pop())
}
