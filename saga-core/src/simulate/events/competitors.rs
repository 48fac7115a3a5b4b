//! Further runs of the explored saga, with the same input, compete for its limits and its `alone` keys.

use crate::engine::ClientError;
use crate::simulate::event::{Event, Kind};
use crate::simulate::record::{Generation, Rollout};
use crate::simulate::stage::Stage;

/// Each competitor multiplies the schedules, so a wider limit is not filled.
const MOST: u32 = 2;

pub(super) fn options(stage: &Stage) -> Option<Event> {
    let is_contested = stage.cast.declarations().iter().any(|saga| saga.alone.is_some() || !saga.limits.is_empty());
    let record = stage.record();
    let is_new = record.rollout.generations() == [Generation::New] || record.rollout == Rollout::Overlap;
    (is_contested && is_new && record.competitors.is_empty()).then(|| Kind::Compete.event())
}

/// Starts as many as it takes to fill the narrowest limit; one where there is only a key.
pub(super) async fn start(stage: &Stage) -> Result<(), ClientError> {
    let widths = stage.limits().flat_map(|limit| [limit.at_once, limit.rate.map(|(attempts, _)| attempts)]);
    for number in 0..widths.flatten().min().unwrap_or(1).min(MOST) {
        let run = stage.cast.start(&stage.operators.client, &format!("competitor {number}"), None).await?;
        stage.record().competitors.insert(run);
    }
    Ok(())
}
