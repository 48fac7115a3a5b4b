//! Starts the calls that the body requests for the first time.
//!
//! - Calls are journaled in the order of their numbers, without gaps.
//! - A review opens instead if the journal is full, or if the call would violate a declaration.
//! - A step's intent is journaled before the step is sent. The intent also starts the first attempt, unless the step is
//!   *queued* because something else must happen first.

use crate::contract::{Class, StepContract};
use crate::decide::attempts::in_flight;
use crate::decide::calls::{children, declarations, identities};
use crate::decide::inputs::lost_inputs;
use crate::decide::journal_limit::check_call;
use crate::decide::{Next, PendingRequests, Situation};
use crate::exchange::{Code, Limit, Request, RequestKind, WrittenInputs};
use crate::journal::{Entry, Reason, ValueKind, WaitKind, WaitName};
use crate::journaled::Journaled;
use crate::payload::Payload;
use crate::run::CallNumber;

/// Starts the first request that is not in the journal. Returns `None` if there is none, or if it has to wait.
pub(crate) fn start_first(at: &Situation<'_>, pending: &PendingRequests) -> Option<Next> {
    let mut new_requests = pending.not_journaled(at.run);
    let first = new_requests.next()?;

    // An operator has chosen to undo a leftover, and the body asks for its next turn. The undo holds up no other call,
    // but only this turn can finish it.
    let ends_turn = matches!(first.kind, RequestKind::Again { .. });
    if ends_turn && at.run.open_undos().next().is_some() {
        return None;
    }
    // One branch waits for a permit, and a later branch needs none. Call numbers must not have gaps, so the first is
    // journaled as queued to let the later one start. If all of them lack permits, nothing is written.
    let can_start = |request| at.permits.missing_for(request).is_none();
    if can_start(first) || new_requests.any(can_start) {
        return Some(start_call(at, first));
    }
    None
}

fn start_call(at: &Situation<'_>, request: &Request) -> Next {
    if request.call.0 as usize != at.run.calls.len() {
        return Next::Diverged(format!("the body skipped to call {}", request.call));
    }
    // A full journal stops new work, but not the end of a turn or of a race.
    let only_ends_work =
        matches!(request.kind, RequestKind::Again { .. } | RequestKind::Withdraw { .. } | RequestKind::Withdrawn);
    if !only_ends_work && let Some(report) = check_call(at, request.call) {
        return at.review(None, Reason::ForwardExhausted, report);
    }
    if let Some(review) = declarations::check_request(at, &request.kind) {
        return review;
    }
    record_call(at, request)
}

/// Returns the write that adds the call to the journal.
fn record_call(at: &Situation<'_>, request: &Request) -> Next {
    let call = request.call;
    let write = |entry| Next::Write(vec![entry]);
    match &request.kind {
        RequestKind::Step { name, inputs } => start_step(at, request, name, inputs),
        RequestKind::Signal { name, matching, limit, .. } => {
            let name = WaitName::encode(name, matching.as_deref()).into_owned();
            write(signal_wait(call, name, *limit))
        }
        RequestKind::Sleep { limit } => write(sleep(call, *limit)),
        RequestKind::Detach { saga, inputs } => {
            let run = identities::started_run(at, request, saga);
            write(Entry::Detached { call: Some(call), saga: (*saga).to_owned(), run, inputs: inputs.clone() })
        }
        RequestKind::Withdraw { calls } => write(Entry::BranchesLost { call, lost: calls.clone() }),
        RequestKind::Show { state } => write(Entry::StateShown { call, state: state.clone() }),
        RequestKind::Reply { to, answer } => {
            write(Entry::RequestAnswered { call, request: *to, answer: answer.clone() })
        }
        RequestKind::Again { inputs } => {
            write(Entry::BeganAgain { next: identities::next_turn(at), inputs: inputs.clone() })
        }
        RequestKind::Withdrawn => record_value(call, ValueKind::NeverBegan, &()),
        RequestKind::Undo { undone } => record_value(call, ValueKind::Undo(*undone), &()),
        RequestKind::Now => record_value(call, ValueKind::Now, &at.now),
        RequestKind::Uuid => record_value(call, ValueKind::Uuid, &identities::new_uuid(at, request)),
    }
}

/// Writes the intent of a step or a child, unless the call is not allowed.
fn start_step(at: &Situation<'_>, request: &Request, name: &str, inputs: &WrittenInputs) -> Next {
    let Some(contract) = at.definition.step(name) else {
        return Next::Diverged(format!("the body calls `{name}`, which its definition does not have"));
    };
    // The body undoes a reservation, and then passes its result to the step that confirms it.
    if let Some(step) = at.run.undone_evidence(inputs.needs.iter().chain(&inputs.consumes)) {
        let message = format!(
            "`{name}` was passed the result of `{}`, but that effect has been undone, is being undone, or was consumed \
             by another step",
            step.step
        );
        let report = Code::BodyStuck.report(Class::Unknown, message);
        return at.review(None, Reason::ForwardExhausted, report);
    }
    // A deploy adds an irreversible step to a child saga, while a parent from before the deploy may still recall it.
    if contract.is_irreversible() && children::may_be_recalled(at.run) {
        return Next::Diverged(format!(
            "`{name}` is irreversible, but the parent was compiled against a version of this saga with no \
             irreversible step, and expects to be able to undo this child"
        ));
    }
    Next::Write(intent(at, request, name, inputs, contract))
}

/// Returns the entries that record the intent of a step or a child.
fn intent(
    at: &Situation<'_>,
    request: &Request,
    name: &str,
    inputs: &WrittenInputs,
    contract: &StepContract,
) -> Vec<Entry> {
    let call = request.call;
    let is_child = at.definition.child(name).is_some();
    let is_queued = must_be_queued(at, request, name);
    // A child has neither attempts nor an idempotency key: writing this entry starts its run.
    let starts_attempt = !is_child && !is_queued;
    let mut entries = vec![Entry::StepIntended {
        call,
        step: name.to_owned(),
        inputs: inputs.payload.clone(),
        needs: inputs.needs.clone(),
        consumes: inputs.consumes.clone(),
        pivot: contract.is_irreversible(),
        transactional: contract.is_transactional(),
        child: if is_child { Some(identities::started_run(at, request, name)) } else { None },
        key: if is_child { None } else { identities::step_key(at.run, request, name) },
        worker: if starts_attempt { at.worker_if_changed() } else { None },
    }];
    if is_queued {
        entries.push(Entry::StepQueued { call });
    }
    entries
}

/// Returns whether the step's first attempt must wait: for a permit, for its `once` claim, for a recovery or a change of
/// server to put it in doubt, at an open breaker, or for the end of another attempt.
fn must_be_queued(at: &Situation<'_>, request: &Request, name: &str) -> bool {
    at.permits.missing_for(request).is_some()
        || at.permits.once.contains(&name)
        || lost_inputs::starts_in_doubt(at, name)
        || lost_inputs::server_change_to_rule_out(at, name).is_some()
        || at.permits.open_breaker(name).is_some()
        || in_flight::is_full(at, name)
}

fn signal_wait(call: CallNumber, name: String, limit: Option<Limit>) -> Entry {
    match limit {
        Some(Limit::At(until)) => Entry::WaitStartedUntil { call, signal: Some(name), until },
        Some(Limit::After(within)) => {
            Entry::WaitStarted { call, wait: WaitKind::Signal { name, within: Some(within) } }
        }
        None => Entry::WaitStarted { call, wait: WaitKind::Signal { name, within: None } },
    }
}

fn sleep(call: CallNumber, limit: Limit) -> Entry {
    match limit {
        Limit::At(until) => Entry::WaitStartedUntil { call, signal: None, until },
        Limit::After(length) => Entry::WaitStarted { call, wait: WaitKind::Sleep { length } },
    }
}

fn record_value<T: Journaled>(call: CallNumber, kind: ValueKind<'_>, value: &T) -> Next {
    match Payload::of(value) {
        Ok(value) => Next::Write(vec![Entry::ValueDrawn { call, kind: kind.to_string(), value }]),
        Err(error) => Next::Diverged(error.to_string()),
    }
}
