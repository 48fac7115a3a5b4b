//! Reports the outcomes of attempts to their circuit breakers, and queues the runs that those hold back.

use super::attempts::AttemptInfo;
use super::{RunDriver, Stop};
use crate::runtime::breaker_waiters::BreakerWaiter;
use crate::runtime::breakers::{EndedAttempt, LocalBreaker};
use crate::runtime::queue_place::QueuePlace;
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use saga_model::decide::AuthoredOutcome;
use saga_model::decide::breakers::{OpenBreaker, ServiceFailure, demands, verdict};
use saga_model::decide::directive::Directive;
use saga_model::outage::{Demand, Lane, ROUND, Trigger};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;

/// The time in which a worker reads a breaker again before a trial.
const REFRESH: Duration = Duration::from_millis(100);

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
        let attempt = EndedAttempt {
            run: self.id(),
            tenant: &self.run.tenant,
            phase: ended.phase,
            started: ended.started_at,
            is_new_call: self.run.held_up_since(ended.call).is_none(),
        };
        let Err(report) = verdict(outcome)? else {
            local.add_answer(&attempt);
            return None;
        };
        let owner = ended.contract.owner.unwrap_or(self.registered.definition.owner);
        local.add_failure(&attempt, || Trigger { code: report.code.clone(), owner: owner.to_owned(), at });
        let outage = local.outage();
        let holds_new_calls = outage.as_ref().is_some_and(|outage| outage.held.include(attempt.tenant));
        Some(ServiceFailure { breaker, is_closed: outage.is_none(), holds_new_calls, at })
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
            if demand.lane == Lane::Fresh && local.start_trial(self.id(), shared.clock.now()) {
                pass_for_trial(shared, local, self.id()).await?;
                continue;
            }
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

/// Sends a run a pass for one call.
async fn pass_for_trial(shared: &Shared, local: &LocalBreaker, run: RunId) -> Result<(), Stop> {
    // An operator has just started a maintenance window, which makes the pass void. This worker may not know it yet.
    local.changed.notify_one();
    tokio::time::sleep(REFRESH).await;
    let passes = Demand { calls: 1, lane: Lane::Fresh };
    let pass = Directive::PassBreaker { breaker: local.declared.name.to_owned(), passes, issued: shared.clock.now() };
    Ok(RunWaker::of(shared).wake(run, pass).await?)
}
