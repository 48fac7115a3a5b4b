//! The place of a run in the stored queue of a circuit breaker.

use super::queue_place::QueuePlace;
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
    pub(crate) fn prefix(breaker: &str, lane: Lane) -> String {
        format!("{}{} ", queue_prefix(breaker), lane as u8)
    }

    /// Returns the position in each lane at which the next round starts.
    ///
    /// Tenants may have separate accounts, of which only one fails. Probes therefore rotate among them, and earned
    /// passes go first to the tenant that got an answer.
    pub(crate) fn cursor(outage: &Outage) -> String {
        let mut cursor = section(&outage.probed);
        if outage.is_probing() {
            // Skip the tenant that was probed last: `:` sorts after the digits of a time, and before the next section.
            cursor.push(':');
        }
        cursor
    }
}

/// Returns the text that keeps a tenant's places together in a lane.
fn section(tenant: &str) -> String {
    match tenant {
        "" => String::new(),
        _ => format!("t{:.16} ", Payload::from_bytes(tenant.as_bytes().to_vec()).digest()),
    }
}

impl QueuePlace for BreakerWaiter {
    const FAMILY: &'static Family = &BREAKER_QUEUE;

    fn name(&self) -> String {
        let BreakerWaiter { breaker, demand, tenant, since, run, fence, inbox_seen } = self;
        let prefix = BreakerWaiter::prefix(breaker, demand.lane);
        let section = section(tenant);
        format!("{prefix}{section}{:020} {run} {fence} {inbox_seen}", since.0)
    }

    fn lease(&self) -> (RunId, u64) {
        (self.run, self.fence)
    }
}
