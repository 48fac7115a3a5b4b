//! Serves the body's requests: replays an answer from the journal, or starts a new call.

use super::journal_limit::check_call;
use super::{Next, PendingRequests, Situation, declarations, identities, lost_inputs};
use crate::contract::Class;
use crate::exchange::{Answer, FailureReport, Limit, Request, RequestKind, WrittenInputs};
use crate::journal::{By, CallState, Entry, Reason, Run, StepState, StepStatus, ValueKind, WaitKind, WaitName};
use crate::payload::Payload;
use crate::run::CallNumber;

/// Returns the next answer from the journal. Answers follow the order in which the calls got their results, so that a
/// replay issues its requests in the original order.
pub fn recorded_answer(run: &Run, requests: &PendingRequests) -> Option<Next> {
    requests.first_recorded(run).map(|(request, known)| answer(run, request, known))
}

/// Checks that a request matches `known`, the journal's call with the same number, which has no result yet.
pub fn check_open_call(run: &Run, request: &Request, known: &CallState) -> Result<(), String> {
    let mut known = known.clone();
    match &mut known {
        CallState::Step(step) => {
            step.status = StepStatus::Done { output: Payload::from_bytes(*b"null"), by: By::Reply }
        }
        CallState::Wait(wait) => wait.ended = Some(None),
        CallState::Value(_) => {}
    }
    match answer(run, request, &known) {
        Next::Diverged(reason) if request.kind != RequestKind::Withdrawn => Err(reason),
        _ => Ok(()),
    }
}

/// Starts the first request that is not in the journal, unless all new requests are waiting for permits. Call numbers
/// must not have gaps. If the first request lacks a permit but a later one can start, the first is journaled as queued.
pub(super) fn start_new(at: &Situation<'_>, requests: &PendingRequests) -> Option<Next> {
    let mut new = requests.not_journaled(at.run);
    let first = new.next()?;
    // The undo of a leftover holds up no call of the body, but must end within its turn.
    if matches!(first.kind, RequestKind::Again { .. }) && at.run.open_undos().next().is_some() {
        return None;
    }
    let can_start = |request| at.permits.missing_for(request).is_none();
    (can_start(first) || new.any(can_start)).then(|| start_call(at, first))
}

fn start_call(at: &Situation<'_>, request: &Request) -> Next {
    if request.call.0 as usize != at.run.calls.len() {
        return Next::Diverged(format!("the body skipped to call {}", request.call));
    }
    let only_ends =
        matches!(request.kind, RequestKind::Again { .. } | RequestKind::Withdraw { .. } | RequestKind::Withdrawn);
    if let Some(report) = check_call(at, request.call).filter(|_| !only_ends) {
        return at.review(None, Reason::ForwardExhausted, report);
    }
    if let Some(review) = declarations::check_request(at, &request.kind) {
        return review;
    }
    let call = request.call;
    match &request.kind {
        RequestKind::Step { name, inputs } => {
            let Some(contract) = at.definition.step(name) else {
                return Next::Diverged(format!("the body calls `{name}`, which its definition does not have"));
            };
            if let Some(step) = at.run.undone_evidence(inputs.needs.iter().chain(&inputs.consumes)) {
                let message = format!(
                    "`{name}` was passed the result of `{}`, but that effect has been undone, is being undone, or \
                         was consumed by another step",
                    step.step
                );
                let report = FailureReport::internal(Class::Unknown, "body_stuck", message);
                return at.review(None, Reason::ForwardExhausted, report);
            }
            if contract.is_irreversible() && at.run.parent.is_some_and(|parent| parent.holds) && !at.run.released {
                return Next::Diverged(format!(
                    "`{name}` is irreversible, but the parent was compiled against a version of this saga with no \
                     irreversible step, and expects to be able to undo this child"
                ));
            }
            let child = at.definition.child(name).map(|_| identities::started_run(at, request, name));
            let is_queued = at.permits.missing_for(request).is_some()
                || at.permits.once.contains(name)
                || lost_inputs::starts_in_doubt(at, name)
                || at.permits.open_breaker(name).is_some();
            let mut entries = vec![Entry::StepIntended {
                call,
                step: (*name).to_owned(),
                inputs: inputs.payload.clone(),
                needs: inputs.needs.clone(),
                consumes: inputs.consumes.clone(),
                pivot: contract.is_irreversible(),
                transactional: contract.is_transactional(),
                child,
                key: if child.is_none() { identities::step_key(at.run, request, name) } else { None },
                // A child call records no worker, because it has no attempts: writing this entry starts the child run.
                worker: if child.is_none() && !is_queued { at.worker_if_changed() } else { None },
            }];
            entries.extend(is_queued.then_some(Entry::StepQueued { call }));
            Next::Write(entries)
        }
        RequestKind::Signal { name, matching, limit, .. } => {
            let name = WaitName::encode(name, matching.as_deref()).into_owned();
            Next::Write(vec![match *limit {
                Some(Limit::At(until)) => Entry::WaitStartedUntil { call, signal: Some(name), until },
                Some(Limit::After(duration)) => {
                    Entry::WaitStarted { call, wait: WaitKind::Signal { name, within: Some(duration) } }
                }
                None => Entry::WaitStarted { call, wait: WaitKind::Signal { name, within: None } },
            }])
        }
        RequestKind::Sleep { limit } => Next::Write(vec![match *limit {
            Limit::At(until) => Entry::WaitStartedUntil { call, signal: None, until },
            Limit::After(length) => Entry::WaitStarted { call, wait: WaitKind::Sleep { length } },
        }]),
        RequestKind::Detach { saga, inputs } => {
            let (saga, run, inputs) = ((*saga).to_owned(), identities::started_run(at, request, saga), inputs.clone());
            Next::Write(vec![Entry::Detached { call: Some(call), saga, run, inputs }])
        }
        RequestKind::Withdraw { calls } => Next::Write(vec![Entry::BranchesLost { call, lost: calls.clone() }]),
        RequestKind::Show { state } => Next::Write(vec![Entry::StateShown { call, state: state.clone() }]),
        RequestKind::Reply { to, answer } => {
            Next::Write(vec![Entry::RequestAnswered { call, request: *to, answer: answer.clone() }])
        }
        RequestKind::Withdrawn => record_value(call, ValueKind::NeverBegan, &()),
        RequestKind::Undo { undone } => record_value(call, ValueKind::Undo(*undone), &()),
        RequestKind::Again { inputs } => {
            Next::Write(vec![Entry::BeganAgain { next: identities::next_turn(at), inputs: inputs.clone() }])
        }
        RequestKind::Now => record_value(call, ValueKind::Now, &at.now),
        RequestKind::Uuid => record_value(call, ValueKind::Uuid, &identities::new_uuid(at, request)),
    }
}

fn record_value<T: crate::journaled::Journaled>(call: CallNumber, kind: ValueKind<'_>, value: &T) -> Next {
    match Payload::of(value) {
        Ok(value) => Next::Write(vec![Entry::ValueDrawn { call, kind: kind.to_string(), value }]),
        Err(error) => Next::Diverged(error.to_string()),
    }
}

/// Describes how the inputs of a request differ from the recorded ones, as the current types read both.
fn input_difference(run: &Run, step: &StepState, inputs: &WrittenInputs) -> Option<String> {
    if step.consumes == inputs.consumes && step.inputs.same_value(&inputs.payload) {
        return None;
    }
    if (&step.needs, &step.consumes) != (&inputs.needs, &inputs.consumes) {
        return Some("the evidence is from another call, or only one of them consumes it".to_owned());
    }
    let evidence = run.outputs(step.needs.iter().chain(&step.consumes));
    match [&step.inputs, &inputs.payload].map(|payload| inputs.callee?.inputs.0(payload, &evidence)) {
        [Some(recorded), Some(new)] => {
            new.current.difference(&recorded.current).map(|field| format!("`{field}` differs"))
        }
        _ => Some("this code cannot deserialize them".to_owned()),
    }
}

fn answer(run: &Run, request: &Request, known: &CallState) -> Next {
    let diverged = |has: String| {
        let (call, requested) = (request.call, describe_request(request));
        Next::Diverged(format!("at call {call} the journal has {has}, but the body asks for {requested}"))
    };
    match (&request.kind, known) {
        (RequestKind::Step { name, inputs }, CallState::Step(step)) if step.step == **name => {
            if let Some(difference) = input_difference(run, step, inputs) {
                return diverged(format!("`{}` with other inputs ({difference})", step.step));
            }
            match &step.status {
                StepStatus::Done { output, .. } => Next::Answer(request.call, Answer::Done(output.clone())),
                StepStatus::Failed { error } => Next::Answer(request.call, Answer::Failed(error.clone())),
                StepStatus::Open => diverged(format!("`{}` not yet settled", step.step)),
            }
        }
        (_, CallState::Step(step)) => diverged(format!("`{}`", step.step)),
        (requested, CallState::Wait(wait)) => match (requested, &wait.kind, &wait.ended) {
            (RequestKind::Signal { name, matching, .. }, WaitKind::Signal { name: has, .. }, Some(ended))
                if *has == WaitName::encode(name, matching.as_deref()) =>
            {
                Next::Answer(request.call, Answer::Signal(ended.clone()))
            }
            (RequestKind::Sleep { .. }, WaitKind::Sleep { .. }, Some(_)) => Next::Answer(request.call, Answer::Slept),
            (_, WaitKind::Signal { name, .. }, _) => diverged(format!("a wait for `{name}`")),
            (_, WaitKind::Sleep { .. }, _) => diverged("a sleep".to_owned()),
        },
        (requested, CallState::Value(recorded)) => {
            let (value, nothing) = (|| Answer::Value(recorded.value.clone()), Answer::Nothing);
            let answer = match (requested, recorded.kind()) {
                (RequestKind::Now, ValueKind::Now) | (RequestKind::Uuid, ValueKind::Uuid) => value(),
                (RequestKind::Detach { saga, .. }, ValueKind::DetachedStart(started)) if *saga == started => value(),
                (RequestKind::Undo { undone }, ValueKind::Undo(step)) if *undone == step => nothing,
                (RequestKind::Reply { to, .. }, ValueKind::Answer(wait)) if *to == wait => nothing,
                (RequestKind::Withdraw { .. }, ValueKind::Withdrawal) => nothing,
                (RequestKind::Show { .. }, ValueKind::ShowState) => nothing,
                (_, kind) => return diverged(format!("`{kind}`")),
            };
            Next::Answer(request.call, answer)
        }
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
