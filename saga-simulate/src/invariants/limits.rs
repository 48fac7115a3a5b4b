//! A limit is never exceeded, and never leaked: a step does not wait while its limit has room.

use super::commit::{Commit, TOLERANCE};
use crate::record::{LimitedAttempt, Rollout};
use crate::runs::Stored;
use crate::stage::Stage;
use saga_model::contract::Limit;
use saga_model::run::Timestamp;
use std::sync::Arc;

/// An attempt at a limit. It counts as under way until this is dropped.
pub(crate) struct UnderWay {
    stage: Arc<Stage>,
    index: usize,
}

impl Drop for UnderWay {
    fn drop(&mut self) {
        if let Some(attempt) = self.stage.record().limited.get_mut(self.index) {
            attempt.ended = Some(self.stage.now());
        }
    }
}

/// Notes that an attempt begins, and checks that its limit has room for it.
pub(crate) fn begin(stage: &Arc<Stage>, limit: Limit, worker: u32) -> UnderWay {
    let (mut record, now) = (stage.record(), stage.now());
    let others = || record.limited.iter().filter(|attempt| attempt.limit == limit);
    let under_way = others().filter(|other| other.ended.is_none() && stage.director.is_well(other.worker)).count();
    if let Some(most) = limit.at_once.filter(|most| under_way >= *most as usize) {
        stage.director.fault(format!("the limit `{}` is exceeded: more than {most} attempts at once", limit.name));
    }
    if let Some((most, period)) = limit.rate {
        if others().filter(|other| now.since(other.began) < period).count() >= most as usize {
            stage
                .director
                .fault(format!("the limit `{}` is exceeded: more than {most} attempts in {period:?}", limit.name));
        }
        stage.pace().rate_frees(now.plus(period));
    }
    record.limited.push(LimitedAttempt { limit, worker, began: now, ended: None });
    UnderWay { stage: stage.clone(), index: record.limited.len() - 1 }
}

pub(super) fn check_delay(stage: &Stage, run: &Stored, commit: &Commit) -> Option<String> {
    let (call, step) =
        commit.sends(run).find(|(call, step)| step.forward.started == 1 && commit.was_ready_to_send(*call))?;
    let (limit, record, now) = (stage.limit_of(run, &step.step)?, stage.record(), stage.now());
    // The attempts of old workers take room too, and are not recorded.
    if record.rollout != Rollout::None {
        return None;
    }
    if record.holds_runs_up() || stage.declarations(run)?.alone.is_some() && !record.active.contains_key(&run.id) {
        return None;
    }
    // The last moment at which an attempt that began earlier may have taken the room.
    let frees = |other: &LimitedAttempt| -> Timestamp {
        let by_rate = limit.rate.map(|(_, period)| other.began.plus(period).min(now));
        by_rate.into_iter().chain(limit.at_once.map(|_| other.ended.unwrap_or(now))).max().unwrap_or(now)
    };
    let free = record.limited.iter().filter(|other| other.limit == limit).map(frees).max();
    let since = [Some(commit.previous?), run.delayed_until, record.excused_until, free].into_iter().flatten().max()?;
    let waited = now.since(since);
    (waited > TOLERANCE).then(|| {
        format!("`{}` ({call}) has waited {waited:?} at the limit `{}`, which had room", step.step, limit.name)
    })
}
