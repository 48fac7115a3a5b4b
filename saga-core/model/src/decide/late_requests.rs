//! Unanswered requests that can take effect after their run has moved on.
//!
//! Until its quiet time, such a request can overwrite later work: the step's own undo, or the work that an `exclusive`
//! key is meant to keep in order. That work therefore waits, whichever client has sent the request.

use super::{Next, Situation};
use crate::contract::StepContract;
use crate::definition::Definition;
use crate::journal::{End, Entry, Phase, Run};
use crate::run::{CallNumber, Timestamp};

/// Returns the time until which an unanswered request of a settled step can overwrite later work. An open step holds up
/// only its own branch.
pub fn last_arrival(run: &Run, definition: &Definition) -> Option<Timestamp> {
    run.last_late_arrival(definition)
}

/// Returns the calls with an unanswered request that can overwrite later work, each with its quiet time.
pub fn arrivals(run: &Run, definition: &Definition) -> impl Iterator<Item = (CallNumber, Timestamp)> {
    run.late_arrivals(definition)
}

/// Returns the quiet time of a step or of its undo, unless its unanswered requests can no longer change anything.
pub(super) fn arrival(run: &Run, call: CallNumber, phase: Phase, contract: &StepContract) -> Option<Timestamp> {
    run.late_arrival(call, phase, contract)
}

/// Under an `exclusive` key, replaces `next` with a wait if a late request could overwrite the work that follows it.
pub(super) fn keep_order(at: &Situation<'_>, next: Next) -> Next {
    let moves_on = |entry: &Entry| match entry {
        Entry::Ended { end: End::Abandoned { .. } } => false,
        // A held child has already waited.
        Entry::Ended { end: End::Completed { .. } } => at.run.held.is_none(),
        Entry::Ended { .. } | Entry::Held { .. } | Entry::BeganAgain { .. } => true,
        // In a race, a step that is held up would keep the waits of other branches from ending.
        Entry::StepIntended { .. } => !at.definition.has_races() || at.run.open_waits().next().is_none(),
        _ => false,
    };
    match &next {
        Next::Write(entries) if at.permits.is_exclusive && entries.iter().any(moves_on) => {
            let timers = at.run.open_waits().filter_map(|(_, wait)| wait.until).filter(|until| *until > at.now);
            let arrival = last_arrival(at.run, at.definition);
            at.not_before(arrival.map(|arrival| timers.fold(arrival, Timestamp::min)), || next)
        }
        _ => next,
    }
}
