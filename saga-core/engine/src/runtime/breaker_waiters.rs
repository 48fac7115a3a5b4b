//! The place of a run in the stored queue of a circuit breaker.

use super::queue_place::{QueuePlace, Section, StoredLane};
use saga_model::decide::directive::Directive;
use saga_model::outage::{Demand, Lane, Outage};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::breakers::queue_prefix;
use saga_store::registers::Family;
use saga_store::registers::families::BREAKER_QUEUE;
use serde::{Deserialize, Serialize};

/// A run's place in the queue of a breaker.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct BreakerWaiter {
    pub(crate) breaker: String,
    pub(crate) demand: Demand,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) tenant: String,
    pub(crate) since: Timestamp,
    pub(crate) run: RunId,
    pub(crate) fence: u64,
    /// The last inbox item that the run has seen. With it, a run that was woken never reuses the name of its register.
    pub(crate) inbox_seen: u64,
}

impl BreakerWaiter {
    fn prefix(breaker: &str, lane: Lane) -> String {
        format!("{}{} ", queue_prefix(breaker), lane as u8)
    }

    /// Returns the lanes of a breaker, each from the tenant at which the next round starts.
    ///
    /// Tenants may have separate accounts, of which only one fails. Probes therefore rotate among them, and earned
    /// passes go first to the tenant that got an answer.
    pub(crate) fn lanes(breaker: &str, outage: Option<&Outage>) -> Vec<StoredLane> {
        let cursor = match outage {
            Some(outage) if outage.is_probing() => Section::of(&outage.probed).end(),
            Some(outage) => Section::of(&outage.probed).to_string(),
            None => String::new(),
        };
        let mut lanes = Vec::new();
        for prefix in Lane::ALL.map(|lane| BreakerWaiter::prefix(breaker, lane)) {
            lanes.push(StoredLane { without_tenant: prefix.clone(), with_tenant: prefix, cursor: cursor.clone() });
        }
        lanes
    }

    /// Returns the message that lets this many of the run's calls through.
    pub(crate) fn passes(&self, calls: u32, issued: Timestamp) -> Directive {
        Directive::PassBreaker { breaker: self.breaker.clone(), passes: Demand { calls, ..self.demand }, issued }
    }
}

impl QueuePlace for BreakerWaiter {
    fn family(&self) -> &'static Family {
        &BREAKER_QUEUE
    }

    fn name(&self) -> String {
        let BreakerWaiter { breaker, demand, tenant, since, run, fence, inbox_seen } = self;
        let prefix = BreakerWaiter::prefix(breaker, demand.lane);
        format!("{prefix}{}{:020} {run} {fence} {inbox_seen}", Section::of(tenant), since.0)
    }

    fn wakeup_id(&self) -> String {
        format!("typed_sagas::breaker {}", Payload::from_bytes(self.name().into_bytes()).digest())
    }

    fn dismissal(&self, now: Timestamp) -> Directive {
        self.passes(0, now)
    }

    fn lease(&self) -> (RunId, u64) {
        (self.run, self.fence)
    }
}
