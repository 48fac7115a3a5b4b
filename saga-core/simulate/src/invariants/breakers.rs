//! The invariants of circuit breakers and their maintenance windows.

use super::commit::{AfterCommit, TOLERANCE, latest};
use crate::choice::event::Kind;
use crate::context::Context;
use crate::record::{Generation, Rollout};
use saga_model::exchange::Code;

/// No attempt starts during a maintenance window of its breaker.
pub(super) fn check_maintenance_window(&AfterCommit { context, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let now = context.now();
    let window = context.record().downtime_at(now)?;
    // A deploy may have added the breaker, which old workers then do not know.
    if window.kind != Kind::Maintenance || commit.generation == Generation::Old {
        return None;
    }
    let call = commit.started_calls().find(|call| {
        run.step(*call).is_some_and(|step| step.running().is_some())
            && context.breaker_of(run, *call).is_some_and(|breaker| breaker.name == window.breaker)
    })?;
    // A worker that was cut off when the window began learns of it only after it has reconnected.
    let known_since = latest(window.since, [context.record().delays_allowed_until]);
    if now.since(known_since) <= TOLERANCE {
        return None;
    }
    Some(format!("call {call} of `{}` is sent during the maintenance of `{}`", run.saga, window.breaker))
}

/// An open breaker keeps probing its service until a call that waits at it gives up and opens a review.
pub(super) fn check_probes(&AfterCommit { context, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let review = run.open_review()?;
    let has_given_up = commit.has("review_opened") && Code::of(&review.last) == Some(Code::BreakerOpen);
    if !has_given_up {
        return None;
    }
    let call = review.call?;
    let breaker = context.breaker_of(run, call)?;
    if may_delay_probes(context) {
        return None;
    }
    let record = context.record();
    let last_probe = record.breaker_attempts.get(breaker.name).copied();
    let window_end = record.downtime.filter(|downtime| downtime.kind == Kind::Maintenance).map(|window| window.until);
    let wait_start = run.breaker_wait(call).map(|wait| wait.at);
    let silent_since = [last_probe, window_end, record.delays_allowed_until, wait_start].into_iter().flatten().max()?;
    let silence = context.now().since(silent_since);
    // The run that is chosen for a probe can be cancelled before it sends one, so allow for several intervals.
    if silence <= 3 * breaker.max_probe_interval() + TOLERANCE {
        return None;
    }
    Some(format!("call {call} of `{}` has waited {silence:?} at `{}` without a probe", run.saga, breaker.name))
}

/// A pause or a deploy can stop the run that would send the probe, and the probe can wait at a limit.
fn may_delay_probes(context: &Context) -> bool {
    let record = context.record();
    record.may_delay_runs() || record.rollout != Rollout::None || context.sagas.limits().next().is_some()
}
