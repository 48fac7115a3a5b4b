//! Reports the outcomes of attempts to their circuit breakers, and queues the runs that those hold back.

use super::attempts::AttemptInfo;
use super::{RunDriver, Stop};
use crate::runtime::breakers::BreakerWaiter;
use crate::runtime::queue_place::QueuePlace;
use crate::runtime::shared::Shared;
use saga_model::decide::AuthoredOutcome;
use saga_model::decide::breakers::{OpenBreaker, ServiceFailure, demands, verdict};
use saga_model::outage::{ROUND, Trigger};
use saga_model::run::Timestamp;

impl RunDriver {
    pub(super) fn open_breakers(&self, shared: &Shared) -> Vec<OpenBreaker> {
        let mut open = Vec::new();
        for (step, breaker) in self.registered.breakers() {
            if let Some(local) = shared.breakers.get(breaker.name)
                && let Some(outage) = local.outage()
            {
                open.push(OpenBreaker { step, breaker, outage });
            }
        }
        open
    }

    /// Tells the step's breaker about an outcome. Returns `Some` if there is a breaker, and the service has failed.
    pub(super) fn report_to_breaker(
        &self,
        shared: &Shared,
        ended: &AttemptInfo,
        outcome: &AuthoredOutcome,
    ) -> Option<ServiceFailure> {
        let breaker = self.registered.steps.extras.get(ended.contract.name)?.breaker?;
        let local = shared.breakers.get(breaker.name)?;
        let at = shared.clock.now();
        let Err(report) = verdict(outcome)? else {
            local.add_answer(ended.started_at, ended.phase);
            return None;
        };
        let owner = ended.contract.owner.unwrap_or(self.registered.definition.owner);
        local.add_failure(ended.started_at, || Trigger { code: report.code.clone(), owner: owner.to_owned(), at });
        Some(ServiceFailure { breaker, is_closed: local.outage().is_none(), at })
    }

    pub(super) fn waits_at_breaker(&self) -> bool {
        self.run.breaker_waits().next().is_some()
    }

    /// Shortens a wait for attempts in flight.
    ///
    /// One branch waits at a breaker while another has a long attempt. The run is then not in the breaker's queue, so
    /// nothing wakes it. It has to look itself whether the breaker has closed.
    pub(super) fn with_breaker_recheck(&self, shared: &Shared, until: Option<Timestamp>) -> Option<Timestamp> {
        if !self.waits_at_breaker() {
            return until;
        }
        let recheck = shared.clock.now().plus(ROUND);
        Some(until.map_or(recheck, |until| until.min(recheck)))
    }

    /// Joins the queues before the lease is released. If the run is woken in between, the store refuses the release.
    pub(super) async fn queue_at_breakers(&mut self, shared: &Shared) -> Result<(), Stop> {
        let Some(registers) = shared.store.registers() else { return Ok(()) };
        // A place is void unless its run is stored, and a failure to join must not lose an outcome.
        self.commit(shared).await?;
        for (name, demand, since) in demands(&self.run) {
            let Some(local) = shared.breakers.get(name) else { continue };
            let waiter = BreakerWaiter {
                breaker: name.to_owned(),
                demand,
                tenant: self.run.tenant.clone(),
                since,
                run: self.id(),
                fence: self.lease.fence,
                inbox_seen: self.inbox.seen,
            };
            waiter.join(registers).await?;
            local.changed.notify_one();
        }
        Ok(())
    }
}
