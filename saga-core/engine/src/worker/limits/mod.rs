//! Enforces concurrency and rate limits across all workers of a store.
//!
//! Each worker has one [`Queue`] per limit, and one task that *exchanges* it with the limit's register: a single write
//! reports all of the worker's changes and takes free capacity. A worker's share of a limit lasts as long as its lease.

mod ledger;
mod stored_queue;

pub(super) use self::stored_queue::{stored_queue_loop, wake_without_limit};

use self::ledger::{Ledger, REPEAT};
use crate::runtime::limit_queue::{Queue, SPARES_KEPT, Usage};
use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::{RegisterStore, StoreError, registers};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// How often a waiting worker checks whether others have freed capacity.
const POLL: Duration = Duration::from_millis(20);

/// How often a waiting worker checks whether the other workers that have shares are still alive.
const LIVENESS_POLL: Duration = Duration::from_secs(1);

/// Serves one limit for as long as the engine runs.
pub(crate) async fn limit_loop(shared: Arc<Shared>, queue: Arc<Queue>) {
    let Some(registers) = shared.store.registers() else { return };
    let (name, mut checked) = (queue.limit.name, None::<Instant>);
    // A write that reported failure may still take effect later, and record permits that no attempt holds. After any
    // failed write, the worker therefore keeps synchronizing even when it is idle.
    let mut idle_pause = None;
    queue.changed.notified().await;
    loop {
        let snapshot = queue.snapshot();
        let usage = &snapshot.usage;
        let waiting = usage.waiting.into_iter().fold(queue.unlisted.load(Ordering::Relaxed), u32::saturating_add);
        metrics::gauge!("saga_limit_waiting", "limit" => name).set(waiting);
        let checks_liveness = usage.is_waiting() && checked.is_none_or(|at| at.elapsed() >= LIVENESS_POLL);
        let reply = match exchange(&shared, registers, &queue, usage, snapshot.wanted_spares, checks_liveness).await {
            Ok(Some(reply)) => reply,
            // Another worker changed the register first.
            Ok(None) => continue,
            Err(error) => {
                warn!(limit = name, %error, "could not read or write a limit: its steps wait");
                idle_pause = Some(shared.settings.lease);
                tokio::time::sleep(REPEAT).await;
                continue;
            }
        };
        if checks_liveness {
            checked = Some(Instant::now());
        }
        queue.admit(reply.granted, reply.spares, &snapshot);
        if !reply.has_plenty && queue.drop_spares() {
            continue;
        }
        if queue.has_spares() {
            drop(tokio::time::timeout(SPARES_KEPT, queue.changed.notified()).await);
            continue;
        }
        if reply.granted + reply.spares > 0 {
            continue;
        }
        let pause = next_exchange(&shared, usage, &reply).or(idle_pause);
        match pause.map(|pause| Instant::now() + pause).into_iter().chain(snapshot.expires).min() {
            Some(again) => drop(tokio::time::timeout_at(again, queue.changed.notified()).await),
            None => queue.changed.notified().await,
        }
    }
}

/// Returns the time until the next exchange, assuming that nothing changes in this worker.
fn next_exchange(shared: &Shared, usage: &Usage, reply: &Reply) -> Option<Duration> {
    if !usage.is_waiting() || reply.is_only_user {
        // Keep reporting while an attempt is unsent: if this worker is lost, its last report bounds the send time.
        return usage.has_unsent().then_some(REPEAT);
    }
    let poll = if shared.random.is_simulated() { REPEAT } else { POLL.mul_f64(0.5 + shared.random.jitter()) };
    // Report again shortly before the rate frees up, so that other workers reserve capacity for this worker.
    let exhausted = reply.exhausted_until.map(|until| until.since(shared.clock.now()).saturating_sub(2 * REPEAT));
    Some(exhausted.map_or(poll, |exhausted| exhausted.max(poll)))
}

/// Reports a stopping worker's final usage, so that other workers need not wait to detect that it is gone.
pub(crate) async fn release_shares(shared: &Shared) {
    let Some(registers) = shared.store.registers() else { return };
    shared.reserved_tickets.clear();
    for queue in shared.limits.values() {
        queue.drop_spares();
        let usage = Usage { waiting: [0, 0], ..queue.snapshot().usage };
        let report = async { while let Ok(None) = exchange(shared, registers, queue, &usage, 0, false).await {} };
        // If that fails, the share is freed like that of a lost worker.
        let _ = tokio::time::timeout(shared.settings.renew, report).await;
    }
}

struct Reply {
    /// The number of attempts that may start.
    granted: u32,
    /// The number of new spare permits.
    spares: u32,
    /// Whether the worker may keep its spare permits.
    has_plenty: bool,
    /// Whether no other worker has a share. If so, only this worker can free capacity.
    is_only_user: bool,
    /// The time before which the rate admits nothing, if it is known.
    exhausted_until: Option<Timestamp>,
}

/// Writes the worker's usage to the register. Returns `None` if the register has changed meanwhile.
async fn exchange(
    shared: &Shared,
    registers: &dyn RegisterStore,
    queue: &Queue,
    usage: &Usage,
    wanted_spares: u32,
    checks_liveness: bool,
) -> Result<Option<Reply>, StoreError> {
    let (name, me) = (format!("limit {}", queue.limit.name), &shared.worker.0);
    // Reset an unreadable ledger. Each worker records its share again with its next change.
    let (text, before) = registers::read_json::<Ledger>(registers, &name).await?;
    let mut ledger = before.clone();
    if checks_liveness && ledger.has_silent_workers(me, shared.clock.now()) {
        let workers = shared.store.workers().await?;
        let is_alive = |name: &str| name == me || workers.iter().any(|row| row.worker.0 == name);
        ledger.reclaim_lost(is_alive, shared.settings.lease, shared.clock.now());
    }
    let now = shared.clock.now();
    let granted = ledger.grant(&queue.limit, me, usage.clone(), now);
    let spares = ledger.reserve(&queue.limit, me, wanted_spares, now);
    let has_plenty = ledger.has_plenty(&queue.limit, 0);
    let reply = Reply {
        granted,
        spares,
        has_plenty,
        is_only_user: ledger.is_only_user(me),
        exhausted_until: ledger.exhausted_until(&queue.limit),
    };
    if ledger == before {
        return Ok(Some(reply));
    }
    let value = serde_json::to_string(&ledger).map_err(|error| StoreError::Unavailable(error.to_string()))?;
    Ok(registers.swap_register(&name, text, (!ledger.is_empty()).then_some(value)).await?.then_some(reply))
}
