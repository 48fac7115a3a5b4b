//! After a restore, no effect is doubled, left behind or missing unless a person is told.

use crate::backups::Loss;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::journal::{Phase, Reason};
use saga_model::recovery::Concern;
use saga_model::run::{CallNumber, RunId};
use saga_store::ReviewRow;

/// Describes each effect that the world has and the journals do not account for, or the reverse. Each comes with the
/// run that answers for it, unless that has yet to start.
pub(crate) fn differences(context: &Context, runs: &Runs, loss: &Loss) -> Vec<(Option<RunId>, String)> {
    let steps = || runs.iter().flat_map(|run| run.steps().map(move |(call, step)| (run, call, step)));
    let is_known = |key: &str| {
        steps().any(|(run, call, step)| {
            let may_exist = step.may_have_an_effect() || step.consumed_by.is_some() || run.has_failed_in_doubt(call);
            may_exist && context.world_key(run, call) == key
        })
    };
    let unknown = loss.calls.iter().filter(|call| context.world.has_effect(&call.key) && !is_known(&call.key));
    let unknown = unknown.map(|call| {
        let run = call.runs.iter().copied().find(|run| runs.by_id(*run).is_some());
        (run, format!("the effect of `{}` from the lost period exists, but no journal has it", call.step))
    });
    let undone = steps().filter(|(run, call, step)| {
        let is_relied_on = step.is_unsettled() && runs.relies_on(run.id, *call) && !step.transactional;
        is_relied_on && !context.has_effect(run, *call) && context.world.was_reverted(&context.world_key(run, *call))
    });
    let describe = |step| format!("`{step}` was undone in the lost period, but the run relies on it");
    unknown.chain(undone.map(|(run, _, step)| (Some(run.id), describe(&step.step)))).collect()
}

/// An effect or an undo that exists more than once.
pub(crate) struct Double<'a> {
    run: &'a RunSnapshot,
    call: CallNumber,
    step: &'a str,
    /// Its key in the world.
    key: String,
    count: u32,
}

pub(crate) fn doubles<'a>(context: &Context, runs: &'a Runs) -> Vec<Double<'a>> {
    let mut doubles = Vec::new();
    for run in runs.iter() {
        for (call, step) in run.steps() {
            for phase in [Phase::Forward, Phase::Undo] {
                let key = context.world.sent_as(&run.key(call, phase));
                let count = context.world.count(&key);
                if count > 1 {
                    doubles.push(Double { run, call, step: &step.step, key, count });
                }
            }
        }
    }
    doubles
}

/// Finds an effect or an undo that exists twice. Only an unaware worker may cause one, and its run must be named.
pub(crate) fn check_doubles(context: &Context, runs: &Runs, loss: &Loss) -> Option<String> {
    for Double { run, call, step, key, count } in doubles(context, runs) {
        let is_from_unaware_worker = loss.doubled.get(&key).is_some_and(|recorded| count <= *recorded);
        let is_named = loss.unguarded.contains(&run.id)
            || run.open_review().is_some_and(|review| Concern::of(&review.last) == Some(Concern::Twice));
        if !(is_from_unaware_worker && is_named) {
            return Some(format!("`{step}` ({call}) or its undo took effect again after the restore"));
        }
    }
    None
}

/// Finds a difference that no open run or review of its own family can still resolve, unless its run is listed.
pub(crate) fn check_differences(context: &Context, runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> Option<String> {
    let is_open = |id: RunId| {
        let mut family = runs.iter().filter(|run| runs.root(run.id) == runs.root(id));
        family.any(|run| run.is_open() || reviews.iter().any(|review| review.run == run.id))
    };
    let is_listed = |id: RunId| runs.lineage(id).any(|run| loss.unguarded.contains(&run.id));
    let is_excused = |run: Option<RunId>| {
        awaits_a_person(runs, reviews, loss) && run.is_none_or(is_open) || run.is_some_and(is_listed)
    };
    differences(context, runs, loss).into_iter().find(|(run, _)| !is_excused(*run)).map(|(_, difference)| difference)
}

/// Returns whether a review is open, or the open recovery lists a run that waits for a signal.
pub(crate) fn awaits_a_person(runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> bool {
    let waits = || runs.iter().any(|run| run.is_forward() && signal_waits(run).next().is_some());
    reviews.iter().any(|review| review.reason != Reason::AnswerWanted) || !loss.is_finished && waits()
}
