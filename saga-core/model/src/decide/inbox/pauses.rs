//! Pauses: what a paused run does, what starts and ends a pause, and how a pause spreads through a family.
//!
//! - A paused run starts no attempt, whether it goes forward or is unwinding. It still consumes commands.
//! - An operator's pause applies to the run and its descendants. If a remote service reports that a confirmed effect is
//!   missing, the pause applies to the runs of the whole family that go forward. Detached runs are not part of it.
//! - A resume ends a pause. So do a cancel and the deadline, so that a forgotten run does not leave its effects in
//!   place. Past its pivot, a run has nothing to undo, and neither of them ends its pause.
//! - Each run forwards the start and the end of a pause to its parent or children, in the commit that records it.

use crate::decide::inputs::directive::Directive;
use crate::decide::{ChildEffect, Next, Situation};
use crate::journal::{End, Entry, PauseCause, Run, RunPhase};
use crate::run::{CallNumber, RunId, Timestamp};

const DEADLINE: &str = "the deadline";

/// Decides the next action for a paused run. Returns `None` if the run is not paused, or may continue anyway.
pub(crate) fn next(at: &Situation<'_>) -> Option<Next> {
    at.run.paused()?;
    if at.run.phase == RunPhase::Forward { hold_forward_work(at) } else { Some(hold_unwind(at)) }
}

fn hold_forward_work(at: &Situation<'_>) -> Option<Next> {
    // A child has completed, and its parent has released it. It sends nothing more, and only has to end.
    let only_has_to_end = at.run.held.is_some() && at.run.released;
    // After a cancel or the deadline, the run goes on to start its unwind, which ends all of its pauses.
    if only_has_to_end || at.stop_cause().is_some() {
        return None;
    }
    Some(Next::Suspend { until: deadline_of(at.run) })
}

/// The deadline ends only the pauses that began before it. A run misses its deadline and starts to unwind, and an
/// operator pauses it because the refunds are wrong: that pause lasts.
fn hold_unwind(at: &Situation<'_>) -> Next {
    let Some(deadline) = deadline_of(at.run) else { return Next::Suspend { until: None } };
    let earlier_pauses = at.run.active_pauses().filter(|pause| pause.since < deadline);
    let ends: Vec<Entry> = earlier_pauses.map(|pause| ended(pause.cause, DEADLINE)).collect();
    if ends.is_empty() {
        Next::Suspend { until: None }
    } else if deadline <= at.now {
        Next::Write(ends)
    } else {
        Next::Suspend { until: Some(deadline) }
    }
}

/// Returns the run's deadline, unless that no longer applies: past the pivot, or in a child that has completed.
fn deadline_of(run: &Run) -> Option<Timestamp> {
    if run.past_pivot() || run.held.is_some() { None } else { run.deadline }
}

/// Returns the entries that consume an operator's request to pause this run.
pub(crate) fn take_own_pause(at: &Situation<'_>, item: u64, by: String, why: String) -> Vec<Entry> {
    let cause = PauseCause::Operator { run: at.run.id, item };
    begin(at, item, cause, Entry::Paused { item, by, why })
}

/// Returns the entries that consume a pause that this run shares with its family.
pub(crate) fn take_family_pause(
    at: &Situation<'_>,
    item: u64,
    cause: PauseCause,
    by: &str,
    why: &str,
    from: Option<RunId>,
) -> Vec<Entry> {
    match join(at.run, item, cause, by, why, from) {
        Some(paused) => begin(at, item, cause, paused),
        None => vec![Entry::Dismissed { item, why: format!("the pause by {by} changes nothing more in this run") }],
    }
}

/// Returns the entry that applies a pause from the run's family, or `None` if it would change nothing.
pub(crate) fn join(run: &Run, item: u64, cause: PauseCause, by: &str, why: &str, from: Option<RunId>) -> Option<Entry> {
    // A missing payment endangers the shipment that relies on it, but not the undos of a run that is unwinding.
    let is_harmless = is_for_missing_effect(cause) && run.phase != RunPhase::Forward;
    // A pause can reach a run twice, from the operator's tool and from the parent. Its end can even come first.
    let is_known = run.pause(cause).is_some();
    if is_harmless || is_known {
        return None;
    }
    Some(Entry::PausedWithFamily { item, cause, by: by.to_owned(), why: why.to_owned(), from })
}

fn begin(at: &Situation<'_>, item: u64, cause: PauseCause, paused: Entry) -> Vec<Entry> {
    let mut entries = vec![paused];
    if at.run.phase != RunPhase::Forward && has_waited_past_deadline(at, item) {
        entries.push(ended(cause, DEADLINE));
    }
    entries
}

/// An operator pauses an unwind just before the deadline, and a worker reads the request just after it. The journal
/// would show a pause that began after the deadline, which lasts. The time of the request counts, so it ends at once.
fn has_waited_past_deadline(at: &Situation<'_>, item: u64) -> bool {
    let Some(deadline) = deadline_of(at.run) else { return false };
    deadline <= at.now && at.arrival_of(item).is_some_and(|arrived| arrived < deadline)
}

/// Returns the entries that consume a request to end these pauses. That includes pauses whose start has not reached the
/// run yet, so that the run ignores that start.
pub(crate) fn take_ends(run: &Run, item: u64, causes: &[PauseCause], by: &str, from: Option<RunId>) -> Vec<Entry> {
    let mut entries = Vec::new();
    for &cause in causes {
        let has_ended = run.pause(cause).is_some_and(|pause| pause.ended.is_some());
        if !has_ended {
            entries.push(Entry::PauseEnded { item: Some(item), cause, by: by.to_owned(), from });
        }
    }
    if entries.is_empty() {
        entries.push(Entry::Dismissed { item, why: format!("{by} ended a pause that had already ended in this run") });
    }
    entries
}

/// Returns the entries that consume a cancel. If the run is already unwinding, they also end its pauses. Otherwise the
/// start of the unwind ends them.
pub(crate) fn cancel(run: &Run, request: u64, by: &str, reason: &str) -> Vec<Entry> {
    let mut entries = vec![Entry::CancelTaken { request, by: by.to_owned(), reason: reason.to_owned() }];
    if run.phase != RunPhase::Forward {
        entries.extend(run.active_pauses().map(|pause| ended(pause.cause, by)));
    }
    entries
}

/// Returns the entry for the end of a pause that no directive has requested.
fn ended(cause: PauseCause, by: &str) -> Entry {
    Entry::pause_ended(cause, by.to_owned())
}

/// Returns the messages that forward `entry`, which was just folded into `run`, to the run's children and parent.
pub(crate) fn spread(run: &Run, entry: &Entry) -> Vec<ChildEffect> {
    let Some(directive) = directive_for_family(run, entry) else { return Vec::new() };
    let Ok(command) = directive.to_command() else { return Vec::new() };
    // Only the pause for a missing effect also goes up. Nothing is sent back to the run that it came from.
    let (goes_up, came_from) = match entry {
        Entry::PausedWithFamily { cause, from, .. } | Entry::PauseEnded { cause, from, .. } => {
            (is_for_missing_effect(*cause), *from)
        }
        _ => (false, None),
    };
    let mut messages = Vec::new();
    for (call, child) in run.live_children() {
        if Some(child) != came_from && !is_told_by_recall(run, entry, call) {
            messages.push(ChildEffect::SendToChild(child, command.clone()));
        }
    }
    if goes_up
        && let Some(parent) = run.parent
        && Some(parent.run) != came_from
    {
        messages.push(ChildEffect::SendToParent(parent.run, command));
    }
    messages
}

/// Returns the directive that tells the family of the pauses that `entry` has started or ended, if there are any.
fn directive_for_family(run: &Run, entry: &Entry) -> Option<Directive> {
    let from = Some(run.id);
    let start = |cause, by: &str, why: &str| {
        Some(Directive::PauseWithFamily { cause, by: by.to_owned(), why: why.to_owned(), from })
    };
    let end = |causes: Vec<PauseCause>, by: &str| {
        if causes.is_empty() { None } else { Some(Directive::EndPauses { causes, by: by.to_owned(), from }) }
    };
    match entry {
        Entry::Paused { item, by, why } => start(PauseCause::Operator { run: run.id, item: *item }, by, why),
        Entry::PausedWithFamily { cause, by, why, .. } => start(*cause, by, why),
        Entry::PauseEnded { cause, by, .. } => end(vec![*cause], by),
        Entry::Resumed { by, .. } => end(ended_by_last_entry(run), by),
        Entry::UnwindStarted { .. } => end(ended_by_last_entry(run), "the unwind of its parent"),
        // An operator pauses a run, and then abandons it. It can no longer be resumed, but its children outlive it, so
        // their pauses end now. A pause for a missing effect stays, because they may still rely on that effect.
        Entry::Ended { end: End::Abandoned { by, .. } } => {
            let causes = run.pauses().iter().map(|pause| pause.cause);
            end(causes.filter(|cause| matches!(cause, PauseCause::Operator { .. })).collect(), by)
        }
        _ => None,
    }
}

fn ended_by_last_entry(run: &Run) -> Vec<PauseCause> {
    run.pauses().iter().filter(|pause| pause.ended == Some(run.length)).map(|pause| pause.cause).collect()
}

/// A paused parent is cancelled. Its unwind will recall each child, which ends the child's pause without letting it go
/// forward first. A child that was recalled earlier gets no second recall, so only such a child needs a message.
fn is_told_by_recall(run: &Run, entry: &Entry, call: CallNumber) -> bool {
    if !matches!(entry, Entry::UnwindStarted { .. }) {
        return false;
    }
    let child = run.step(call).and_then(|step| step.child);
    child.is_none_or(|child| !child.recalled)
}

fn is_for_missing_effect(cause: PauseCause) -> bool {
    matches!(cause, PauseCause::MissingEffect { .. })
}
