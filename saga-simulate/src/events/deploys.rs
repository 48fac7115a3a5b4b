//! Deploys, overlaps of old and new workers, rollbacks and clean restarts.
//!
//! These events only select the generation that may claim runs. The driver starts and stops the workers.

use crate::choice::event::{Event, Kind};
use crate::record::{Generation, Rollout};
use crate::runs::Runs;
use crate::stage::Stage;
use crate::world::KEY;
use saga_engine::ClientError;

pub(super) fn before_start(stage: &Stage) -> Option<Event> {
    (!stage.sagas.old_declarations().is_empty()).then(|| Kind::StartOld.event())
}

pub(super) fn next_step(stage: &Stage, runs: &Runs) -> Option<Event> {
    (stage.record().rollout == Rollout::Before && !runs.is_empty()).then(|| Kind::Deploy.event())
}

pub(super) fn options(stage: &Stage, runs: &Runs) -> Vec<Event> {
    let mut kinds = Vec::new();
    if runs.iter().any(|run| run.is_open()) {
        let can_stop = runs.iter().all(|run| run.row.worker.is_none());
        if stage.record().rollout == Rollout::Deployed {
            kinds.push(Kind::Overlap);
            kinds.extend(can_stop.then_some(Kind::Rollback));
        }
        // Restarting an idle worker can only affect rate limits.
        kinds.extend((can_stop && stage.limits().any(|limit| limit.rate.is_some())).then_some(Kind::Restart));
    }
    kinds.into_iter().map(Kind::event).collect()
}

pub(super) async fn perform(stage: &Stage, runs: &Runs, kind: Kind) -> Result<(), ClientError> {
    {
        let mut record = stage.record();
        match kind {
            Kind::StartOld => record.rollout = Rollout::Before,
            Kind::Deploy => record.rollout = Rollout::Deployed,
            Kind::Overlap => (record.rollout, record.has_rolled_back) = (Rollout::Overlap, true),
            Kind::Rollback => {
                (record.rollout, record.has_rolled_back) = (Rollout::RolledBack, true);
                record.stopping = Some(Generation::New);
            }
            _ => {
                record.restarts += 1;
                record.stopping = record.rollout.generations().first().copied();
            }
        }
    }
    if kind == Kind::Deploy {
        retry_start(stage, runs).await?;
    }
    Ok(())
}

/// Checks that a caller who retries its start with the new code gets the existing run.
async fn retry_start(stage: &Stage, runs: &Runs) -> Result<(), ClientError> {
    let Some(first) = runs.first().filter(|first| !stage.is_archived(first.id)) else { return Ok(()) };
    let inputs = stage.sagas.prepare_run(Generation::New, stage.now(), None)?.run.inputs;
    let is_continued = stage.sagas.declarations().first().is_some_and(|new| new.runs(&first.saga, first.version));
    if is_continued
        && inputs.same_value(&first.inputs)
        && let Err(error) = stage.sagas.start(&stage.operators.client, KEY, stage.delay).await
    {
        stage.director.fault(format!("a start that is retried after the deploy does not return its run: {error}"));
    }
    Ok(())
}

/// Records that a worker has claimed runs. An overlap ends with the first claim of an old worker.
pub(crate) fn claimed(stage: &Stage, generation: Generation) {
    let mut record = stage.record();
    if (generation, record.rollout) == (Generation::Old, Rollout::Overlap) {
        record.rollout = Rollout::Deployed;
    }
}

/// Hands the open runs to the new workers. Returns whether that changed anything.
pub(super) fn finish(stage: &Stage, runs: &Runs) -> bool {
    let is_unfinished = matches!(stage.record().rollout, Rollout::Before | Rollout::Overlap | Rollout::RolledBack);
    if !is_unfinished || !runs.iter().any(|run| run.is_open()) {
        return false;
    }
    stage.record().rollout = Rollout::Deployed;
    stage.record().excuse_until(stage.now());
    stage.change();
    true
}
