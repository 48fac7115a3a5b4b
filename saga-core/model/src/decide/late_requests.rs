//! Unanswered requests that can take effect after their run has moved on.
//!
//! A successful retry does not show that the first request has arrived. Unless the service deduplicates by key, that
//! request can overwrite later work: the step's own undo, or the work that an `exclusive` key is meant to keep in
//! order.

use super::{Next, Situation};
use crate::contract::{Idempotency, StepContract};
use crate::definition::Definition;
use crate::journal::{End, Entry, Phase, Run};
use crate::run::{CallNumber, Timestamp};

/// Returns the time until which an unanswered request of the run can overwrite later work.
pub fn last_arrival(run: &Run, definition: &Definition) -> Option<Timestamp> {
    let arrival = |(call, phase)| arrival(run, call, phase, definition.step(&run.step(call)?.step)?);
    // An open step holds up only its own branch.
    let is_settled = |(call, _): &(CallNumber, Phase)| run.step(*call).is_some_and(|step| step.settled.is_some());
    run.unanswered().filter(is_settled).filter_map(arrival).max()
}

fn arrival(run: &Run, call: CallNumber, phase: Phase, contract: &StepContract) -> Option<Timestamp> {
    let step = run.step(call)?;
    let is_harmless = match phase {
        Phase::Undo => contract.idempotency == Idempotency::ByKey,
        _ if contract.is_read_only() => true,
        // The confirmed effect is that of the unanswered request, unless a retry without a key has made it.
        _ if step.output().is_some() => contract.idempotency != Idempotency::Idempotent || step.forward.started == 1,
        // The service rejects the key once it is undone. A step declares `settle` if its service does not.
        _ => {
            contract.idempotency == Idempotency::ByKey
                && contract.undo_is_safe_when_absent()
                && contract.declared_settle().is_none()
        }
    };
    run.settles_at(call, phase, contract).filter(|_| !is_harmless)
}

/// Returns the earliest time for the undo of a step, if an unanswered request of that step could arrive after it.
pub(super) fn earliest_undo(at: &Situation<'_>, call: CallNumber, contract: &StepContract) -> Option<Timestamp> {
    let waits = at.permits.is_exclusive || contract.declared_settle().is_some();
    waits.then(|| arrival(at.run, call, Phase::Forward, contract))?
}

/// Returns whether the undo that starts `now` can find a late effect that its earlier attempts have missed.
pub fn repeats_early_undo(run: &Run, call: CallNumber, contract: &StepContract, now: Timestamp) -> bool {
    run.step(call).is_some_and(|step| step.doubt.is_some() && step.undo.started > 1)
        && run.settles_at(call, Phase::Forward, contract).is_some_and(|settled| settled <= now)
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
