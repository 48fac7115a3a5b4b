//! The state that faults leave at the remote services: requests in progress, stored errors and forgotten keys.

use saga_engine::authoring::AttemptCx;
use saga_model::contract::{Class, Idempotency, StepContract};
use saga_model::exchange::FailureReport;
use saga_model::journal::Phase;
use saga_model::run::{CallNumber, RunId};
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio::time::Instant;

type Call = (RunId, CallNumber);

#[derive(Debug, Default)]
pub(crate) struct ProviderFaults {
    /// The calls that have had a request in progress, each with the time at which it takes effect.
    pub(crate) slow: Vec<(Call, Instant)>,
    /// For each of those requests, a lock that is held while its code runs.
    pub(crate) arrivals: Vec<(Call, Arc<Mutex<()>>)>,
    pub(crate) stored: Vec<StoredError>,
    /// The steps and undos whose keys the service forgets, each with the time at which it does.
    pub(crate) forgotten: Vec<(Call, Phase, Instant)>,
}

/// The response to every request with this key.
#[derive(Debug)]
pub(crate) struct StoredError {
    pub(crate) call: Call,
    pub(crate) phase: Phase,
    pub(crate) key: Arc<str>,
    pub(crate) class: Class,
    /// Whether an operator has since marked the step as not applied.
    pub(crate) is_marked: bool,
}

impl StoredError {
    pub(crate) fn report(&self) -> FailureReport {
        FailureReport::internal(self.class, "simulated", "the service has stored this error under the key")
    }
}

impl ProviderFaults {
    pub(crate) fn in_progress(&self) -> impl Iterator<Item = (Call, Instant)> {
        self.slow.iter().copied().filter(|(_, until)| *until > Instant::now())
    }

    pub(crate) fn is_in_progress(&self, call: Call) -> bool {
        self.in_progress().any(|(known, _)| known == call)
    }

    pub(crate) fn has_forgotten(&self, call: Call, phase: Phase) -> bool {
        self.forgotten.iter().any(|&(known_call, known_phase, forgotten_at)| {
            let is_same_key = known_call == call && known_phase == phase;
            is_same_key && forgotten_at <= Instant::now()
        })
    }

    pub(crate) fn stored_under(&self, key: &str, phase: Phase) -> Option<&StoredError> {
        self.stored.iter().find(|stored| &*stored.key == key && stored.phase == phase)
    }

    /// Returns the error with which the service answers an attempt without executing it, if it does.
    ///
    /// If a retry arrives while an earlier request with its key is in progress, the service answers with a conflict.
    /// That lasts long enough to make the engine call the step's check. For a step without a check, a conflict would
    /// have the same result as a stored error, so its retry overtakes the request in progress instead.
    pub(crate) fn rejection(&self, contract: &StepContract, phase: Phase, cx: &AttemptCx) -> Option<FailureReport> {
        let locks_key = contract.idempotency == Idempotency::ByKey && contract.verification.is_some();
        if phase == Phase::Forward && locks_key && self.is_in_progress((cx.run, cx.call)) {
            cx.note_conflict();
            return Some(FailureReport::internal(
                Class::Unknown,
                "simulated",
                "a request with this key is in progress",
            ));
        }
        self.stored_under(&cx.key, phase).map(StoredError::report)
    }
}
