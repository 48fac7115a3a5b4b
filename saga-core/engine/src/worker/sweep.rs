//! Opens reviews for runs whose saga no worker has registered, repeats lost wakeups, and removes leftover registers
//! and blobs.

use super::limits::LimitSweep;
use crate::driver::{sweep_claims, sweep_keys};
use crate::runtime::shared::Shared;
use saga_model::journal::Reason;
use saga_store::blobs::Blobs;
use saga_store::{FailureReader, limits};
use std::sync::Arc;
use std::time::Duration;

/// The maximum time between two sweeps, unless `Settings::missing_after` is much longer.
const MAX_SWEEP_INTERVAL: Duration = Duration::from_secs(30);

/// Opens a review for each run whose saga no worker has registered. The store opens it once, whichever worker sweeps.
pub(crate) async fn sweep_loop(shared: Arc<Shared>) {
    let grace = shared.settings.missing_after;
    let (mut next_key, mut next_claim, mut next_attempt) = (None, None, None);
    let (mut limit_sweep, failures) = (LimitSweep::default(), FailureReader::default());
    loop {
        let pause = (grace / 2).min(MAX_SWEEP_INTERVAL.max(grace / 16)).mul_f64(0.75 + 0.5 * shared.random.jitter());
        tokio::select! {
            biased;
            () = shared.paused_time.sleep(pause) => {}
            () = shared.stop_requested() => return,
        }
        match shared.store.sweep(grace, limits::LONGEST_BATCH).await {
            Ok(missing) => missing.into_iter().for_each(|run| shared.report_quarantine(run, Reason::DefinitionMissing)),
            Err(error) => warn!(%error, "could not look for runs without a worker"),
        }
        match shared.write_ahead.sweep(next_attempt.as_deref()).await {
            Ok(next) => next_attempt = next,
            Err(error) => warn!(%error, "could not remove the registers of lost attempts"),
        }
        if shared.registry.has_once() {
            match sweep_claims(&shared, next_claim.as_deref()).await {
                Ok(next) => next_claim = next,
                Err(error) => warn!(%error, "could not remove the `once` claims that have ended"),
            }
        }
        // A worker without keys or limits sweeps them too, because a deploy may have removed the last one.
        match sweep_keys(&shared, next_key.as_deref()).await {
            Ok(next) => next_key = next,
            Err(error) => warn!(%error, "could not check the queues of `exclusive` keys"),
        }
        if let Err(error) = super::breakers::sweep(&shared).await {
            warn!(%error, "could not check the queues of circuit breakers");
        }
        if let Err(error) = limit_sweep.run(&shared).await {
            warn!(%error, "could not check the queues of limits");
        }
        if shared.reports_failing_steps()
            && let Err(error) = super::incidents::forget_unreported(&shared, &failures).await
        {
            warn!(%error, "could not remove the incidents that have ended");
        }
        if let Err(error) = saga_store::start_keys::sweep(&*shared.store).await {
            warn!(%error, "could not remove the expired keys of purged runs");
        }
    }
}

/// The time between two cleanups of the blob store. Chunks younger than this stay: their runs may be uncommitted.
const CLEAN_INTERVAL: Duration = Duration::from_secs(3_600);

pub(crate) async fn clean_loop(shared: Arc<Shared>, blobs: Blobs) {
    let clean = async {
        let mut cleaner = blobs.cleaner(&*shared.store);
        loop {
            if let Err(error) = cleaner.clean(CLEAN_INTERVAL).await {
                warn!(%error, "could not remove the blobs of purged runs");
            }
            tokio::time::sleep(CLEAN_INTERVAL).await;
        }
    };
    tokio::select! {
        () = clean => {}
        () = shared.stop_requested() => {}
    }
}
