//! Extra runs with the same saga and input that compete for its limits, and its `exclusive` and `once` keys.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::record::{Generation, Rollout};
use crate::sagas::SagaSet;
use saga_engine::ClientError;
use saga_model::contract::Limit;

/// Kept low, because each competitor multiplies the number of schedules. Limits above this number are never saturated.
const MAX_COMPETITORS: u32 = 2;

pub(super) fn options(context: &Context) -> Option<Event> {
    let record = context.record();
    let is_new = record.rollout.generations() == [Generation::New] || record.rollout == Rollout::Overlap;
    if context.sagas.is_contested() && is_new && record.competitors.is_empty() {
        Some(Kind::Compete.event())
    } else {
        None
    }
}

/// Returns how many attempts a limit admits before one has to wait.
fn width(limit: Limit) -> Option<u32> {
    limit.max_concurrent.into_iter().chain(limit.rate.map(|(attempts, _)| attempts)).min()
}

/// Returns how many competitors saturate the lowest limit, or 1 if there is no limit.
fn count(sagas: &SagaSet) -> u32 {
    sagas.limits().filter_map(width).min().unwrap_or(1).min(MAX_COMPETITORS)
}

pub(crate) fn has_spare_capacity(sagas: &SagaSet) -> bool {
    sagas.limits().any(|limit| width(limit) > Some(count(sagas)))
}

pub(super) async fn start(context: &Context) -> Result<(), ClientError> {
    for number in 0..count(&context.sagas) {
        let run = context.sagas.start(&context.operators.client, &format!("competitor {number}"), None).await?;
        context.record().competitors.insert(run);
    }
    Ok(())
}
