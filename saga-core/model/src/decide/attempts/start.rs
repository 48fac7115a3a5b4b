//! The start of an attempt: one execution of a step, of its check or of its undo.

use crate::decide::attempts::{breakers, in_flight, once, takeover};
use crate::decide::inputs::permits;
use crate::decide::values::handover::Unreadable;
use crate::decide::values::step_types::unread_call;
use crate::decide::{Blocker, Next, Situation};
use crate::journal::{Entry, Phase, StepState};
use crate::run::CallNumber;

/// A crash-loop review opens when this many consecutive attempts of one call are lost with their worker.
pub const CRASH_LIMIT: u32 = 5;

/// Starts an attempt that the rules of its step allow, unless it has to wait for something else first.
///
/// Every attempt starts here, except for a first one that has nothing to wait for: that starts with its step's intent.
pub(crate) fn start(at: &Situation<'_>, call: CallNumber, phase: Phase, step: &StepState) -> Next {
    if let Some(problem) = unread_call(at.run, at.definition, &at.types, call, step) {
        return Next::Unreadable(Unreadable::recorded(problem));
    }
    if let Some(wait) = at.wait_until(takeover::earliest_retry(at, call, phase, step)) {
        return wait;
    }
    if phase == Phase::Forward
        && let Some(next) = once::hold_back(at, call, step)
    {
        return next;
    }
    if let Some(next) = breakers::hold_back(at, call, phase, step) {
        return next;
    }
    if in_flight::is_full(at, &step.step) {
        return Next::Suspend { until: None };
    }
    // The permit comes last, so that the call does not hold one while it waits for anything else.
    if let Some(attempt) = at.permits.missing(call, &step.step, phase) {
        return permits::blocked(at, Blocker::Limits(vec![attempt]), None);
    }
    let attempt = step.attempts(phase).started + 1;
    Next::Write(vec![Entry::AttemptStarted { call, phase, attempt, worker: at.worker_if_changed() }])
}

/// Returns whether the queued calls of this step start in call order, because [`start`] treats them all alike. At a
/// claim, a breaker or a limit, one call can wait while a later one starts.
pub(crate) fn starts_in_order(at: &Situation<'_>, step: &str) -> bool {
    let permits = &at.permits;
    !permits.once.contains(&step) && permits.open_breaker(step).is_none() && !permits.limited.contains(&step)
}

/// An attempt that is to be performed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AttemptStart {
    /// The call that is attempted.
    pub call: CallNumber,
    /// Whether the step, its check or its undo is attempted.
    pub phase: Phase,
    /// The number of the attempt within its phase, starting at 1.
    pub attempt: u32,
}

/// Returns the attempt that the writer of `entry` must perform once the journal is durable up to that entry. Any other
/// worker that finds the entry must assume that the attempt may have been made.
pub fn to_perform(entry: &Entry) -> Option<AttemptStart> {
    match entry {
        Entry::StepIntended { call, child: None, .. } => {
            Some(AttemptStart { call: *call, phase: Phase::Forward, attempt: 1 })
        }
        Entry::AttemptStarted { call, phase, attempt, .. } => {
            Some(AttemptStart { call: *call, phase: *phase, attempt: *attempt })
        }
        _ => None,
    }
}
