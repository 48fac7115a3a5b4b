//! Limits for the other side, over all workers of a store.
//!
//! Each worker has one [`Queue`] for each limit, and one task that brings it into step with the limit's register. So a change of the register carries all
//! that happened in the worker meanwhile. Decides that a share lasts as long as its worker's lease.

mod ledger;

use self::ledger::{Ledger, REPEAT};
use crate::engine::limits::{Queue, Usage};
use crate::engine::shared::Shared;
use crate::store::{RegisterStore, StoreError};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often a worker that waits looks whether others have freed something.
const LOOK: Duration = Duration::from_millis(20);

/// How often it looks whether those who have the rest are still there.
const LOOK_FOR_THE_LOST: Duration = Duration::from_secs(1);

/// Serves one limit for as long as the engine runs.
pub(in crate::engine) async fn limit_loop<P: Send + Sync + 'static>(shared: Arc<Shared<P>>, queue: Arc<Queue>) {
    let Some(registers) = shared.store.registers() else { return };
    let (name, mut looked) = (queue.limit.name, Instant::now());
    queue.changed.notified().await;
    loop {
        let (usage, expires) = queue.usage();
        let is_waiting = usage.waiting != [0, 0];
        metrics::gauge!("saga_limit_waiting", "limit" => name).set(usage.waiting[0].saturating_add(usage.waiting[1]));
        let looks = is_waiting && looked.elapsed() >= LOOK_FOR_THE_LOST;
        if looks {
            looked = Instant::now();
        }
        let again = match exchange(&shared, registers, &queue, usage, looks).await {
            Ok(Some(0)) if is_waiting => Some(Instant::now() + LOOK.mul_f64(0.5 + shared.jitter())),
            Ok(Some(0)) => expires,
            Ok(Some(granted)) => {
                queue.let_through(granted);
                continue;
            }
            // Another worker was faster.
            Ok(None) => continue,
            Err(error) => {
                tracing::warn!(limit = name, %error, "could not read or write a limit: its steps wait");
                tokio::time::sleep(REPEAT).await;
                continue;
            }
        };
        match again {
            Some(again) => drop(tokio::time::timeout_at(again, queue.changed.notified()).await),
            None => queue.changed.notified().await,
        }
    }
}

/// Tells the register the worker's usage. Returns how many attempts may begin, or nothing if the register has changed meanwhile.
async fn exchange<P: Send + Sync + 'static>(
    shared: &Shared<P>,
    registers: &dyn RegisterStore,
    queue: &Queue,
    usage: Usage,
    looks_for_the_lost: bool,
) -> Result<Option<u32>, StoreError> {
    let (name, me) = (format!("limit {}", queue.limit.name), &shared.worker.0);
    let text =
        registers.registers_from(&name, 1).await?.pop().filter(|(found, _)| *found == name).map(|(_, text)| text);
    // One that cannot be read begins anew: each worker enters its share again with its next change.
    let before: Ledger = text.as_deref().and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let mut ledger = before.clone();
    if looks_for_the_lost && ledger.has_silent_workers(me, shared.clock.now()) {
        let workers = shared.store.workers().await?;
        ledger.take_back(|name| name == me || workers.iter().any(|row| row.worker.0 == name), shared.clock.now());
    }
    let granted = ledger.grant(&queue.limit, me, usage, shared.clock.now());
    if ledger == before {
        return Ok(Some(granted));
    }
    let value = serde_json::to_string(&ledger).map_err(|error| StoreError::Unavailable(error.to_string()))?;
    Ok(registers.swap_register(&name, text, (!ledger.is_empty()).then_some(value)).await?.then_some(granted))
}
