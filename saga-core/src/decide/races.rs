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
        BodyState::Asks(asked) => requests::answered(at.run, asked).or_else(|| {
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
    let BodyState::Asks(asked) = at.body else { return None };
    requests::new(at, asked).or_else(|| {
        let ends = at.run.open_waits().filter_map(|(call, wait)| end_of(at, call, wait));
        ends.min_by_key(|(when, _)| *when).map(|(_, next)| next)
    })
}

/// The entry that ends a wait now, with the time of its cause and the number of its signal.
fn end_of(at: &Situation<'_>, call: CallNumber, wait: &WaitState) -> Option<((Timestamp, u64), Next)> {
    let next = waits::open(at, call, wait);
    let Next::Write(entries) = &next else { return None };
    let when = match entries.first()? {
        Entry::SignalReceived { signal, .. } => {
            let place = at.inbox.iter().position(|item| item.number == *signal)?;
            (at.arrived.get(place).copied().unwrap_or(at.now), *signal)
        }
        _ => (wait.until?, 0),
    };
    Some((when, next))
}
