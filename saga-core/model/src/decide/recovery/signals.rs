//! The waits of a recovering run: signals that are sent again, and waits that the lost execution cannot have passed.

use super::paths;
use crate::decide::lost_inputs::{are_complete, is_held_for_signal, may_be_resent};
use crate::decide::{BodyState, Item, Next, Situation, answers, children, requests, waits};
use crate::journal::{CatchUp, Decision, Entry, RunPhase, WaitKind, WaitName, WaitState};
use crate::run::CallNumber;

/// Consumes a signal, an answer or a child's report that the run waits for.
pub(super) fn receive(at: &Situation<'_>) -> Option<Next> {
    let replay = match at.body {
        _ if at.inbox.is_empty() => None,
        BodyState::Unknown => Some(Next::Poll),
        BodyState::Pending(pending) => requests::recorded_answer(at.run, pending),
        _ => None,
    };
    let signals = at.run.open_waits().map(|(call, wait)| waits::open(at, call, wait));
    let reports =
        children::open_with_report(at).filter_map(|call| Some(children::forward(at, call, at.run.step(call)?)));
    replay.or_else(|| signals.chain(reports).filter(|next| item_of(next).is_some()).min_by_key(item_of))
}

fn item_of(next: &Next) -> Option<u64> {
    if let Next::Write(entries) = next { entries.last()?.inbox_item() } else { None }
}

/// Settles the open review if the item that it asks for has arrived.
pub(in crate::decide) fn resume(at: &Situation<'_>) -> Option<Next> {
    let review = at.run.open_review().filter(|_| is_held_for_signal(at.run))?.number;
    let mut next = receive(at)?;
    if let (Some(request), Next::Write(entries)) = (item_of(&next), &mut next) {
        let (by, note) = ("the run".to_owned(), "the awaited message has arrived".to_owned());
        entries.insert(0, Entry::ReviewSettled { review, request, decision: Decision::Retry, by, note });
    }
    Some(next)
}

/// Returns whether the run only waits, and none of its waits can have ended in the lost period.
pub(super) fn outlast_the_loss(at: &Situation<'_>, state: &CatchUp) -> bool {
    let run = at.run;
    let outlasts = |(call, wait): (CallNumber, &WaitState)| {
        run.lost_timeout(call, wait).is_none_or(|timeout| timeout > state.lost.until)
            && match &wait.kind {
                WaitKind::Sleep { .. } => true,
                WaitKind::Signal { name, .. } => {
                    let ends_it = |item: &&Item| {
                        answers::wait_of(item) == Some(call)
                            || item.signal().is_some_and(|(signal, _)| WaitName(name).is_for(signal))
                    };
                    are_complete(at) && !at.inbox.iter().filter(ends_it).any(|item| may_be_resent(at, item.number))
                }
            }
    };
    let is_delayed = run.calls.is_empty() && run.lost_start(state.lost) > Some(state.lost.until);
    // A child that has done more than wait may have failed in the lost period, and its parent may have continued.
    let child_outlasts = |(call, _)| {
        state.children.get(&call).is_some_and(|was_idle| *was_idle || paths::after_failure(at, call).is_empty())
            && run.goes_forward(call)
    };
    let only_waits = run.open_steps().all(child_outlasts) && run.open_undos().next().is_none();
    let is_waiting = run.open_waits().next().is_some() || run.open_steps().next().is_some();
    run.phase == RunPhase::Forward && (is_delayed || only_waits && is_waiting && run.open_waits().all(outlasts))
}

/// Returns whether no branch has a call to make, or else the next step towards knowing that.
pub(super) fn branches_are_idle(at: &Situation<'_>) -> Result<bool, Next> {
    match at.body {
        _ if !at.definition.has_branches() || at.run.calls.is_empty() => Ok(true),
        BodyState::Unknown => Err(Next::Poll),
        BodyState::Pending(pending) => match requests::recorded_answer(at.run, pending) {
            Some(answer @ Next::Answer(..)) => Err(answer),
            other => Ok(other.is_none() && pending.not_journaled(at.run).next().is_none()),
        },
        _ => Ok(false),
    }
}
