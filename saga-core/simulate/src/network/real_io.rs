//! Recognizes a step that tries to use the real network, which the simulator's runtime does not have.

use saga_model::decide::Outcome;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const ADVICE: &str = "does real I/O, which a simulation cannot run in virtual time. To test it with a real \
     database or an SDK, use `.real_environment(..)` instead of `.environment(..)`. Requests that are sent with \
     `http::Remote` or `send_step` need only `.mock(url, ..)`. To skip the step's code, use `.output::<step>(..)`";

/// Whether a runtime has started a blocking thread, as it does to resolve a host name.
#[derive(Debug, Clone, Default)]
pub(crate) struct BlockingThreads(Arc<AtomicBool>);

impl BlockingThreads {
    pub(crate) fn note_start(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Explains a panic of tokio, whose own advice is to change a runtime that the user does not own.
pub(crate) fn explain_panic(subject: &str, message: &str) -> Option<String> {
    if message.contains("IO is disabled") { Some(format!("{subject} {ADVICE}")) } else { None }
}

/// Explains an error that real I/O has caused. Resolving a host name fails before any socket is opened, so tokio does
/// not panic then.
pub(crate) fn explain_failure(subject: &str, outcome: &Outcome, threads: &BlockingThreads) -> Option<String> {
    let (Outcome::Failed(report, _) | Outcome::Deferred(report, ..)) = outcome else { return None };
    // The panic happened in a task that the step has spawned.
    if let Some(explanation) = explain_panic(subject, &report.message) {
        return Some(explanation);
    }
    let symptoms = ["dns error", "failed to lookup address", "No such host is known", "error sending request"];
    let is_lookup = symptoms.iter().any(|symptom| report.message.contains(symptom));
    if !is_lookup || !threads.0.load(Ordering::Relaxed) {
        return None;
    }
    Some(format!("{subject} {ADVICE}. Its error was: {}", report.message))
}
