//! Pauses: what a paused run does, what ends a pause, and how a pause spreads through a family.
//!
//! An operator's pause applies to the run and its descendants. If a remote service reports that a confirmed effect is
//! missing, the pause applies to the whole family. Each run forwards the start and the end of a pause to its parent or
//! children, in the commit that records that event. Detached runs are not part of the family.

use super::directive::Directive;
use super::{ChildEffect, Next, Situation};
use crate::journal::{End, Entry, PauseCause, Run, RunPhase};
use crate::run::{RunId, Timestamp};

const DEADLINE: &str = "the deadline";

/// Decides the next action for a paused run. Returns `None` if the run may continue.
///
/// A cancel or the deadline ends a pause, so that effects are not left in place if the run is forgotten.
pub(super) fn next(at: &Situation<'_>) -> Option<Next> {
    let run = at.run;
    run.paused()?;
    let deadline = deadline_of(run);
    if run.phase == RunPhase::Forward {
        let only_ends = run.held.is_some() && run.released;
        return (!only_ends && at.stop_cause().is_none()).then_some(Next::Suspend { until: deadline });
    }
    // The deadline ends only the pauses that began before it, so an operator can pause an unwind after the deadline.
    let limited = run.active_pauses().filter(|pause| deadline.is_some_and(|deadline| pause.since < deadline));
    let ends: Vec<Entry> = limited.map(|pause| ended(None, pause.cause, DEADLINE)).collect();
    Some(match deadline.filter(|_| !ends.is_empty()) {
        Some(deadline) if deadline <= at.now => Next::Write(ends),
        until => Next::Suspend { until },
    })
}

fn deadline_of(run: &Run) -> Option<Timestamp> {
    run.deadline.filter(|_| !run.past_pivot() && run.held.is_none())
}

/// Returns the entries that start a pause. During an unwind, the pause ends at once if the deadline passed while the
/// request was in the inbox.
pub(super) fn begin(at: &Situation<'_>, item: u64, cause: PauseCause, paused: Entry) -> Vec<Entry> {
    let times = at.arrival_of(item).zip(deadline_of(at.run)).filter(|_| at.run.phase != RunPhase::Forward);
    let is_overdue = times.is_some_and(|(arrived, deadline)| arrived < deadline && deadline <= at.now);
    std::iter::once(paused).chain(is_overdue.then(|| ended(None, cause, DEADLINE))).collect()
}

/// Returns the entries that consume a cancel. If the run is already unwinding, they also end its pauses. Otherwise the
/// start of the unwind ends them.
pub(super) fn cancel(run: &Run, request: u64, by: &str, reason: &str) -> Vec<Entry> {
    let taken = Entry::CancelTaken { request, by: by.to_owned(), reason: reason.to_owned() };
    let pauses = run.active_pauses().filter(|_| run.phase != RunPhase::Forward);
    std::iter::once(taken).chain(pauses.map(|pause| ended(None, pause.cause, by))).collect()
}

fn ended(item: Option<u64>, cause: PauseCause, by: &str) -> Entry {
    Entry::PauseEnded { item, cause, by: by.to_owned(), from: None }
}

/// Returns the entry that applies a pause from the run's family, or `None` if it would change nothing.
pub(super) fn join(run: &Run, item: u64, cause: PauseCause, by: &str, why: &str, from: Option<RunId>) -> Option<Entry> {
    // A missing effect only endangers forward work, so it does not pause an unwind.
    let is_moot = matches!(cause, PauseCause::MissingEffect { .. }) && run.phase != RunPhase::Forward;
    (!is_moot && run.pause(cause).is_none()).then(|| Entry::PausedWithFamily {
        item,
        cause,
        by: by.to_owned(),
        why: why.to_owned(),
        from,
    })
}

/// Returns the entries that end these pauses. This includes pauses whose start has not reached the run yet.
pub(super) fn end(run: &Run, item: u64, causes: &[PauseCause], by: &str, from: Option<RunId>) -> Vec<Entry> {
    let open = causes.iter().filter(|cause| run.pause(**cause).is_none_or(|pause| pause.ended.is_none()));
    open.map(|&cause| Entry::PauseEnded { item: Some(item), cause, by: by.to_owned(), from }).collect()
}

/// Returns the messages that forward `entry`, which was just folded into `run`, to the run's parent and children.
pub(super) fn spread(run: &Run, entry: &Entry) -> Vec<ChildEffect> {
    let sender = Some(run.id);
    let start = |cause, by: &str, why: &str| Directive::PauseWithFamily {
        cause,
        by: by.to_owned(),
        why: why.to_owned(),
        from: sender,
    };
    let end = |causes, by: &str| Directive::EndPauses { causes, by: by.to_owned(), from: sender };
    let just_ended = || run.pauses().iter().filter(|pause| pause.ended == Some(run.length)).map(|pause| pause.cause);
    let (directive, cause, from) = match entry {
        Entry::Paused { item, by, why } => {
            (start(PauseCause::Operator { run: run.id, item: *item }, by, why), None, None)
        }
        Entry::PausedWithFamily { cause, by, why, from, .. } => (start(*cause, by, why), Some(*cause), *from),
        Entry::PauseEnded { cause, by, from, .. } => (end(vec![*cause], by), Some(*cause), *from),
        Entry::Resumed { by, .. } => (end(just_ended().collect(), by), None, None),
        Entry::UnwindStarted { .. } => (end(just_ended().collect(), "the unwind of its parent"), None, None),
        // An abandoned run cannot be resumed, but its children outlive it. End their operator pauses now.
        Entry::Ended { end: End::Abandoned { by, .. } } => {
            let causes = run.pauses().iter().map(|pause| pause.cause);
            (end(causes.filter(|cause| matches!(cause, PauseCause::Operator { .. })).collect(), by), None, None)
        }
        _ => return Vec::new(),
    };
    let is_empty = matches!(&directive, Directive::EndPauses { causes, .. } if causes.is_empty());
    let Some(command) = directive.to_command().ok().filter(|_| !is_empty) else { return Vec::new() };
    let goes_up = matches!(cause, Some(PauseCause::MissingEffect { .. }));
    let parent = run.parent.map(|parent| parent.run).filter(|parent| goes_up && Some(*parent) != from);
    // The unwind will recall each child, which ends the child's pause. A child that is already recalled gets no second
    // recall, so only such a child needs this message.
    let is_recalled = |call| run.step(call).and_then(|step| step.child).is_some_and(|child| child.recalled);
    let needs_message = |(call, _): &(_, _)| !matches!(entry, Entry::UnwindStarted { .. }) || is_recalled(*call);
    let children =
        run.live_children().filter(needs_message).map(|(_, child)| child).filter(|child| Some(*child) != from);
    let children = children.map(|child| ChildEffect::SendToChild(child, command.clone()));
    children.chain(parent.map(|parent| ChildEffect::SendToParent(parent, command.clone()))).collect()
}
