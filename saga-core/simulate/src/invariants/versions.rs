//! The invariants of runs that are open during a deploy.

use super::commit::AfterCommit;
use crate::context::Context;
use crate::record::{Generation, Rollout};
use crate::runs::{RunSnapshot, Runs};
use saga_model::decide::State;

/// An old worker never completes a run whose journal has calls that only the new version makes.
pub(super) fn check_completion_by_old_worker(at: &AfterCommit<'_>) -> Option<String> {
    let &AfterCommit { context, run, commit, .. } = at;
    // A child's body returns when the child is held. The later release completes it without running the body.
    let has_body_returned = commit.has("held") || (run.row.state == State::Completed && !commit.has("released"));
    if commit.generation != Generation::Old || !has_body_returned {
        return None;
    }
    let old = context.old_declarations(run)?.definition;
    let unknown_step = run.steps().find(|(call, step)| !run.has_lost(*call) && old.step(&step.step).is_none());
    let call = match unknown_step {
        Some((call, _)) => call,
        // The old body has returned, so it has not made a wait that is still open.
        None => run.open_waits().next()?.0,
    };
    Some(format!("an old worker completes `{}`, whose call {call} only the new version makes", run.saga))
}

/// When a new version takes over an open run (`continues`), the run gets that version's deadline.
pub(super) fn check_deadlines(context: &Context, runs: &Runs) -> Option<String> {
    // A run that has a deadline may still be open, because it waits for the undo of a child.
    for run in runs.iter().filter(|run| run.deadline.is_none()) {
        let declares_a_deadline = context.declarations(run).is_some_and(|new| new.definition.deadline.is_some());
        if declares_a_deadline && can_be_ended_by_deadline(run) && is_continued_by_new_worker(context, run) {
            return Some(format!(
                "`{}` waits forever, although the version that continues it has a deadline",
                run.saga
            ));
        }
    }
    None
}

fn can_be_ended_by_deadline(run: &RunSnapshot) -> bool {
    run.is_forward() && !run.past_pivot() && run.held.is_none() && run.open_review().is_none()
}

/// A run that is suspended during the deploy switches to the new version only when a new worker first commits for it.
fn is_continued_by_new_worker(context: &Context, run: &RunSnapshot) -> bool {
    let record = context.record();
    record.rollout != Rollout::None && record.active.get(&run.id) == Some(&Generation::New)
}
