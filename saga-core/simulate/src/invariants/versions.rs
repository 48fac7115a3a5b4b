//! Invariants of deploys. An old worker never completes a run whose journal has calls that only the new version makes.
//! When a new version takes over an open run (`continues`), the run gets that version's deadline.

use super::commit::Commit;
use crate::context::Context;
use crate::record::{Generation, Rollout};
use crate::runs::{RunSnapshot, Runs};
use saga_model::decide::State;

pub(super) fn check(context: &Context, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let has_returned = commit.has("held") || run.row.state == State::Completed && !commit.has("released");
    if commit.generation != Generation::Old || !has_returned {
        return None;
    }
    let old = context.old_declarations(run)?.definition;
    let unknown = run.steps().find(|(call, step)| !run.has_lost(*call) && old.step(&step.step).is_none());
    let call = unknown.map(|(call, _)| call).or(run.open_waits().next().map(|(call, _)| call))?;
    Some(format!("an old worker completes `{}`, whose call {call} only the new version makes", run.saga))
}

pub(super) fn check_deadlines(context: &Context, runs: &Runs) -> Option<String> {
    let can_be_undone =
        |run: &&RunSnapshot| run.is_forward() && !run.past_pivot() && run.held.is_none() && run.open_review().is_none();
    // A suspended run switches to the new version only when a new worker first commits for it.
    let is_continued = |run: &&RunSnapshot| {
        let record = context.record();
        record.rollout != Rollout::None && record.active.get(&run.id) == Some(&Generation::New)
    };
    let has_a_deadline =
        |run: &&RunSnapshot| context.declarations(run).is_some_and(|new| new.definition.deadline.is_some());
    // Check only runs that have no deadline stored. A run with one may still be open because it awaits a child's undo.
    let without_deadline = runs.iter().filter(|run| run.deadline.is_none());
    let run = without_deadline.filter(can_be_undone).filter(is_continued).find(has_a_deadline)?;
    Some(format!("`{}` waits forever, although the version that continues it has a deadline", run.saga))
}
