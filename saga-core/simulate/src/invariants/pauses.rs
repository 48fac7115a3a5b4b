//! Invariants of pauses. A paused run and its descendants send no step. No waiting run of a paused saga is resumed. A
//! cancel or the deadline ends a run's pause.

use super::commit::{Commit, TOLERANCE};
use crate::context::Context;
use crate::record::Pause;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::PauseCause;

pub(super) fn check(context: &Context, runs: &Runs, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let (call, step) = commit.sends(run).next()?;
    let (record, now) = (context.record(), context.now());
    let is_ending = |run: &RunSnapshot| {
        run.row.cancel_requested || run.cause.is_some() || run.deadline.is_some_and(|deadline| deadline <= now)
    };
    let holds = |pause: &&Pause| {
        let is_known = pause.is_effective || pause.run == run.id && commit.previous.is_some();
        is_known && runs.is_within(run.id, pause.run) && !runs.lineage(run.id).any(is_ending)
    };
    if let Some(pause) = record.pauses.iter().find(holds) {
        let subject = if pause.run == run.id { "its run" } else { "an ancestor of its run" };
        return Some(format!("`{}` ({call}) is sent while {subject} is paused", step.step));
    }
    let pause = record.saga_pause.as_ref().filter(|pause| pause.definition == run.row.definition)?;
    // A worker that was frozen when the pause started does not know about it.
    if record.excused_until > Some(pause.since) && context.chooser.has_frozen_a_worker() {
        return None;
    }
    // A saga pause does not stop a leased run until its next wait, so only a step that follows a wait is a violation.
    let since = [commit.previous, Some(pause.since), record.excused_until].into_iter().flatten().max()?;
    (commit.was_ready_to_send(call) && now.since(since) > TOLERANCE)
        .then(|| format!("`{}` ({call}) is sent after a wait, although its saga is paused", step.step))
}

/// Marks all pauses as effective, and removes those that have ended.
pub(super) fn note_settled(context: &Context, runs: &Runs) {
    let mut record = context.record();
    let before = record.pauses.len();
    // The start of an unwind ends the pause, whether a cancel, the parent or the deadline caused it.
    let is_over = |run: &RunSnapshot| !run.is_open() || run.cause.is_some() && run.paused().is_none();
    record.pauses.retain(|pause| !runs.by_id(pause.run).is_some_and(is_over));
    record.pauses.iter_mut().for_each(|pause| pause.is_effective = true);
    if record.pauses.len() < before {
        record.excuse_until(context.now());
    }
}

/// Checks that no pause has outlasted a cancel or a deadline. Must be called when no timer is left, before an operator
/// ends the remaining pauses.
pub(crate) fn check_ends(context: &Context, runs: &Runs) -> Option<String> {
    context.record().pauses.iter().find_map(|pause| {
        // Skip a run that is still due. It is only waiting for a worker that can execute its saga version.
        let run = runs.by_id(pause.run).filter(|run| run.open_review().is_none() && run.row.due.is_none())?;
        // Check only this pause. It may have ended, while a later pause of a related run still blocks the run.
        let is_own = |cause| matches!(cause, PauseCause::Operator { run, .. } if run == pause.run);
        run.active_pauses().find(|active| is_own(active.cause))?;
        let has_a_deadline = !run.past_pivot() && run.held.is_none() && run.deadline.is_some_and(|at| at > pause.since);
        let cause = if pause.is_cancelled { Some("a cancel") } else { has_a_deadline.then_some("its deadline") };
        cause.map(|cause| format!("{cause} does not end the pause of `{}`", run.saga))
    })
}
