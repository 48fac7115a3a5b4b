//! Wakes the runs at the head of a limit's stored queue.
//!
//! Each worker with the limit holds a *proxy* ticket for each of the first few runs, and wakes a run when its ticket is
//! granted or about to be. The ticket then stays reserved until a worker takes the run. The cost therefore depends on how
//! fast the queue moves, and not on its length.
//!
//! The *stored queue* has a *waiter* for each run that has released its lease to wait for a permit. A *ticket* is a
//! place in the worker's in-memory queue, and becomes a permit when it is granted. A *rank* is a section of a queue:
//! undos come first, and then each priority.

use crate::runtime::concurrent::try_join_all;
use crate::runtime::limit_queue::{MAX_QUEUE_LEN, Queue, QueueId, RESERVED, Rank, Reservation, Ticket};
use crate::runtime::limit_waiters::{Waiter, prefix_of, prefix_of_rank};
use crate::runtime::queue_place::{QueuePlace, rows_of, still_waiting};
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use saga_model::decide::directive::Directive;
use saga_store::{RegisterStore, RunRow, StoreError, limits};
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
    /// By the name of the waiter's register, and therefore in the order of the queue.
    proxies: BTreeMap<String, Proxy>,
    /// The runs that were woken, each with the end of its reservation.
    reserved: Vec<(Waiter, Instant)>,
    /// Whether the queue has to be read again.
    is_outdated: bool,
    /// The ranks of which the last read left waiters out.
    truncated: BTreeSet<Rank>,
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
            truncated: BTreeSet::new(),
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
                warn!(limit = queue.id.limit, %error, "could not wake the runs that wait at a limit; the worker tries again");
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
        (2 * self.queue.burst().max(self.queue.pace()).max(1)).min(MAX_QUEUE_LEN)
    }

    async fn advance(&mut self) -> Result<(), StoreError> {
        if std::mem::take(&mut self.is_outdated) {
            self.read().await?;
        }
        self.end_reservations().await?;
        self.wake_ready().await?;
        let count = |rank: &Rank| self.proxies.values().filter(|proxy| proxy.waiter.rank == *rank).count();
        // Read again if a rank has more waiters in the store, and half of its proxies are used up.
        self.is_outdated |= self.truncated.iter().any(|rank| count(rank) <= self.window() / 2);
        Ok(())
    }

    /// Makes the proxies match the start of the stored queue.
    async fn read(&mut self) -> Result<(), StoreError> {
        let window = self.window();
        let found = read_each_rank(self.registers, &self.queue.id, window).await?;
        self.truncated.clear();
        let mut waiters = Vec::new();
        for of_rank in found.chunk_by(|left, right| left.rank == right.rank) {
            if of_rank.len() >= window {
                self.truncated.insert(of_rank[0].rank);
            }
            waiters.extend(of_rank.iter().take(window).cloned());
        }
        let names = BTreeSet::from_iter(waiters.iter().map(Waiter::name));
        self.proxies.retain(|name, _| names.contains(name));
        waiters.retain(|waiter| !self.proxies.contains_key(&waiter.name()));
        self.add_proxies(waiters).await
    }

    /// Gives a proxy to each of these runs that still waits.
    async fn add_proxies(&mut self, waiters: Vec<Waiter>) -> Result<(), StoreError> {
        let mut paused = Vec::new();
        for (waiter, row) in still_waiting(&*self.shared.store, self.registers, waiters).await? {
            // A paused saga's run cannot use a permit. It joins the queue again when the saga is resumed.
            if self.shared.paused.has(&row.definition) {
                paused.push(waiter);
                continue;
            }
            let ticket = self.queue.join(waiter.rank, waiter.since, None);
            let may_wake_early = self.shared.settings.tenants.of(&row.tenant).is_none();
            self.proxies.insert(waiter.name(), Proxy { waiter, ticket, may_wake_early });
        }
        wake_all(self.shared, self.registers, &paused).await.map(drop)
    }

    /// Wakes the runs that have a permit, and those that will have one by the time a worker takes them.
    async fn wake_ready(&mut self) -> Result<(), StoreError> {
        // `pace` covers two seconds, so this is the number of permits that are expected within one second.
        let soon = self.queue.pace() / 2;
        // The proxies are visited in queue order. Once one is too far back, no later one is woken early.
        let mut is_near = true;
        let is_ready = |_: &String, proxy: &mut Proxy| {
            if proxy.ticket.is_granted() {
                return true;
            }
            is_near = is_near && !proxy.ticket.is_preceded_by(soon);
            is_near && proxy.may_wake_early
        };
        let mut ready = BTreeMap::from_iter(self.proxies.extract_if(.., is_ready));
        let waiters = ready.values().map(|proxy| proxy.waiter.clone()).collect();
        let waiting = still_waiting(&*self.shared.store, self.registers, waiters).await?;
        let waiters = Vec::from_iter(waiting.into_iter().map(|(waiter, _)| waiter));
        // Reserve first, because this worker may take the run right after the wakeup.
        for waiter in &waiters {
            if let Some(proxy) = ready.remove(&waiter.name()) {
                self.shared.limits.reserved.reserve(reservation(waiter), proxy.ticket);
                self.reserved.push((waiter.clone(), Instant::now() + RESERVED));
            }
        }
        // The remaining proxies belong to runs that no longer wait. Dropping them frees their tickets.
        drop(ready);
        let were_first = wake_all(self.shared, self.registers, &waiters).await?;
        for (waiter, was_first) in waiters.iter().zip(were_first) {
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
        let rows = rows_of(&*shared.store, self.reserved.iter().map(|(waiter, _)| waiter.run).collect()).await?;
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

/// Reads the start of each rank of a stored queue, in the order of the queue. `window` is the size of a page.
async fn read_each_rank(registers: &dyn RegisterStore, id: &QueueId, window: usize) -> Result<Vec<Waiter>, StoreError> {
    let limit = u32::try_from(window).unwrap_or(limits::LONGEST_BATCH);
    let read = |prefix: String| async move { Waiter::read(registers, &prefix, &prefix, limit).await };
    let mut found = read(prefix_of(id)).await?;
    if found.len() < limit as usize {
        return Ok(found);
    }
    // A full page may end before the later ranks, as when many high-priority runs wait. The oldest run of those ranks
    // still gets a share of the permits, so read each of them separately.
    let Some(last_rank) = found.last().map(|waiter| waiter.rank) else { return Ok(found) };
    // The page's last rank may be cut short, so read it again too, unless it fills the whole page.
    let fills_page = found.first().is_some_and(|first| first.rank == last_rank);
    if !fills_page {
        found.retain(|waiter| waiter.rank < last_rank);
    }
    let unread = Rank::all().filter(|rank| if fills_page { *rank > last_rank } else { *rank >= last_rank });
    let pages = try_join_all(unread.map(|rank| read(prefix_of_rank(id, rank))).collect()).await?;
    found.extend(pages.concat());
    Ok(found)
}

fn reservation(waiter: &Waiter) -> Reservation {
    (waiter.run, waiter.queue.clone(), waiter.rank == Rank::Undo)
}

/// Wakes runs, and only then removes them from the queue. Returns for each whether this worker removed it.
pub(super) async fn wake_all(
    shared: &Shared,
    registers: &dyn RegisterStore,
    waiters: &[Waiter],
) -> Result<Vec<bool>, StoreError> {
    let waker = &RunWaker::of(shared);
    let wake = |waiter| wake(waker, registers, waiter);
    try_join_all(waiters.iter().map(wake).collect()).await
}

async fn wake(waker: &RunWaker, registers: &dyn RegisterStore, waiter: &Waiter) -> Result<bool, StoreError> {
    let id = format!("typed_sagas::permit {} {} {}", waiter.run, waiter.fence, waiter.inbox_seen);
    waker.wake_once(waiter.run, Directive::PermitGranted, id).await?;
    waiter.leave(registers).await
}
