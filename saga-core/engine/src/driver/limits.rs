//! Gets permits for the calls that `decide` reports as blocked by a rate or concurrency limit. Each blocked attempt
//! holds a ticket: a place in the limit's queue, which becomes the permit when it is granted.
//!
//! A run keeps its slot until the limit has refused its attempt, so slots bound the runs that ask at once. It then keeps
//! its lease only while the permit is near, and not if its tenant has a limit on concurrent runs, because stores count
//! leases against that limit. Otherwise it joins the limit's stored queue, from which `worker/limits` wakes it.

use super::{RunDriver, Stop};
use crate::authoring::limit_key;
use crate::authoring::step_table::AttemptFuture;
use crate::runtime::limit_order::Rank;
use crate::runtime::limit_queue::{Queue, QueueId, RESERVED, RunTickets, Ticket};
use crate::runtime::limit_waiters::Waiter;
use crate::runtime::queue_place::QueuePlace;
use crate::runtime::shared::Shared;
use crate::runtime::slots::Holder;
use saga_model::decide::{AttemptStart, BodyState, LimitedCall};
use saga_model::exchange::RequestKind;
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, Priority, Timestamp};
use saga_store::{Due, LeaseAction};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// After a run has waited this long, its summary names the limit as the reason.
const REPORT_AFTER: Duration = Duration::from_millis(50);

/// How long a run keeps its lease without a sign that its permit is near. A little more than the common period of one
/// second, in which a rate admits nothing.
const KEEPS_LEASE: Duration = Duration::from_millis(1_200);

/// A run's tickets in the queues of its limits.
#[derive(Default)]
pub(super) struct Tickets {
    /// The tickets of the attempts that are blocked or due.
    unsent: RunTickets,
    /// The queue of each blocked call. Finding that of a limit key means reading the call's inputs.
    queues: BTreeMap<CallNumber, Arc<Queue>>,
    /// The tickets of attempts in flight.
    sent: Vec<(CallNumber, Arc<Ticket>)>,
    /// The time at which a worker woke the run because it had a permit for it.
    woken: Option<Timestamp>,
}

enum WaitResult {
    /// Something has changed, so the run has to decide again.
    Decide,
    /// No permit is near, so the run waits in the stored queue.
    Park,
}

impl RunDriver {
    /// Returns the attempts that have permits, in ascending order. Returns none if the saga is paused.
    pub(super) fn granted(&self, shared: &Shared) -> Vec<LimitedCall> {
        let Some(tickets) = &self.tickets else { return Vec::new() };
        if self.is_saga_paused(shared) {
            return Vec::new();
        }
        tickets.unsent.iter().filter(|(_, ticket)| ticket.is_granted()).map(|(attempt, _)| *attempt).collect()
    }

    fn is_saga_paused(&self, shared: &Shared) -> bool {
        shared.paused.has(&self.registered.row)
    }

    pub(super) fn note_permit_wakeup(&mut self, at: Timestamp) {
        self.tickets.get_or_insert_default().woken = Some(at);
    }

    /// Drops the unsent tickets, except those of the attempts that are due.
    pub(super) fn leave_limit_queues(&mut self, shared: &Shared) {
        self.request_permits(shared, &[]);
    }

    /// Queues the `blocked` attempts for permits. Drops every other unsent ticket, unless its attempt is due.
    pub(super) fn request_permits(&mut self, shared: &Shared, blocked: &[LimitedCall]) {
        if blocked.is_empty() && self.tickets.is_none() {
            return;
        }
        let blocked = if self.is_saga_paused(shared) { &[] } else { blocked };
        let mut tickets = self.tickets.take().unwrap_or_default();
        let mut old_tickets = std::mem::take(&mut tickets.unsent);
        let mut old_queues = std::mem::take(&mut tickets.queues);
        tickets.unsent.extend(old_tickets.extract_if(.., |attempt, _| self.attempts.is_due(attempt.call)));
        let was_woken = tickets.woken.is_some();
        let mut counts: BTreeMap<*const Queue, usize> = BTreeMap::new();
        for attempt in blocked {
            let known = old_queues.remove(&attempt.call);
            let Some(queue) = known.or_else(|| self.queue_of(shared, attempt)) else { continue };
            let count = counts.entry(Arc::as_ptr(&queue)).or_default();
            *count += 1;
            // A run has a thousand branches at one limit. It takes only as many new tickets as the limit can admit at
            // once, so that it does not fill the queue ahead of later runs.
            let has_room = *count <= queue.burst();
            if let Some(ticket) = old_tickets.remove(attempt) {
                tickets.unsent.insert(*attempt, ticket);
            } else if has_room {
                tickets.unsent.insert(*attempt, self.new_ticket(shared, &queue, attempt, was_woken));
            }
            tickets.queues.insert(attempt.call, queue);
        }
        self.tickets = Some(tickets);
    }

    /// Takes the ticket that was reserved for the attempt when its run was woken, or else joins the queue.
    fn new_ticket(&self, shared: &Shared, queue: &Arc<Queue>, attempt: &LimitedCall, was_woken: bool) -> Ticket {
        let reservation = (self.run.id, queue.id.clone(), attempt.is_undo);
        if let Some(reserved) = shared.limits.reserved.take(reservation, &self.lease) {
            return reserved;
        }
        // A run that was woken for a permit had reached the front of a queue, so it goes first. Any other run counts as
        // waiting since its last journal entry, even if another worker wrote that entry.
        let (priority, since) = if was_woken {
            (Priority::High, Timestamp(0))
        } else {
            (self.run.priority().unwrap_or_default(), self.run.updated)
        };
        let rank = if attempt.is_undo { Rank::Undo } else { Rank::Forward(priority) };
        queue.join(rank, &self.run.tenant, since, Some(self.lease.clone()))
    }

    /// Returns the queue of the attempt's limit or, if that limit has keys, the queue of the call's limit key.
    fn queue_of(&self, shared: &Shared, attempt: &LimitedCall) -> Option<Arc<Queue>> {
        let extras = self.registered.steps.extras.get(attempt.step)?;
        let Some(expression) = extras.limit_key else {
            return shared.limits.open(&QueueId::new(extras.limit?.name, None));
        };
        // A new call may have no journal entry yet. Its inputs are then still in the body's request.
        let (inputs, needs, consumes) = match (self.run.step(attempt.call), self.body.state()) {
            (Some(step), _) => (&step.inputs, &step.needs, &step.consumes),
            (None, BodyState::Pending(pending)) => match &pending.get(attempt.call)?.kind {
                RequestKind::Step { inputs, .. } => (&inputs.payload, &inputs.needs, &inputs.consumes),
                _ => return None,
            },
            (None, _) => return None,
        };
        let limit_key = limit_key(expression, self.id(), inputs, &self.run.outputs(needs.iter().chain(consumes)));
        shared.limits.open(&QueueId::new(extras.limit?.name, Some(&limit_key)))
    }

    /// Gives up the places in the queues of limit keys that calls hold without a journal entry. After a reload, their
    /// numbers may belong to calls with other limit keys.
    pub(super) fn forget_unjournaled_limit_keys(&mut self) {
        let Some(tickets) = &mut self.tickets else { return };
        let is_journaled = |call: CallNumber| self.run.step(call).is_some();
        tickets.queues.retain(|call, _| is_journaled(*call));
        tickets.unsent.retain(|attempt, ticket| is_journaled(attempt.call) || ticket.queue().id.key.is_none());
    }

    /// Wraps an attempt so that it counts against its limit from the moment it is sent.
    pub(super) fn with_ticket(&mut self, shared: &Shared, start: AttemptStart, future: AttemptFuture) -> AttemptFuture {
        let Some(tickets) = &mut self.tickets else { return future };
        let is_for = |attempt: &LimitedCall, _: &mut Ticket| {
            attempt.call == start.call && attempt.is_undo == (start.phase == Phase::Undo)
        };
        let granted = tickets.unsent.extract_if(.., is_for).map(|(_, ticket)| (start.call, Arc::new(ticket)));
        tickets.sent.extend(granted);
        // An attempt that is repeated after a failure of the store still has its ticket.
        let Some((_, ticket)) = tickets.sent.iter().find(|(call, _)| *call == start.call) else { return future };
        let ticket = ticket.clone();
        let now = shared.clock.now();
        let created = Instant::now();
        tickets.woken = None;
        Box::pin(async move {
            ticket.send(now.plus(created.elapsed()));
            future.await
        })
    }

    /// Releases the permits of the attempts that have ended.
    pub(super) fn release_permits(&mut self) {
        if let Some(tickets) = &mut self.tickets {
            tickets.sent.retain(|(call, _)| self.attempts.is_in_flight(*call));
        }
    }

    fn waiting(&self) -> impl Iterator<Item = &Ticket> {
        self.tickets.iter().flat_map(|tickets| tickets.unsent.values())
    }

    /// Waits until an attempt has a permit, `until` passes, or something else needs a decision.
    pub(super) async fn wait_at_limit(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        let Some(limit) = self.waiting().next().map(Ticket::limit) else {
            // The saga is paused. No worker takes the run before it is resumed.
            self.commit_and_release(shared, Due::Now).await?;
            return Err(Stop::Parked);
        };
        let reason = format!("waits for its turn at the limit `{limit}`");
        self.commit(shared).await?;
        // A run that is far behind takes its slot along to the stored queue. The worker therefore claims a backlog only as
        // fast as the store can queue it.
        let is_far_behind = self.waiting().all(|ticket| ticket.is_preceded_by(ticket.queue().reach()));
        if !is_far_behind && let WaitResult::Decide = self.wait_in_memory(shared, until, &reason).await? {
            // If the run gave up its slot for the wait, it needs one to go on.
            if !shared.is_stopping()
                && !shared.leases.has_slot(self.id())
                && let Some(slot) = shared.slots.acquire(Holder::claimed(&self.run.saga, &self.run.tenant)).await
            {
                self.lease.hold_slot(slot);
            }
            return Ok(());
        }
        self.journal.wait_reason = Some(reason);
        self.wait_in_store(shared, until).await
    }

    /// Waits with the lease. The only request is one commit, which names the limit in the summary.
    async fn wait_in_memory(
        &mut self,
        shared: &Shared,
        until: Option<Timestamp>,
        reason: &str,
    ) -> Result<WaitResult, Stop> {
        let started = Instant::now();
        let store_time = shared.clock.now();
        let mut parks_at = self.keeps_lease_for(shared).map(|duration| started + duration);
        let mut reports_at = Some(started + REPORT_AFTER);
        let until = until.and_then(|until| started.checked_add(until.since(store_time)));
        loop {
            let now = Instant::now();
            if !self.lease.may_act() {
                return Err(Stop::Gone);
            }
            if self.needs_decision(shared) || until.is_some_and(|until| until <= now) {
                return Ok(WaitResult::Decide);
            }
            // A ticket that has not been compared with the free capacity yet may be granted at any moment.
            let is_refused = self.waiting().all(Ticket::is_answered);
            if is_refused && parks_at.is_some_and(|at| at <= now) {
                if !self.should_keep_lease(shared) {
                    return Ok(WaitResult::Park);
                }
                parks_at = Some(now + KEEPS_LEASE);
            }
            if is_refused {
                self.lease.release_slot();
            }
            if reports_at.is_some_and(|at| at <= now) {
                reports_at = None;
                self.journal.wait_reason = Some(reason.to_owned());
                self.persist(shared, LeaseAction::Keep, false).await?;
                continue;
            }
            let times = [until, reports_at, parks_at.filter(|at| *at > now)];
            let next = times.into_iter().flatten().fold(self.lease.until(), Instant::min);
            let _ = tokio::time::timeout_at(next, self.lease.changed.notified()).await;
        }
    }

    fn needs_decision(&self, shared: &Shared) -> bool {
        let has_permit = self.waiting().any(Ticket::is_granted);
        has_permit || shared.is_stopping() || self.has_unread_items() || self.is_saga_paused(shared)
    }

    /// Returns how long a waiting run keeps its lease in any case, or `None` if there is no bound.
    fn keeps_lease_for(&self, shared: &Shared) -> Option<Duration> {
        let has_limited_tenant = shared.settings.tenants.of(&self.run.tenant).is_some();
        let Some(woken) = self.tickets.as_ref().and_then(|tickets| tickets.woken) else {
            return Some(if has_limited_tenant { Duration::ZERO } else { KEEPS_LEASE });
        };
        // The run was woken for a reserved permit, but was leased too late for it, or by another worker. That can
        // happen every time. To avoid starving, such a run keeps its lease indefinitely if it is first in the queue.
        let missed_its_permit = !has_limited_tenant || shared.clock.now().since(woken) >= RESERVED;
        let is_first = self.waiting().any(|ticket| !ticket.is_preceded_by(1));
        if missed_its_permit && is_first {
            return None;
        }
        // Other woken runs keep the lease for a while, because another worker may be about to release a permit.
        Some(KEEPS_LEASE)
    }

    /// Returns whether a permit is so near that releasing the lease would cost more than keeping it.
    fn should_keep_lease(&self, shared: &Shared) -> bool {
        shared.settings.tenants.of(&self.run.tenant).is_none()
            && self.waiting().any(|ticket| !ticket.is_preceded_by(ticket.queue().pace()))
    }

    /// Joins the stored queue of each limit that the run waits at, and releases the lease.
    async fn wait_in_store(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        let mut places = BTreeMap::new();
        for ticket in self.waiting() {
            let queue = ticket.queue();
            let waiter = Waiter {
                queue: queue.id.clone(),
                rank: ticket.rank(),
                tenant: self.run.tenant.clone(),
                since: ticket.since(),
                run: self.id(),
                fence: self.lease.fence,
                inbox_seen: self.inbox.seen,
            };
            // All branches that wait in one queue with one rank share a place.
            places.entry((queue.id.clone(), waiter.rank)).or_insert_with(|| (queue.clone(), waiter));
        }
        // A backlog can delay the join for seconds. A ticket that was granted meanwhile would keep its permit unused.
        self.tickets = None;
        // Join first. If the run is woken before it has released its lease, the store refuses the release.
        for (queue, waiter) in places.values() {
            if let Some(registers) = shared.store.registers() {
                let _turn = shared.limits.joins.acquire().await;
                waiter.join(registers).await?;
            }
            queue.stored.notify_one();
        }
        self.park(shared, until, self.last_resort(shared)).await
    }
}
