//! The faults of steps that declare `heartbeat` or `checkpoint`.

use super::choice::Choice;
use super::context::Context;
use super::invariants::base::End;
use super::record::Call;
use saga_engine::authoring::AttemptCx;
use saga_engine::authoring::reporter::Reporter;
use saga_engine::authoring::step::AttemptEnd;
use saga_model::decide::Outcome;
use saga_model::exchange::Code;
use saga_model::journal::{Entry, Phase};
use std::sync::Arc;
use std::time::Duration;

/// Returns the faults that this attempt can have. The model of a step saves no checkpoints.
pub(crate) fn faults(phase: Phase, cx: &AttemptCx, is_model: bool) -> impl Iterator<Item = Choice> {
    let saves_checkpoints = phase == Phase::Forward && cx.reporter.has_checkpoints && !is_model;
    let stall = if cx.reporter.heartbeat.is_some() { Some(Choice::Stall) } else { None };
    let death = if saves_checkpoints { Some(Choice::DieAfterCheckpoint) } else { None };
    death.into_iter().chain(stall)
}

/// Runs the attempt until it has saved a checkpoint, or has ended.
pub(crate) async fn until_checkpoint(reporter: Arc<Reporter>, attempt: impl Future<Output = AttemptEnd>) -> AttemptEnd {
    tokio::select! {
        biased;
        () = reporter.next_checkpoint() => Ok(Outcome::Interrupted.into()),
        end = Box::pin(attempt) => end,
    }
}

/// Runs the step's code. If it stands for a late request of an attempt that has ended, it stops at the next checkpoint:
/// a real attempt would have got no further.
pub(crate) async fn run(reporter: Arc<Reporter>, attempt: impl Future<Output = AttemptEnd>) -> AttemptEnd {
    if !reporter.has_checkpoints {
        return attempt.await;
    }
    let mut attempt = Box::pin(attempt);
    loop {
        tokio::select! {
            biased;
            () = reporter.next_checkpoint() => {}
            end = &mut attempt => return end,
        }
        if reporter.is_ended() {
            return Ok(Outcome::Interrupted.into());
        }
    }
}

/// Makes the worker's coming stop look like the end of the time budget of a `run_due`, all of which the call's attempt
/// has used. [`check_stop`] then checks how the engine records that attempt.
pub(crate) async fn use_up_budget(context: &Context, worker: u32, call: Call) {
    let Ok(length) = context.with_run(call.0, |run| run.length).await else { return };
    if let Some(engine) = context.workers().get(worker as usize - 1) {
        // A longer budget would only add a wait.
        engine.set_budget(Duration::ZERO);
        context.record().out_of_budget = Some((call, length));
    }
}

/// Fails if an attempt that has used up a budget has neither saved a checkpoint nor counted as a failure.
pub(crate) async fn check_stop(context: &Context) -> Result<(), String> {
    let Some(((run, call), length)) = context.record().out_of_budget.take() else { return Ok(()) };
    let entries = context.entries(run, length).await;
    match entries.iter().find(|entry| entry.call() == Some(call)) {
        Some(Entry::AttemptInterrupted { .. }) => Err(format!(
            "an attempt of call {call} made no progress in a whole budget, but does not count as failed: `run_due` \
             would repeat it for ever"
        )),
        _ => Ok(()),
    }
}

/// Finds a step that has missed its heartbeat without any fault.
pub(crate) fn check_heartbeats(context: &Context, end: &End) -> Option<String> {
    if !context.chooser.is_happy_path() {
        return None;
    }
    for (call, step) in std::iter::once(end).chain(&end.children).flat_map(|end| end.run.steps()) {
        if let Some((report, _)) = step.forward.last.as_deref()
            && Code::of(report) == Some(Code::HeartbeatMissed)
        {
            return Some(format!(
                "{} ({call}) misses its heartbeat, although no delay was injected: call `cx.report_progress(..)` more \
                 often, or raise `heartbeat`",
                step.step
            ));
        }
    }
    None
}
