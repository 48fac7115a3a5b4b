//! Gets permits for the calls that `decide` reports as blocked by a rate or concurrency limit. Each blocked attempt
//! holds a ticket: a place in the limit's queue, which becomes the permit when it is granted.
//!
//! A run that has nothing to do but wait for a permit gives up its slot. It normally keeps its lease, which is cheaper
//! than claiming it again. If its tenant has a limit on concurrent runs, the run releases the lease too, because stores
//! count leases against that limit. The run's tickets are then *parked*: they keep their places in the worker's queues.

use super::{RunDriver, Stop};
use crate::authoring::step_table::AttemptFuture;
use crate::runtime::leases::HeldLease;
use crate::runtime::limit_queue::{ParkedTickets, RunTickets, Ticket};
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use crate::runtime::slots::Holder;
use saga_model::decide::directive::Directive;
use saga_model::decide::{AttemptStart, LimitedCall};
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{Due, LeaseAction, Store, StoreError};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// After a run has waited this long, its summary names the limit as the reason.
const REPORT_AFTER: Duration = Duration::from_millis(50);

/// The most attempts that wait in a worker's memory at one limit. Further runs wait in the store.
const MAX_QUEUE_LEN: usize = 1_000;

/// How long a run waits in the store before it is rechecked, unless woken first. Jitter shortens this by up to half.
const RECHECK: Duration = Duration::from_secs(10);

/// How long a permit is reserved for a run that was woken and has not been claimed yet.
const RESERVED: Duration = Duration::from_secs(1);

/// How often the worker checks, during a reservation, whether the run has been claimed.
const RESERVATION_POLL: Duration = Duration::from_millis(50);

/// A run's tickets in the queues of its limits.
#[derive(Default)]
pub(super) struct Tickets {
    unsent: RunTickets,
    /// The tickets of attempts in flight.
    sent: Vec<(CallNumber, Arc<Ticket>)>,
    /// The time at which a worker woke the run because it had a permit for it.
    woken: Option<Timestamp>,
}

enum WaitResult {
    /// Something has changed, so the run has to decide again.
    Decide,
    Park,
}

impl RunDriver {
    /// Returns the attempts that have permits, in ascending order. Returns none if the saga is paused.
    pub(super) fn granted(&self, shared: &Shared) -> Vec<LimitedCall> {
        let Some(tickets) = self.tickets.as_ref().filter(|_| !self.is_saga_paused(shared)) else { return Vec::new() };
        tickets.unsent.iter().filter(|(_, ticket)| ticket.is_granted()).map(|(attempt, _)| *attempt).collect()
    }

    fn is_saga_paused(&self, shared: &Shared) -> bool {
        shared.paused.has(&self.registered.row)
    }

    /// Takes back the tickets that the run left in this worker when it released its lease.
    pub(super) fn resume_tickets(&mut self, shared: &Shared) {
        if !self.registered.limited.is_empty()
            && let Some(unsent) = shared.parked_tickets.resume(self.id(), &self.lease)
        {
            self.tickets.get_or_insert_default().unsent = unsent;
        }
    }

    pub(super) fn note_permit_wakeup(&mut self, at: Timestamp) {
        self.tickets.get_or_insert_default().woken = Some(at);
    }

    /// Queues the `blocked` attempts for permits. Drops every other unsent ticket, unless its attempt is due.
    pub(super) fn request_permits(&mut self, shared: &Shared, blocked: &[LimitedCall]) {
        if blocked.is_empty() && self.tickets.is_none() {
            return;
        }
        let blocked = if self.is_saga_paused(shared) { &[] } else { blocked };
        let tickets = self.tickets.get_or_insert_default();
        let mut before = std::mem::take(&mut tickets.unsent);
        tickets.unsent.extend(before.extract_if(.., |attempt, _| self.attempts.is_due(attempt.call)));
        // A run that was woken for a permit had reached the front of a queue, so it goes first. Any other run counts as
        // waiting since its last journal entry, even if another worker wrote that entry.
        let since = if tickets.woken.is_some() { Timestamp(0) } else { self.run.updated };
        let mut queued: BTreeMap<&str, usize> = BTreeMap::new();
        for attempt in blocked {
            let limit = self.registered.steps.extras.get(attempt.step).and_then(|extras| extras.limit);
            let Some(queue) = limit.and_then(|limit| shared.limits.get(limit.name)) else { continue };
            let count = queued.entry(queue.limit.name).or_default();
            *count += 1;
            // A run with many branches must not fill the queue ahead of later runs.
            let join = || (*count <= queue.burst()).then(|| queue.join(attempt.is_undo, since, self.lease.clone()));
            tickets.unsent.extend(before.remove(attempt).or_else(join).map(|ticket| (*attempt, ticket)));
        }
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
        let (ticket, now, created) = (ticket.clone(), shared.clock.now(), Instant::now());
        tickets.woken = None;
        Box::pin(async move {
            ticket.send(now.plus(created.elapsed()));
            future.await
        })
    }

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
            // The saga is paused. No worker claims the run before it is resumed.
            self.persist(shared, LeaseAction::Release(Due::Now), true).await?;
            return Err(Stop::Parked);
        };
        let reason = format!("waits for its turn at the limit `{limit}`");
        self.persist(shared, LeaseAction::Keep, true).await?;
        if self.waiting().all(|ticket| ticket.is_preceded_by(MAX_QUEUE_LEN)) {
            self.tickets = None;
        } else if let WaitResult::Decide = self.wait_in_memory(shared, until, &reason).await? {
            if !shared.is_stopping() {
                let slot = shared.slots.acquire(Holder::claimed(&self.run.saga, &self.run.tenant)).await;
                slot.into_iter().for_each(|slot| self.lease.hold_slot(slot));
            }
            return Ok(());
        }
        self.journal.wait_reason = Some(reason);
        self.wait_in_store(shared, until).await
    }

    async fn wait_in_memory(
        &mut self,
        shared: &Shared,
        until: Option<Timestamp>,
        reason: &str,
    ) -> Result<WaitResult, Stop> {
        self.lease.release_slot();
        let (started, now) = (Instant::now(), shared.clock.now());
        let parks_at = self.keeps_lease_for(shared).map(|duration| started + duration);
        let mut reports_at = Some(started + REPORT_AFTER);
        let until = until.and_then(|until| started.checked_add(until.since(now)));
        loop {
            let now = Instant::now();
            if !self.lease.may_act() {
                return Err(Stop::Gone);
            }
            if self.waiting().any(Ticket::is_granted)
                || shared.is_stopping()
                || self.lease.inbox_last() > self.inbox.seen
                || until.is_some_and(|until| until <= now)
            {
                return Ok(WaitResult::Decide);
            }
            if parks_at.is_some_and(|at| at <= now) && self.waiting().all(Ticket::is_answered) {
                return Ok(WaitResult::Park);
            }
            if reports_at.take_if(|at| *at <= now).is_some() {
                // Refresh the paused sagas early, or the summary might name the limit when a pause is the real reason.
                if let Ok(paused) = shared.store.paused().await
                    && shared.paused.replace(paused)
                {
                    shared.due.notify_one();
                }
                if self.is_saga_paused(shared) {
                    return Ok(WaitResult::Decide);
                }
                self.journal.wait_reason = Some(reason.to_owned());
                self.persist(shared, LeaseAction::Keep, false).await?;
                continue;
            }
            let times = [until, reports_at, parks_at.filter(|at| *at > now)];
            let next = times.into_iter().flatten().fold(self.lease.until(), Instant::min);
            let _ = tokio::time::timeout_at(next, self.lease.changed.notified()).await;
        }
    }

    /// Returns how long a waiting run may keep its lease, or `None` if there is no bound.
    fn keeps_lease_for(&self, shared: &Shared) -> Option<Duration> {
        shared.settings.tenants.of(&self.run.tenant)?;
        let Some(woken) = self.tickets.as_ref().and_then(|tickets| tickets.woken) else { return Some(Duration::ZERO) };
        // If the tenant is busy, the run may be claimed too late for its reserved permit every time. To avoid starving,
        // a run that missed its permit and is first in the queue keeps its lease indefinitely.
        let missed_its_permit = shared.clock.now().since(woken) >= RESERVED;
        // Other woken runs keep the lease for `RESERVED`, because another worker may be about to release a permit.
        (!missed_its_permit || self.waiting().all(|ticket| ticket.is_preceded_by(1))).then_some(RESERVED)
    }

    /// Releases the lease. The tickets keep their places, and a grant wakes the run.
    async fn wait_in_store(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        let recheck = shared.clock.now().plus(RECHECK.mul_f64(0.5 + shared.random.jitter() / 2.0));
        let due = until.map_or(recheck, |until| until.min(recheck));
        shared.paused_time.note_due(due);
        // Park the tickets before releasing the lease, because the next claim can follow immediately.
        let reservation = self.tickets.take().map(|tickets| {
            shared.parked_tickets.park(self.id(), self.lease.fence, tickets.unsent);
            Reservation { run: self.id(), lease: self.lease.clone(), parked: shared.parked_tickets.clone() }
        });
        if let Err(stop) = self.persist(shared, LeaseAction::Release(Due::At(due)), true).await {
            self.resume_tickets(shared);
            return Err(stop);
        }
        if let Some(reservation) = reservation {
            let (store, waker) = (shared.store.clone(), RunWaker::of(shared));
            tokio::spawn(async move {
                // Ignore a timeout: by then the run is overdue, so another worker has claimed it or none can claim it.
                if let Ok(Err(error)) = tokio::time::timeout(2 * RECHECK, reservation.serve(&*store, waker)).await {
                    warn!(run = %reservation.run, %error, "could not wake a run that waits at a limit");
                }
            });
        }
        Err(Stop::Parked)
    }
}

/// The parked tickets of one run. They are discarded when this is dropped, unless the run has taken them back.
struct Reservation {
    run: RunId,
    /// The lease that the run has released. Grants still notify it.
    lease: Arc<HeldLease>,
    parked: Arc<ParkedTickets>,
}

impl Reservation {
    /// Waits for a grant, wakes the run, and reserves the permit until a worker has claimed the run.
    async fn serve(&self, store: &dyn Store, waker: RunWaker) -> Result<(), StoreError> {
        let (run, fence) = (self.run, self.lease.fence);
        while self.parked.is_granted(run, fence) == Some(false) {
            self.lease.changed.notified().await;
        }
        let (until, mut is_woken) = (Instant::now() + RESERVED, false);
        while self.parked.is_granted(run, fence).is_some() && Instant::now() < until {
            let is_claimed = store.run(run).await?.is_none_or(|row| row.fence != fence || row.state.is_terminal());
            if !is_claimed && !std::mem::replace(&mut is_woken, true) {
                waker.wake(run, Directive::PermitGranted).await?;
            }
            // If this worker claimed the run, the sleep gives the run time to take its tickets back.
            tokio::time::sleep(RESERVATION_POLL).await;
            if is_claimed {
                break;
            }
        }
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.parked.discard(self.run, self.lease.fence);
    }
}
