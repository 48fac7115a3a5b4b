//! The order of decisions in a saga with races.
//!
//! The body receives each outcome before the next one is recorded, so a losing branch consumes no further signal and
//! starts no further attempt. Waits end in timestamp order, however late a worker processes them.

use super::{BodyState, Next, Situation, requests, waits};
use crate::journal::{Entry, WaitState};
use crate::run::{CallNumber, Timestamp};

/// Polls the body or gives it a recorded answer. Once the body is up to date, records which branches have lost.
pub(super) fn before_steps(at: &Situation<'_>) -> Option<Next> {
    match at.body {
        BodyState::Unknown => Some(Next::Poll),
        BodyState::Pending(pending) => requests::recorded_answer(at.run, pending)
            .or_else(|| pending.has_new_withdrawal(at.run).then(|| requests::start_new(at, pending)).flatten()),
        _ => None,
    }
}

/// Starts the body's new requests, and after that ends the earliest wait that is due.
pub(super) fn before_retries(at: &Situation<'_>) -> Option<Next> {
    let BodyState::Pending(pending) = at.body else { return None };
    requests::start_new(at, pending).or_else(|| first_wait_to_end(at))
}

/// Decides the next action while new attempts must wait for those in flight. Waits still end on time.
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

/// Returns the write that ends a wait, if one is due. Its sort key is the time of the signal's arrival or of the
/// timeout, and then the signal's inbox number.
fn end_of(at: &Situation<'_>, call: CallNumber, wait: &WaitState) -> Option<((Timestamp, u64), Next)> {
    let next = waits::open(at, call, wait);
    let Next::Write(entries) = &next else { return None };
    let when = match entries.last()? {
        Entry::SignalReceived { signal, .. } => (at.arrival_of(*signal).unwrap_or(at.now), *signal),
        _ => (wait.until?, 0),
    };
    Some((when, next))
}
