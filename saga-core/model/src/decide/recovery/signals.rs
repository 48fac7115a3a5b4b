//! The waits of a recovering run: signals that are sent again, and waits that the lost execution cannot have passed.

use super::paths;
use crate::decide::calls::{children, requests, waits};
use crate::decide::inbox::answers;
use crate::decide::inputs::lost_inputs::{are_complete, is_held_for_signal, may_be_resent};
use crate::decide::{BodyState, Item, Next, Situation};
use crate::journal::{CatchUp, Decision, Entry, RunPhase, WaitKind, WaitName, WaitState};
use crate::run::CallNumber;

/// Settles the open review if the item that it asks for has arrived. For example, the review says that an approval may
/// have been lost, and the approver then sends it again.
pub(crate) fn resume(at: &Situation<'_>) -> Option<Next> {
    if !is_held_for_signal(at.run) {
        return None;
    }
    let review = at.run.open_review()?.number;
    let mut next = receive(at)?;
    if let Some(request) = consumed_item(&next)
        && let Next::Write(entries) = &mut next
    {
        let settled = Entry::ReviewSettled {
            review,
            request,
            decision: Decision::Retry,
            by: "the run".to_owned(),
            note: "the awaited message has arrived".to_owned(),
        };
        entries.insert(0, settled);
    }
    Some(next)
}

/// Consumes the oldest signal, answer or report of a child that the run waits for.
pub(super) fn receive(at: &Situation<'_>) -> Option<Next> {
    // Only a body that has reached its waits can tell whether it can read an item.
    if !at.inbox.is_empty() {
        match at.body {
            BodyState::Unknown => return Some(Next::Poll),
            BodyState::Pending(pending) if let Some(answer) = requests::recorded_answer(at.run, pending) => {
                return Some(answer);
            }
            _ => {}
        }
    }
    let mut decisions = Vec::new();
    for (call, wait) in at.run.open_waits() {
        decisions.push(waits::open(at, call, wait));
    }
    for call in children::open_with_report(at) {
        if let Some(step) = at.run.step(call) {
            decisions.push(children::forward(at, call, step));
        }
    }
    decisions.retain(|next| consumed_item(next).is_some());
    decisions.into_iter().min_by_key(consumed_item)
}

fn consumed_item(next: &Next) -> Option<u64> {
    let Next::Write(entries) = next else { return None };
    entries.last()?.inbox_item()
}

/// Returns whether the run only waits, and none of its waits can have ended in the lost period.
pub(super) fn outlast_the_loss(at: &Situation<'_>, state: &CatchUp) -> bool {
    let run = at.run;
    if run.phase != RunPhase::Forward {
        return false;
    }
    let starts_after_the_loss = run.calls.is_empty() && run.lost_start(state.lost) > Some(state.lost.until);
    if starts_after_the_loss {
        return true;
    }
    let has_open_call = run.open_waits().next().is_some() || run.open_steps().next().is_some();
    has_open_call
        && run.open_undos().next().is_none()
        && run.open_steps().all(|(call, _)| is_child_that_outlasts(at, state, call))
        && run.open_waits().all(|(call, wait)| wait_outlasts(at, state, call, wait))
}

/// A child that has caught up cannot have completed in the lost period. Unless it has only waited, it may have failed
/// then, which matters if an effect follows that failure.
fn is_child_that_outlasts(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> bool {
    let Some(&has_only_waited) = state.children.get(&call) else { return false };
    at.run.goes_forward(call) && (has_only_waited || paths::after_failure(at, call).is_empty())
}

fn wait_outlasts(at: &Situation<'_>, state: &CatchUp, call: CallNumber, wait: &WaitState) -> bool {
    let may_have_timed_out = at.run.lost_timeout(call, wait).is_some_and(|timeout| timeout <= state.lost.until);
    if may_have_timed_out {
        return false;
    }
    let WaitKind::Signal { name, .. } = &wait.kind else { return true };
    // No signal can have ended the wait if all lost ones were sent again, and none of those is for this wait.
    let ends_wait = |item: &Item| {
        answers::answered_wait(item) == Some(call)
            || item.signal().is_some_and(|(signal, _)| WaitName(name).is_for(signal))
    };
    are_complete(at) && !at.inbox.iter().any(|item| ends_wait(item) && may_be_resent(at, item.number))
}

/// Whether a concurrent branch of the body has a call to make.
pub(super) enum Branches {
    /// All branches wait for calls that the journal has.
    Idle,
    /// A branch is about to make a call, or the body has stopped.
    Busy,
    /// The body has to be replayed first, starting with this decision.
    UnknownUntil(Next),
}

pub(super) fn branches(at: &Situation<'_>) -> Branches {
    if !at.definition.has_branches() || at.run.calls.is_empty() {
        return Branches::Idle;
    }
    match at.body {
        BodyState::Unknown => Branches::UnknownUntil(Next::Poll),
        BodyState::Pending(pending) => match requests::recorded_answer(at.run, pending) {
            Some(answer @ Next::Answer(..)) => Branches::UnknownUntil(answer),
            None if pending.not_journaled(at.run).next().is_none() => Branches::Idle,
            _ => Branches::Busy,
        },
        BodyState::Returned(..) | BodyState::Stuck(_) | BodyState::Incompatible(_) => Branches::Busy,
    }
}
