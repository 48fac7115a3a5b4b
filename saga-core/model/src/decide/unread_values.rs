//! Keeps a worker from acting on a value that it cannot read in full.
//!
//! For example, a deploy adds a discount to an order. An old worker would ignore the field, and charge the full price.
//! So each value that other code may have written is checked before the body or an attempt receives it. If a part of it
//! is unread, the worker [leaves the run](super::handover) to another one.

use super::handover::{Source, Unreadable};
use super::step_types::is_own_result;
use super::{Blocker, BodyState, Next, PendingRequests, Situation};
use crate::definition::Definition;
use crate::exchange::{
    Answer, CallReaders, FullReader, NO_ERROR, RequestKind, StepErrorRecord, Unread, unreadable_call,
};
use crate::journal::{Cause, Decision, End, Entry, HandoverEvent, RulesVersion, Run};
use crate::run::CallNumber;

/// The start of the message for an `after_undo` closure that fails.
pub const AFTER_UNDO_CANNOT_START: &str = "all effects are undone, but the `after_undo` saga cannot start";

/// Replaces a decision that gives an unread value to the user's code, or that passes over an unreadable one.
pub(super) fn guard(at: &Situation<'_>, next: Next) -> Next {
    if next == Next::Ended {
        return next;
    }
    if let Some(signal) = unreadable_signal(at, &next) {
        return Next::Unreadable(signal);
    }
    if let Some(problem) = unread_by_body(at, &next) {
        return Next::Unreadable(Unreadable::recorded(problem));
    }
    if let Next::Write(entries) = &next
        && let Some(unreadable) = unreadable_entered_value(at, entries).or_else(|| unread_by_after_undo(at, entries))
        && (unreadable.stops_run() || !at.types.has_searched)
    {
        return Next::Unreadable(unreadable);
    }
    next
}

/// Ends the search for another worker before the run waits for something else. Otherwise an old worker that gets the
/// run an hour later would conclude that no worker has come in that hour.
pub(super) fn end_handover(at: &Situation<'_>, next: Next) -> Next {
    match next {
        Next::Suspend { .. } | Next::Blocked { .. } if at.run.handover().is_some() => {
            Next::Write(vec![Entry::Handover(HandoverEvent::Ended)])
        }
        next => next,
    }
}

/// A store keeps a run due until it has taken a cancel or an operator's request, so those are taken first.
fn unreadable_signal(at: &Situation<'_>, next: &Next) -> Option<Unreadable> {
    let is_signal = |number: u64| at.inbox.iter().any(|item| item.number == number && item.signal().is_some());
    let takes_command = |entry: &Entry| entry.inbox_item().is_some_and(|number| !is_signal(number));
    let signal = at.types.unreadable_signal?;
    match next {
        Next::Write(entries) if entries.iter().any(takes_command) => None,
        _ => Some(signal.clone()),
    }
}

/// A person may have entered a value of the new release, which only another worker accepts.
fn unreadable_entered_value(at: &Situation<'_>, entries: &[Entry]) -> Option<Unreadable> {
    let Entry::ReviewSettled { review, decision: Decision::MarkApplied { output }, .. } = entries.first()? else {
        return None;
    };
    let problem = at.types.entered_values?.mismatch(*review, output)?;
    Some(Unreadable { problem, source: Source::Person })
}

/// Returns the cause of the unwind, if `entries` ends the run as undone. A saga's `after_undo` closure runs then.
pub fn cause_of_undone_end<'a>(run: &'a Run, entries: &[Entry]) -> Option<&'a Cause> {
    let is_undone = matches!(entries, [Entry::Ended { end: End::Refused { .. } | End::Cancelled }]);
    run.cause.as_deref().filter(|_| is_undone)
}

/// Returns what the `after_undo` closure would not read of the run's input or error, if `entries` calls it.
fn unread_by_after_undo(at: &Situation<'_>, entries: &[Entry]) -> Option<Unreadable> {
    let (readers, cause) = (at.types.after_undo?, cause_of_undone_end(at.run, entries)?);
    if let Some(problem) = unread_input(at.run, at.definition, readers) {
        return Some(Unreadable::recorded(format!("{AFTER_UNDO_CANNOT_START}: {problem}")));
    }
    let Cause::Refused { error, .. } = cause else { return None };
    if error.bytes() == NO_ERROR {
        return None;
    }
    let problem = readers.error.0(error, &[])?.describe(at.definition.redacts());
    Some(Unreadable { problem: format!("this code cannot read the run's error: {problem}"), source: Source::Program })
}

fn unread_by_body(at: &Situation<'_>, next: &Next) -> Option<String> {
    match (next, at.body) {
        // The key of `exclusive` is computed from the input, before the body is polled.
        (Next::Poll | Next::Blocked { on: Blocker::Key, .. }, _) => {
            unread_input(at.run, at.definition, at.types.saga_inputs?)
        }
        (Next::Answer(call, answer), BodyState::Pending(requests)) => {
            let is_own = !at.types.is_inherited(*call) && at.run.step(*call).is_some_and(is_own_result);
            if is_own { None } else { unread_answer(at.run, at.definition, requests, *call, answer) }
        }
        // A signal is new, even if an earlier release has started its run.
        (Next::Write(entries), BodyState::Pending(requests)) => {
            let Entry::SignalReceived { call, payload, .. } = entries.last()? else { return None };
            let RequestKind::Signal { name, reads, .. } = &requests.get(*call)?.kind else { return None };
            let unread = reads.in_full.0(payload, &[]).filter(|unread| !matches!(unread, Unread::Invalid(_)))?;
            Some(format!("this code cannot read the signal `{name}`: {}", unread.describe(at.definition.redacts())))
        }
        _ => None,
    }
}

/// Describes what a saga's body would not read of the run's input.
pub fn unread_input(run: &Run, definition: &Definition, readers: &CallReaders) -> Option<String> {
    // A version that continues this run may drop parameters: the compiler has compared the two lists.
    let parameters = if run.version == definition.version { readers.parameters } else { FullReader::ANY };
    let unread = [readers.inputs, parameters].iter().find_map(|reader| reader.0(&run.inputs, &[]));
    let unread = unread.filter(|unread| stops_body(run, unread))?;
    Some(format!("this code cannot read the run's input: {}", unread.describe(definition.redacts())))
}

/// Describes what a saga's body would not read of a recorded call: of its result, or of the inputs that it had.
pub fn unread_answer(
    run: &Run,
    definition: &Definition,
    requests: &PendingRequests,
    call: CallNumber,
    answer: &Answer,
) -> Option<String> {
    let unread = match (&requests.get(call)?.kind, answer) {
        (RequestKind::Signal { reads, .. }, Answer::Signal(Some(payload))) => reads.in_full.0(payload, &[]),
        (RequestKind::Step { inputs, .. }, _) => {
            let (readers, step) = (inputs.callee?.in_full, run.step(call)?);
            let result = match answer {
                Answer::Done(output) => readers.output.0(output, &[]),
                Answer::Failed(StepErrorRecord::Failed(error)) => readers.error.0(error, &[]),
                _ => None,
            };
            if result.is_none() && step.inputs != inputs.payload {
                readers.inputs.0(&step.inputs, &run.outputs(step.needs.iter().chain(&step.consumes)))
            } else {
                result
            }
        }
        _ => None,
    };
    let problem = unread.filter(|unread| stops_body(run, unread))?.describe(definition.redacts());
    Some(unreadable_call(call, &problem))
}

/// A run of an earlier release may have a field that was removed on purpose, when that needed no further step.
fn stops_body(run: &Run, unread: &Unread) -> bool {
    matches!(unread, Unread::Invalid(_)) || run.rules >= RulesVersion::VALUES_IN_FULL
}
