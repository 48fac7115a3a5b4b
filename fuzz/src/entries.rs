//! Generates journal entries of every kind.
//!
//! Most are plausible for the current run. A purely random journal would be rejected at its second entry, and cover
//! little code.

use crate::bytes::Bytes;
use crate::internals::world;
use saga_core::contract::Class;
use saga_core::definition::Fingerprint;
use saga_core::journal::{
    Action, By, Cause, ChildReport, Decision, End, Entry, Look, Parent, Phase, Reason, Run, WaitKind,
};
use saga_core::{CallNumber, FailureReport, Payload, RunId, StepErrorRecord, Timestamp};
use serde_json::json;
use std::time::Duration;
use uuid::Uuid;

/// The number of cases in [`entry`].
pub(crate) const KINDS: usize = 25;

/// Generates the first entry of a journal.
pub(crate) fn started(bytes: &mut Bytes<'_>) -> Entry {
    let (saga, version) = (bytes.text(), bytes.number() as u32);
    Entry::Started {
        // Derive the tenant from other fields. Reading more bytes would change the meaning of the existing corpus.
        tenant: if version.is_multiple_of(4) { saga.clone() } else { String::new() },
        saga,
        version,
        fingerprint: Fingerprint(bytes.number()),
        inputs: payload(bytes),
        deadline: maybe(bytes, duration),
        parent: bytes.rarely(4).then(|| parent(bytes)),
    }
}

fn parent(bytes: &mut Bytes<'_>) -> Parent {
    Parent { run: RunId(Uuid::nil()), call: CallNumber(bytes.number() as u32), holds: bytes.flag() }
}

/// Generates an entry that could plausibly follow `run`.
pub(crate) fn entry(bytes: &mut Bytes<'_>, run: &Run) -> Entry {
    let byte = usize::from(bytes.byte());
    // Use only the bytes after the last multiple of `KINDS`, so that most of the corpus keeps its meaning.
    if byte >= 256 / KINDS * KINDS {
        return claim(bytes, run);
    }
    match byte % KINDS {
        0 => intended(bytes, run),
        1 => {
            let (call, phase) = (call(bytes, run), phase(bytes));
            let next = run.step(call).map_or(0, |step| step.attempts(phase).started).wrapping_add(1);
            let attempt = if bytes.rarely(16) { bytes.number() as u32 } else { next };
            Entry::AttemptStarted { call, phase, attempt, worker: maybe(bytes, Bytes::text) }
        }
        2 => {
            let (call, phase) = running(bytes, run);
            let (report, error, again_in) = (report(bytes), maybe(bytes, payload), maybe(bytes, duration));
            match again_in {
                Some(again_in) if again_in.as_micros() % 4 == 3 => {
                    Entry::AttemptDeferred { call, phase, report, error, again_in }
                }
                _ => Entry::AttemptFailed { call, phase, report, error, again_in },
            }
        }
        3 => {
            let (call, phase) = running(bytes, run);
            match run.step(call).filter(|step| step.attempts(phase).lost > 0 && step.running().is_none()) {
                Some(_) => Entry::TakenOver { call, phase, lease_end: run.updated.plus(duration(bytes)) },
                None => Entry::AttemptLost { call, phase },
            }
        }
        4 => {
            let (call, phase) = running(bytes, run);
            Entry::AttemptInterrupted { call, phase }
        }
        5 => {
            let found = bytes.pick(&[Look::NotApplied, Look::NotYet, Look::Pending, Look::CannotTell]);
            Entry::Looked { call: running(bytes, run).0, found, again_in: maybe(bytes, duration) }
        }
        6 => Entry::StepDone { call: running(bytes, run).0, output: payload(bytes), by: by(bytes) },
        7 => Entry::StepFailed { call: call(bytes, run), error: error(bytes) },
        8 => Entry::Undone { call: running(bytes, run).0, by: by(bytes) },
        9 => Entry::Kept { call: call(bytes, run) },
        10 => Entry::WaitStarted { call: next_call(bytes, run), wait: wait(bytes) },
        11 => Entry::SignalReceived { call: waiting(bytes, run), signal: bytes.number(), payload: payload(bytes) },
        12 => Entry::WaitElapsed { call: waiting(bytes, run) },
        13 => Entry::ValueDrawn { call: next_call(bytes, run), kind: bytes.text(), value: payload(bytes) },
        14 => Entry::CancelTaken { request: bytes.number(), by: bytes.text(), reason: bytes.text() },
        15 => Entry::UnwindStarted { cause: cause(bytes) },
        16 => Entry::ReviewOpened {
            review: usually(bytes, run.reviews.len() as u32 + 1),
            call: maybe(bytes, |bytes| call(bytes, run)),
            reason: reason(bytes),
            owner: bytes.text(),
            last: report(bytes),
            first: maybe(bytes, report),
            actions: (0..bytes.below(4)).map(|_| action(bytes)).collect(),
        },
        17 => Entry::ReviewSettled {
            review: usually(bytes, run.reviews.len() as u32),
            request: bytes.number(),
            decision: decision(bytes),
            by: bytes.text(),
            note: bytes.text(),
        },
        18 => Entry::DecisionRefused {
            review: usually(bytes, run.reviews.len() as u32),
            request: bytes.number(),
            by: bytes.text(),
            why: bytes.text(),
        },
        19 => Entry::Ended { end: end(bytes, run) },
        20 => Entry::ChildRecalled { call: call(bytes, run) },
        21 => Entry::ChildReported { call: call(bytes, run), item: bytes.number(), report: child_report(bytes) },
        22 => Entry::Held { output: payload(bytes) },
        23 => Entry::Released { request: bytes.number() },
        _ => started(bytes),
    }
}

/// Generates an entry of the `once` protocol, about converted values, or of a handover. Other crates can only
/// deserialize most of them.
fn claim(bytes: &mut Bytes<'_>, run: &Run) -> Entry {
    let call = call(bytes, run);
    let entry = match bytes.below(8) {
        0 => return Entry::StepQueued { call },
        1 => {
            let (name, key) = (bytes.text(), bytes.text());
            json!({"claim_requested": {"call": call, "name": name, "key": key, "remembered": bytes.number()}})
        }
        2 => json!({"claim_taken": {"call": call}}),
        3 => json!({"claim_released": {"call": call}}),
        4 => {
            let (phase, digest) = (phase(bytes), bytes.flag().then(|| bytes.text()));
            json!({"values_converted": {"call": call, "phase": phase, "digest": digest, "is_lossy": bytes.flag()}})
        }
        5 => {
            let (worker, problem) = (bytes.text(), bytes.text());
            json!({"handover": {"left": {"worker": worker, "problem": problem}}})
        }
        6 => json!({"handover": "ended"}),
        _ => {
            let holder = json!({"run": run.id, "call": self::call(bytes, run)});
            json!({"claim_denied": {"call": call, "holder": holder, "in_progress": bytes.flag()}})
        }
    };
    serde_json::from_value(entry).unwrap_or_else(|error| unreachable!("the entry is valid: {error}"))
}

fn intended(bytes: &mut Bytes<'_>, run: &Run) -> Entry {
    let contract = bytes.pick(world().0);
    let step = if bytes.rarely(32) { bytes.text() } else { contract.name.to_owned() };
    let pivot = contract.is_irreversible() != bytes.rarely(32);
    let inputs = payload(bytes);
    let needs = calls(bytes, run);
    let child = (step.contains("child") != bytes.rarely(32)).then_some(RunId(Uuid::nil()));
    let transactional = child.is_none() && contract.is_transactional() != bytes.rarely(32);
    let (call, consumes) = (next_call(bytes, run), calls(bytes, run));
    let key = bytes.rarely(32).then(|| bytes.text());
    let worker = maybe(bytes, Bytes::text);
    Entry::StepIntended { call, step, inputs, needs, consumes, pivot, transactional, child, key, worker }
}

pub(crate) fn child_report(bytes: &mut Bytes<'_>) -> ChildReport {
    match bytes.below(4) {
        0 => ChildReport::Completed { output: payload(bytes) },
        1 => ChildReport::Refused { error: payload(bytes) },
        2 => ChildReport::Cancelled { why: bytes.text() },
        _ => ChildReport::Abandoned { by: bytes.text() },
    }
}

fn maybe<'a, T>(bytes: &mut Bytes<'a>, make: impl FnOnce(&mut Bytes<'a>) -> T) -> Option<T> {
    bytes.flag().then(|| make(bytes))
}

fn usually(bytes: &mut Bytes<'_>, expected: u32) -> u32 {
    if bytes.rarely(16) { bytes.number() as u32 } else { expected }
}

/// Generates the call numbers that a step receives as evidence.
pub(crate) fn calls(bytes: &mut Bytes<'_>, run: &Run) -> Vec<CallNumber> {
    let count = if bytes.rarely(4) { bytes.below(3) } else { 0 };
    (0..count).map(|_| call(bytes, run)).collect()
}

/// Usually picks one of the run's calls, and sometimes any number.
pub(crate) fn call(bytes: &mut Bytes<'_>, run: &Run) -> CallNumber {
    match bytes.byte() {
        byte @ 0..240 => CallNumber(u32::from(byte) % (run.calls.len() as u32).max(1)),
        _ => CallNumber(bytes.number() as u32),
    }
}

/// Usually returns the next call number, and sometimes any.
pub(crate) fn next_call(bytes: &mut Bytes<'_>, run: &Run) -> CallNumber {
    CallNumber(usually(bytes, run.calls.len() as u32))
}

/// Usually returns the attempt in flight, and sometimes any.
fn running(bytes: &mut Bytes<'_>, run: &Run) -> (CallNumber, Phase) {
    match run.running().next() {
        Some(running) if !bytes.rarely(16) => running,
        _ => (call(bytes, run), phase(bytes)),
    }
}

fn waiting(bytes: &mut Bytes<'_>, run: &Run) -> CallNumber {
    match run.open_waits().next() {
        Some((call, _)) if !bytes.rarely(16) => call,
        _ => call(bytes, run),
    }
}

fn phase(bytes: &mut Bytes<'_>) -> Phase {
    bytes.pick(&[Phase::Forward, Phase::Check, Phase::Undo])
}

fn by(bytes: &mut Bytes<'_>) -> By {
    bytes.pick(&[By::Reply, By::Check, By::Person])
}

/// Generates a duration in whole microseconds, which is the journal's resolution.
pub(crate) fn duration(bytes: &mut Bytes<'_>) -> Duration {
    Duration::from_micros(bytes.number())
}

/// Usually generates JSON, and sometimes arbitrary bytes.
pub(crate) fn payload(bytes: &mut Bytes<'_>) -> Payload {
    const TEXTS: [&str; 8] = ["{}", "1", "null", "\"a\"", "[1,2.0]", "{\"b\":1,\"a\":2}", "{\"a\":2,\"b\":1}", ""];
    match bytes.byte() {
        text @ 0..224 => Payload::from_bytes(TEXTS[usize::from(text) % TEXTS.len()].as_bytes()),
        _ => {
            let length = bytes.below(24);
            Payload::from_bytes(bytes.take(length))
        }
    }
}

fn class(bytes: &mut Bytes<'_>) -> Class {
    bytes.pick(&[Class::Transient, Class::Refused, Class::Unknown])
}

/// Generates a failure report.
pub(crate) fn report(bytes: &mut Bytes<'_>) -> FailureReport {
    FailureReport {
        class: class(bytes),
        code: maybe(bytes, Bytes::text),
        reference: maybe(bytes, Bytes::text),
        message: bytes.text(),
    }
}

fn error(bytes: &mut Bytes<'_>) -> StepErrorRecord {
    if bytes.flag() { StepErrorRecord::Failed(payload(bytes)) } else { StepErrorRecord::Unanswered(bytes.text()) }
}

fn wait(bytes: &mut Bytes<'_>) -> WaitKind {
    if bytes.flag() {
        WaitKind::Signal { name: bytes.text(), within: maybe(bytes, duration) }
    } else {
        WaitKind::Sleep { length: duration(bytes) }
    }
}

fn cause(bytes: &mut Bytes<'_>) -> Cause {
    match bytes.below(4) {
        0 => Cause::Refused { error: payload(bytes), message: bytes.text() },
        1 => Cause::Cancelled { by: bytes.text(), reason: bytes.text() },
        2 => Cause::DeadlineExceeded,
        _ => Cause::Decided { by: bytes.text() },
    }
}

fn reason(bytes: &mut Bytes<'_>) -> Reason {
    bytes.pick(&[
        Reason::UnknownOutcome,
        Reason::UndoFailed,
        Reason::UndoRefused,
        Reason::ForwardExhausted,
        Reason::CrashLoop,
        Reason::JournalBroken,
        Reason::DefinitionMissing,
    ])
}

fn action(bytes: &mut Bytes<'_>) -> Action {
    bytes.pick(&[
        Action::Retry,
        Action::Verify,
        Action::Compensate,
        Action::MarkApplied,
        Action::MarkNotApplied,
        Action::MarkUndone,
        Action::Escalate,
        Action::Abandon,
    ])
}

/// Generates an operator's decision.
pub(crate) fn decision(bytes: &mut Bytes<'_>) -> Decision {
    match action(bytes) {
        Action::Retry => Decision::Retry,
        Action::Verify => Decision::Verify,
        Action::Compensate => Decision::Compensate,
        Action::MarkApplied => Decision::MarkApplied { output: payload(bytes) },
        Action::MarkNotApplied => Decision::MarkNotApplied,
        Action::MarkUndone => Decision::MarkUndone,
        Action::Escalate => Decision::Escalate { owner: bytes.text() },
        Action::Abandon => Decision::Abandon,
    }
}

fn end(bytes: &mut Bytes<'_>, run: &Run) -> End {
    match bytes.below(4) {
        0 => End::Completed { output: payload(bytes) },
        1 => End::Refused { error: payload(bytes) },
        2 => End::Cancelled,
        _ => End::Abandoned { by: bytes.text(), left: calls(bytes, run) },
    }
}

/// Generates the time of the next entry: usually the same or slightly later, sometimes far away or earlier.
pub(crate) fn later(bytes: &mut Bytes<'_>, now: Timestamp) -> Timestamp {
    match bytes.byte() {
        0..128 => now,
        128..240 => now.plus(Duration::from_millis(bytes.number())),
        _ => Timestamp(bytes.number() as i64),
    }
}
