//! No step is sent with the evidence of an undone step. No pivot is sent while its family relies on an effect that a
//! provider has reported as missing.

use super::commit::Commit;
use crate::context::Context;
use crate::record::Call;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::End;
use saga_model::run::RunId;

pub(super) fn check(context: &Context, runs: &Runs, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    commit.sends(run).find_map(|(call, step)| {
        let mut evidence = step.needs.iter().chain(&step.consumes).filter_map(|call| run.step(*call));
        if let Some(undone) = evidence.find(|evidence| evidence.undone.is_some()) {
            let (step, undone) = (&step.step, &undone.step);
            return Some(format!("`{step}` ({call}) is sent with the evidence of `{undone}`, which is undone"));
        }
        let record = context.record();
        let is_relied_on = |(owner, call): &&Call| {
            runs.family(*owner) == runs.family(run.id)
                && runs.relies_on(*owner, *call)
                && !is_left_by_a_finished_relative(runs, run, *owner)
        };
        let &(owner, missing) =
            record.missing.difference(&record.only_disputed).filter(|_| step.pivot).find(is_relied_on)?;
        let missing = &runs.by_id(owner)?.step(missing)?.step;
        Some(format!("the pivot `{}` ({call}) is sent while the effect of `{missing}` is reported missing", step.step))
    })
}

/// Whether the run has outlived an ancestor that has finished its body and does not contain `owner`. That takes an
/// abandoned run between them, whose call an operator has settled.
fn is_left_by_a_finished_relative(runs: &Runs, run: &RunSnapshot, owner: RunId) -> bool {
    let has_finished = |run: &RunSnapshot| {
        run.held.is_some() || run.next_turn.is_some() || matches!(run.ended(), Some(End::Completed { .. }))
    };
    runs.lineage(run.id).skip(1).any(|ancestor| has_finished(ancestor) && !runs.is_within(owner, ancestor.id))
}
