//! Keeps a worker's circuit breakers in sync with the store, and wakes the runs that get passes.
//!
//! During an *outage*, the breaker is not closed and runs wait in its stored queue. A *pass* lets one call through, and
//! a *probe* is a call that tests whether the service is back. Passes are issued in *rounds*. Any worker can compute a
//! round, but only the one that stores the result sends the passes. If it dies in between, the next probe starts the
//! breaker's recovery again.

use super::queues::{Division, Reader, release_removed, wake_all};
use crate::runtime::breaker_waiters::BreakerWaiter;
use crate::runtime::breakers::LocalBreaker;
use crate::runtime::shared::Shared;
use saga_model::outage::{MAX_PASSES, Outage, ROUND};
use saga_model::run::Timestamp;
use saga_store::breakers::{self, OUTAGE_PREFIX, QUEUE_PREFIX, StoredBreaker, queue_prefix};
use saga_store::metrics;
use saga_store::{GaugeShare, RegisterStore, StoreError, registers};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How often a worker reads a breaker at which no run waits.
const POLL: Duration = Duration::from_secs(5);

/// The shortest time between two exchanges with the store, however many runs join the queue.
const DEBOUNCE: Duration = Duration::from_millis(100);

/// A sweep leaves a breaker alone until it has issued no pass for this long.
const UNSERVED: Duration = Duration::from_secs(60);

/// Serves one breaker until a stop is requested.
pub(super) async fn breaker_loop(shared: Arc<Shared>, local: Arc<LocalBreaker>) {
    let Some(registers) = shared.store.registers() else { return };
    let breaker = local.declared.name;
    let mut gauge = GaugeShare::of(metrics::gauge!("saga_breaker_open", "breaker" => breaker));
    let mut was_open = false;
    loop {
        let next = exchange(&shared, registers, &local).await.unwrap_or_else(|error| {
            warn_of_outage!(shared.warnings, breaker, %error, "could not read or write a circuit breaker; the worker tries again");
            Some(shared.clock.now().plus(ROUND))
        });
        let outage = local.outage();
        let trigger = outage.as_ref().and_then(|outage| outage.failure(shared.clock.now()));
        gauge.set(usize::from(trigger.is_some()));
        let is_open = outage.is_some();
        match (was_open, is_open) {
            (false, true) => {
                let code = trigger.and_then(|trigger| trigger.code.as_deref());
                warn!(breaker, code, "a circuit breaker has opened: its calls wait");
            }
            (true, false) => info!(breaker, "a circuit breaker has closed"),
            _ => {}
        }
        was_open = is_open;
        tokio::time::sleep(DEBOUNCE).await;
        let pause = next.map(|next| next.since(shared.clock.now()));
        tokio::select! {
            biased;
            () = shared.stop_requested() => return,
            () = local.changed.notified() => {}
            () = tokio::time::sleep(pause.unwrap_or_default()), if pause.is_some() => {}
            () = shared.paused_time.sleep(POLL), if shared.profile.polls_store => {}
        }
    }
}

/// Exchanges each breaker with the store once. Its loop must have ended, or observations would count twice.
pub(super) async fn exchange_all(shared: &Shared) -> Result<(), StoreError> {
    let Some(registers) = shared.store.registers() else { return Ok(()) };
    for local in shared.breakers.values() {
        exchange(shared, registers, local).await?;
    }
    Ok(())
}

/// Stores the worker's observations, and plays a round if one is due. Returns the time of the next round.
async fn exchange(
    shared: &Shared,
    registers: &dyn RegisterStore,
    local: &LocalBreaker,
) -> Result<Option<Timestamp>, StoreError> {
    let mut breaker = local.declared;
    let now = shared.clock.now();
    let observed = local.unsaved();
    let mut stored = StoredBreaker::read(registers, breaker.name, now).await?;
    observed.apply(&mut stored.outage);
    if shared.profile.backs_off_probes
        && let Some(outage) = &stored.outage
    {
        breaker.probe_interval = outage.growing_interval(breaker);
    }
    // Read only as many waiters as can get a pass now. Between rounds, one per lane is enough to plan the next.
    let is_due = |outage: &Outage| outage.next_round(breaker, &[]).is_some_and(|due| due <= now);
    let count = match &stored.outage {
        None => MAX_PASSES,
        Some(outage) if is_due(outage) => outage.max_passes(),
        Some(_) => 1,
    };
    let waiters = head(shared, registers, breaker.name, stored.outage.as_ref(), count).await?;
    let queue = Vec::from_iter(waiters.iter().map(|waiter| waiter.demand));
    // Distribute the passes. Record the tenant of a probe, so that the next probe goes to another one.
    let is_probe = stored.outage.as_ref().is_some_and(Outage::is_probing);
    let passes = Outage::issue(&mut stored.outage, breaker, &queue, now);
    let admitted = Vec::from_iter(waiters.into_iter().zip(passes).filter(|(_, calls)| *calls > 0));
    if is_probe
        && let Some(outage) = &mut stored.outage
        && let Some((probe, _)) = admitted.first()
    {
        outage.probed.clone_from(&probe.tenant);
    }
    // If another worker has written the breaker first, send no passes, and try again at once.
    if !stored.save(registers).await? {
        return Ok(Some(now));
    }
    let next = match &stored.outage {
        Some(outage) => outage.next_round(breaker, &queue),
        None if queue.is_empty() => None,
        None => Some(now.plus(ROUND)),
    };
    local.update(stored.outage, &observed);
    let mut messages = Vec::new();
    for (waiter, calls) in &admitted {
        messages.push((waiter, waiter.passes(*calls, now)));
    }
    wake_all(shared, registers, messages).await?;
    Ok(next)
}

/// Returns `count` waiters of each lane that can use a pass.
async fn head(
    shared: &Shared,
    registers: &dyn RegisterStore,
    breaker: &str,
    outage: Option<&Outage>,
    count: u32,
) -> Result<Vec<BreakerWaiter>, StoreError> {
    let mut head = Vec::new();
    if !registers::any_with_prefix(registers, &queue_prefix(breaker)).await? {
        return Ok(head);
    }
    let mut reader = Reader::new(shared, registers);
    for lane in BreakerWaiter::lanes(breaker, outage) {
        let waiters = reader.head::<BreakerWaiter>(&lane, count as usize, Division::InTurn).await?.waiters;
        head.extend(waiters.into_iter().map(|(waiter, _)| waiter));
    }
    Ok(head)
}

/// Closes the breakers that a deploy has removed or renamed, and wakes their runs.
pub(super) async fn sweep(shared: &Shared) -> Result<(), StoreError> {
    let Some(registers) = shared.store.registers() else { return Ok(()) };
    let mut unknown = BTreeSet::new();
    for prefix in [OUTAGE_PREFIX, QUEUE_PREFIX] {
        unknown.extend(breakers::with_registers(registers, prefix).await?);
    }
    unknown.retain(|name| !shared.breakers.contains_key(name.as_str()));
    if unknown.is_empty() {
        return Ok(());
    }
    for name in &unknown - &breakers::declared(&*shared.store).await? {
        let mut stored = StoredBreaker::read(registers, &name, shared.clock.now()).await?;
        // During a deploy that adds the breaker, an old worker can overwrite the description that declares it.
        if stored.outage.as_ref().is_some_and(|outage| shared.clock.now().since(outage.issued) < UNSERVED) {
            continue;
        }
        stored.outage = None;
        stored.save(registers).await?;
        release_removed::<BreakerWaiter>(shared, registers, BreakerWaiter::lanes(&name, None)).await?;
    }
    Ok(())
}
