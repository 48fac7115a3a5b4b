//! Replay: answers the body's requests from the journal. `new_calls` starts the requests that the journal lacks.
//!
//! - Answers follow the order in which the calls got their results, so that a replay issues its requests in the
//!   original order.
//! - A request must match the journal's call with the same number: in kind, in name and, for a step, in its inputs.
//!   Otherwise the run has diverged, because its code has changed or is not deterministic.

use crate::decide::{Next, PendingRequests};
use crate::exchange::{Answer, Request, RequestKind, WrittenInputs};
use crate::journal::{By, CallState, Run, StepState, StepStatus, ValueKind, ValueState, WaitKind, WaitName, WaitState};
use crate::payload::Payload;

/// Returns the next answer from the journal. Answers follow the order in which the calls got their results, so that a
/// replay issues its requests in the original order.
pub fn recorded_answer(run: &Run, requests: &PendingRequests) -> Option<Next> {
    let (request, known) = requests.first_recorded(run)?;
    match answer(run, request, known).and_then(|answer| reveal_duplicate(run, request, answer)) {
        Ok(answer) => Some(Next::Answer(request.call, answer)),
        Err(mismatch) => Some(Next::Diverged(mismatch.describe(request))),
    }
}

/// Replaces the failure with which a duplicate has ended. Any other answer stays as it is.
fn reveal_duplicate(run: &Run, request: &Request, answer: Answer) -> Result<Answer, Mismatch> {
    let (Answer::Failed(_), Some(holder)) = (&answer, run.duplicate_of(request.call)) else { return Ok(answer) };
    match &request.kind {
        RequestKind::Step { inputs, .. } if inputs.handles_duplicate() => Ok(Answer::Duplicate(holder.run)),
        // A deploy removes `or_duplicate` from the call. An error would tell the body that nothing was paid.
        _ => Err(Mismatch("a duplicate of a call with `or_duplicate`".to_owned())),
    }
}

/// Checks that a request matches `known`, the journal's call with the same number, which has no result yet.
pub fn check_open_call(run: &Run, request: &Request, known: &CallState) -> Result<(), String> {
    // The body has withdrawn the call, and only a placeholder is left of its request.
    if request.kind == RequestKind::Withdrawn {
        return Ok(());
    }
    // `answer` compares only calls that have a result, so a copy of the call gets an arbitrary one.
    let mut ended = known.clone();
    match &mut ended {
        CallState::Step(step) => {
            step.status = StepStatus::Done { output: Payload::from_bytes(*b"null"), by: By::Reply }
        }
        CallState::Wait(wait) => wait.ended = Some(None),
        CallState::Value(_) => {}
    }
    match answer(run, request, &ended) {
        Ok(_) => Ok(()),
        Err(mismatch) => Err(mismatch.describe(request)),
    }
}

/// Returns the recorded result of `known`, if that is the call which the body requests.
fn answer(run: &Run, request: &Request, known: &CallState) -> Result<Answer, Mismatch> {
    match known {
        CallState::Step(step) if run.is_skipped(request.call) => {
            answer_of_step(run, &request.kind, step).map(|_| Answer::Nothing)
        }
        CallState::Step(step) => answer_of_step(run, &request.kind, step),
        CallState::Wait(wait) => answer_of_wait(&request.kind, wait),
        CallState::Value(value) => answer_of_value(&request.kind, value),
    }
}

fn answer_of_step(run: &Run, requested: &RequestKind, step: &StepState) -> Result<Answer, Mismatch> {
    let inputs = match requested {
        RequestKind::Step { name, inputs } if step.step == **name => inputs,
        _ => return Err(Mismatch(format!("`{}`", step.step))),
    };
    if let Some(difference) = input_difference(run, step, inputs) {
        return Err(Mismatch(format!("`{}` with other inputs ({difference})", step.step)));
    }
    match &step.status {
        StepStatus::Done { output, .. } => Ok(Answer::Done(output.clone())),
        StepStatus::Failed { error } => Ok(Answer::Failed(error.clone())),
        StepStatus::Open => Err(Mismatch(format!("`{}` not yet settled", step.step))),
    }
}

/// Describes how the inputs of a request differ from the recorded ones, or returns `None` if they are the same.
fn input_difference(run: &Run, step: &StepState, inputs: &WrittenInputs) -> Option<String> {
    if step.consumes == inputs.consumes && step.inputs.same_value(&inputs.payload) {
        return None;
    }
    if step.needs != inputs.needs || step.consumes != inputs.consumes {
        return Some("the evidence is from another call, or only one of them consumes it".to_owned());
    }
    // A deploy adds a field with a default, so the same inputs now have other JSON. They are compared as the current
    // types read them.
    let evidence = run.outputs(step.needs.iter().chain(&step.consumes));
    let read = |payload| inputs.callee?.inputs.0(payload, &evidence);
    match (read(&step.inputs), read(&inputs.payload)) {
        (Some(recorded), Some(requested)) => {
            let field = requested.current.difference(&recorded.current)?;
            Some(format!("`{field}` differs"))
        }
        _ => Some("this code cannot deserialize them".to_owned()),
    }
}

fn answer_of_wait(requested: &RequestKind, wait: &WaitState) -> Result<Answer, Mismatch> {
    match &wait.kind {
        WaitKind::Signal { name: awaited, .. } => {
            if let RequestKind::Signal { name, matching, .. } = requested
                && let Some(signal) = &wait.ended
                && *awaited == WaitName::encode(name, matching.as_deref())
            {
                return Ok(Answer::Signal(signal.clone()));
            }
            Err(Mismatch(format!("a wait for `{awaited}`")))
        }
        WaitKind::Sleep { .. } => {
            if matches!(requested, RequestKind::Sleep { .. }) && wait.ended.is_some() {
                return Ok(Answer::Slept);
            }
            Err(Mismatch("a sleep".to_owned()))
        }
    }
}

fn answer_of_value(requested: &RequestKind, recorded: &ValueState) -> Result<Answer, Mismatch> {
    let value = || Answer::Value(recorded.value.clone());
    match (requested, recorded.kind()) {
        (RequestKind::Now, ValueKind::Now) | (RequestKind::Uuid, ValueKind::Uuid) => Ok(value()),
        (RequestKind::Detach { saga, .. }, ValueKind::DetachedStart(started)) if *saga == started => Ok(value()),
        (RequestKind::Undo { undone }, ValueKind::Undo(step)) if *undone == step => Ok(Answer::Nothing),
        (RequestKind::Reply { to, .. }, ValueKind::Answer(wait)) if *to == wait => Ok(Answer::Nothing),
        (RequestKind::Withdraw { .. }, ValueKind::Withdrawal) => Ok(Answer::Nothing),
        (RequestKind::Show { .. }, ValueKind::ShowState) => Ok(Answer::Nothing),
        (_, kind) => Err(Mismatch(format!("`{kind}`"))),
    }
}

/// Describes the call that the journal has in place of the requested one.
struct Mismatch(String);

impl Mismatch {
    /// Returns the message of the divergence.
    fn describe(&self, request: &Request) -> String {
        let requested = describe_request(request);
        format!("at call {} the journal has {}, but the body asks for {requested}", request.call, self.0)
    }
}

fn describe_request(request: &Request) -> String {
    match &request.kind {
        RequestKind::Step { name, .. } => format!("`{name}`"),
        RequestKind::Signal { name, matching, .. } => {
            format!("a wait for `{}`", WaitName::encode(name, matching.as_deref()))
        }
        RequestKind::Sleep { .. } => "a sleep".to_owned(),
        RequestKind::Undo { undone } => format!("the undo of call {undone}"),
        RequestKind::Again { .. } => "the next turn".to_owned(),
        RequestKind::Detach { saga, .. } => format!("the start of `{saga}`"),
        RequestKind::Withdraw { .. } | RequestKind::Withdrawn => "the end of a race".to_owned(),
        RequestKind::Show { .. } => "`publish_state`".to_owned(),
        RequestKind::Reply { to, .. } => format!("the answer to the request of call {to}"),
        RequestKind::Now => "`now`".to_owned(),
        RequestKind::Uuid => "`new_uuid`".to_owned(),
    }
}
