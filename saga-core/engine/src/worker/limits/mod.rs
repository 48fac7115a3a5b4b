//! Enforces concurrency and rate limits across all workers of a store.
//!
//! Each worker has one [`Queue`] per limit or key, and one task that *exchanges* it with the limit's register: a single write
//! reports all of the worker's changes and takes free capacity. A worker's share of a limit lasts as long as its lease.
//!
//! A *register* is a named value in the store that is updated by compare-and-swap. A limit's register holds its
//! *ledger*, with one *share* per worker. A *key* is the value of a step's `limit_key`. *Spare* permits are taken ahead
//! of need, so that an attempt can start without a write.

mod ledger;
pub(super) mod stalls;
mod stored_queue;
mod sweep;

pub(super) use self::sweep::LimitSweep;

use self::ledger::{REPEAT, register_of};
use self::stored_queue::{Head, REFRESH};
use crate::runtime::concurrent::try_join_all;
use crate::runtime::limit_queue::{Queue, SPARES_KEPT, Snapshot, Usage};
use crate::runtime::shared::Shared;
use saga_model::run::Timestamp;
use saga_store::metrics;
use saga_store::registers::Stored;
use saga_store::{GaugeShare, RegisterStore, StoreError};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// How often a waiting worker checks whether others have freed capacity.
const POLL: Duration = Duration::from_millis(20);

/// How often a waiting worker checks whether the other workers that have shares are still alive.
const LIVENESS_POLL: Duration = Duration::from_secs(1);

/// The queue of a key closes after it has been idle for this long. Its register keeps what still counts against a rate.
const KEY_LINGER: Duration = Duration::from_secs(2);

/// After a failed write, the queue of a key stays open for this long.
const KEY_RESYNC: Duration = Duration::from_secs(600);

/// Serves each queue that opens, for as long as the engine runs.
pub(crate) async fn queues_loop(shared: Arc<Shared>) {
    let mut tasks = JoinSet::new();
    loop {
        for queue in shared.limits.take_unserved() {
            tasks.spawn(serve(shared.clone(), queue));
        }
        tokio::select! {
            biased;
            Some(ended) = tasks.join_next() => if let Err(Ok(panic)) = ended.map_err(|error| error.try_into_panic()) {
                std::panic::resume_unwind(panic);
            },
            () = shared.limits.opened.notified() => {}
        }
    }
}

/// Returns this task's share of the gauge of the attempts and runs that wait at a limit.
pub(super) fn waiting_gauge(limit: &'static str) -> GaugeShare {
    GaugeShare::of(metrics::gauge!("saga_limit_waiting", "limit" => limit))
}

/// Serves a queue until it closes.
async fn serve(shared: Arc<Shared>, queue: Arc<Queue>) {
    let Some(registers) = shared.store.registers() else { return };
    let head = Head::open(&shared, registers, &queue).await;
    let stored = async {
        head.serve_until_stopped().await;
        // Attempts still need permits while the worker stops.
        std::future::pending().await
    };
    tokio::select! {
        biased;
        () = stored => {}
        () = exchange_loop(&shared, registers, &queue) => {}
    }
}

/// Keeps exchanging the queue with its register. Returns only when the queue of a key has closed.
async fn exchange_loop(shared: &Shared, registers: &dyn RegisterStore, queue: &Arc<Queue>) {
    let name = queue.limit().name;
    let has_key = queue.id.key.is_some();
    let mut liveness_checked_at = None::<Instant>;
    // Only the queue of a key closes and opens again, so only it can have an earlier share to take over.
    let mut is_restored = !has_key;
    let mut refreshed_at = Instant::now();
    // A write that reported failure may still take effect later, and record permits that no attempt holds. After any
    // failed write, the worker therefore keeps synchronizing even when it is idle.
    let mut failed_at = None::<Instant>;
    if !has_key {
        queue.changed.notified().await;
    }
    let mut gauge = waiting_gauge(name);
    loop {
        // Report this worker's usage, and admit the attempts that the ledger grants.
        let snapshot = queue.snapshot();
        let usage = &snapshot.usage;
        gauge.set(snapshot.waiting_here);
        let checks_liveness = usage.is_waiting() && liveness_checked_at.is_none_or(|at| at.elapsed() >= LIVENESS_POLL);
        let request = Request { usage, wanted_spares: snapshot.wanted_spares, checks_liveness };
        let reply = match exchange(shared, registers, queue, request, &mut is_restored).await {
            Ok(Some(reply)) => reply,
            // Another worker changed the register first, or the usage has changed.
            Ok(None) => continue,
            Err(error) => {
                warn_of_outage!(shared.warnings, limit = name, %error, "could not read or write a limit: its steps wait");
                failed_at = Some(Instant::now());
                tokio::time::sleep(REPEAT).await;
                continue;
            }
        };
        if checks_liveness {
            liveness_checked_at = Some(Instant::now());
        }
        queue.admit(reply.granted, reply.spares, &snapshot);
        let has_new_permits = reply.granted + reply.spares > 0;
        // The stored queue of a key is not polled, so have it read now and then while attempts are being admitted.
        if has_key && has_new_permits && refreshed_at.elapsed() >= REFRESH {
            refreshed_at = Instant::now();
            queue.stored.notify_one();
        }
        // Capacity has become scarce, so return the spare permits with another exchange at once.
        if !reply.has_plenty && queue.drop_spares() {
            continue;
        }
        if queue.has_spares() {
            drop(tokio::time::timeout(SPARES_KEPT, queue.changed.notified()).await);
            continue;
        }
        if has_new_permits {
            continue;
        }
        if wait_or_close(shared, queue, &snapshot, &reply, failed_at).await.is_break() {
            return;
        }
    }
}

/// After an exchange that granted nothing, waits for a local change or until the next exchange is due. Closes the queue
/// of a key that stays idle meanwhile, and then returns `Break`.
///
/// `failed_at` is the time of the last failed exchange.
async fn wait_or_close(
    shared: &Shared,
    queue: &Arc<Queue>,
    snapshot: &Snapshot,
    reply: &Reply,
    failed_at: Option<Instant>,
) -> ControlFlow<()> {
    let usage = &snapshot.usage;
    let may_close = queue.id.key.is_some() && failed_at.is_none_or(|at| at.elapsed() >= KEY_RESYNC);
    let is_unused = usage.under_way == 0 && !usage.is_waiting();
    let is_closing = may_close && is_unused;
    let pause = if is_closing {
        Some(KEY_LINGER)
    } else {
        let pause_after_failure = failed_at.map(|_| shared.settings.lease);
        next_exchange(shared, queue, usage, reply).or(pause_after_failure)
    };
    // The usage also changes when a sent attempt stops counting against the rate, so wake up at the earlier time.
    let pause_end = pause.map(|pause| Instant::now() + pause);
    let Some(wake_at) = pause_end.into_iter().chain(snapshot.expires).min() else {
        queue.changed.notified().await;
        return ControlFlow::Continue(());
    };
    let is_unchanged = tokio::time::timeout_at(wake_at, queue.changed.notified()).await.is_err();
    let has_stayed_idle = is_unchanged && snapshot.expires != Some(wake_at);
    if is_closing && has_stayed_idle && shared.limits.close(queue) {
        return ControlFlow::Break(());
    }
    ControlFlow::Continue(())
}

/// Returns the time until the next exchange, assuming that nothing changes in this worker.
fn next_exchange(shared: &Shared, queue: &Queue, usage: &Usage, reply: &Reply) -> Option<Duration> {
    let waits_for_other_workers = usage.is_waiting() && !reply.is_only_user;
    if !waits_for_other_workers {
        // Keep reporting while an attempt is unsent: if this worker is lost, its last report bounds the send time.
        return if usage.has_unsent() { Some(REPEAT) } else { None };
    }
    // The queues of keys can be many, so they share one budget. Each still has to report before it counts as silent.
    let queues = if queue.id.key.is_some() { shared.limits.open_queues() } else { 1 };
    let poll = POLL.saturating_mul(u32::try_from(queues).unwrap_or(u32::MAX)).min(REPEAT);
    let poll = if shared.profile.polls_limits_eagerly { poll.mul_f64(0.5 + shared.random.jitter()) } else { REPEAT };
    // Report again shortly before the rate frees up, so that other workers reserve capacity for this worker.
    let Some(exhausted_until) = reply.exhausted_until else { return Some(poll) };
    let shortly_before = exhausted_until.since(shared.clock.now()).saturating_sub(2 * REPEAT);
    Some(shortly_before.max(poll))
}

/// Reports a stopping worker's final usage, so that other workers need not wait to detect that it is gone.
pub(crate) async fn release_shares(shared: &Shared) {
    let Some(registers) = shared.store.registers() else { return };
    shared.limits.reserved.clear();
    let report = |queue: Arc<Queue>| async move {
        queue.drop_spares();
        let usage = Usage { waiting: [0, 0], ..queue.snapshot().usage };
        let request = Request { usage: &usage, wanted_spares: 0, checks_liveness: false };
        // A queue that has not exchanged yet has nothing to report, and must not overwrite the share of an earlier one.
        while queue.is_confirmed() {
            let mut is_restored = true;
            if exchange(shared, registers, &queue, request, &mut is_restored).await?.is_some() {
                break;
            }
        }
        Ok(())
    };
    // If that fails, the shares are freed like those of a lost worker.
    let reports = try_join_all(shared.limits.queues().into_iter().map(report).collect());
    let _ = tokio::time::timeout(shared.settings.renew, reports).await;
}

#[derive(Clone, Copy)]
struct Request<'a> {
    usage: &'a Usage,
    wanted_spares: u32,
    checks_liveness: bool,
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
///
/// Unless `is_restored` is set, it first takes over the worker's share from an earlier queue of the same key.
async fn exchange(
    shared: &Shared,
    registers: &dyn RegisterStore,
    queue: &Queue,
    Request { usage, wanted_spares, checks_liveness }: Request<'_>,
    is_restored: &mut bool,
) -> Result<Option<Reply>, StoreError> {
    let register = register_of(registers, &queue.id);
    let limit = queue.limit();
    let me = &shared.worker.0;
    let Stored { text, value } = register.read().await?;
    let before = value.unwrap_or_default();
    let was_restored = std::mem::replace(is_restored, true);
    if !was_restored && let Some((_, earlier)) = before.usages().find(|(worker, _)| worker == me) {
        queue.restore(&earlier.expiries, shared.clock.now());
        return Ok(None);
    }
    let mut ledger = before.clone();
    if checks_liveness && ledger.has_silent_workers(me, shared.clock.now()) {
        let workers = shared.store.workers().await?;
        let is_alive = |name: &str| name == me || workers.iter().any(|row| row.worker.0 == name);
        ledger.reclaim_lost(is_alive, shared.settings.lease, shared.clock.now());
    }
    let now = shared.clock.now();
    let granted = ledger.grant(&limit, me, usage.clone(), now);
    let spares = ledger.reserve(&limit, me, wanted_spares, now);
    let has_plenty = ledger.has_plenty(&limit, 0);
    let reply = Reply {
        granted,
        spares,
        has_plenty,
        is_only_user: ledger.is_only_user(me),
        exhausted_until: ledger.exhausted_until(&limit),
    };
    if ledger == before {
        return Ok(Some(reply));
    }
    let value = if ledger.is_empty() { None } else { Some(&ledger) };
    if register.swap(text, value).await? { Ok(Some(reply)) } else { Ok(None) }
}
