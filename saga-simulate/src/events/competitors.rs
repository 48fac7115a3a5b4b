//! Further runs of the explored saga, with the same input, compete for its limits and its `alone` keys.

use crate::event::{Event, Kind};
use crate::record::{Generation, Rollout};
use crate::stage::Stage;
use saga_engine::ClientError;
use saga_model::contract::Limit;

/// Each competitor multiplies the schedules, so a wider limit is not filled.
const MOST: u32 = 2;

pub(super) fn options(stage: &Stage) -> Option<Event> {
    let is_contested = stage.cast.declarations().iter().any(|saga| saga.alone.is_some() || !saga.limits.is_empty());
    let record = stage.record();
    let is_new = record.rollout.generations() == [Generation::New] || record.rollout == Rollout::Overlap;
    (is_contested && is_new && record.competitors.is_empty()).then(|| Kind::Compete.event())
}

/// How many attempts a limit lets through before one has to wait.
fn width(limit: Limit) -> Option<u32> {
    limit.at_once.into_iter().chain(limit.rate.map(|(attempts, _)| attempts)).min()
}

/// As many competitors as it takes to fill the narrowest limit; one where there is only a key.
fn count(limits: impl Iterator<Item = Limit>) -> u32 {
    limits.filter_map(width).min().unwrap_or(1).min(MOST)
}

/// Whether one of these limits still has room when all competitors use it.
pub(crate) fn leave_room(mut limits: impl Iterator<Item = Limit> + Clone) -> bool {
    let competitors = count(limits.clone());
    limits.any(|limit| width(limit) > Some(competitors))
}

pub(super) async fn start(stage: &Stage) -> Result<(), ClientError> {
    for number in 0..count(stage.limits()) {
        let run = stage.cast.start(&stage.operators.client, &format!("competitor {number}"), None).await?;
        stage.record().competitors.insert(run);
    }
    Ok(())
}
