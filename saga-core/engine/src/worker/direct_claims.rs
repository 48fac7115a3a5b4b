//! Claims runs in the commit that makes them due: new children, and runs in this worker's memory that get a message.
//!
//! This saves the claim's commit, and the reads of the journal and the inbox. It is only an optimization: the claim
//! loop finds every run that is left out. If a commit's response is lost, the renewal loop releases its leases.

use super::Worker;
use super::resume::{LeasedRun, load_and_drive};
use crate::runtime::slots::Slot;
use crate::storage::writer::{ClaimRequest, Claimant};
use saga_model::run::RunId;
use saga_store::{Delivery, DirectClaim, LeaseAction, RelatedWrite, Write};
use tokio::time::Instant;

impl Claimant for Worker {
    fn claim_with(&self, write: &Write) -> Option<ClaimRequest> {
        let shared = &self.shared;
        // Taken before the check, so that a stop either is seen here or waits for the claim.
        let pending = shared.leases.expect_claim();
        if shared.is_stopping() || !shared.can_renew() {
            return None;
        }
        let mut runs = self.recipients_in_memory(write);
        if runs.is_empty() {
            return None;
        }
        let inherited = usize::from(self.inherits_slot(write));
        let slots: Vec<_> = std::iter::from_fn(|| shared.slots.try_unassigned()).take(runs.len() - inherited).collect();
        let capacity = slots.len() + inherited;
        // Without a slot, no run can be claimed. Runs that this worker already holds can still get their messages.
        if capacity == 0 {
            runs.retain(|run| shared.leases.has(*run));
        }
        let worker = shared.worker.clone();
        let lease = shared.settings.lease;
        let limits = shared.settings.tenants.clone();
        let claim = DirectClaim { worker, lease, runs, capacity, limits, paused: shared.paused.rows() };
        let worker = self.clone();
        let requested_at = Instant::now();
        let receive = Box::new(move |deliveries| {
            worker.receive(deliveries, slots, requested_at);
            drop(pending);
        });
        if claim.runs.is_empty() { None } else { Some(ClaimRequest { claim, receive }) }
    }
}

impl Worker {
    /// Returns the runs that the write starts or sends a message to, if this worker can resume them without a read, or
    /// must not leave them to the claim loop.
    fn recipients_in_memory(&self, write: &Write) -> Vec<RunId> {
        let resident = |run| {
            let is_in_memory = self.shared.leases.has(run) || self.parked.has(run);
            if is_in_memory || self.shared.limits.must_pass_backlog(run) { Some(run) } else { None }
        };
        let recipient = |related: &RelatedWrite| match related {
            RelatedWrite::Begin(new) => self.shared.registry.get(&new.definition).map(|_| new.run),
            RelatedWrite::Tell(post) => resident(post.run),
        };
        match write {
            Write::Create(_) => Vec::new(),
            Write::Append(append) => append.relatives.iter().filter_map(recipient).collect(),
            Write::Post(post) => resident(post.run).into_iter().collect(),
        }
    }

    /// Returns whether one claimed run can have the slot of a run that releases its lease.
    ///
    /// A full worker leaves each slot that becomes free to the claim loop, so that older due runs do not starve.
    fn inherits_slot(&self, write: &Write) -> bool {
        let releasing = match write {
            Write::Append(append) if append.then != LeaseAction::Keep => append.run,
            // The recipient gets the slot of a run that is on its way to a stored queue.
            Write::Post(post) if self.shared.limits.must_pass_backlog(post.run) => return true,
            // The recipient needs a new lease only if it releases its current one first.
            Write::Post(post) => post.run,
            _ => return false,
        };
        !self.shared.slots.is_full() && self.shared.leases.has_slot(releasing)
    }

    fn receive(&self, deliveries: Vec<Delivery>, mut slots: Vec<Slot>, requested_at: Instant) {
        let leases = &self.shared.leases;
        for Delivery { run, claimed, journal, items } in deliveries {
            let claimed = claimed.map(|claimed| LeasedRun::of(self, claimed, requested_at, slots.pop()));
            leases.deliver(run, items);
            if let Some(claimed) = claimed {
                tokio::spawn(load_and_drive(self.clone(), claimed.with_prefix(journal)));
            }
        }
    }
}
