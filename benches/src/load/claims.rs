//! The buffers that claims read, in a store with many tenants or with many dead row versions.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::newsletter;
use super::trial::{Trial, wait_until};
use crate::Result;
use crate::harness::copies::{self, Template};
use saga_core::Settings;
use saga_core::store::{Due, NewRun};
use std::time::Duration;

/// The measured work: this many slots drain this many runs.
const SLOTS: usize = 16;
const RUNS: u32 = 400;

/// The slots of the worker that ends runs under the snapshot. Large claims keep that setup short.
const SETUP_SLOTS: usize = 1_000;

const NEXT_MONTH: Duration = Duration::from_secs(30 * 86_400);

/// Each of many tenants has one timer, in the saga whose runs are drained.
pub(super) async fn with_tenants(trial: &Trial) -> Result<Vec<Count>> {
    let sleeper = trial.client.start(newsletter("timer".to_owned(), false)).after(NEXT_MONTH).await?;
    let template = Template::record(&*trial.store, sleeper.id()).await?;
    let copy = |number| NewRun { tenant: format!("tenant-{number}"), ..template.new_run(Due::After(NEXT_MONTH)) };
    copies::create(&*trial.store, trial.size - 1, copy).await?;
    Ok(vec![claim_buffers(trial).await?])
}

/// Many runs have ended under an open snapshot, so vacuum cannot remove their old row versions.
pub(super) async fn under_snapshot(trial: &Trial) -> Result<Vec<Count>> {
    let _snapshot = trial.site.postgres()?.open_snapshot().await?;
    add_due_runs(trial, trial.size).await?;
    let ended = drain(trial, trial.size, SETUP_SLOTS).await?;
    Ok(vec![
        claim_buffers(trial).await?,
        Count::new("runs ended under the snapshot", ended).timed_out_if(ended < trial.size),
    ])
}

async fn claim_buffers(trial: &Trial) -> Result<Count> {
    let server = trial.site.postgres()?;
    add_due_runs(trial, RUNS).await?;
    server.reset_work().await?;
    let served = drain(trial, RUNS, SLOTS).await?;
    let (_, buffers) = server.work().await?.claims()?;
    Ok(Count::new("claim buffers per run", per(buffers, served)).at_most(90).timed_out_if(served < RUNS))
}

async fn add_due_runs(trial: &Trial, runs: u32) -> Result<()> {
    trial.multiply(trial.client.start(newsletter(BULK.to_owned(), false)).tenant("active").await?.id(), runs).await
}

/// Lets a new worker serve `runs` due runs, and returns how many it served before the timeout.
async fn drain(trial: &Trial, runs: u32, slots: usize) -> Result<u32> {
    let (mut settings, before) = (Settings::default(), trial.remote.bulk());
    settings.concurrency = slots;
    let worker = trial.worker().await?.saga::<newsletter>().settings(settings).start().await?;
    wait_until(trial.timeout, || trial.remote.bulk() - before >= runs).await;
    worker.stop(trial.timeout).await;
    Ok(trial.remote.bulk() - before)
}
