//! Deploys, overlaps of old and new workers, rollbacks and clean restarts.
//!
//! These events only select which workers (old or new) may claim runs. The driver starts and stops the workers.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::record::{Generation, Record, Rollout};
use crate::runs::{RunSnapshot, Runs};
use crate::world::KEY;
use saga_engine::ClientError;
use saga_store::Append;

pub(super) fn before_start(context: &Context) -> Option<Event> {
    if context.sagas.old_declarations.is_empty() { None } else { Some(Kind::StartOld.event()) }
}

/// Lets an old worker make the first claim of a run that a caller with the new code starts.
pub(super) fn overlap_at_start(context: &Context) -> Option<Event> {
    let new = context.sagas.definition();
    let is_known_to_old = context.sagas.old_declarations.iter().any(|old| old.runs(new.name, new.version));
    if is_known_to_old { Some(Kind::Overlap.event()) } else { None }
}

/// Lets an old worker claim the child, the parent or the next turn that this commit makes due. The workers are not idle
/// before that claim.
pub(super) fn overlap_at_commit(context: &Context, runs: &Runs, append: &Append) -> Option<Event> {
    let is_endless = |run: &RunSnapshot| context.declarations(run).is_some_and(|saga| saga.definition.is_endless());
    let may_start_turn = append.head.state.is_terminal() && runs.by_id(append.run).is_some_and(is_endless);
    let wakes_a_run = !append.relatives.is_empty() || may_start_turn;
    if wakes_a_run && can_overlap(context) { Some(Kind::Overlap.event()) } else { None }
}

/// Whether new workers serve all runs, while old ones could still be up or come back.
fn is_deployed(context: &Context) -> bool {
    let rollout = context.record().rollout;
    let has_old_code = !context.sagas.old_declarations.is_empty() && !context.is_scheduled;
    match rollout {
        Rollout::Deployed => true,
        Rollout::None => has_old_code,
        _ => false,
    }
}

fn can_overlap(context: &Context) -> bool {
    is_deployed(context) && context.record().handed_over.is_empty()
}

/// Offers the deploy, if the run has started and only old workers have run so far.
pub(super) fn next_step(context: &Context, runs: &Runs) -> Option<Event> {
    if context.record().rollout == Rollout::Before && !runs.is_empty() { Some(Kind::Deploy.event()) } else { None }
}

pub(super) fn options(context: &Context, runs: &Runs) -> Vec<Event> {
    let mut kinds = Vec::new();
    if runs.iter().any(|run| run.is_open()) {
        let can_stop = runs.iter().all(|run| run.row.worker.is_none());
        if is_deployed(context) {
            if can_overlap(context) {
                kinds.push(Kind::Overlap);
            }
            if can_stop {
                kinds.push(Kind::Rollback);
            }
        }
        // Restarting an idle worker can only affect rate limits.
        if can_stop && context.sagas.limits().any(|limit| limit.rate.is_some()) {
            kinds.push(Kind::Restart);
        }
    }
    kinds.into_iter().map(Kind::event).collect()
}

pub(super) async fn perform(context: &Context, runs: &Runs, kind: Kind) -> Result<(), ClientError> {
    advance(&mut context.record(), kind);
    if kind == Kind::Deploy { retry_start(context, runs).await } else { Ok(()) }
}

fn advance(record: &mut Record, kind: Kind) {
    record.has_rolled_back |= matches!(kind, Kind::Overlap | Kind::Rollback);
    match kind {
        Kind::StartOld => record.rollout = Rollout::Before,
        Kind::Deploy => record.rollout = Rollout::Deployed,
        Kind::Overlap => record.rollout = Rollout::Overlap,
        Kind::Rollback => {
            record.rollout = Rollout::RolledBack;
            record.stopping = Some(Generation::New);
        }
        // `Restart`: the current workers stop cleanly, and others of the same generation replace them.
        _ => {
            record.restarts += 1;
            record.stopping = record.rollout.generations().first().copied();
        }
    }
}

/// Checks that a caller with the new code gets the existing run when it retries starting the saga.
async fn retry_start(context: &Context, runs: &Runs) -> Result<(), ClientError> {
    let Some(first) = runs.first().filter(|first| !context.is_archived(first.id)) else { return Ok(()) };
    let inputs = context.sagas.prepare_run(Generation::New, context.now(), None)?.run.inputs;
    let is_continued = context.sagas.declarations.first().is_some_and(|new| new.runs(&first.saga, first.version));
    if is_continued
        && inputs.same_value(&first.inputs)
        && let Err(error) = context.sagas.start(&context.operators.client, KEY, context.delay).await
    {
        let violation = format!("a start that is retried after the deploy does not return its run: {error}");
        context.chooser.report_violation(violation);
    }
    Ok(())
}

/// Records that a worker has claimed runs. An overlap ends with the first claim of an old worker.
pub(crate) fn claimed(context: &Context, generation: Generation) {
    let mut record = context.record();
    if (generation, record.rollout) == (Generation::Old, Rollout::Overlap) {
        record.rollout = Rollout::Deployed;
    }
}

/// Hands the open runs to the new workers. Returns whether that changed anything.
pub(super) fn finish(context: &Context, runs: &Runs) -> bool {
    let is_unfinished = matches!(context.record().rollout, Rollout::Before | Rollout::Overlap | Rollout::RolledBack);
    if !is_unfinished || !runs.iter().any(|run| run.is_open()) {
        return false;
    }
    context.record().rollout = Rollout::Deployed;
    context.record().allow_delays_until(context.now());
    context.change();
    true
}
