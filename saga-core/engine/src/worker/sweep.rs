//! Opens reviews for runs whose saga no worker has registered, repeats lost wakeups, and removes leftover registers
//! and blobs.

use super::absences::longest_absence;
use super::limits::LimitSweep;
use crate::driver::{sweep_claims, sweep_keys};
use crate::key_forms::RegisterKind;
use crate::runtime::shared::Shared;
use saga_model::journal::Reason;
use saga_store::blobs::Blobs;
use saga_store::{FailureReader, StoreError, limits};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// The maximum time between two sweeps, unless `Settings::missing_after` is much longer.
const MAX_SWEEP_INTERVAL: Duration = Duration::from_secs(30);

/// The registers at which the next sweep continues.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Cursors {
    key: Option<String>,
    claim: Option<String>,
    attempts: [Option<String>; RegisterKind::ALL.len()],
    limits: LimitSweep,
}

pub(crate) async fn sweep_loop(shared: Arc<Shared>) {
    let grace = shared.settings.missing_after;
    let (mut cursors, failures) = (Cursors::default(), FailureReader::default());
    loop {
        let pause = (grace / 2).min(MAX_SWEEP_INTERVAL.max(grace / 16)).mul_f64(0.75 + 0.5 * shared.random.jitter());
        tokio::select! {
            biased;
            () = shared.paused_time.sleep(pause) => {}
            () = shared.stop_requested() => return,
        }
        sweep_once(&shared, &mut cursors, &failures).await;
    }
}

pub(super) async fn sweep_once(shared: &Shared, cursors: &mut Cursors, failures: &FailureReader) {
    if let Err(error) = quarantine_orphans(shared).await {
        warn!(%error, "could not look for runs without a worker");
    }
    for (kind, cursor) in RegisterKind::ALL.into_iter().zip(&mut cursors.attempts) {
        match shared.write_ahead.sweep(kind, cursor.as_deref()).await {
            Ok(next) => *cursor = next,
            Err(error) => warn!(%error, "could not remove the registers of lost attempts"),
        }
    }
    if shared.registry.has_once() {
        match sweep_claims(shared, cursors.claim.as_deref()).await {
            Ok(next) => cursors.claim = next,
            Err(error) => warn!(%error, "could not remove the `once` claims that have ended"),
        }
    }
    // A worker without keys or limits sweeps them too, because a deploy may have removed the last one.
    match sweep_keys(shared, cursors.key.as_deref()).await {
        Ok(next) => cursors.key = next,
        Err(error) => warn!(%error, "could not check the queues of `exclusive` keys"),
    }
    if let Err(error) = super::breakers::sweep(shared).await {
        warn!(%error, "could not check the queues of circuit breakers");
    }
    if let Err(error) = cursors.limits.run(shared).await {
        warn!(%error, "could not check the queues of limits");
    }
    if shared.reports_failing_steps()
        && let Err(error) = super::incidents::forget_unreported(shared, failures).await
    {
        warn!(%error, "could not remove the incidents that have ended");
    }
    if let Err(error) = saga_store::start_keys::sweep(&*shared.store).await {
        warn!(%error, "could not remove the expired keys of purged runs");
    }
}

/// Opens a review for each run whose saga no worker has registered. The store opens it once, whichever worker sweeps.
async fn quarantine_orphans(shared: &Shared) -> Result<(), StoreError> {
    let grace = shared.settings.missing_after + longest_absence(shared).await?;
    for run in shared.store.sweep(grace, limits::LONGEST_BATCH).await? {
        shared.report_quarantine(run, Reason::DefinitionMissing);
    }
    Ok(())
}

/// The time between two cleanups of the blob store. Chunks younger than this stay: their runs may be uncommitted.
pub(super) const CLEAN_INTERVAL: Duration = Duration::from_secs(3_600);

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
