//! Ends waits for signals and timers.
//!
//! - A wait for a signal ends with the oldest matching signal, or with a person's answer if that is older.
//! - Otherwise it ends at its timeout, as a sleep does.
//! - Timestamps decide, not processing order. A wait times out at 10:00 and its signal arrives at 10:01: the wait has
//!   timed out, even if a worker sees both only at 11:00.

use crate::decide::calls::deadline;
use crate::decide::calls::requests::check_open_call;
use crate::decide::inbox::{answers, bound_signals};
use crate::decide::inputs::lost_inputs;
use crate::decide::{BodyState, Item, Next, PendingRequests, Situation};
use crate::exchange::RequestKind;
use crate::journal::{Entry, WaitKind, WaitName, WaitState};
use crate::payload::Payload;
use crate::run::CallNumber;

/// Decides the next action for a wait that has not ended.
pub(crate) fn open(at: &Situation<'_>, call: CallNumber, wait: &WaitState) -> Next {
    if let WaitKind::Signal { name, .. } = &wait.kind
        && let Some(next) = receive_signal_or_answer(at, call, wait, name)
    {
        return next;
    }
    match wait.until {
        Some(timeout) => at.not_before(Some(timeout), || Next::Write(vec![Entry::WaitElapsed { call }])),
        None => Next::Suspend { until: deadline::in_force(at.run) },
    }
}

/// Ends the wait with a signal, or with the answer of a person whom a review has asked for that signal. If the inbox
/// has both, the earlier one counts.
fn receive_signal_or_answer(at: &Situation<'_>, call: CallNumber, wait: &WaitState, name: &str) -> Option<Next> {
    let is_answer = |item: &Item| answers::answered_wait(item) == Some(call) && answers::is_left_to_its_wait(at, item);
    let Some(answer_index) = at.inbox.iter().position(is_answer) else {
        return receive_signal(at, call, wait, name, at.inbox.len());
    };
    if let Some(next) = receive_signal(at, call, wait, name, answer_index) {
        return Some(next);
    }
    Some(Next::Write(answers::accept(call, &at.inbox[answer_index])))
}

/// A signal in the inbox that has the awaited name, and arrived in time.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    inbox_number: u64,
    payload: &'a Payload,
}

/// Looks for the wait's signal among the first `items` inbox items. Returns `None` if none of them can match.
fn receive_signal(at: &Situation<'_>, call: CallNumber, wait: &WaitState, name: &str, items: usize) -> Option<Next> {
    let mut candidates = (0..items).filter_map(|index| candidate(at, call, wait, name, index)).peekable();
    let oldest = *candidates.peek()?;
    match at.body {
        // Only the body has the type that can deserialize and match the signal.
        BodyState::Unknown => Some(Next::Poll),
        BodyState::Pending(pending) => receive_first_match(at, call, pending, candidates),
        // A bad deploy breaks the body of a run that waits for the payment of invoice 1, and that of invoice 2 arrives.
        // Nothing can match the signal now, so it stays in the inbox, and the run reports its broken body.
        BodyState::Incompatible(reason) => Some(Next::Diverged(reason.clone())),
        BodyState::Stuck(_) if at.run.is_attempting() => Some(Next::Suspend { until: None }),
        BodyState::Stuck(reason) => Some(at.review_stuck_body(reason)),
        // The body has returned, so nothing reads the signal.
        BodyState::Returned(..) => Some(record(call, oldest)),
    }
}

/// Returns the inbox item at `index`, if it is a candidate for this wait.
fn candidate<'a>(
    at: &Situation<'a>,
    call: CallNumber,
    wait: &WaitState,
    name: &str,
    index: usize,
) -> Option<Candidate<'a>> {
    let item = &at.inbox[index];
    if is_late(at, wait, index) || bound_signals::is_for_another_wait(at, item, call) {
        return None;
    }
    let (signal, payload) = item.signal()?;
    if WaitName(name).is_for(signal) { Some(Candidate { inbox_number: item.number, payload }) } else { None }
}

/// Returns whether the inbox item at `index` arrived after the wait had timed out, and is not excused by a restore.
fn is_late(at: &Situation<'_>, wait: &WaitState, index: usize) -> bool {
    let Some(timeout) = wait.until else { return false };
    let Some(arrived) = at.arrived.get(index) else { return false };
    *arrived >= timeout && !lost_inputs::counts_as_on_time(at, wait, at.inbox[index].number)
}

/// Ends the wait with the oldest candidate that the body can deserialize, and that has the value that it asks for.
fn receive_first_match<'a>(
    at: &Situation<'_>,
    call: CallNumber,
    pending: &PendingRequests,
    mut candidates: impl Iterator<Item = Candidate<'a>>,
) -> Option<Next> {
    // The body is being replayed, and has not reached this wait yet.
    let Some(request) = pending.get(call) else { return Some(Next::Suspend { until: None }) };
    // After a deploy, the body waits for another signal here. It must not consume the one that the journal waits for.
    if let Some(known) = at.run.calls.get(call.0 as usize)
        && let Err(reason) = check_open_call(at.run, request, known)
    {
        return Some(Next::Diverged(reason));
    }
    // The body has withdrawn the wait, and the journal is about to record that.
    let RequestKind::Signal { matching: wanted, reads, .. } = &request.kind else {
        return Some(Next::Suspend { until: None });
    };
    let is_match = |candidate: &Candidate<'_>| match (reads.matching)(candidate.payload) {
        Ok(value) => wanted.is_none() || *wanted == value,
        Err(_) => false,
    };
    let signal = candidates.find(is_match)?;
    Some(record(call, signal))
}

fn record(call: CallNumber, signal: Candidate<'_>) -> Next {
    Next::Write(vec![Entry::SignalReceived { call, signal: signal.inbox_number, payload: signal.payload.clone() }])
}
