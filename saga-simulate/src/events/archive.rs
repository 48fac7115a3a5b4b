//! Archiving of ended runs, which must not affect the open ones.

use crate::choice::event::{Event, Kind};
use crate::runs::{RunSnapshot, Runs};
use crate::stage::Stage;
use saga_engine::ClientError;
use std::time::Duration;

fn ended<'a>(stage: &'a Stage, runs: &'a Runs) -> impl Iterator<Item = &'a RunSnapshot> {
    runs.iter().filter(|run| !run.is_open() && !stage.is_archived(run.id))
}

pub(super) fn options(stage: &Stage, runs: &Runs) -> Option<Event> {
    (runs.iter().any(RunSnapshot::is_open) && ended(stage, runs).next().is_some()).then(|| Kind::Archive.event())
}

pub(super) async fn perform(stage: &Stage, runs: &Runs) -> Result<(), ClientError> {
    let client = &stage.operators.client;
    let before = stage.sagas.read(client).await?;
    let ids = ended(stage, runs).map(|run| run.id).collect();
    let removed = stage.person().remove(ids, "simulated", "simulated").await?.unwrap_or_default();
    stage.record().archived.extend(runs.iter().filter(|run| removed.contains(&run.id)).cloned());
    if let Some(blobs) = stage.encoding.blobs() {
        blobs.clean_unchecked(&*stage.store, Duration::ZERO).await?;
    }
    // The explored run, in its latest turn.
    let latest = std::iter::successors(runs.first(), |turn| runs.by_id(turn.next_turn?)).last();
    if latest.is_some_and(RunSnapshot::is_open) {
        match stage.sagas.read(client).await {
            Ok(after) if after == before => {}
            Ok(_) => stage.director.fault("archiving has changed the state that an open run shows".to_owned()),
            Err(error) => stage.director.fault(format!("archiving has removed what an open run needs: {error}")),
        }
    }
    Ok(())
}
