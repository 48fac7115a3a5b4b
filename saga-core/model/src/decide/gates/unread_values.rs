//! The user's code gets no value that it cannot read in full.
//!
//! For example, a deploy adds a discount to an order. An old worker would ignore the field, and charge the full price.
//! It therefore [leaves the run](crate::decide::values::handover) to another worker.

use super::role::Role;
use crate::decide::values::handover::{Source, Unreadable};
use crate::decide::values::step_types::is_own_result;
use crate::decide::values::unread_values::{unread_answer, unread_by_after_undo, unread_input, unread_signal};
use crate::decide::{Blocker, BodyState, Next, Situation};
use crate::exchange::Answer;
use crate::journal::{Entry, HandoverEvent};
use crate::run::CallNumber;

pub(super) fn apply(at: &Situation<'_>, next: Next) -> Next {
    if next == Next::Ended {
        return next;
    }
    // A store keeps a run due until it has taken a cancel or an operator's request, so those are taken first.
    if let Some(signal) = at.types.unreadable_signal
        && !takes_command(at, &next)
    {
        return Next::Unreadable(signal.clone());
    }
    let unread = match &next {
        // A person's answer to a wait has two entries: the decision, and then the signal. The signal is checked first.
        Next::Write(entries) => entries.iter().rev().find_map(|entry| unread_in_entry(at, entries, Role::of(entry))),
        // The `exclusive` key is computed from the input, before the body is polled.
        Next::Poll | Next::Blocked { on: Blocker::Key, .. } => unread_in_input(at),
        Next::Answer(call, answer) => unread_in_answer(at, *call, answer),
        Next::Blocked { .. } | Next::Suspend { .. } | Next::Diverged(_) | Next::Unreadable(_) | Next::Ended => None,
    };
    match unread {
        // A person has entered a value, for example, and no worker accepts it. The driver then refuses the decision,
        // and the run need not stop.
        Some(unread) if at.types.has_searched && !unread.stops_run() => next,
        Some(unread) => Next::Unreadable(unread),
        None => next,
    }
}

/// Ends the search for another worker before the run waits for something else. Otherwise an old worker that gets the
/// run an hour later would conclude that no worker has come in that hour.
pub(super) fn end_handover(at: &Situation<'_>, next: Next) -> Next {
    let waits = matches!(next, Next::Suspend { .. } | Next::Blocked { .. });
    if waits && at.run.handover().is_some() {
        return Next::Write(vec![Entry::Handover(HandoverEvent::Ended)]);
    }
    next
}

/// Returns whether the decision consumes an inbox item other than a signal.
fn takes_command(at: &Situation<'_>, next: &Next) -> bool {
    let Next::Write(entries) = next else { return false };
    let is_signal = |number: u64| at.inbox.iter().any(|item| item.number == number && item.signal().is_some());
    entries.iter().filter_map(Entry::inbox_item).any(|number| !is_signal(number))
}

fn unread_in_entry(at: &Situation<'_>, entries: &[Entry], role: Role<'_>) -> Option<Unreadable> {
    match role {
        Role::DeliversSignal { call, payload } => {
            let BodyState::Pending(requests) = at.body else { return None };
            unread_signal(at.definition, requests.get(call)?, payload).map(Unreadable::recorded)
        }
        // The person may have entered a value of the new release, which only a new worker accepts.
        Role::EntersOutput { review, output } => {
            let problem = at.types.entered_values?.mismatch(review, output)?;
            Some(Unreadable { problem, source: Source::Person })
        }
        Role::Ends(_) => unread_by_after_undo(at, entries),
        // `attempts::start` has already checked the values of this attempt.
        Role::StartsAttempt { .. } => None,
        // This worker's body has just computed the values of a new call.
        Role::CallsStep { .. }
        | Role::CallsBuiltIn
        | Role::StartsDetachedRun { .. }
        | Role::StartsNextTurn { .. }
        | Role::Holds => None,
        Role::RecallsChild
        | Role::WithdrawsCalls
        | Role::Rewinds
        | Role::TimesOut
        | Role::StartsUnwind(_)
        | Role::Records => None,
    }
}

fn unread_in_input(at: &Situation<'_>) -> Option<Unreadable> {
    unread_input(at.run, at.definition, at.types.saga_inputs?).map(Unreadable::recorded)
}

fn unread_in_answer(at: &Situation<'_>, call: CallNumber, answer: &Answer) -> Option<Unreadable> {
    let BodyState::Pending(requests) = at.body else { return None };
    // An operator skips a step, and a deploy then starts to use that step's output.
    if at.run.is_skipped(call)
        && let Some(step) = at.run.step(call)
        && !at.types.unused_outputs.contains(&step.step.as_str())
    {
        let problem = format!("this code uses the output of `{}`, but an operator has skipped call {call}", step.step);
        return Some(Unreadable::recorded(problem));
    }
    let this_worker_wrote_it = !at.types.is_inherited(call) && at.run.step(call).is_some_and(is_own_result);
    if this_worker_wrote_it {
        return None;
    }
    unread_answer(at.run, at.definition, requests, call, answer).map(Unreadable::recorded)
}
