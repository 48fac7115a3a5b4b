//! Claims runs in the commit that makes them due: new children, and runs in this worker's memory that get a message.
//!
//! This saves the claim's commit, and the reads of the journal and the inbox. It is only an optimization: the claim
//! loop finds every run that is left out.

use super::Worker;
use super::resume::{ClaimedRun, load_and_drive};
use crate::storage::writer::{ClaimRequest, Claimant};
use saga_model::run::RunId;
use saga_store::{Delivery, DirectClaim, LeaseAction, RelatedWrite, Write};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

impl Claimant for Worker {
    fn claim_with(&self, write: &Write) -> Option<ClaimRequest> {
        let shared = &self.shared;
        if shared.is_stopping() || !shared.can_renew() {
            return None;
        }
        // A run that gives up its lease in this write passes its slot on.
        let mut inherits_slot = matches!(write, Write::Append(append) if append.then != LeaseAction::Keep);
        let mut slots = Vec::new();
        let mut has_room =
            || std::mem::take(&mut inherits_slot) || shared.slots.slot().map(|slot| slots.push(slot)).is_some();
        // A run that this worker holds has a slot, but may release its lease before the write is applied.
        let is_resident = |run, has_room: &mut dyn FnMut() -> bool| {
            (shared.leases.has(run) || (self.parked.has(run) && has_room())).then_some(run)
        };
        let runs: Vec<RunId> = match write {
            Write::Create(_) => Vec::new(),
            Write::Post(post) => is_resident(post.run, &mut has_room).into_iter().collect(),
            Write::Append(append) => {
                let wanted = |related: &RelatedWrite| match related {
                    RelatedWrite::Begin(new) => {
                        (shared.registry.get(&new.definition).is_some() && has_room()).then_some(new.run)
                    }
                    RelatedWrite::Tell(post) => is_resident(post.run, &mut has_room),
                };
                append.relatives.iter().filter_map(wanted).collect()
            }
        };
        if runs.is_empty() {
            return None;
        }
        let (worker, lease, limits) = (shared.worker.clone(), shared.settings.lease, shared.settings.tenants.clone());
        let claim = DirectClaim { worker, lease, runs, limits, paused: shared.paused.rows() };
        let (worker, requested_at) = (self.clone(), Instant::now());
        Some(ClaimRequest {
            claim,
            receive: Box::new(move |deliveries| worker.receive(deliveries, slots, requested_at)),
        })
    }
}

impl Worker {
    fn receive(&self, deliveries: Vec<Delivery>, mut slots: Vec<OwnedSemaphorePermit>, requested_at: Instant) {
        let leases = &self.shared.leases;
        for Delivery { run, claimed, journal, items } in deliveries {
            let claimed = claimed.map(|claimed| ClaimedRun::of(self, claimed, requested_at, slots.pop()));
            leases.deliver(run, items);
            if let Some(claimed) = claimed {
                tokio::spawn(load_and_drive(self.clone(), claimed.with_prefix(journal)));
            }
        }
        if !std::mem::take(&mut slots).is_empty() {
            leases.freed.notify_one();
        }
    }
}
