//! Answers to reviews that ask a person for a signal. An answer counts as a signal that arrived at the same time.

use super::lost_inputs::{counts_as_on_time, is_held_for_signal};
use super::{Command, Item, Situation};
use crate::journal::{Decision, Entry, ReviewKind, RunPhase};
use crate::run::CallNumber;

/// Returns the wait that `item` answers, if it is an answer.
pub(super) fn wait_of(item: &Item) -> Option<CallNumber> {
    match &item.command {
        Command::Decide { review, decision: Decision::MarkApplied { .. }, .. } => ReviewKind::of(*review).wait(),
        _ => None,
    }
}

/// Returns whether `item` is an answer that stays in the inbox until its wait consumes it. A saga with races needs
/// this, so that the answer competes with the signals and timers of the other branches by its arrival time.
pub(super) fn is_left_to_its_wait(at: &Situation<'_>, item: &Item) -> bool {
    let is_advancing = || at.run.paused().is_none() && at.stop_cause().is_none();
    let is_left = || at.definition.has_races() && is_advancing() || is_held_for_signal(at.run);
    wait_of(item).is_some_and(|call| is_left() && refusal(at, call, item).is_none())
}

/// Returns the entries that apply a decision to the review of the wait `call`.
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

/// Returns the reason why the wait cannot accept a decision, if there is one.
pub(super) fn refusal(at: &Situation<'_>, call: CallNumber, item: &Item) -> Option<&'static str> {
    let Some((_, wait)) = at.run.open_waits().find(|(open, _)| *open == call && at.run.phase == RunPhase::Forward)
    else {
        return Some("the run is no longer waiting for this answer");
    };
    if at.arrival_of(item.number).zip(wait.until).is_some_and(|(arrived, until)| arrived >= until)
        && !counts_as_on_time(at, wait, item.number)
    {
        return Some("the wait had already timed out");
    }
    at.run
        .open_review()
        .filter(|_| !is_held_for_signal(at.run))
        .map(|_| "another review blocks the run: settle that first")
}
