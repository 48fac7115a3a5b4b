//! Wakes the runs at the head of a limit's stored queue.
//!
//! Each worker with the limit holds a *proxy* ticket for each of the first few runs, and wakes a run when its ticket is
//! granted or about to be. The ticket then stays reserved until a worker takes the run. The cost therefore depends on how
//! fast the queue moves, and not on its length.
//!
//! The *stored queue* has a *waiter* for each run that has released its lease to wait for a permit. A *ticket* is a
//! place in the worker's in-memory queue, and becomes a permit when it is granted. A *rank* is a lane of a queue:
//! undos come first, and then each priority.

use crate::runtime::limit_order::Rank;
use crate::runtime::limit_queue::{MAX_QUEUE_LEN, Queue, RESERVED, Reservation, Ticket};
use crate::runtime::limit_waiters::{Waiter, lane};
use crate::runtime::queue_place::QueuePlace;
use crate::runtime::shared::Shared;
use crate::worker::queues::{Division, LaneHead, Reader, rows_of, still_waiting, wake_all};
use saga_model::decide::directive::Directive;
use saga_store::{RegisterStore, RunRow, StoreError};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often a worker looks for runs that other workers have queued. The queues of keys can be many, so it reads each only
/// while it admits attempts there.
pub(super) const REFRESH: Duration = Duration::from_secs(5);

/// How often a worker checks its proxies and reservations while the queue moves.
const TICK: Duration = Duration::from_millis(50);

/// The delay after an error.
const RETRY: Duration = Duration::from_millis(400);

/// The start of one stored queue.
pub(super) struct Head<'a> {
    shared: &'a Shared,
    registers: &'a dyn RegisterStore,
    queue: &'a Arc<Queue>,
    /// By the name of the waiter's register, so the runs of one rank and tenant are adjacent and in order.
    proxies: BTreeMap<String, Proxy>,
    /// The runs that were woken, each with the end of its reservation.
    reserved: Vec<(Waiter, Instant)>,
    /// Whether the queue has to be read again.
    is_outdated: bool,
    /// The ranks of which the last read left waiters out, each with the number of proxies that it got.
    truncated: Vec<(Rank, usize)>,
}

struct Proxy {
    waiter: Waiter,
    ticket: Ticket,
    /// Whether the run may wait with a lease. The lease would count against a tenant's limit.
    may_wake_early: bool,
}

impl<'a> Head<'a> {
    /// The queue of a key opens for a new attempt, which must not pass the runs that other workers have queued. Those
    /// are therefore read first.
    pub(super) async fn open(shared: &'a Shared, registers: &'a dyn RegisterStore, queue: &'a Arc<Queue>) -> Head<'a> {
        let mut head = Head {
            shared,
            registers,
            queue,
            proxies: BTreeMap::new(),
            reserved: Vec::new(),
            is_outdated: true,
            truncated: Vec::new(),
        };
        if queue.id.key.is_some() {
            head.is_outdated = head.read().await.is_err();
        }
        head
    }

    /// Serves the queue until a stop is requested.
    pub(super) async fn serve_until_stopped(self) {
        let shared = self.shared;
        tokio::select! {
            biased;
            () = shared.stop_requested() => {}
            () = self.serve() => {}
        }
    }

    async fn serve(mut self) {
        let shared = self.shared;
        let queue = self.queue;
        let mut refreshed = Instant::now();
        let is_refreshed = shared.profile.polls_store && queue.id.key.is_none();
        loop {
            // Keeps the queue of a key from closing.
            let in_use = Arc::clone(queue);
            if is_refreshed && refreshed.elapsed() >= REFRESH {
                self.is_outdated = true;
                refreshed = Instant::now();
            }
            if let Err(error) = self.advance().await {
                warn_of_outage!(shared.warnings, limit = queue.id.limit, %error, "could not wake the runs that wait at a limit; the worker tries again");
                self.is_outdated = true;
                tokio::time::sleep(RETRY).await;
            }
            if self.is_outdated || self.proxies.values().any(|proxy| proxy.ticket.is_granted()) {
                continue;
            }
            drop(in_use);
            let is_moving = self.is_moving();
            tokio::select! {
                biased;
                () = queue.stored.notified() => self.is_outdated = true,
                () = queue.proxy_granted.notified() => {}
                () = tokio::time::sleep(TICK), if is_moving => {}
                () = shared.paused_time.sleep(REFRESH.saturating_sub(refreshed.elapsed())), if is_refreshed => {}
            }
        }
    }

    /// Returns whether a woken run has a reservation, or the proxies can expect permits.
    fn is_moving(&self) -> bool {
        if !self.reserved.is_empty() {
            return true;
        }
        !self.proxies.is_empty() && self.queue.pace() > 0
    }

    /// Returns how many runs of each rank need a proxy, so that no free capacity has to wait for a read of the queue.
    fn window(&self) -> usize {
        (2 * self.queue.reach()).min(MAX_QUEUE_LEN)
    }

    async fn advance(&mut self) -> Result<(), StoreError> {
        if std::mem::take(&mut self.is_outdated) {
            self.read().await?;
        }
        self.end_reservations().await?;
        self.wake_ready().await?;
        let count = |rank: &Rank| self.proxies.values().filter(|proxy| proxy.waiter.rank == *rank).count();
        // Read again if a rank has more waiters in the store, and half of its proxies are used up.
        self.is_outdated |= self.truncated.iter().any(|(rank, proxies)| count(rank) <= proxies / 2);
        Ok(())
    }

    /// Makes the proxies match the start of the stored queue.
    async fn read(&mut self) -> Result<(), StoreError> {
        let window = self.window();
        let mut reader = Reader::new(self.shared, self.registers);
        let mut found = Vec::new();
        self.truncated.clear();
        for rank in Rank::all() {
            let lane = lane(&self.queue.id, rank, self.queue.last_served(rank));
            let LaneHead { waiters, has_more } = reader.head::<Waiter>(&lane, window, Division::Equal).await?;
            if has_more {
                self.truncated.push((rank, waiters.len()));
            }
            found.extend(waiters);
        }
        // A proxy that has its permit stays. Its tenant is last in turn by now, so the read may have left it out.
        let names = BTreeSet::from_iter(found.iter().map(|(waiter, _)| waiter.name()));
        self.proxies.retain(|name, proxy| names.contains(name) || proxy.ticket.is_granted());
        for (waiter, row) in found {
            if let Entry::Vacant(vacant) = self.proxies.entry(waiter.name()) {
                let ticket = self.queue.join(waiter.rank, &waiter.tenant, waiter.since, None);
                let may_wake_early = self.shared.settings.tenants.of(&row.tenant).is_none();
                vacant.insert(Proxy { waiter, ticket, may_wake_early });
            }
        }
        Ok(())
    }

    /// Wakes the runs that have a permit, and those that will have one by the time a worker takes them.
    async fn wake_ready(&mut self) -> Result<(), StoreError> {
        // These are also the runs that keep their lease while they wait.
        let soon = self.queue.pace();
        // The rank and tenant of the last proxy that was too far back. Their later ones need no check.
        let mut too_far: Option<(Rank, String)> = None;
        let is_ready = |_: &String, Proxy { waiter, ticket, may_wake_early }: &mut Proxy| {
            if ticket.is_granted() {
                return true;
            }
            if too_far.as_ref().is_some_and(|(rank, tenant)| *rank == waiter.rank && *tenant == waiter.tenant) {
                return false;
            }
            if ticket.is_preceded_by(soon) {
                too_far = Some((waiter.rank, waiter.tenant.clone()));
                return false;
            }
            *may_wake_early
        };
        let mut ready = BTreeMap::from_iter(self.proxies.extract_if(.., is_ready));
        let waiters = ready.values().map(|proxy| proxy.waiter.clone()).collect();
        let waiting = still_waiting(self.shared, self.registers, waiters).await?;
        // Reserve first, because this worker may take the run right after the wakeup.
        for (waiter, row) in &waiting {
            if let Some(proxy) = ready.remove(&waiter.name()) {
                let is_executable = self.shared.registry.get(&row.definition).is_some();
                self.shared.limits.reserved.reserve(reservation(waiter), proxy.ticket, is_executable);
            }
        }
        // The remaining proxies belong to runs that no longer wait. Dropping them frees their tickets.
        drop(ready);
        let waiters = Vec::from_iter(waiting.into_iter().map(|(waiter, _)| waiter));
        let messages = waiters.iter().map(|waiter| (waiter, Directive::PermitGranted)).collect();
        let were_first = wake_all(self.shared, self.registers, messages).await;
        // The time starts only now, or a slow store would use it up before any worker can take the run.
        let until = Instant::now() + RESERVED;
        self.reserved.extend(waiters.iter().map(|waiter| (waiter.clone(), until)));
        for (waiter, was_first) in waiters.iter().zip(were_first?) {
            if !was_first {
                // Another worker has woken the run, and reserves a permit for it.
                self.shared.limits.reserved.discard(reservation(waiter));
            }
        }
        Ok(())
    }

    /// Frees the tickets of the runs that another worker has taken, or that none has taken in time.
    async fn end_reservations(&mut self) -> Result<(), StoreError> {
        let shared = self.shared;
        let now = Instant::now();
        self.reserved.retain(|(waiter, _)| shared.limits.reserved.has(reservation(waiter)));
        let rows = rows_of(shared, self.reserved.iter().map(|(waiter, _)| waiter.run).collect()).await?;
        let is_over = |(waiter, until): &mut (Waiter, Instant)| {
            let is_elsewhere = |row: &RunRow| row.fence != waiter.fence && row.worker.as_ref() != Some(&shared.worker);
            *until <= now || rows.get(&waiter.run).is_none_or(is_elsewhere)
        };
        for (waiter, _) in self.reserved.extract_if(.., is_over) {
            shared.limits.reserved.discard(reservation(&waiter));
        }
        Ok(())
    }
}

fn reservation(waiter: &Waiter) -> Reservation {
    (waiter.run, waiter.queue.clone(), waiter.rank == Rank::Undo)
}
