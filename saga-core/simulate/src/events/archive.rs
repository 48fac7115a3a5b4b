//! Archiving of ended runs, which must not affect the open ones.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::runs::{RunSnapshot, Runs};
use saga_engine::ClientError;
use std::time::Duration;

fn ended<'a>(context: &'a Context, runs: &'a Runs) -> impl Iterator<Item = &'a RunSnapshot> {
    runs.iter().filter(|run| !run.is_open() && !context.is_archived(run.id))
}

pub(super) fn options(context: &Context, runs: &Runs) -> Option<Event> {
    let has_open_run = runs.iter().any(RunSnapshot::is_open);
    if has_open_run && ended(context, runs).next().is_some() { Some(Kind::Archive.event()) } else { None }
}

pub(super) async fn perform(context: &Context, runs: &Runs) -> Result<(), ClientError> {
    let client = &context.operators.client;
    let before = context.sagas.read(client).await?;
    let ids = ended(context, runs).map(|run| run.id).collect();
    let removed = context.person().remove(ids, "simulated", "simulated").await?.unwrap_or_default();
    context.record().archived.extend(runs.iter().filter(|run| removed.contains(&run.id)).cloned());
    if let Some(blobs) = context.encoding.blobs() {
        blobs.clean_unchecked(&*context.store, Duration::ZERO).await?;
    }
    // Find the latest turn of the explored run.
    let latest = std::iter::successors(runs.first(), |turn| runs.by_id(turn.next_turn?)).last();
    if latest.is_some_and(RunSnapshot::is_open) {
        let violation = match context.sagas.read(client).await {
            Ok(after) if after == before => return Ok(()),
            Ok(_) => "archiving has changed the state that an open run shows".to_owned(),
            Err(error) => format!("archiving has removed what an open run needs: {error}"),
        };
        context.chooser.report_violation(violation);
    }
    Ok(())
}
