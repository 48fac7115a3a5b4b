//! The delay between a failed attempt and the next one.

use crate::context::Context;
use crate::record::{Backoff, Call};
use saga_model::contract::{Class, Retry};
use saga_model::decide::Outcome;
use saga_model::journal::{Entry, Phase, Run};
use saga_model::run::CallNumber;
use std::time::Duration;

/// The engine retries at least this often, whatever a service asks for.
const LONGEST_REQUESTED: Duration = Duration::from_secs(86_400);

/// The resolution of timers.
const TOLERANCE: Duration = Duration::from_millis(1);

/// No attempt follows a failed one sooner than its retry policy and the service's `Retry-After` allow.
///
/// Also removes that backoff from the record.
pub(crate) async fn check(context: &Context, (run, call): Call, phase: Phase) -> Option<String> {
    if phase == Phase::Forward {
        // A check has failed, and the step is sent again. The checks of the new request do not inherit that backoff.
        context.record().backoffs.remove(&((run, call), Phase::Check));
    }
    let Backoff { since, delay, length } = context.record().backoffs.remove(&((run, call), phase))?;
    let waited = context.now().since(since);
    if waited + TOLERANCE >= delay {
        return None;
    }
    let entries = context.entries(run, length).await;
    if !is_failure_recorded(&entries, call, phase) || is_requested_by_operator(&entries, call, phase) {
        return None;
    }
    Some(format!("it starts {waited:?} after a failed attempt, but its backoff is at least {delay:?}"))
}

/// A worker can die before it records the failure. The next worker then cannot know of the backoff.
fn is_failure_recorded(entries: &[Entry], call: CallNumber, phase: Phase) -> bool {
    entries.iter().any(|entry| match entry {
        Entry::AttemptFailed { call: failed, phase: of, .. }
        | Entry::AttemptDeferred { call: failed, phase: of, .. } => *failed == call && *of == phase,
        _ => false,
    })
}

/// An operator can retry at once, by deciding a review of the call or by ending its backoff.
fn is_requested_by_operator(entries: &[Entry], call: CallNumber, phase: Phase) -> bool {
    entries.iter().any(|entry| match entry {
        Entry::ReviewOpened { call: about, .. } => *about == Some(call),
        Entry::BackoffEnded { call: ended, phase: of, .. } => *ended == call && *of == phase,
        _ => false,
    })
}

/// Records the backoff that must follow an attempt.
pub(crate) async fn note_outcome(context: &Context, call: Call, phase: Phase, policy: Retry, outcome: &Outcome) {
    let requested = match outcome {
        Outcome::Failed(report, _) if report.class != Class::Refused => Duration::ZERO,
        Outcome::Deferred(_, _, requested) => LONGEST_REQUESTED.min(*requested),
        _ => return,
    };
    let backoff = |run: &Run| {
        let shortest = policy.delay(run.step(call.1)?.attempts(phase).failed + 1, 1.0);
        Some(Backoff { since: context.now(), delay: shortest.max(requested), length: run.length })
    };
    if let Ok(Some(backoff)) = context.with_run(call.0, backoff).await {
        context.record().backoffs.insert((call, phase), backoff);
    }
}
