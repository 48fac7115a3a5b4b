//! After a restore, no effect is doubled, left behind or missing unless a person is told.
//!
//! An *unaware* worker is one that continues after a restore without having read the recovery. A run is *listed* if the
//! recovery shows it to the operator as unguarded, because such a worker has advanced it.

use super::base;
use crate::backups::Loss;
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs, signal_waits};
use saga_model::journal::{Phase, Reason, StepState};
use saga_model::recovery::Concern;
use saga_model::run::{CallNumber, RunId};
use saga_store::ReviewRow;

/// No effect or undo exists twice, unless an unaware worker has doubled it and a person is told about its run.
pub(crate) fn check_doubles(context: &Context, runs: &Runs, loss: &Loss) -> Option<String> {
    for Double { run, call, step, key, count } in doubles(context, runs) {
        // The counts were recorded until that worker's death, so they do not cover a later repetition.
        let is_from_unaware_worker = loss.doubled.get(&key).is_some_and(|recorded| count <= *recorded);
        let is_under_review = run.open_review().is_some_and(|review| Concern::of(&review.last) == Some(Concern::Twice));
        let is_person_told = is_under_review || loss.unguarded.contains(&run.id);
        if !is_from_unaware_worker || !is_person_told {
            return Some(format!("`{step}` ({call}) or its undo took effect again after the restore"));
        }
    }
    None
}

/// The journals agree with the world, except in a run that is listed or that a person can still put right.
pub(crate) fn check_differences(context: &Context, runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> Option<String> {
    check_lost_period(context, runs, reviews, loss).or_else(|| check_finished_families(context, runs, reviews, loss))
}

/// The journals account for what was done and undone in the lost period.
fn check_lost_period(context: &Context, runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> Option<String> {
    for Difference { run, description } in differences(context, runs, loss) {
        if run.is_some_and(|run| is_listed(runs, loss, run)) {
            continue;
        }
        // A restored run stops at a review before it reaches the charge that it made in the lost period. It can still
        // find that charge. So can a run that has yet to start again.
        let can_continue = run.is_none_or(|run| is_family_open(runs, reviews, run));
        if can_continue && awaits_a_person(runs, reviews, loss) {
            continue;
        }
        return Some(description);
    }
    None
}

/// A family that has ended has exactly the effects that its journals record, even if another one needs a person.
///
/// An order is refused after a restore, while a run that it has detached waits for a review. That review tells nobody
/// about a charge that the order has left behind.
fn check_finished_families(context: &Context, runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> Option<String> {
    // If no run needs a person, all invariants of the end follow, and they include this one.
    if loss.unguarded.is_empty() && !awaits_a_person(runs, reviews, loss) {
        return None;
    }
    let is_finished =
        |run: &&RunSnapshot| !is_family_open(runs, reviews, run.id) && !is_near_listed_run(runs, loss, run.id);
    runs.iter().filter(is_finished).find_map(|run| base::check_effects(context, run, reviews))
}

/// Whether a listed run has the same root as this run, or has led to it. The operator who compares that run with the
/// services comes across this one too.
fn is_near_listed_run(runs: &Runs, loss: &Loss, id: RunId) -> bool {
    let has_same_root = |listed: RunId| runs.root(listed) == runs.root(id);
    loss.unguarded.iter().any(|listed| has_same_root(*listed) || runs.origins(id).any(|origin| origin == *listed))
}

/// Whether the run or one of its ancestors is listed.
fn is_listed(runs: &Runs, loss: &Loss, id: RunId) -> bool {
    runs.lineage(id).any(|run| loss.unguarded.contains(&run.id))
}

/// Whether the run, or any other with the same root, is open or has an open review.
fn is_family_open(runs: &Runs, reviews: &[ReviewRow], id: RunId) -> bool {
    let mut family = runs.iter().filter(|run| runs.root(run.id) == runs.root(id));
    family.any(|run| run.is_open() || reviews.iter().any(|review| review.run == run.id))
}

/// Returns whether a review is open, or the open recovery lists a run that waits for a signal.
pub(crate) fn awaits_a_person(runs: &Runs, reviews: &[ReviewRow], loss: &Loss) -> bool {
    if reviews.iter().any(|review| review.reason != Reason::AnswerWanted) {
        return true;
    }
    // The restore may have erased the signal, which a person then has to send again.
    !loss.is_finished && runs.iter().any(|run| run.is_forward() && signal_waits(run).next().is_some())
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
    for (run, call, step) in all_steps(runs) {
        for phase in [Phase::Forward, Phase::Undo] {
            let key = context.world.sent_as(&run.key(call, phase));
            let count = context.world.count(&key);
            if count > 1 {
                doubles.push(Double { run, call, step: &step.step, key, count });
            }
        }
    }
    doubles
}

/// An effect that the world has and the journals do not account for, or the reverse.
pub(crate) struct Difference {
    /// The run that had the call, or else the nearest one that led to it. `None` if none of them has started again.
    run: Option<RunId>,
    description: String,
}

pub(crate) fn differences(context: &Context, runs: &Runs, loss: &Loss) -> Vec<Difference> {
    let mut differences = Vec::new();
    for lost in &loss.calls {
        if context.world.has_effect(&lost.key) && !is_in_a_journal(context, runs, &lost.key) {
            let run = lost.runs.iter().copied().find(|run| runs.by_id(*run).is_some());
            let description =
                format!("the effect of `{}` from the lost period exists, but no journal has it", lost.step);
            differences.push(Difference { run, description });
        }
    }
    for (run, call, step) in all_steps(runs) {
        // The undo of a transactional step is in the database, so the restore has reversed it too.
        let is_relied_on = step.is_unsettled() && runs.relies_on(run.id, call) && !step.transactional;
        if is_relied_on && !context.has_effect(run, call) && context.world.was_reverted(&context.world_key(run, call)) {
            let description = format!("`{}` was undone in the lost period, but the run relies on it", step.step);
            differences.push(Difference { run: Some(run.id), description });
        }
    }
    differences
}

/// Whether some journal says that the effect with this key exists, or may exist.
fn is_in_a_journal(context: &Context, runs: &Runs, key: &str) -> bool {
    all_steps(runs).any(|(run, call, step)| {
        let may_exist = step.may_have_an_effect() || step.consumed_by.is_some() || run.has_failed_in_doubt(call);
        may_exist && context.world_key(run, call) == key
    })
}

fn all_steps(runs: &Runs) -> impl Iterator<Item = (&RunSnapshot, CallNumber, &StepState)> {
    runs.iter().flat_map(|run| run.steps().map(move |(call, step)| (run, call, step)))
}
