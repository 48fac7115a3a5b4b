//! The order of decisions in a saga whose branches can lose.
//!
//! Decides that the body hears of each outcome before another one comes about, so that a loser takes no signal and sends no attempt any more; and that
//! waits end in the order of their time stamps, however late a worker looks at them.

use super::{BodyState, Next, Situation, requests, waits};
use crate::exchange::{Request, RequestKind};
use crate::journal::{Entry, WaitState};
use crate::run::{CallNumber, Timestamp};

/// Brings the body up to date, and records which branches have lost.
pub(super) fn before_steps(at: &Situation<'_>) -> Option<Next> {
    match at.body {
        BodyState::Unknown => Some(Next::Poll),
        BodyState::Pending(asked) => requests::recorded_answer(at.run, asked).or_else(|| {
            let is_decided = |request: &Request| {
                matches!(request.kind, RequestKind::Withdraw { .. }) && requests::is_new(at, request)
            };
            asked.iter().any(is_decided).then(|| requests::new(at, asked)).flatten()
        }),
        _ => None,
    }
}

/// Begins all that the body asks for, and then ends the wait that was over first.
pub(super) fn before_retries(at: &Situation<'_>) -> Option<Next> {
    let BodyState::Pending(asked) = at.body else { return None };
    requests::new(at, asked).or_else(|| first_wait_to_end(at))
}

/// What a run does while it may begin no attempt until those under way have ended. Its waits still end on time.
pub(super) fn while_attempts_end(at: &Situation<'_>) -> Next {
    let is_allowed = |next: &Next| match next {
        Next::Write(entries) => entries.iter().all(|entry| matches!(entry, Entry::BranchesLost { .. })),
        _ => true,
    };
    if !at.definition.has_races() || at.run.is_rewinding() {
        return Next::Suspend { until: None };
    }
    match before_steps(at) {
        Some(next) if is_allowed(&next) => next,
        Some(_) => Next::Suspend { until: None },
        None => first_wait_to_end(at).unwrap_or_else(|| Next::Suspend {
            until: at.run.open_waits().filter_map(|(_, wait)| wait.until).filter(|until| *until > at.now).min(),
        }),
    }
}

fn first_wait_to_end(at: &Situation<'_>) -> Option<Next> {
    let ends = at.run.open_waits().filter_map(|(call, wait)| end_of(at, call, wait));
    ends.min_by_key(|(when, _)| *when).map(|(_, next)| next)
}

/// The entries that end a wait now, with the time of their cause and the number of their signal.
fn end_of(at: &Situation<'_>, call: CallNumber, wait: &WaitState) -> Option<((Timestamp, u64), Next)> {
    let next = waits::open(at, call, wait);
    let Next::Write(entries) = &next else { return None };
    let when = match entries.last()? {
        Entry::SignalReceived { signal, .. } => (at.arrival_of(*signal).unwrap_or(at.now), *signal),
        _ => (wait.until?, 0),
    };
    Some((when, next))
}
