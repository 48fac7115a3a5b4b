//! Ends waits for signals and timers.
//!
//! Timestamps decide, not processing order: a signal that arrived after a wait timed out does not end that wait,
//! however late a worker sees both.

use super::requests::check_open_call;
use super::{BodyState, Item, Next, Situation, answers, lost_inputs};
use crate::exchange::RequestKind;
use crate::journal::{Entry, WaitKind, WaitName, WaitState};
use crate::payload::Payload;
use crate::run::CallNumber;

/// Decides the next action for a wait that has not ended.
pub(super) fn open(at: &Situation<'_>, call: CallNumber, wait: &WaitState) -> Next {
    if let WaitKind::Signal { name, .. } = &wait.kind {
        let is_answer = |item: &Item| answers::wait_of(item) == Some(call) && answers::is_left_to_its_wait(at, item);
        let answer = at.inbox.iter().position(is_answer);
        // A person can also end this wait by answering its review. A signal wins only if it arrived before that answer.
        let signal = received(at, call, wait, name, answer.unwrap_or(at.inbox.len()));
        if let Some(next) = signal.or_else(|| Some(Next::Write(answers::accept(call, &at.inbox[answer?])))) {
            return next;
        }
    }
    let deadline = at.run.deadline.filter(|_| !at.run.past_pivot());
    match wait.until {
        Some(until) => at.not_before(Some(until), || Next::Write(vec![Entry::WaitElapsed { call }])),
        None => Next::Suspend { until: deadline },
    }
}

/// Looks for the wait's signal among the first `items` inbox items. Returns `None` if none of them can match.
fn received(at: &Situation<'_>, call: CallNumber, wait: &WaitState, name: &str, items: usize) -> Option<Next> {
    let in_time = |index: usize| match (at.arrived.get(index), wait.until) {
        (Some(arrived), Some(until)) => {
            *arrived < until || lost_inputs::counts_as_on_time(at, wait, at.inbox[index].number)
        }
        _ => true,
    };
    let signals = at.inbox.iter().enumerate().take(items).filter(|(index, _)| in_time(*index));
    let mut signals = signals.filter_map(|(_, item)| {
        let (signal, payload) = item.signal()?;
        WaitName(name).is_for(signal).then_some((item.number, payload))
    });
    let first = signals.next()?;
    let chosen = match at.body {
        // Only the body can deserialize the signal.
        BodyState::Unknown => return Some(Next::Poll),
        BodyState::Pending(requests) => {
            if let Some((request, known)) = requests.get(call).zip(at.run.calls.get(call.0 as usize))
                && let Err(reason) = check_open_call(at.run, request, known)
            {
                return Some(Next::Diverged(reason));
            }
            match requests.get(call).map(|asked| &asked.kind) {
                Some(RequestKind::Signal { matching, reads, .. }) => {
                    let is_match = |payload: &Payload| {
                        (reads.matching)(payload).is_ok_and(|value| matching.is_none() || *matching == value)
                    };
                    std::iter::once(first).chain(signals).find(|(_, payload)| is_match(payload))?
                }
                // The body has not reached this wait yet.
                _ => return Some(Next::Suspend { until: None }),
            }
        }
        _ => first,
    };
    Some(Next::Write(vec![Entry::SignalReceived { call, signal: chosen.0, payload: chosen.1.clone() }]))
}
