//! Finds the parts of a stored value that this worker's code would not read. `gates::unread_values` acts on them.
//!
//! Each function returns a description of the first such part, or `None` if the code reads the whole value.
//! So does the function in a [`FullReader`], which the macros generate for each type.

use crate::decide::values::handover::{Source, Unreadable};
use crate::decide::{PendingRequests, Situation};
use crate::definition::Definition;
use crate::exchange::{
    Answer, CallReaders, FullReader, NO_ERROR, Request, RequestKind, StepErrorRecord, Unread, unreadable_call,
};
use crate::journal::{Cause, End, Entry, RulesVersion, Run};
use crate::payload::Payload;
use crate::run::CallNumber;

/// The start of the message for an `after_undo` closure that fails.
pub const AFTER_UNDO_CANNOT_START: &str = "all effects are undone, but the `after_undo` saga cannot start";

/// Returns the cause of the unwind, if `entries` ends the run as undone. A saga's `after_undo` closure runs then.
pub fn cause_of_undone_end<'a>(run: &'a Run, entries: &[Entry]) -> Option<&'a Cause> {
    let is_undone = matches!(entries, [Entry::Ended { end: End::Refused { .. } | End::Cancelled }]);
    if is_undone { run.cause.as_deref() } else { None }
}

/// Returns what the `after_undo` closure would not read of the run's input or error, if `entries` calls it.
pub(crate) fn unread_by_after_undo(at: &Situation<'_>, entries: &[Entry]) -> Option<Unreadable> {
    let readers = at.types.after_undo?;
    let cause = cause_of_undone_end(at.run, entries)?;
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

/// Describes what a saga's body would not read of a new signal, which `request` waits for.
pub(crate) fn unread_signal(definition: &Definition, request: &Request, payload: &Payload) -> Option<String> {
    let RequestKind::Signal { name, reads, .. } = &request.kind else { return None };
    match reads.in_full.0(payload, &[])? {
        // `unreadable_signals` deals with a signal that cannot be deserialized at all.
        Unread::Invalid(_) => None,
        // The signal is new, so this holds even for a run that an earlier release has started.
        unread => Some(format!("this code cannot read the signal `{name}`: {}", unread.describe(definition.redacts()))),
    }
}

/// Describes what a saga's body would not read of the run's input.
pub fn unread_input(run: &Run, definition: &Definition, readers: &CallReaders) -> Option<String> {
    // A version that continues this run may drop parameters: the compiler has compared the two lists.
    let parameters = if run.version == definition.version { readers.parameters } else { FullReader::ANY };
    let unread = [readers.inputs, parameters].iter().find_map(|reader| reader.0(&run.inputs, &[]))?;
    if !stops_body(run, &unread) {
        return None;
    }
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
            unread_of_step(run, call, inputs.callee?.in_full, &inputs.payload, answer)
        }
        _ => None,
    }?;
    if !stops_body(run, &unread) {
        return None;
    }
    Some(unreadable_call(call, &unread.describe(definition.redacts())))
}

fn unread_of_step(
    run: &Run,
    call: CallNumber,
    readers: CallReaders,
    requested_inputs: &Payload,
    answer: &Answer,
) -> Option<Unread> {
    let step = run.step(call)?;
    let unread_result = match answer {
        Answer::Done(output) => readers.output.0(output, &[]),
        Answer::Failed(StepErrorRecord::Failed(error)) => readers.error.0(error, &[]),
        _ => None,
    };
    if unread_result.is_some() || step.inputs == *requested_inputs {
        return unread_result;
    }
    // The body has computed other inputs than the journal has. Newer code may have sent a field that this code lacks.
    readers.inputs.0(&step.inputs, &run.outputs(step.needs.iter().chain(&step.consumes)))
}

/// Under earlier rules, a deploy could remove a field without any further step. A run that started under those rules
/// may still have such a field, so only a value that cannot be deserialized stops it.
fn stops_body(run: &Run, unread: &Unread) -> bool {
    matches!(unread, Unread::Invalid(_)) || run.rules >= RulesVersion::VALUES_IN_FULL
}
