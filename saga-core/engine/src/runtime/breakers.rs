//! A worker's view of its circuit breakers, and the place of a run in a breaker's queue.
//!
//! An *outage* is the state of a breaker that is not closed, and its *trigger* is the failure that opened it. A *pass*
//! lets one call through, and a *probe* is a call that tests whether the service is back.

use super::queue_place::QueuePlace;
use crate::sync::Mutex;
use saga_model::contract::Breaker;
use saga_model::journal::Phase;
use saga_model::outage::{Demand, Lane, Outage, Trigger};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::breakers::{StoredBreaker, queue_prefix};
use saga_store::registers::Family;
use saga_store::registers::families::BREAKER_QUEUE;
use saga_store::{Store, StoreError};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Notify;

/// A worker's breakers, by name.
pub(crate) type Breakers = BTreeMap<&'static str, Arc<LocalBreaker>>;

/// A recent copy of a breaker's state, and the observations that the store does not have yet.
pub(crate) struct LocalBreaker {
    pub(crate) declared: Breaker,
    state: Mutex<State>,
    /// Notified when there is something to store, or a run has joined the queue.
    pub(crate) changed: Notify,
}

#[derive(Default)]
struct State {
    outage: Option<Arc<Outage>>,
    /// The number of failures since the last answer.
    failures: u32,
    unsaved: Observations,
}

#[derive(Clone, Default)]
pub(crate) struct Observations {
    trigger: Option<Trigger>,
    /// The start of each attempt that the service has answered during an outage.
    answered: Vec<Timestamp>,
}

impl Observations {
    pub(crate) fn apply(&self, state: &mut Option<Outage>) {
        if let Some(trigger) = &self.trigger {
            Outage::trip(state, trigger.clone());
        }
        if let Some(outage) = state {
            for started in &self.answered {
                outage.add_answer(*started);
            }
        }
    }
}

impl LocalBreaker {
    /// Reads the breakers, so that a worker that starts during an outage sends nothing.
    pub(crate) async fn load_all(
        store: &dyn Store,
        declared: BTreeMap<&'static str, Breaker>,
        now: Timestamp,
    ) -> Result<Breakers, StoreError> {
        let mut breakers = Breakers::new();
        let Some(registers) = store.registers() else { return Ok(breakers) };
        for (name, declared) in declared {
            let outage = StoredBreaker::read(registers, name, now).await?.outage.map(Arc::new);
            let state = Mutex::new(State { outage, ..State::default() });
            breakers.insert(name, Arc::new(LocalBreaker { declared, state, changed: Notify::new() }));
        }
        Ok(breakers)
    }

    pub(crate) fn outage(&self) -> Option<Arc<Outage>> {
        self.state.lock().outage.clone()
    }

    pub(crate) fn add_answer(&self, started: Timestamp, phase: Phase) {
        let mut state = self.state.lock();
        // A successful check does not reset the count. A service often answers lookups while its writes fail, and each
        // failed write leads to a check, so the count would never reach the threshold.
        if phase != Phase::Check {
            state.failures = 0;
        }
        if state.outage.is_some() {
            state.unsaved.answered.push(started);
            self.changed.notify_one();
        }
    }

    /// Counts a failure. This worker holds calls back from the threshold on, before the store knows of the outage.
    pub(crate) fn add_failure(&self, started: Timestamp, trigger: impl FnOnce() -> Trigger) {
        let state = &mut *self.state.lock();
        let open = state.outage.as_ref().filter(|outage| !outage.is_recovering);
        state.failures = if open.is_some() { 0 } else { state.failures + 1 };
        // Probes are too rare to reach the threshold, so the first one that fails after a maintenance window is enough.
        let overruns_window = open.is_some_and(|outage| outage.trigger.is_none() && outage.is_current(started));
        if overruns_window || state.failures >= self.declared.failure_threshold {
            state.failures = 0;
            state.unsaved.trigger = Some(trigger());
            state.set_outage(state.outage.as_deref().cloned());
            self.changed.notify_one();
        }
    }

    pub(crate) fn unsaved(&self) -> Observations {
        self.state.lock().unsaved.clone()
    }

    /// Takes the stored state, which includes the observations in `saved`.
    pub(crate) fn update(&self, outage: Option<Outage>, saved: &Observations) {
        let mut state = self.state.lock();
        state.unsaved.answered.drain(..saved.answered.len());
        state.unsaved.trigger.take_if(|trigger| saved.trigger.as_ref() == Some(trigger));
        state.set_outage(outage);
    }
}

impl State {
    fn set_outage(&mut self, mut outage: Option<Outage>) {
        if let Some(trigger) = &self.unsaved.trigger {
            Outage::trip(&mut outage, trigger.clone());
        }
        self.outage = outage.map(Arc::new);
    }
}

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
