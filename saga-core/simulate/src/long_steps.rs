//! The faults of steps that declare `heartbeat` or `checkpoint`.

use super::choice::Choice;
use super::context::Context;
use super::invariants::base::End;
use saga_engine::authoring::AttemptCx;
use saga_engine::authoring::reporter::Reporter;
use saga_engine::authoring::step::AttemptEnd;
use saga_model::decide::Outcome;
use saga_model::exchange::HEARTBEAT_MISSED;
use saga_model::journal::Phase;
use std::sync::Arc;

/// Returns the faults that this attempt can have. The model of a step saves no checkpoints.
pub(crate) fn faults(phase: Phase, cx: &AttemptCx, is_model: bool) -> impl Iterator<Item = Choice> {
    let saves_checkpoints = phase == Phase::Forward && cx.reporter.has_checkpoints && !is_model;
    let stall = cx.reporter.heartbeat.map(|_| Choice::Stall);
    saves_checkpoints.then_some(Choice::DieAfterCheckpoint).into_iter().chain(stall)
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

/// Finds a step that has missed its heartbeat without any fault.
pub(crate) fn check_heartbeats(context: &Context, end: &End) -> Option<String> {
    if !context.chooser.is_happy_path() {
        return None;
    }
    for (call, step) in std::iter::once(end).chain(&end.children).flat_map(|end| end.run.steps()) {
        if let Some((report, _)) = step.forward.last.as_deref()
            && report.code.as_deref() == Some(HEARTBEAT_MISSED)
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
