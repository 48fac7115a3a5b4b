//! A run at the limit of a step. Decides that it waits before it writes that the attempt begins, so the wait leaves no doubt; and that it gives its slot to
//! other runs meanwhile.

use super::attempts::Brought;
use super::{RunDriver, Stop};
use crate::decide::{Perform, to_perform};
use crate::engine::shared::Shared;
use crate::journal::{Entry, Phase, RunPhase};
use crate::run::CallNumber;
use crate::store::{Due, LeaseAction};
use std::pin::Pin;
use std::time::Duration;

/// A run that has waited for so long says so in its summary. It looks at its deadline as often.
const TELL: Duration = Duration::from_secs(1);

/// So many runs wait in a worker's memory at one limit. Further ones come back within [`COME_BACK`].
const LONGEST_QUEUE: usize = 1_000;
const COME_BACK: Duration = Duration::from_secs(10);

type Performing = Pin<Box<dyn Future<Output = Brought> + Send>>;

impl<P: Send + Sync + 'static> RunDriver<P> {
    /// The call whose attempt these entries begin, if its limit does not let it through yet. It has a place in the queue then.
    pub(super) fn held_by_a_limit(&mut self, shared: &Shared<P>, entries: &[Entry]) -> Option<CallNumber> {
        if self.registered.steps.extras.is_empty() {
            return None;
        }
        let (entry, Perform { call, phase, .. }) =
            entries.iter().find_map(|entry| Some((entry, to_perform(entry)?)))?;
        let step = match entry {
            Entry::StepIntended { step, .. } => step,
            _ => &self.run.step(call)?.step,
        };
        let queue = shared.limits.get(self.registered.steps.extras.get(step.as_str())?.limit?.name)?;
        let is_undo = phase == Phase::Undo;
        // A run that kept one place while it waits for another could block a run that does the opposite.
        self.tickets
            .retain(|(of, ticket)| if *of == call { ticket.is_for(queue, is_undo) } else { self.attempts.is_due(*of) });
        if self.tickets.iter().all(|(of, _)| *of != call) {
            self.tickets.push((call, queue.join(is_undo, self.lease.clone())));
        }
        (!self.is_let_through(call)).then_some(call)
    }

    fn is_let_through(&self, call: CallNumber) -> bool {
        self.tickets.iter().all(|(of, ticket)| *of != call || ticket.is_granted())
    }

    /// Waits until the call is let through, or something else is to be decided.
    pub(super) async fn wait_at_limit(&mut self, shared: &Shared<P>, call: CallNumber) -> Result<(), Stop> {
        self.persist(shared, LeaseAction::Keep, true).await?;
        let Some((_, ticket)) = self.tickets.iter().find(|(of, _)| *of == call) else { return Ok(()) };
        let mut why = Some(format!("waits for its turn at the limit `{}`", ticket.limit()));
        if ticket.is_behind(LONGEST_QUEUE) {
            self.tickets.clear();
            self.journal.held_up = why;
            let later = Due::After(TELL + COME_BACK.mul_f64(shared.jitter()));
            self.persist(shared, LeaseAction::Release(later), true).await?;
            return Err(Stop::Parked);
        }
        shared.leases.give_slot_back(&self.lease);
        let is_late = |driver: &Self| driver.run.phase == RunPhase::Forward && driver.is_to_stop(shared);
        while !self.is_let_through(call)
            && !shared.is_stopping()
            && self.lease.inbox_last() <= self.inbox.seen
            && !is_late(self)
        {
            if tokio::time::timeout(TELL, self.lease.changed.notified()).await.is_err() && why.is_some() {
                self.journal.held_up = why.take();
                self.persist(shared, LeaseAction::Keep, false).await?;
            }
            if !self.lease.may_act() {
                return Err(Stop::Gone);
            }
        }
        if !shared.is_stopping() {
            shared.slots.next_slot().await.into_iter().for_each(|slot| self.lease.takes(slot));
        }
        Ok(())
    }

    /// The attempt of a call, which keeps its place at its limit until it ends.
    pub(super) fn with_ticket(&mut self, call: CallNumber, performing: Performing) -> Performing {
        let Some(place) = self.tickets.iter().position(|(of, _)| *of == call) else { return performing };
        let (_, mut ticket) = self.tickets.swap_remove(place);
        Box::pin(async move {
            ticket.send();
            performing.await
        })
    }
}
