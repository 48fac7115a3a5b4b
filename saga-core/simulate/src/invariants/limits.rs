//! Rate and concurrency limits are never exceeded, and no step waits while its limit has capacity.

use super::commit::{Commit, TOLERANCE};
use super::exclusive;
use crate::context::Context;
use crate::record::{KeyedLimit, LimitedAttempt, Rollout};
use crate::runs::RunSnapshot;
use saga_model::run::Timestamp;
use std::sync::Arc;

/// A guard that counts an attempt against its limit until it is dropped.
pub(crate) struct InFlight {
    context: Arc<Context>,
    index: usize,
}

impl Drop for InFlight {
    fn drop(&mut self) {
        if let Some(attempt) = self.context.record().limited.get_mut(self.index) {
            attempt.ended = Some(self.context.now());
        }
    }
}

/// Records the start of an attempt, and checks that its limit has capacity.
pub(crate) fn begin(context: &Arc<Context>, keyed: KeyedLimit, worker: u32) -> InFlight {
    let limit = keyed.0;
    let (mut record, now) = (context.record(), context.now());
    let others = || record.limited.iter().filter(|attempt| attempt.limit == keyed);
    let in_flight = others().filter(|other| other.ended.is_none() && context.chooser.is_healthy(other.worker)).count();
    let exceeded =
        |excess| context.chooser.report_violation(format!("the limit `{}` is exceeded: {excess}", limit.name));
    if let Some(max) = limit.max_concurrent.filter(|max| in_flight >= *max as usize) {
        exceeded(format!("more than {max} attempts at once"));
    }
    if let Some((max, period)) = limit.rate {
        if others().filter(|other| now.since(other.began) < period).count() >= max as usize {
            exceeded(format!("more than {max} attempts in {period:?}"));
        }
        context.pace().add_rate_expiry(now.plus(period));
    }
    record.limited.push(LimitedAttempt { limit: keyed, worker, began: now, ended: None });
    InFlight { context: context.clone(), index: record.limited.len() - 1 }
}

pub(super) fn check_delay(context: &Context, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let (call, step) =
        commit.sends(run).find(|(call, step)| step.forward.started == 1 && commit.was_ready_to_send(*call))?;
    let (keyed, record, now) = (context.keyed_limit_of(run, call)?, context.record(), context.now());
    let limit = keyed.0;
    // Skip the check in a deploy, because attempts of old workers use capacity too, but are not recorded.
    if record.rollout != Rollout::None {
        return None;
    }
    if record.may_delay_runs() || context.declarations(run)?.exclusive.is_some() && !record.active.contains_key(&run.id)
    {
        return None;
    }
    // The last time at which an earlier attempt may have used the capacity.
    let released_at = |other: &LimitedAttempt| -> Timestamp {
        let by_rate = limit.rate.map(|(_, period)| other.began.plus(period).min(now));
        by_rate.into_iter().chain(limit.max_concurrent.map(|_| other.ended.unwrap_or(now))).max().unwrap_or(now)
    };
    let free = record.limited.iter().filter(|other| other.limit == keyed).map(released_at).max();
    let since =
        [Some(commit.previous?), run.delayed_until, record.excused_until, free, exclusive::waits_until(context, run)];
    let since = since.into_iter().flatten().max()?;
    let waited = now.since(since);
    (waited > TOLERANCE).then(|| {
        format!("`{}` ({call}) has waited {waited:?} at the limit `{}`, which had capacity", step.step, limit.name)
    })
}
