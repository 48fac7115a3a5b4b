//! A person's answer to a wait that asks for one. An answer counts like a signal that arrived at the same time.

use super::{Command, Item, Situation};
use crate::journal::{Decision, Entry, ReviewKind, RunPhase};
use crate::run::CallNumber;

/// The wait that an inbox item answers, if it is an answer.
pub(super) fn wait_of(item: &Item) -> Option<CallNumber> {
    match &item.command {
        Command::Decide { review, decision: Decision::MarkApplied { .. }, .. } => ReviewKind::of(*review).wait(),
        _ => None,
    }
}

/// Whether an item is an answer that its wait will take, in order with the signals and timers of all branches.
pub(super) fn is_left_to_its_wait(at: &Situation<'_>, item: &Item) -> bool {
    let goes_on = || at.run.paused().is_none() && at.stop_cause().is_none();
    wait_of(item).is_some_and(|call| at.definition.has_races() && goes_on() && refusal(at, call, item).is_none())
}

/// The entries that carry out a decision about the review of the wait `call`.
pub(super) fn accept(call: CallNumber, item: &Item) -> Vec<Entry> {
    let Command::Decide { review, decision, by, note } = item.command.clone() else { return Vec::new() };
    let received = match &decision {
        Decision::MarkApplied { output } => {
            Some(Entry::SignalReceived { call, signal: item.number, payload: output.clone() })
        }
        _ => None,
    };
    std::iter::once(Entry::ReviewSettled { review, request: item.number, decision, by, note }).chain(received).collect()
}

/// The reason why the wait cannot take a decision any more.
pub(super) fn refusal(at: &Situation<'_>, call: CallNumber, item: &Item) -> Option<&'static str> {
    let Some((_, wait)) = at.run.open_waits().find(|(open, _)| *open == call && at.run.phase == RunPhase::Forward)
    else {
        return Some("the run does not wait for it any more");
    };
    if at.arrival_of(item.number).zip(wait.until).is_some_and(|(arrived, until)| arrived >= until) {
        return Some("the time of the wait was over");
    }
    at.run.open_review().map(|_| "another review stops the run: settle that first")
}
