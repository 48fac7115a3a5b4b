//! The invariants of paused runs and paused sagas.

use super::commit::{AfterCommit, TOLERANCE, latest};
use crate::context::Context;
use crate::record::Pause;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::PauseCause;
use saga_model::run::Timestamp;

/// A paused run and its descendants send no step.
pub(super) fn check_paused_run(&AfterCommit { context, runs, run, commit }: &AfterCommit<'_>) -> Option<String> {
    let (call, step) = commit.sends(run).next()?;
    // A pause takes time to reach a descendant. The paused run itself must notice it in its next append.
    let is_known = |pause: &Pause| pause.is_effective || (pause.run == run.id && commit.previous.is_some());
    let record = context.record();
    let pause = record.pauses.iter().find(|pause| is_known(pause) && runs.is_within(run.id, pause.run))?;
    if runs.lineage(run.id).any(|run| is_about_to_unwind(run, context.now())) {
        return None;
    }
    let subject = if pause.run == run.id { "its run" } else { "an ancestor of its run" };
    Some(format!("`{}` ({call}) is sent while {subject} is paused", step.step))
}

/// A cancel or a deadline ends a pause. A child can then send a step before the unwind reaches it.
fn is_about_to_unwind(run: &RunSnapshot, now: Timestamp) -> bool {
    run.row.cancel_requested || run.cause.is_some() || run.deadline.is_some_and(|deadline| deadline <= now)
}

/// No worker resumes a waiting run of a paused saga.
pub(super) fn check_paused_saga(&AfterCommit { context, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let (call, step) = commit.sends(run).next()?;
    let record = context.record();
    let pause = record.saga_pause.as_ref().filter(|pause| pause.definition == run.row.definition)?;
    // A worker that was frozen when the pause started does not know about it.
    if record.delays_allowed_until > Some(pause.since) && context.chooser.has_frozen_a_worker() {
        return None;
    }
    // A run is under way when its saga is paused. It continues until its next wait, so only a step that follows a wait
    // is a violation.
    let idle_for = context.now().since(latest(pause.since, [commit.previous, record.delays_allowed_until]));
    let follows_a_wait = commit.was_ready_to_send(call) && idle_for > TOLERANCE;
    if follows_a_wait {
        return Some(format!("`{}` ({call}) is sent after a wait, although its saga is paused", step.step));
    }
    None
}

/// A cancel or the run's deadline ends its pause.
///
/// Must be called when no timer is left, before an operator ends the remaining pauses.
pub(crate) fn check_ends(context: &Context, runs: &Runs) -> Option<String> {
    for pause in &context.record().pauses {
        let Some(run) = runs.by_id(pause.run) else { continue };
        // A review can hold up the unwind. A run that is still due only lacks a worker with its saga's version.
        if run.open_review().is_some() || run.row.due.is_some() || !is_active(run, pause) {
            continue;
        }
        let can_be_undone = !run.past_pivot() && run.held.is_none();
        let cause = if pause.is_cancelled {
            "a cancel"
        } else if can_be_undone && run.deadline.is_some_and(|deadline| deadline > pause.since) {
            "its deadline"
        } else {
            continue;
        };
        return Some(format!("{cause} does not end the pause of `{}`", run.saga));
    }
    None
}

/// Whether this very pause still blocks its run. It may have ended, while a later pause of a related run blocks the
/// run.
fn is_active(run: &RunSnapshot, pause: &Pause) -> bool {
    run.active_pauses().any(|active| matches!(active.cause, PauseCause::Operator { run, .. } if run == pause.run))
}

/// Marks all pauses as effective, and removes those that have ended.
pub(super) fn note_settled(context: &Context, runs: &Runs) {
    let mut record = context.record();
    let before = record.pauses.len();
    // The start of an unwind ends the pause, whether a cancel, the parent or the deadline caused it.
    let is_over = |run: &RunSnapshot| !run.is_open() || (run.cause.is_some() && run.paused().is_none());
    record.pauses.retain(|pause| !runs.by_id(pause.run).is_some_and(is_over));
    for pause in &mut record.pauses {
        pause.is_effective = true;
    }
    if record.pauses.len() < before {
        record.allow_delays_until(context.now());
    }
}
