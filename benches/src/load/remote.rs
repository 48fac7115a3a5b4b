//! The mock service that all steps call. A request's label determines its treatment.

use saga_core::PlainFailure;
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The label of requests that are only counted.
pub(super) const BULK: &str = "bulk";

/// The label of requests that are never answered.
pub(super) const HANGING: &str = "hanging";

/// The label of requests that [`Remote::try_serve`] always fails.
pub(super) const FAILING: &str = "failing";

#[derive(Debug, Default)]
pub(super) struct Remote(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    bulk: u32,
    bulk_delay: Duration,
    /// For each request with another label, the number of bulk requests before it.
    requests: HashMap<String, Vec<u32>>,
    /// The number of attempts of each payment that fail.
    outage: u32,
    attempts: HashMap<u32, u32>,
    paid: u32,
}

impl Remote {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) async fn serve(&self, label: &str) {
        let delay = self.record(label);
        if label == HANGING {
            std::future::pending::<()>().await;
        }
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
    }

    pub(super) async fn try_serve(&self, label: &str) -> Result<(), PlainFailure> {
        self.serve(label).await;
        if label == FAILING { Err(PlainFailure::transient("503")) } else { Ok(()) }
    }

    /// Records a request, and returns the delay of its response.
    fn record(&self, label: &str) -> Duration {
        let state = &mut *self.state();
        if label == BULK {
            state.bulk += 1;
            return state.bulk_delay;
        }
        state.requests.entry(label.to_owned()).or_default().push(state.bulk);
        Duration::ZERO
    }

    pub(super) fn set_bulk_delay(&self, delay: Duration) {
        self.state().bulk_delay = delay;
    }

    /// Returns the number of bulk requests so far.
    pub(super) fn bulk(&self) -> u32 {
        self.state().bulk
    }

    /// Returns the number of requests with a label other than [`BULK`].
    pub(super) fn requests(&self, label: &str) -> u32 {
        self.state().requests.get(label).map_or(0, |requests| requests.len() as u32)
    }

    /// Returns the number of bulk requests before the first request with this label, if that has arrived.
    pub(super) fn bulk_before(&self, label: &str) -> Option<u32> {
        self.state().requests.get(label)?.first().copied()
    }

    /// Makes the first `attempts` of each payment fail.
    pub(super) fn set_outage(&self, attempts: u32) {
        self.state().outage = attempts;
    }

    pub(super) fn pay(&self, employee: u32) -> Result<(), PlainFailure> {
        let state = &mut *self.state();
        let attempts = state.attempts.entry(employee).or_default();
        *attempts += 1;
        if *attempts <= state.outage {
            return Err(PlainFailure::transient("503 from the bank"));
        }
        state.paid += u32::from(*attempts == state.outage + 1);
        Ok(())
    }

    /// Returns the number of employees who have been paid.
    pub(super) fn paid(&self) -> u32 {
        self.state().paid
    }
}
