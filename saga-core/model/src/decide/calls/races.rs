//! The order of decisions in a saga with races, or with `undo_on_error!` blocks. Both can withdraw calls.
//!
//! - The body receives each result before the next one is recorded. A payment wins against a cancel signal, for
//!   example, and the body withdraws the losing branch before that can consume a signal or start another attempt.
//! - Waits end in timestamp order. If a signal arrived at 10:00 and a timer ran out at 10:05, the signal wins, even if
//!   no worker looks at the run before 11:00.
//!
//! `forward` calls [`before_steps`], then decides the open steps, and calls [`before_retries`] before it acts on them.

use crate::decide::calls::{new_calls, requests, waits};
use crate::decide::{BodyState, Next, Situation};
use crate::journal::{Entry, WaitState};
use crate::run::{CallNumber, Timestamp};

/// Polls the body or gives it a recorded answer. Once the body is up to date, records which branches have lost.
pub(crate) fn before_steps(at: &Situation<'_>) -> Option<Next> {
    let pending = match at.body {
        BodyState::Unknown => return Some(Next::Poll),
        BodyState::Pending(pending) => pending,
        BodyState::Returned(..) | BodyState::Stuck(_) | BodyState::Incompatible(_) => return None,
    };
    if let Some(answer) = requests::recorded_answer(at.run, pending) {
        return Some(answer);
    }
    // Calls are journaled in order, so this may first start a call that the body has requested before the withdrawal.
    if pending.has_new_withdrawal(at.run) {
        return new_calls::start_first(at, pending);
    }
    None
}

/// Starts the body's new requests, and after that ends the earliest wait that is due.
pub(crate) fn before_retries(at: &Situation<'_>) -> Option<Next> {
    let BodyState::Pending(pending) = at.body else { return None };
    if let Some(next) = new_calls::start_first(at, pending) {
        return Some(next);
    }
    end_earliest_wait(at)
}

/// Decides the next action while a review or a command waits for the attempts in flight, so that no new one may start.
///
/// A slow step races against a timer, and another branch needs a review. The timer must still win on time, so waits go
/// on ending, and their losers are withdrawn.
pub(crate) fn while_attempts_end(at: &Situation<'_>) -> Next {
    if !at.definition.has_races() || at.run.is_rewinding() {
        return Next::Suspend { until: None };
    }
    if let Some(next) = before_steps(at) {
        return if writes_more_than_a_withdrawal(&next) { Next::Suspend { until: None } } else { next };
    }
    if let Some(next) = end_earliest_wait(at) {
        return next;
    }
    let timers = at.run.open_waits().filter_map(|(_, wait)| wait.until);
    Next::Suspend { until: timers.filter(|until| *until > at.now).min() }
}

fn writes_more_than_a_withdrawal(next: &Next) -> bool {
    let Next::Write(entries) = next else { return false };
    entries.iter().any(|entry| !matches!(entry, Entry::BranchesLost { .. }))
}

/// Of the waits that can end now, ends the one whose signal or timeout came first.
fn end_earliest_wait(at: &Situation<'_>) -> Option<Next> {
    let ends = at.run.open_waits().filter_map(|(call, wait)| end_of(at, call, wait));
    let earliest = ends.min_by_key(|end| (end.time, end.inbox_number))?;
    Some(earliest.write)
}

/// The end of a wait that is due.
struct WaitEnd {
    /// The arrival of the signal, or the time of the timeout.
    time: Timestamp,
    /// Orders the signals of one instant. It is 0 for a timeout, which precedes them.
    inbox_number: u64,
    write: Next,
}

fn end_of(at: &Situation<'_>, call: CallNumber, wait: &WaitState) -> Option<WaitEnd> {
    let write = waits::open(at, call, wait);
    let Next::Write(entries) = &write else { return None };
    match *entries.last()? {
        Entry::SignalReceived { signal, .. } => {
            let time = at.arrival_of(signal).unwrap_or(at.now);
            Some(WaitEnd { time, inbox_number: signal, write })
        }
        _ => Some(WaitEnd { time: wait.until?, inbox_number: 0, write }),
    }
}
