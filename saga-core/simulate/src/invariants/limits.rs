//! Rate and concurrency limits are never exceeded, and no step waits while its limit has capacity.

use super::commit::{AfterCommit, TOLERANCE, latest};
use super::exclusive;
use crate::context::Context;
use crate::record::{KeyedLimit, LimitedAttempt, Record, Rollout};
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
    let now = context.now();
    let mut record = context.record();
    if let Some(excess) = check_concurrency(context, &record, &keyed).or_else(|| check_rate(&record, &keyed, now)) {
        context.chooser.report_violation(format!("the limit `{}` is exceeded: {excess}", limit.name));
    }
    if let Some((_, period)) = limit.rate {
        context.pace().add_rate_expiry(now.plus(period));
    }
    record.limited.push(LimitedAttempt { limit: keyed, worker, began: now, ended: None });
    InFlight { context: context.clone(), index: record.limited.len() - 1 }
}

/// An attempt starts only while fewer than `max_concurrent` others are in flight.
fn check_concurrency(context: &Context, record: &Record, keyed: &KeyedLimit) -> Option<String> {
    let max = keyed.0.max_concurrent?;
    // The attempt of a dead or frozen worker does not end, but other workers take over its permit.
    let is_in_flight = |other: &&LimitedAttempt| other.ended.is_none() && context.chooser.is_healthy(other.worker);
    if attempts_under(record, keyed).filter(is_in_flight).count() >= max as usize {
        return Some(format!("more than {max} attempts at once"));
    }
    None
}

/// An attempt starts only if fewer others than the rate allows have started within the last period.
fn check_rate(record: &Record, keyed: &KeyedLimit, now: Timestamp) -> Option<String> {
    let (max, period) = keyed.0.rate?;
    if attempts_under(record, keyed).filter(|other| now.since(other.began) < period).count() >= max as usize {
        return Some(format!("more than {max} attempts in {period:?}"));
    }
    None
}

/// The first attempt of a step starts as soon as its limit has capacity.
pub(super) fn check_delay(&AfterCommit { context, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let (call, step) =
        commit.sends(run).find(|(call, step)| step.forward.started == 1 && commit.was_ready_to_send(*call))?;
    let keyed = context.keyed_limit_of(run, call)?;
    let record = context.record();
    // In a deploy, the attempts of old workers use capacity too, but are not recorded.
    if record.rollout != Rollout::None || record.may_delay_runs() {
        return None;
    }
    // The first call of an exclusive saga may have waited for its exclusive key instead.
    if context.declarations(run)?.exclusive.is_some() && !record.active.contains_key(&run.id) {
        return None;
    }
    let now = context.now();
    let free_since = attempts_under(&record, &keyed).map(|other| used_capacity_until(other, now)).max();
    let other_waits =
        [run.delayed_until, record.delays_allowed_until, free_since, exclusive::waits_until(context, run)];
    let waited = now.since(latest(commit.previous?, other_waits));
    if waited <= TOLERANCE {
        return None;
    }
    Some(format!("`{}` ({call}) has waited {waited:?} at the limit `{}`, which had capacity", step.step, keyed.0.name))
}

/// Returns the last time, up to `now`, at which the attempt may have counted against its limit.
fn used_capacity_until(attempt: &LimitedAttempt, now: Timestamp) -> Timestamp {
    let limit = attempt.limit.0;
    let by_rate = limit.rate.map(|(_, period)| attempt.began.plus(period).min(now));
    let by_concurrency = limit.max_concurrent.map(|_| attempt.ended.unwrap_or(now));
    by_rate.max(by_concurrency).unwrap_or(now)
}

fn attempts_under<'a>(record: &'a Record, keyed: &'a KeyedLimit) -> impl Iterator<Item = &'a LimitedAttempt> {
    record.limited.iter().filter(move |attempt| attempt.limit == *keyed)
}
