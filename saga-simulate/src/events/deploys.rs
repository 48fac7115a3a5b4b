//! Deploys: a run starts on old workers, new ones take over, an old one claims once more, or the deploy is rolled back.
//! Also a clean restart.
//!
//! This only says which generation gets claims. The driver starts and stops the workers.

use crate::event::{Event, Kind};
use crate::record::{Generation, Rollout};
use crate::runs::Runs;
use crate::stage::Stage;
use crate::world::KEY;
use saga_engine::ClientError;

pub(super) fn at_the_start(stage: &Stage) -> Option<Event> {
    (!stage.cast.old_declarations().is_empty()).then(|| Kind::StartOld.event())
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
        // A rate is all that a worker which holds no run leaves behind.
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
        repeat_the_start(stage, runs).await?;
    }
    Ok(())
}

/// A caller that has missed the answer to its start repeats it with the new code, and has to get its run.
async fn repeat_the_start(stage: &Stage, runs: &Runs) -> Result<(), ClientError> {
    let Some(first) = runs.first().filter(|first| !stage.is_archived(first.id)) else { return Ok(()) };
    let inputs = stage.cast.beginning(Generation::New, stage.now(), None)?.run.inputs;
    let is_continued = stage.cast.declarations().first().is_some_and(|new| new.runs(&first.saga, first.version));
    if is_continued
        && inputs.same_value(&first.inputs)
        && let Err(error) = stage.cast.start(&stage.operators.client, KEY, stage.delay).await
    {
        stage.director.fault(format!("a start that is repeated after the deploy does not get its run: {error}"));
    }
    Ok(())
}

/// Notes that a worker has claimed runs: an overlap lasts for one claim of an old worker.
pub(crate) fn claimed(stage: &Stage, generation: Generation) {
    let mut record = stage.record();
    if (generation, record.rollout) == (Generation::Old, Rollout::Overlap) {
        record.rollout = Rollout::Deployed;
    }
}

/// Leaves the open runs to the new workers. Returns whether that changes anything.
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
