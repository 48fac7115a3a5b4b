//! A worker's view of its circuit breakers.
//!
//! An *outage* is the state of a breaker that is not closed, and its *trigger* is the failure that opened it. A *pass*
//! lets one call through, and a *probe* is a call that tests whether the service is back. A *new* call has neither
//! failed nor waited, and a *trial* is a new call that probes ahead of the queue.

use crate::sync::Mutex;
use saga_model::contract::Breaker;
use saga_model::journal::Phase;
use saga_model::outage::{NewCalls, Outage, ROUND, Trigger};
use saga_model::run::{RunId, Timestamp};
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
    loaded: Timestamp,
    state: Mutex<State>,
    /// Notified when there is something to store, or a run has joined the queue.
    pub(crate) changed: Notify,
}

#[derive(Default)]
struct State {
    outage: Option<Arc<Outage>>,
    /// The failures since the last answer.
    series: Series,
    /// The run of this worker's trial, until its attempt has ended.
    trial: Option<RunId>,
    unsaved: Observations,
}

#[derive(Default)]
struct Series {
    failures: u32,
    /// The new calls among them.
    new_calls: NewCalls,
}

/// An attempt that has ended, as its breaker sees it.
pub(crate) struct EndedAttempt<'a> {
    pub(crate) run: RunId,
    pub(crate) tenant: &'a str,
    pub(crate) phase: Phase,
    pub(crate) started: Timestamp,
    pub(crate) is_new_call: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Observations {
    /// The failure that has reached the threshold, and the new calls of its series.
    trip: Option<(Trigger, NewCalls)>,
    /// The time of a trial.
    trial: Option<Timestamp>,
    /// The attempts that the service has answered during an outage.
    answered: Vec<Answered>,
}

#[derive(Clone)]
struct Answered {
    started: Timestamp,
    is_trial: bool,
}

impl Observations {
    pub(crate) fn apply(&self, state: &mut Option<Outage>) {
        if let Some((trigger, failing)) = &self.trip {
            Outage::trip(state, trigger.clone(), failing);
        }
        if let Some(outage) = state {
            if let Some(at) = self.trial {
                outage.add_trial(at);
            }
            for &Answered { started, is_trial } in &self.answered {
                outage.add_answer(started);
                if is_trial && outage.is_current(started) {
                    outage.admit_new_calls();
                }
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
            breakers.insert(name, Arc::new(LocalBreaker { declared, loaded: now, state, changed: Notify::new() }));
        }
        Ok(breakers)
    }

    pub(crate) fn outage(&self) -> Option<Arc<Outage>> {
        self.state.lock().outage.clone()
    }

    pub(crate) fn add_answer(&self, attempt: &EndedAttempt<'_>) {
        let mut state = self.state.lock();
        // A successful check does not reset the count. A service often answers lookups while its writes fail, and each
        // failed write leads to a check, so the count would never reach the threshold.
        if attempt.phase != Phase::Check {
            state.series = Series::default();
        }
        let is_trial = state.trial.take_if(|run| *run == attempt.run).is_some();
        if state.outage.is_some() {
            state.unsaved.answered.push(Answered { started: attempt.started, is_trial });
            self.changed.notify_one();
        }
    }

    /// Counts a failure. This worker holds calls back from the threshold on, before the store knows of the outage.
    pub(crate) fn add_failure(&self, attempt: &EndedAttempt<'_>, trigger: impl FnOnce() -> Trigger) {
        let state = &mut *self.state.lock();
        state.trial.take_if(|run| *run == attempt.run);
        let open = state.outage.as_ref().filter(|outage| !outage.is_recovering && outage.held.include(attempt.tenant));
        if open.is_none() {
            state.series.failures += 1;
            if attempt.is_new_call {
                state.series.new_calls.add(&NewCalls::Of(attempt.tenant.to_owned()));
            }
        }
        // Probes are too rare to reach the threshold, so the first one that fails after a maintenance window is enough.
        let overruns_window = open.is_some_and(|outage| outage.trigger.is_none() && outage.is_current(attempt.started));
        if overruns_window || state.series.failures >= self.declared.failure_threshold {
            let mut failing = std::mem::take(&mut state.series).new_calls;
            if let Some((_, earlier)) = &state.unsaved.trip {
                failing.add(earlier);
            }
            state.unsaved.trip = Some((trigger(), failing));
            state.set_outage(state.outage.as_deref().cloned());
            self.changed.notify_one();
        }
    }

    /// Returns whether a new call of this run, which the breaker holds back, is to be a trial.
    pub(crate) fn start_trial(&self, run: RunId, now: Timestamp) -> bool {
        let state = &mut *self.state.lock();
        // A worker that starts during an outage first takes over old runs, which are no sample of the current traffic.
        let has_just_started = now.since(self.loaded) < ROUND;
        if has_just_started || !state.outage.as_ref().is_some_and(|outage| outage.is_trial_due(now)) {
            return false;
        }
        state.trial = Some(run);
        state.unsaved.trial = Some(now);
        state.set_outage(state.outage.as_deref().cloned());
        true
    }

    pub(crate) fn unsaved(&self) -> Observations {
        self.state.lock().unsaved.clone()
    }

    /// Takes the stored state, which includes the observations in `saved`.
    pub(crate) fn update(&self, outage: Option<Outage>, saved: &Observations) {
        let mut state = self.state.lock();
        state.unsaved.answered.drain(..saved.answered.len());
        state.unsaved.trip.take_if(|trip| saved.trip.as_ref() == Some(trip));
        state.unsaved.trial.take_if(|at| saved.trial == Some(*at));
        state.set_outage(outage);
    }
}

impl State {
    fn set_outage(&mut self, mut outage: Option<Outage>) {
        if let Some((trigger, failing)) = &self.unsaved.trip {
            Outage::trip(&mut outage, trigger.clone(), failing);
        }
        if let (Some(outage), Some(at)) = (&mut outage, self.unsaved.trial) {
            outage.add_trial(at);
        }
        self.outage = outage.map(Arc::new);
    }
}
