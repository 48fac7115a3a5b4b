//! One worker's queue for one limit. It tracks waiting and admitted attempts, and admits them in the order
//! of `limit_order.rs`.
//!
//! `worker/limits` decides how many attempts the worker may admit. While a limit is far from exhausted, it also reserves
//! *spare* permits, which admit an attempt without a write. They count as admitted attempts that are not sent yet.
//!
//! An *exchange* reports the queue's usage to the store and takes free capacity. The *stored queue* holds the runs that
//! have released their lease to wait.

use super::leases::HeldLease;
use super::limit_order::{Position, Rank, Turns};
use super::queue_place::Section;
use crate::sync::Mutex;
use saga_model::contract::Limit;
use saga_model::decide::LimitedCall;
use saga_model::payload::Payload;
use saga_model::run::{Priority, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::iter::repeat_n;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The maximum length of [`Usage::expiries`]. If there are more attempts, adjacent ones share an element.
const MAX_EXPIRIES: usize = 32;

/// A worker holds at most one in this many of a limit's permits as spare ones, and at most [`MAX_SPARES`].
const SPARE_ONE_IN: usize = 16;

const MAX_SPARES: u32 = 128;

/// A queue gives up its spare permits after this long without a new attempt. It is also how long a report may be delayed
/// while there are spare permits.
pub(crate) const SPARES_KEPT: Duration = Duration::from_millis(100);

/// The number of attempts in quick succession after which a queue asks for spare permits. A process that makes a few
/// calls and exits must not leave a reserve behind.
const BUSY_AFTER: u32 = 8;

/// A rate with a longer period has no spare permits, because those of a dead worker count for one more period.
const LONGEST_PERIOD_WITH_SPARES: Duration = Duration::from_secs(10);

/// The most attempts that wait in a worker's memory at one limit. Further runs wait in the store.
pub(crate) const MAX_QUEUE_LEN: usize = 1_000;

/// This many attempts may wait in a worker's memory even at a small and slow limit.
const MIN_REACH: usize = 8;

/// How long a ticket is reserved for a run that was woken and has not been claimed yet.
pub(crate) const RESERVED: Duration = Duration::from_secs(1);

/// The period over which a queue measures how fast it moves. It ends with the last admission.
const RECENT: Duration = Duration::from_secs(2);

/// A queue stands still if it has admitted nothing for this long. On a slow store, five calls can end together every
/// three seconds. Their successors must be ready by then, so a shorter pause does not count.
const STANDSTILL: Duration = Duration::from_secs(5);

/// Identifies a queue among all workers.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct QueueId {
    pub(crate) limit: String,
    /// The digest of the key, for a limit with keys.
    pub(crate) key: Option<String>,
}

impl QueueId {
    pub(crate) fn new(limit: &str, key: Option<&str>) -> QueueId {
        QueueId { limit: limit.to_owned(), key: key.map(|key| Payload::from_bytes(key.as_bytes()).digest()) }
    }
}

/// How much of a limit a worker uses, and how much more it requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    /// Attempts that were granted and have not ended.
    pub(crate) under_way: u32,
    /// Attempts that were granted and count against the rate.
    pub(crate) recent: u32,
    /// The numbers of waiting undos and of other waiting attempts.
    pub(crate) waiting: [u32; 2],
    /// The times at which the attempts in `recent` stop counting against the rate limit, as `(time, attempts)` pairs
    /// sorted by time. Omits attempts that are not sent yet. Empty for a worker that runs an earlier release.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) expiries: Vec<(Timestamp, u32)>,
}

impl Usage {
    pub(crate) fn is_waiting(&self) -> bool {
        self.waiting != [0, 0]
    }

    /// Returns whether `recent` includes any attempt that has no entry in `expiries`, such as one that is not sent yet.
    pub(crate) fn has_unsent(&self) -> bool {
        self.expiries.iter().map(|(_, count)| *count).fold(0, u32::saturating_add) < self.recent
    }
}

pub(crate) struct Queue {
    pub(crate) id: QueueId,
    /// An operator can change its size.
    limit: Mutex<Limit>,
    state: Mutex<State>,
    /// Notified when the usage has changed.
    pub(crate) changed: Notify,
    /// Notified when a run of this worker has joined the limit's stored queue.
    pub(crate) stored: Notify,
    /// Notified when a ticket is granted that stands for a run in the stored queue.
    pub(crate) proxy_granted: Notify,
}

#[derive(Default)]
struct State {
    /// The waiting attempts, each with the lease through which its run is woken. A run in the stored queue has none.
    waiting: BTreeMap<Position, Option<Arc<HeldLease>>>,
    turns: Turns,
    /// The times at which waiting attempts were admitted within [`RECENT`].
    admitted: VecDeque<Instant>,
    /// The number of the next ticket.
    next: u64,
    /// Tickets with a lower number have been compared with the free capacity at least once.
    answered: u64,
    /// The number of admitted attempts that have not ended.
    under_way: u32,
    /// The number of admitted attempts that are not sent yet.
    unsent: u32,
    /// The time at which each sent attempt stops counting against the rate, on the local clock and on the store's.
    sent: VecDeque<(Instant, Timestamp)>,
    spares: u32,
    /// When the last successful exchange began. The store may have reclaimed spare permits that are much older.
    confirmed: Option<Instant>,
    /// The time of the last attempt, and the number of attempts since the last pause of [`SPARES_KEPT`].
    streak: Option<(Instant, u32)>,
}

impl State {
    /// Returns the number of attempts that have joined in quick succession, up to now.
    fn streak(&self, now: Instant) -> u32 {
        match self.streak {
            Some((last, count)) if now < last + SPARES_KEPT => count,
            _ => 0,
        }
    }

    fn undos(&self) -> usize {
        self.waiting.range(..Position::start_of_rank(Rank::Forward(Priority::High))).count()
    }

    /// Removes the attempt that is next, and returns its lease. The outer `None` means that nothing waits, and the
    /// inner one that the attempt belongs to a run in the stored queue.
    fn pop_next(&mut self) -> Option<Option<Arc<HeldLease>>> {
        let next = self.turns.next(&self.waiting)?;
        self.waiting.remove(&next)
    }

    /// Returns the sent attempts in at most [`MAX_EXPIRIES`] groups. Each group expires with its last attempt.
    fn expiries(&self) -> Vec<(Timestamp, u32)> {
        let sent = self.sent.len();
        let group_size = sent.div_ceil(MAX_EXPIRIES).max(1);
        let expiry_of_group = |first: usize| {
            let size = group_size.min(sent - first);
            let (_, until) = self.sent[first + size - 1];
            (until, saturating_u32(size))
        };
        (0..sent).step_by(group_size).map(expiry_of_group).collect()
    }

    /// Wakes the runs whose attempts an exchange has refused for the first time. `issued` is the number of tickets that
    /// the exchange knew of.
    fn wake_newly_refused(&mut self, issued: u64) {
        let new_tickets = self.answered..issued;
        if new_tickets.is_empty() {
            return;
        }
        self.answered = issued;
        for (position, lease) in &self.waiting {
            if new_tickets.contains(&position.number)
                && let Some(lease) = lease
            {
                lease.changed.notify_one();
            }
        }
    }

    fn are_spares_valid(&self, now: Instant) -> bool {
        self.confirmed.is_some_and(|confirmed| now < confirmed + 3 * SPARES_KEPT)
    }
}

fn saturating_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

/// One attempt's place in the queue, and later its permit. Dropping the ticket gives up either.
pub(crate) struct Ticket {
    queue: Arc<Queue>,
    position: Position,
    is_sent: AtomicBool,
}

/// The state of a queue at the start of an exchange.
pub(crate) struct Snapshot {
    pub(crate) usage: Usage,
    /// When the usage next changes because a sent attempt stops counting against the rate.
    pub(crate) expires: Option<Instant>,
    /// The number of waiting attempts whose runs have a lease.
    pub(crate) waiting_here: usize,
    /// The number of tickets issued so far.
    issued: u64,
    taken_at: Instant,
    /// The number of further spare permits that the queue can use.
    pub(crate) wanted_spares: u32,
}

impl Queue {
    pub(crate) fn new(id: QueueId, limit: Limit) -> Arc<Queue> {
        Arc::new(Queue {
            id,
            limit: Mutex::new(limit),
            state: Mutex::default(),
            changed: Notify::new(),
            stored: Notify::new(),
            proxy_granted: Notify::new(),
        })
    }

    pub(crate) fn limit(&self) -> Limit {
        *self.limit.lock()
    }

    pub(crate) fn set_limit(&self, limit: Limit) {
        let previous = std::mem::replace(&mut *self.limit.lock(), limit);
        if previous != limit {
            self.drop_spares();
            self.shorten_expiries();
            self.changed.notify_one();
            self.stored.notify_one();
        }
    }

    /// Counts the attempts that an earlier queue with this ID has sent. `now` is the time by the store's clock.
    pub(crate) fn restore(&self, expiries: &[(Timestamp, u32)], now: Timestamp) {
        let sent =
            |&(until, count): &(Timestamp, u32)| repeat_n((Instant::now() + until.since(now), until), count as usize);
        self.state.lock().sent = expiries.iter().flat_map(sent).collect();
        self.shorten_expiries();
    }

    /// Lets no attempt count for longer than one period from now. It may have been sent under a longer period.
    fn shorten_expiries(&self) {
        let Some((_, period)) = self.limit().rate else { return };
        let latest = Instant::now() + period;
        for (local, stored) in self.state.lock().sent.iter_mut().filter(|(local, _)| *local > latest) {
            *stored = stored.minus(*local - latest);
            *local = latest;
        }
    }

    /// Returns the most attempts that the limit can admit at once.
    pub(crate) fn burst(&self) -> usize {
        let limit = self.limit();
        let burst = match (limit.max_concurrent, limit.rate) {
            (Some(concurrent), Some((per_period, _))) => concurrent.min(per_period),
            (Some(concurrent), None) => concurrent,
            (None, Some((per_period, _))) => per_period,
            (None, None) => 1,
        };
        burst as usize
    }

    /// Returns how many attempts the queue can be expected to admit within [`RECENT`].
    pub(crate) fn pace(&self) -> usize {
        let mut state = self.state.lock();
        let now = Instant::now();
        let period_end = match state.admitted.back() {
            Some(last) if now < *last + STANDSTILL => *last,
            _ => now,
        };
        while state.admitted.pop_front_if(|at| *at + RECENT <= period_end).is_some() {}
        // A rate with a long period admits a burst, and then nothing.
        if self.limit().rate.is_some_and(|(_, period)| period > RECENT) { 0 } else { state.admitted.len() }
    }

    /// Returns the number of waiting attempts that may get a permit soon.
    pub(crate) fn reach(&self) -> usize {
        self.burst().max(self.pace()).clamp(MIN_REACH, MAX_QUEUE_LEN)
    }

    /// Returns the tenant that got the last permit of a rank.
    pub(crate) fn last_served(&self, rank: Rank) -> Option<Section> {
        self.state.lock().turns.last_served.get(&rank).copied()
    }

    /// Queues an attempt. `since` is the time at which it started to wait.
    pub(crate) fn join(
        self: &Arc<Queue>,
        rank: Rank,
        tenant: &str,
        since: Timestamp,
        run: Option<Arc<HeldLease>>,
    ) -> Ticket {
        let section = Section::of(tenant);
        let mut state = self.state.lock();
        let position = Position { rank, section, since, number: state.next };
        state.next += 1;
        let now = Instant::now();
        state.streak = Some((now, state.streak(now).saturating_add(1)));
        if state.spares > 0 && state.are_spares_valid(now) {
            state.spares -= 1;
            state.under_way += 1;
            state.unsent += 1;
        } else {
            state.waiting.insert(position, run);
        }
        self.report_change(&state);
        Ticket { queue: self.clone(), position, is_sent: AtomicBool::new(false) }
    }

    /// Returns the most spare permits that a worker holds. A small limit has none.
    fn max_spares(&self) -> u32 {
        if self.limit().rate.is_some_and(|(_, period)| period > LONGEST_PERIOD_WITH_SPARES) {
            return 0;
        }
        u32::try_from(self.burst() / SPARE_ONE_IN).unwrap_or(u32::MAX).min(MAX_SPARES)
    }

    /// Requests an exchange, unless there are enough spare permits. Then the next exchange is due soon anyway.
    fn report_change(&self, state: &State) {
        if state.spares <= self.max_spares() / 2 || !state.waiting.is_empty() {
            self.changed.notify_one();
        }
    }

    /// Returns whether an exchange has succeeded.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.state.lock().confirmed.is_some()
    }

    pub(crate) fn has_spares(&self) -> bool {
        self.state.lock().spares > 0
    }

    /// Gives up the spare permits, and returns whether there were any. The next exchange frees them.
    pub(crate) fn drop_spares(&self) -> bool {
        std::mem::take(&mut self.state.lock().spares) > 0
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        let mut state = self.state.lock();
        let now = Instant::now();
        let is_busy = state.streak(now) >= BUSY_AFTER;
        if !is_busy || !state.are_spares_valid(now) {
            state.spares = 0;
        }
        let needs_spares = is_busy && state.spares <= self.max_spares() / 2;
        let wanted_spares = if needs_spares { self.max_spares() - state.spares } else { 0 };
        while state.sent.pop_front_if(|(until, _)| *until <= now).is_some() {}
        let undos = state.undos();
        let has_rate = self.limit().rate.is_some();
        let usage = Usage {
            under_way: state.under_way + state.spares,
            recent: if has_rate { state.unsent + state.spares + saturating_u32(state.sent.len()) } else { 0 },
            waiting: [undos, state.waiting.len() - undos].map(saturating_u32),
            expiries: state.expiries(),
        };
        Snapshot {
            usage,
            expires: state.sent.front().map(|(until, _)| *until),
            waiting_here: state.waiting.values().flatten().count(),
            issued: state.next,
            taken_at: now,
            wanted_spares,
        }
    }

    /// Admits up to `attempts` waiting attempts, and adds `spares`. Also wakes the runs of newly queued attempts that must
    /// keep waiting.
    pub(crate) fn admit(&self, attempts: u32, spares: u32, snapshot: &Snapshot) {
        let state = &mut *self.state.lock();
        state.spares += spares;
        state.confirmed = Some(snapshot.taken_at);
        for admitted in 0..attempts + state.spares {
            let Some(lease) = state.pop_next() else { break };
            // Once the granted permits are used up, each further attempt takes a spare one.
            if admitted >= attempts {
                state.spares -= 1;
            }
            state.under_way += 1;
            state.unsent += 1;
            state.admitted.push_back(Instant::now());
            match &lease {
                Some(lease) => lease.changed.notify_one(),
                None => self.proxy_granted.notify_one(),
            }
        }
        state.admitted.drain(..state.admitted.len().saturating_sub(MAX_QUEUE_LEN));
        state.wake_newly_refused(snapshot.issued);
    }
}

impl Ticket {
    pub(crate) fn limit(&self) -> &'static str {
        self.queue.limit().name
    }

    pub(crate) fn is_granted(&self) -> bool {
        !self.queue.state.lock().waiting.contains_key(&self.position)
    }

    /// Returns whether this attempt has been compared with the free capacity at least once.
    pub(crate) fn is_answered(&self) -> bool {
        self.position.number < self.queue.state.lock().answered
    }

    /// Returns whether at least `others` attempts wait ahead of this one.
    pub(crate) fn is_preceded_by(&self, others: usize) -> bool {
        let State { waiting, turns, .. } = &*self.queue.state.lock();
        let is_waiting = waiting.contains_key(&self.position);
        is_waiting && waiting.len() > others && turns.is_preceded_by(waiting, self.position, others)
    }

    pub(crate) fn rank(&self) -> Rank {
        self.position.rank
    }

    /// Returns the time at which the attempt started to wait.
    pub(crate) fn since(&self) -> Timestamp {
        self.position.since
    }

    pub(crate) fn queue(&self) -> &Arc<Queue> {
        &self.queue
    }

    /// Sets the lease through which a grant wakes the run.
    fn set_lease(&self, run: &Arc<HeldLease>) {
        if let Some(before) = self.queue.state.lock().waiting.get_mut(&self.position) {
            *before = Some(run.clone());
        }
    }

    /// Records that the attempt is sent. `now` is the time by the store's clock.
    pub(crate) fn send(&self, now: Timestamp) {
        let mut state = self.queue.state.lock();
        let was_sent = self.is_sent.swap(true, Ordering::Relaxed);
        if !was_sent {
            state.unsent -= 1;
        }
        if let Some((_, period)) = self.queue.limit().rate {
            state.sent.push_back((Instant::now() + period, now.plus(period)));
            self.queue.report_change(&state);
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = self.queue.state.lock();
        let was_granted = state.waiting.remove(&self.position).is_none();
        if was_granted {
            state.under_way -= 1;
            if !*self.is_sent.get_mut() {
                state.unsent -= 1;
            }
        }
        self.queue.report_change(&state);
    }
}

/// The tickets of one run's attempts that have not started.
pub(crate) type RunTickets = BTreeMap<LimitedCall, Ticket>;

/// The tickets of the runs that this worker has woken, and that have not been claimed yet.
#[derive(Default)]
pub(crate) struct ReservedTickets(Mutex<BTreeMap<Reservation, ReservedTicket>>);

struct ReservedTicket {
    ticket: Ticket,
    /// Whether this worker has the run's saga. Workers with different sagas can share a limit.
    is_executable: bool,
}

/// A run, a queue, and whether the ticket is for an undo.
pub(crate) type Reservation = (RunId, QueueId, bool);

impl ReservedTickets {
    pub(crate) fn reserve(&self, reservation: Reservation, ticket: Ticket, is_executable: bool) {
        self.0.lock().insert(reservation, ReservedTicket { ticket, is_executable });
    }

    /// Returns whether a ticket is reserved for this run, and this worker can execute it.
    pub(crate) fn awaits(&self, run: RunId) -> bool {
        self.0.lock().iter().any(|((owner, ..), reserved)| *owner == run && reserved.is_executable)
    }

    /// Returns the ticket of a run that this worker has claimed.
    pub(crate) fn take(&self, reservation: Reservation, lease: &Arc<HeldLease>) -> Option<Ticket> {
        let ticket = self.0.lock().remove(&reservation)?.ticket;
        ticket.set_lease(lease);
        Some(ticket)
    }

    pub(crate) fn has(&self, reservation: Reservation) -> bool {
        self.0.lock().contains_key(&reservation)
    }

    pub(crate) fn discard(&self, reservation: Reservation) {
        self.0.lock().remove(&reservation);
    }

    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn join(queue: &Arc<Queue>) -> Ticket {
        queue.join(Rank::Forward(Priority::Normal), "", Timestamp(0), None)
    }

    /// Returns a queue after `attempts` attempts and an exchange that granted all the spare permits that it wanted.
    fn after(limit: Limit, attempts: u32) -> Arc<Queue> {
        let queue = Queue::new(QueueId::new("bank", None), limit);
        (0..attempts).for_each(|_| drop(join(&queue)));
        let snapshot = queue.snapshot();
        queue.admit(0, snapshot.wanted_spares, &snapshot);
        queue
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_busy_queue_of_a_large_limit_with_a_short_period_reserves_permits() {
        let bank = Limit::named("bank");
        let second = Duration::from_secs(1);
        let reserved = |limit, attempts| after(limit, attempts).snapshot().usage.under_way;
        assert_eq!(reserved(bank.rate(1_000, second), BUSY_AFTER), 62);
        assert_eq!(reserved(bank.rate(1_000, second), BUSY_AFTER - 1), 0);
        assert_eq!(reserved(bank.rate(1_000, second * 86_400), BUSY_AFTER), 0);
        assert_eq!(reserved(bank.max_concurrent(15), BUSY_AFTER), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_spare_permit_is_used_only_while_its_exchange_is_recent() {
        let queue = after(Limit::named("bank").max_concurrent(1_000), BUSY_AFTER);
        let ticket = join(&queue);
        assert!(ticket.is_granted());
        assert_eq!(queue.snapshot().usage.under_way, 62, "the store already counts the attempt");
        tokio::time::advance(3 * SPARES_KEPT).await;
        assert!(!join(&queue).is_granted());
    }
}
