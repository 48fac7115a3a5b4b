//! Answers to the non-blocking reviews that ask a person for a signal, as `#[signal(ask = "..")]` declares.
//!
//! An answer is a `mark_applied` decision whose output is the signal. It counts as a signal that arrived at the same
//! time. It is refused if the wait has ended or timed out, if another review blocks the run, if the run is about to
//! stop, or if a signal or another branch of a race was first. The only other decision that such a review accepts is
//! `escalate`.

use crate::decide::inbox::review_decisions::NOT_OFFERED;
use crate::decide::inputs::lost_inputs::{counts_as_on_time, is_held_for_signal};
use crate::decide::{Command, Item, Situation};
use crate::journal::{Decision, Entry, ReviewKind, RunPhase, WaitKind, WaitName, WaitState};
use crate::run::CallNumber;

/// Returns the entries that carry out or refuse a decision about the review of the wait `call`. Returns `None` if the
/// wait itself will consume it.
pub(crate) fn take(at: &Situation<'_>, call: CallNumber, item: &Item) -> Option<Vec<Entry>> {
    let Command::Decide { review, decision, by, .. } = &item.command else { return None };
    if is_left_to_its_wait(at, item) {
        return None;
    }
    let refused = |why: &str| {
        vec![Entry::DecisionRefused { review: *review, request: item.number, by: by.clone(), why: why.to_owned() }]
    };
    if let Some(why) = refusal(at, call, item) {
        return Some(refused(why));
    }
    Some(match decision {
        Decision::MarkApplied { .. } if at.stop_cause().is_some() => {
            refused("the run was cancelled, or has passed its deadline")
        }
        Decision::MarkApplied { .. } if has_earlier_rival(at, call, item.number) => {
            refused("a signal or another branch was first, while the run was paused")
        }
        Decision::MarkApplied { .. } | Decision::Escalate { .. } => accept(call, item),
        _ => refused(NOT_OFFERED),
    })
}

/// Returns whether `item` is a valid answer that stays in the inbox until its wait consumes it.
pub(crate) fn is_left_to_its_wait(at: &Situation<'_>, item: &Item) -> bool {
    let Some(call) = answered_wait(item) else { return false };
    // A program sends a rejection, and then a manager approves. The earlier arrival must win, which only the waits can
    // decide. A run that is paused or about to stop ends no wait.
    let ends_waits = at.run.paused().is_none() && at.stop_cause().is_none();
    // After a restore, a review can hold the run until a lost answer is given again. The recovery consumes that answer
    // together with the review.
    (ends_waits || is_held_for_signal(at.run)) && refusal(at, call, item).is_none()
}

/// Returns the wait that `item` answers, if it is an answer.
pub fn answered_wait(item: &Item) -> Option<CallNumber> {
    match &item.command {
        Command::Decide { review, decision: Decision::MarkApplied { .. }, .. } => ReviewKind::of(*review).wait(),
        _ => None,
    }
}

/// Returns the reason why the wait cannot accept a decision, if there is one.
pub(crate) fn refusal(at: &Situation<'_>, call: CallNumber, item: &Item) -> Option<&'static str> {
    let Some(wait) = awaited(at, call) else {
        return Some("the run is no longer waiting for this answer");
    };
    if is_late(at, wait, item.number) {
        return Some("the wait had already timed out");
    }
    if at.run.open_review().is_some() && !is_held_for_signal(at.run) {
        return Some("another review blocks the run: settle that first");
    }
    None
}

/// Returns the wait, if it is open and the run still goes forward.
fn awaited<'a>(at: &Situation<'a>, call: CallNumber) -> Option<&'a WaitState> {
    if at.run.phase != RunPhase::Forward {
        return None;
    }
    at.run.open_waits().find(|(open, _)| *open == call).map(|(_, wait)| wait)
}

/// Returns whether the item arrived at or after the wait's timeout. It does not matter when a worker sees it.
fn is_late(at: &Situation<'_>, wait: &WaitState, item: u64) -> bool {
    let Some(timeout) = wait.until else { return false };
    let Some(arrived) = at.arrival_of(item) else { return false };
    // A restore has lost an answer that came in time, and the person gives it again after the timeout.
    arrived >= timeout && !counts_as_on_time(at, wait, item)
}

/// Returns whether a signal for the wait precedes the answer, or, in a saga with races, the end of another wait does.
///
/// While a run is paused, the customer withdraws the order, and then a manager approves it. The paused run has not
/// read the signal, so accepting the answer would let the later event win.
fn has_earlier_rival(at: &Situation<'_>, call: CallNumber, answer: u64) -> bool {
    let arrived = at.arrival_of(answer).unwrap_or(at.now);
    let has_timed_out = |wait: &WaitState| wait.until.is_some_and(|until| until <= arrived);
    let has_earlier_signal = |wait: &WaitState| {
        let WaitKind::Signal { name, .. } = &wait.kind else { return false };
        let earlier_items = at.inbox.iter().take_while(|item| item.number < answer);
        earlier_items.filter_map(Item::signal).any(|(signal, _)| WaitName(name).is_for(signal))
    };
    let mut rivals = at.run.open_waits().filter(|(open, _)| *open == call || at.definition.has_races());
    rivals.any(|(open, wait)| has_earlier_signal(wait) || (open != call && has_timed_out(wait)))
}

/// Returns the entries that apply a decision to the review of the wait `call`. An answer also ends the wait.
pub(crate) fn accept(call: CallNumber, item: &Item) -> Vec<Entry> {
    let Command::Decide { review, decision, by, note } = item.command.clone() else { return Vec::new() };
    let mut entries = vec![Entry::ReviewSettled { review, request: item.number, decision, by, note }];
    if let Command::Decide { decision: Decision::MarkApplied { output }, .. } = &item.command {
        entries.push(Entry::SignalReceived { call, signal: item.number, payload: output.clone() });
    }
    entries
}
