//! No attempt starts during a maintenance window, and a circuit breaker keeps probing while a call waits at it.

use super::commit::{Commit, TOLERANCE};
use crate::choice::event::Kind;
use crate::context::Context;
use crate::record::{Generation, Rollout};
use crate::runs::RunSnapshot;
use saga_model::decide::breakers::BREAKER_OPEN;

pub(super) fn check(context: &Context, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    check_window(context, run, commit).or_else(|| check_probes(context, run, commit))
}

fn check_window(context: &Context, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let (record, now) = (context.record(), context.now());
    // Old workers may not know the breaker, and a worker that was cut off may not know the window.
    let window = record
        .downtime_at(now)
        .filter(|window| window.kind == Kind::Maintenance && commit.generation == Generation::New)?;
    let known = record.excused_until.map_or(window.since, |until| until.max(window.since));
    let mut started = commit.calls_of("step_intended").chain(commit.calls_of("attempt_started"));
    let call = started.find(|call| {
        run.step(*call).is_some_and(|step| step.running().is_some())
            && context.breaker_of(run, *call).is_some_and(|breaker| breaker.name == window.breaker)
    })?;
    (now.since(known) > TOLERANCE)
        .then(|| format!("call {call} of `{}` is sent during the maintenance of `{}`", run.saga, window.breaker))
}

fn check_probes(context: &Context, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let review = run.open_review().filter(|_| commit.has("review_opened"))?;
    let call = review.call.filter(|_| review.last.code.as_deref() == Some(BREAKER_OPEN))?;
    let (breaker, record) = (context.breaker_of(run, call)?, context.record());
    if record.may_delay_runs() || record.rollout != Rollout::None {
        return None;
    }
    let window_end = record.downtime.filter(|downtime| downtime.kind == Kind::Maintenance).map(|window| window.until);
    let last_probe = record.breaker_attempts.get(breaker.name).copied();
    let times = [last_probe, window_end, record.excused_until, run.breaker_wait(call).map(|wait| wait.at)];
    let silence = context.now().since(times.into_iter().flatten().max()?);
    // A pass is lost if its run is cancelled. A probe can also wait at a limit.
    let is_late = silence > 3 * breaker.max_probe_interval() + TOLERANCE && context.sagas.limits().next().is_none();
    is_late
        .then(|| format!("call {call} of `{}` has waited {silence:?} at `{}` without a probe", run.saga, breaker.name))
}
