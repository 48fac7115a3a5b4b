//! The worker's round trips for runs that a client starts, each with an exclusive key that no other run wants.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::deposit;
use super::site::NETWORK_DELAY;
use super::trial::{Trial, poll};
use crate::Result;
use crate::harness::closed_loop::{self, Amount};
use crate::workload::sagas::expect_completed;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

const CONCURRENCY: usize = 200;

/// The runs that open the connections and prepare the statements.
const WARM_UP_RUNS: u32 = 32;

/// A worker counts as idle when it makes fewer round trips than this in this time.
const IDLE: (u64, Duration) = (10, Duration::from_millis(400));

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    trial.site.set_delay(NETWORK_DELAY);
    let server = trial.site.postgres()?;
    let worker = trial.counted_worker().await?.saga::<deposit>().start().await?;
    let (client, accounts) = (trial.client.clone(), AtomicU32::new(0));
    let run_one = Arc::new(move || {
        let start = client.start(deposit(accounts.fetch_add(1, Ordering::Relaxed), BULK.to_owned(), false));
        async move { expect_completed(start.await?.outcome().await?, ()) }
    });
    // Returns whether the runs ended in time.
    let run = async |runs: u32| -> Result<bool> {
        let load = closed_loop::run(CONCURRENCY, Amount::Runs(runs.into()), run_one.clone());
        let has_ended = tokio::time::timeout(trial.timeout, load).await.ok().transpose()?.is_some();
        // A key may be released after its run's outcome is visible.
        let is_idle = async || {
            let before = server.traffic().1;
            tokio::time::sleep(IDLE.1).await;
            Ok(server.traffic().1 - before < IDLE.0)
        };
        poll(trial.timeout / 4, Duration::ZERO, is_idle).await?;
        Ok(has_ended)
    };
    run(WARM_UP_RUNS).await?;
    let before = (server.traffic().1, trial.remote.bulk());
    let has_ended = run(trial.size).await?;
    let round_trips = per((server.traffic().1 - before.0) as f64, trial.remote.bulk() - before.1);
    worker.stop(Duration::ZERO).await;
    Ok(vec![Count::new("worker's round trips per run", round_trips).at_most(3).timed_out_if(!has_ended)])
}
