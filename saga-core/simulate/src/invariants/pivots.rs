//! The effects that a step relies on when it is sent.

use super::commit::AfterCommit;
use crate::record::Call;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::{End, StepState};
use saga_model::run::{CallNumber, RunId};

/// Checks each step that the commit sends.
pub(super) fn check_sent_steps(at: &AfterCommit<'_>) -> Option<String> {
    let mut sent = at.commit.sends(at.run);
    sent.find_map(|(call, step)| check_evidence(at.run, call, step).or_else(|| check_missing_effects(at, call, step)))
}

/// No step is sent with the evidence of an undone step.
fn check_evidence(run: &RunSnapshot, call: CallNumber, step: &StepState) -> Option<String> {
    let mut evidence = step.needs.iter().chain(&step.consumes).filter_map(|call| run.step(*call));
    let undone = evidence.find(|evidence| evidence.undone.is_some())?;
    Some(format!("`{}` ({call}) is sent with the evidence of `{}`, which is undone", step.step, undone.step))
}

/// No pivot is sent while its family relies on an effect that a provider has reported as missing.
fn check_missing_effects(at: &AfterCommit<'_>, call: CallNumber, step: &StepState) -> Option<String> {
    let &AfterCommit { context, runs, run, .. } = at;
    if !step.pivot {
        return None;
    }
    let is_relied_on = |&&(owner, call): &&Call| {
        runs.family(owner) == runs.family(run.id)
            && runs.relies_on(owner, call)
            && !is_orphan_beyond_reach(runs, run, owner)
    };
    let record = context.record();
    // A difference that only a reconciliation has found opens a review, but pauses no run.
    let mut reported = record.missing.difference(&record.only_disputed);
    let &(owner, missing) = reported.find(is_relied_on)?;
    let missing = &runs.by_id(owner)?.step(missing)?.step;
    Some(format!("the pivot `{}` ({call}) is sent while the effect of `{missing}` is reported missing", step.step))
}

/// An operator abandons a child and settles its call, so that its parent finishes while a grandchild is still running.
/// A missing effect of `owner`, outside that parent, does not pause the grandchild: the engine does not search below
/// finished runs, because a family can have thousands.
fn is_orphan_beyond_reach(runs: &Runs, run: &RunSnapshot, owner: RunId) -> bool {
    let has_finished = |run: &RunSnapshot| {
        run.held.is_some() || run.next_turn.is_some() || matches!(run.ended(), Some(End::Completed { .. }))
    };
    runs.lineage(run.id).skip(1).any(|ancestor| has_finished(ancestor) && !runs.is_within(owner, ancestor.id))
}
