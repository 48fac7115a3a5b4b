//! The `decide` target: the decision function on simulated runs, and on arbitrary journals that no engine would write.

use crate::bytes::Bytes;
use crate::entries::{
    call, calls, child_report, decision, duration, entry, later, next_call, payload, report, started,
};
use crate::internals::{
    AFTER_PIVOT, BEFORE_PIVOT, Body, BodyRequest, PIVOTS, Script, Walk, ask, consistent, to_perform, world,
};
use saga_core::decide::{Command, Item, Outcome, outcome};
use saga_core::journal::{Phase, Run};
use saga_core::{CallNumber, CheckResult, RunId, Timestamp};
use uuid::Uuid;

/// Fuzzes the decision function. Panics if a decision violates an invariant.
pub fn decide(data: &[u8]) {
    let mut bytes = Bytes::new(data);
    if bytes.flag() { journal(&mut bytes) } else { walk(&mut bytes) }
}

/// Runs the random walk of the property tests with choices from the input, then resumes it from a prefix of its
/// journal.
fn walk(bytes: &mut Bytes<'_>) {
    let (contracts, definition) = world();
    let script = script(bytes);
    let mut whole = Walk::new(script.clone(), contracts, definition);
    whole.drive();
    whole.check();
    let length = 1 + script.choices.iter().map(|byte| usize::from(*byte)).sum::<usize>() % whole.journal.len();
    let mut resumed = Walk::new(script, contracts, definition);
    resumed.journal = whole.journal[..length].to_vec();
    resumed.now = whole.now;
    resumed.faults = false;
    resumed.crash();
    resumed.drive();
    assert!(resumed.run.ended().is_some());
}

/// Generates a script. All remaining bytes become its random choices.
pub(crate) fn script(bytes: &mut Bytes<'_>) -> Script {
    let mut steps: Vec<usize> = (0..bytes.below(4)).map(|_| bytes.below(BEFORE_PIVOT)).collect();
    let pivot = bytes.flag();
    if pivot {
        steps.push(BEFORE_PIVOT + bytes.below(PIVOTS));
        steps.extend((0..bytes.below(2)).map(|_| BEFORE_PIVOT + PIVOTS + bytes.below(AFTER_PIVOT)));
    }
    let (waits, refuses) = (bytes.flag(), bytes.flag() && !pivot);
    let branches = 1 + bytes.below(3);
    let child = if bytes.rarely(3) { Some(bytes.flag() && !pivot) } else { None };
    Script { steps, branches, waits, child, refuses, choices: bytes.rest().to_vec() }
}

/// Alternates arbitrary entries with decisions. An entry must either apply or leave the run unchanged.
fn journal(bytes: &mut Bytes<'_>) {
    let mut now = Timestamp(0);
    let Ok(mut run) = Run::begin(RunId(Uuid::nil()), &started(bytes), now) else { unreachable!("it is `started`") };
    while !bytes.is_empty() && run.length < 200 {
        now = later(bytes, now);
        if bytes.flag() {
            apply_decision(bytes, &mut run, now);
        } else {
            let next = entry(bytes, &run);
            let before = run.clone();
            if run.apply(&next, now).is_err() {
                assert_eq!(run, before, "a rejected entry changed the run");
            }
        }
        consistent(&run);
    }
}

/// Asks for a decision, and usually applies it and the outcome of its attempt.
fn apply_decision(bytes: &mut Bytes<'_>, run: &mut Run, now: Timestamp) {
    let definition = world().1;
    let inbox: Vec<Item> = (0..bytes.below(3)).map(|number| item(bytes, run, number as u64)).collect();
    let body = body(bytes, run);
    let in_flight: Vec<CallNumber> = run.running().filter(|_| bytes.rarely(8)).map(|(call, _)| call).collect();
    let Some(entries) = ask(run, definition, &body, &inbox, &in_flight, now) else { return };
    if bytes.rarely(4) {
        return;
    }
    for entry in &entries {
        // `ask` has already checked that the entries apply.
        let _ = run.apply(entry, now.max(run.updated));
    }
    let Some((call, phase)) = entries.iter().find_map(to_perform) else { return };
    let Some(contract) = run.step(call).and_then(|step| definition.step(&step.step)) else { return };
    if bytes.rarely(4) {
        return;
    }
    let result = attempt_outcome(bytes, phase);
    for entry in outcome(run, contract, call, phase, result, now, f64::from(bytes.byte()) / 255.0) {
        let applied = run.apply(&entry, now.max(run.updated));
        applied.unwrap_or_else(|broken| panic!("an outcome cannot be recorded: {broken}: {entry:?} after {run:#?}"));
        consistent(run);
    }
}

fn attempt_outcome(bytes: &mut Bytes<'_>, phase: Phase) -> Outcome {
    match (bytes.below(8), phase) {
        (0, _) => Outcome::Interrupted,
        (1..=3, _) => Outcome::Failed(report(bytes), bytes.flag().then(|| payload(bytes))),
        (_, Phase::Forward) => Outcome::Done(payload(bytes)),
        (_, Phase::Undo) => Outcome::Undone,
        (4, Phase::Check) => Outcome::Found(CheckResult::Applied(payload(bytes))),
        (_, Phase::Check) => {
            Outcome::Found(bytes.pick(&[CheckResult::NotApplied, CheckResult::Pending, CheckResult::CannotTell]))
        }
    }
}

fn body(bytes: &mut Bytes<'_>, run: &Run) -> Body {
    match bytes.below(8) {
        0 => Body::UNKNOWN,
        1 => Body::returned(Ok(payload(bytes))),
        2 => Body::returned(Err((payload(bytes), bytes.text()))),
        3 if bytes.rarely(4) => Body::unfit(format!("unfit {}", bytes.text())),
        3 => Body::stuck(bytes.text()),
        _ => {
            let more = if bytes.rarely(4) { 1 + bytes.below(3) } else { 1 };
            Body::asks((0..more).map(|_| (next_call(bytes, run), request(bytes, run))))
        }
    }
}

fn request(bytes: &mut Bytes<'_>, run: &Run) -> BodyRequest {
    match bytes.below(8) {
        0 => BodyRequest::NOW,
        1 => BodyRequest::UUID,
        2 => BodyRequest::sleep(duration(bytes)),
        3 => BodyRequest::signal(bytes.pick(&["go", "", "a"]), bytes.flag().then(|| duration(bytes))),
        _ => {
            let name = if bytes.rarely(32) { "unheard_of" } else { bytes.pick(world().0).name };
            BodyRequest::step(name, payload(bytes), evidence(bytes, run), evidence(bytes, run))
        }
    }
}

/// Picks calls that completed and were not consumed. The compiler lets a real body use only these as evidence.
fn evidence(bytes: &mut Bytes<'_>, run: &Run) -> Vec<CallNumber> {
    let is_valid =
        |call: &CallNumber| run.step(*call).is_some_and(|step| step.output().is_some() && step.consumed_by.is_none());
    calls(bytes, run).into_iter().filter(is_valid).collect()
}

fn item(bytes: &mut Bytes<'_>, run: &Run, number: u64) -> Item {
    let command = match bytes.below(6) {
        2 => Command::Release,
        3 => Command::ChildReported { call: call(bytes, run), report: child_report(bytes) },
        0 => Command::Signal { name: bytes.text(), payload: payload(bytes) },
        1 => Command::Cancel { by: bytes.text(), reason: bytes.text() },
        _ => {
            let open = run.open_review().map_or(0, |review| review.number);
            let review = if bytes.rarely(16) { bytes.number() as u32 } else { open };
            Command::Decide { review, decision: decision(bytes), by: bytes.text(), note: bytes.text() }
        }
    };
    Item { number, command }
}
