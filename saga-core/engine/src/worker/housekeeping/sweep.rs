//! Repairs what a lost worker or a deploy has left: opens reviews for runs whose saga no worker has registered, repeats
//! lost wakeups, and removes leftover registers. It also reports the limits whose queues stand still.

use super::scheduler::{Context, Spawner, Ticker, warn_if_failed};
use crate::driver::{sweep_claims, sweep_exclusive_keys};
use crate::key_forms::RegisterKind;
use crate::runtime::shared::Shared;
use crate::worker::absences::longest_absence;
use crate::worker::limits::LimitSweep;
use crate::worker::{breakers, incidents};
use saga_model::journal::Reason;
use saga_store::registers::{Stored, families};
use saga_store::{FailureReader, StoreError, limits};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The maximum time between two sweeps, unless `Settings::missing_after` is much longer.
const MAX_INTERVAL: Duration = Duration::from_secs(30);

/// The registers at which the next sweep continues.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Cursors {
    #[serde(rename = "key")]
    exclusive_key: Option<String>,
    claim: Option<String>,
    attempts: [Option<String>; RegisterKind::ALL.len()],
    limits: LimitSweep,
}

pub(super) fn interval(shared: &Shared) -> Duration {
    let grace = shared.settings.missing_after;
    let longest = MAX_INTERVAL.max(grace / 16);
    let average = (grace / 2).min(longest);
    // Vary it by up to 25% either way.
    average.mul_f64(0.75 + 0.5 * shared.random.jitter())
}

pub(super) fn start(spawner: &mut Spawner<'_>) {
    spawner.spawn(run);
}

async fn run(Context { shared, .. }: Context, mut ticker: Ticker) {
    let mut cursors = Cursors::default();
    let failures = FailureReader::default();
    while ticker.tick().await {
        sweep_once(&shared, &mut cursors, &failures).await;
    }
}

/// Does the pass of an invocation. A register keeps the cursors, or no invocation would get past the first pages.
pub(super) async fn from_stored_cursors(cx: &Context) {
    warn_if_failed("sweep", sweep_and_store_cursors(&cx.shared).await);
}

async fn sweep_and_store_cursors(shared: &Shared) -> Result<(), StoreError> {
    let register = families::INVOCATION_SWEEP.single::<Cursors>(shared.incidents.registers());
    let Stored { text, value } = register.read().await?;
    let before = value.unwrap_or_default();
    let mut cursors = before.clone();
    sweep_once(shared, &mut cursors, &FailureReader::default()).await;
    if cursors != before {
        // If another invocation has moved them meanwhile, its positions are as good.
        register.swap(text, Some(&cursors)).await?;
    }
    Ok(())
}

/// Does the pass of a simulated worker, whose registers fit on one page.
pub(super) async fn from_first_pages(cx: &Context) {
    sweep_once(&cx.shared, &mut Cursors::default(), &FailureReader::default()).await;
}

/// Runs each sweep once. One that fails does not keep the others from running.
async fn sweep_once(shared: &Shared, cursors: &mut Cursors, failures: &FailureReader) {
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
    // A worker without exclusive keys or limits sweeps them too, because a deploy may have removed the last one.
    match sweep_exclusive_keys(shared, cursors.exclusive_key.as_deref()).await {
        Ok(next) => cursors.exclusive_key = next,
        Err(error) => warn!(%error, "could not check the queues of `exclusive` keys"),
    }
    if let Err(error) = breakers::sweep(shared).await {
        warn!(%error, "could not check the queues of circuit breakers");
    }
    match cursors.limits.run(shared).await {
        Ok(stalls) => incidents::store_stalls(shared, stalls).await,
        Err(error) => warn!(%error, "could not check the queues of limits"),
    }
    if shared.reports_failing_steps()
        && let Err(error) = incidents::forget_unreported(shared, failures).await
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
