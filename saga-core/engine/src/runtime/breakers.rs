//! A worker's view of its circuit breakers.
//!
//! An *outage* is the state of a breaker that is not closed, and its *trigger* is the failure that opened it. A *pass*
//! lets one call through, and a *probe* is a call that tests whether the service is back.

use crate::sync::Mutex;
use saga_model::contract::Breaker;
use saga_model::journal::Phase;
use saga_model::outage::{Outage, Trigger};
use saga_model::run::Timestamp;
use saga_store::breakers::StoredBreaker;
use saga_store::{Store, StoreError};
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
