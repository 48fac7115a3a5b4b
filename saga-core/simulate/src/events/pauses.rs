//! Pauses of a run or of a whole saga. A run's pause ends with a resume, a cancel or the deadline. A saga's pause lasts
//! a fixed time.

use crate::choice::Choice;
use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::record::{Pause, SagaPause};
use crate::runs::{RunSnapshot, Runs};
use saga_engine::ClientError;
use saga_model::run::RunId;
use std::time::Duration;

/// Long enough for retries to become due and for most rate limits to reset.
const SAGA_PAUSE: Duration = Duration::from_secs(2 * 3_600);

pub(super) fn options(context: &Context, runs: &Runs, run: &RunSnapshot) -> Vec<Event> {
    let record = context.record();
    let mut events = Vec::new();
    if run.is_open() && record.pauses.iter().all(|pause| pause.run != run.id) {
        events.push(run.event(Kind::Pause));
    }
    let first_of_its_saga = runs.iter().find(|other| other.is_open() && other.row.definition == run.row.definition);
    let is_first_of_its_saga = first_of_its_saga.is_some_and(|first| first.id == run.id);
    // A paused saga's cron schedule starts no runs, and `scheduled_start::check` would report them as lost.
    let can_pause_saga = record.saga_pause.is_none() && !context.is_scheduled;
    if can_pause_saga && is_first_of_its_saga {
        events.push(run.event(Kind::PauseSaga));
    }
    events
}

/// Returns the first pause whose end has not been chosen, and the possible ends.
pub(super) fn prompt(context: &Context, runs: &Runs) -> Option<(RunId, String, Vec<Choice>)> {
    let mut record = context.record();
    let pause = record.pauses.iter_mut().find(|pause| !pause.is_handled)?;
    pause.is_handled = true;
    let position = runs.by_id(pause.run).map_or(0, |run| run.position);
    let [resume, cancel] = [Kind::Resume, Kind::Cancel].map(|kind| Choice::Event(kind.of(position)));
    Some((pause.run, "the run is paused".to_owned(), vec![resume, cancel, Choice::Nothing]))
}

pub(super) async fn perform(context: &Context, run: &RunSnapshot, kind: Kind) -> Result<(), ClientError> {
    let person = context.person();
    let now = context.now();
    match kind {
        Kind::Pause => {
            if person.pause_run(run.id, "simulated").await?.is_accepted() {
                let pause =
                    Pause { run: run.id, since: now, is_effective: false, is_handled: false, is_cancelled: false };
                context.record().pauses.push(pause);
            }
        }
        Kind::Resume => drop(resume(context, run.id).await?),
        Kind::Cancel => {
            // If the run is already unwinding, the cancel only ends its pause.
            let ends_the_pause = person.cancel(run.id, "simulated").await?.is_accepted() || run.cause.is_some();
            let mut record = context.record();
            for pause in record.pauses.iter_mut().filter(|pause| pause.run == run.id) {
                pause.is_cancelled |= ends_the_pause;
            }
        }
        // `PauseSaga`.
        _ => {
            let definition = run.row.definition.clone();
            if person.pause(&definition.saga, definition.version, "simulated").await?.is_accepted() {
                context.record().saga_pause = Some(SagaPause { definition, since: now, until: now.plus(SAGA_PAUSE) });
                notify_workers(context).await;
            }
        }
    }
    Ok(())
}

async fn resume(context: &Context, run: RunId) -> Result<bool, ClientError> {
    let is_accepted = context.person().resume_run(run, "simulated").await?.is_accepted();
    let mut record = context.record();
    record.pauses.retain(|pause| pause.run != run);
    record.allow_delays_until(context.now());
    Ok(is_accepted)
}

/// Requests a resume of every paused run, regardless of the cause. Returns whether any request was accepted.
pub(super) async fn resume_all(context: &Context, runs: &Runs) -> Result<bool, ClientError> {
    let mut is_accepted = false;
    for run in runs.iter().filter(|run| run.is_open()) {
        if run.paused().is_some() && resume(context, run.id).await? {
            is_accepted = true;
            context.change();
        }
    }
    Ok(is_accepted)
}

pub(crate) async fn resume_saga_when_due(context: &Context) {
    let now = context.now();
    let Some(SagaPause { definition, .. }) = context.record().saga_pause.take_if(|pause| pause.until <= now) else {
        return;
    };
    // Excuse the delay first, because a worker may claim a run as soon as the resume is stored.
    context.record().allow_delays_until(now);
    let answer = context.person().resume(&definition.saga, definition.version, "simulated").await;
    if !answer.as_ref().is_ok_and(|answer| answer.is_accepted()) {
        context.chooser.report_violation(format!("the paused saga cannot be resumed: {answer:?}"));
    }
    notify_workers(context).await;
    context.change();
}

/// Makes the workers reload the list of paused sagas now. Their next renewal may be half a lease away.
async fn notify_workers(context: &Context) {
    // The call would hang for a dead or frozen worker.
    for (_, worker) in (1..).zip(context.workers()).filter(|(number, _)| context.chooser.is_healthy(*number)) {
        worker.read_paused_sagas().await;
    }
}
