//! Renews this worker's leases, and releases those that it no longer uses.
//!
//! A lease is *unheld* if the store lists it for this worker, but no driver has it. *Paused time* is tokio's test clock
//! (see `runtime/paused_time.rs`), and is unrelated to paused sagas.

use crate::runtime::concurrent::try_join_all;
use crate::runtime::leases::with_lease_timeout;
use crate::runtime::shared::Shared;
use crate::runtime::vitals::Request;
use crate::storage::codec::{self, LoadError};
use saga_model::decide::RunSummary;
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::{Append, ClaimFigures, Due, Lease, LeaseAction, MemoryStore, StoreError, Write};
use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// The name of the task in health reports.
pub(super) const TASK: &str = "renew";

/// The maximum delay after a failed renewal. Meanwhile the leases are running out, and the worker takes no runs.
const RETRY: Duration = Duration::from_millis(500);

/// The interval at which the gauges are updated. A worker stays awake for two of them before it becomes idle.
const MIN_QUIET: Duration = Duration::from_secs(30);

/// The most unheld leases that are released at once. Each needs a read of its journal.
const RELEASED_AT_ONCE: usize = 8;

/// Work that has its own task, so that it never delays a renewal.
///
/// The store is slow, and the task is still waiting at the next renewal. A second one would only make the store slower.
#[derive(Default)]
struct Chore(Option<JoinHandle<()>>);

impl Chore {
    fn is_running(&self) -> bool {
        self.0.as_ref().is_some_and(|task| !task.is_finished())
    }

    fn start(&mut self, work: impl Future<Output = ()> + Send + 'static) {
        self.0 = Some(tokio::spawn(work));
    }
}

/// Renews the leases. If that takes more than half a lease, the worker stops taking runs.
async fn renew(shared: &Shared) -> Result<Vec<Lease>, StoreError> {
    let lease = shared.settings.lease;
    let mut request = std::pin::pin!(with_lease_timeout(lease, shared.store.renew(&shared.worker, lease)));
    match tokio::time::timeout(lease / 2, &mut request).await {
        Ok(result) => result,
        Err(_) => {
            shared.renews.store(false, Ordering::Release);
            request.await
        }
    }
}

/// Renews all leases periodically, until a stop is requested and no lease is left.
pub(crate) async fn renew_loop(shared: Arc<Shared>) {
    let mut unheld_before = BTreeSet::new();
    let mut release = Chore::default();
    let mut report = Chore::default();
    loop {
        let requested_at = Instant::now();
        shared.vitals.beat(TASK);
        let renewed = shared.vitals.timed(renew(&shared)).await;
        shared.vitals.observe(Request::Renew, &renewed);
        match renewed {
            Ok(leases) => {
                let was_renewing = shared.renews.swap(true, Ordering::AcqRel);
                if !was_renewing {
                    // Wake the claim loop, which makes no claims while renewals fail.
                    shared.slots.freed.notify_one();
                }
                shared.leases.renewed(&leases, requested_at, shared.settings.lease);
                // A run that was just taken has no driver yet, so release only leases that two renewals find unheld.
                let unheld = shared.leases.unheld(&leases);
                let abandoned = Vec::from_iter(unheld.intersection(&unheld_before).copied());
                if !abandoned.is_empty() && !release.is_running() {
                    release.start(release_all(shared.clone(), abandoned));
                }
                unheld_before = unheld;
            }
            // The leases expire by themselves, which stops their drivers.
            Err(error) => {
                shared.renews.store(false, Ordering::Release);
                warn_of_outage!(shared.warnings, %error, "could not renew the leases; the worker claims no more runs until it can");
            }
        }
        if shared.is_stopping() && shared.leases.count() == 0 {
            return;
        }
        if !shared.profile.polls_store {
            wait_in_simulation(&shared, &unheld_before).await;
        } else if shared.can_renew() {
            if !report.is_running()
                && let Some(claims) = shared.claims.changed_figures()
            {
                report.start(report_claims(shared.clone(), claims));
            }
            shared.vitals.timed(read_paused(&shared)).await;
            wait_for_next_renewal(&shared).await;
        } else {
            tokio::time::sleep(shared.settings.renew.min(RETRY)).await;
        }
    }
}

/// Waits for the next renewal of a simulated worker, which sleeps while it has no lease to renew or release.
///
/// It has nothing else to do: the simulator tells its workers when a saga is paused, and does not use claim statistics.
async fn wait_in_simulation(shared: &Shared, unheld: &BTreeSet<(RunId, u64)>) {
    let has_unheld = shared.can_renew() && !unheld.is_empty();
    if shared.leases.count() == 0 && !has_unheld {
        shared.leases.taken.notified().await;
        // A worker that has reconnected takes no run until it has renewed.
        if !shared.can_renew() {
            return;
        }
    }
    tokio::time::sleep(shared.settings.renew).await;
}

/// Waits for one renewal interval. In paused time, a worker without leases may wait longer.
async fn wait_for_next_renewal(shared: &Shared) {
    if shared.leases.count() == 0 && idle_in_paused_time(shared).await {
        return;
    }
    let interval = shared.settings.renew;
    if shared.leases.count() == 0 && shared.paused_time.is_paused() {
        // The longer wait could outlast a lease that the worker takes meanwhile, so a new lease ends it.
        let longer_wait = shared.paused_time.adjust(interval, shared.clock.now());
        let has_taken_lease = tokio::time::timeout(longer_wait, shared.leases.taken.notified()).await.is_ok();
        if !has_taken_lease {
            return;
        }
    }
    tokio::time::sleep(interval).await;
}

/// If time is paused and the store is a quiet memory store, suspends all polling until the store has work. Returns
/// whether it did.
async fn idle_in_paused_time(shared: &Shared) -> bool {
    if !shared.paused_time.is_paused() {
        return false;
    }
    let store: &dyn Any = &*shared.store;
    let Some(store) = store.downcast_ref::<MemoryStore>() else { return false };
    // Within this time after a change, every task has polled, and a sweep has found the runs that have no worker.
    let settings = &shared.settings;
    let quiet = settings.lease + settings.missing_after.max(MIN_QUIET) * 2 + settings.poll * 2;
    let Some(work) = store.idle(&shared.worker, settings.lease, quiet) else { return false };
    let work = async {
        work.await;
        shared.vitals.reset_heartbeats();
    };
    shared.paused_time.idle_until(work).await;
    true
}

pub(crate) async fn read_paused(shared: &Shared) {
    // The timeout keeps a slow response from delaying the next renewal too long.
    match tokio::time::timeout(shared.settings.lease / 2, shared.store.paused()).await {
        Ok(Ok(paused)) => {
            if shared.paused.replace(paused) {
                shared.due.notify_one();
            }
        }
        Ok(Err(error)) => warn_of_outage!(shared.warnings, %error, "could not read which sagas are paused"),
        Err(_) => warn_of_outage!(shared.warnings, "could not read which sagas are paused: the store does not answer"),
    }
}

async fn report_claims(shared: Arc<Shared>, claims: ClaimFigures) {
    if let Err(error) = shared.store.report(&shared.worker, claims).await {
        debug!(%error, "could not store the worker's statistics; the worker tries again");
        shared.claims.report_failed();
    }
}

/// Releases the leases whose drivers gave up while the store was unavailable. They would otherwise be renewed forever
/// along with the others.
async fn release_all(shared: Arc<Shared>, leases: Vec<(RunId, u64)>) {
    for batch in leases.chunks(RELEASED_AT_ONCE) {
        let mut releases = Vec::new();
        for (run, fence) in batch {
            // Without the timeout, one request that is never answered would prevent all later releases.
            releases.push(with_lease_timeout(shared.settings.lease, release_unheld(&shared, *run, *fence)));
        }
        if let Err(error) = try_join_all(releases).await {
            warn_of_outage!(shared.warnings, %error, "could not release a lease; the worker tries again");
        }
    }
}

async fn release_unheld(shared: &Shared, id: RunId, fence: u64) -> Result<(), StoreError> {
    let run = match codec::load(&*shared.store, &shared.encoding, id).await {
        Ok(run) => run,
        Err(LoadError::Store(error)) => return Err(error),
        Err(broken) => {
            shared.quarantine(id, Some(fence), Reason::JournalBroken, broken.to_string()).await;
            return Ok(());
        }
    };
    // The answer to a claim was very late, so the run has got its driver after all.
    if shared.leases.has(id) {
        return Ok(());
    }
    let append = Append {
        run: id,
        fence,
        length: run.length,
        entries: Vec::new(),
        head: RunSummary::of(&run),
        inbox_seen: None,
        inbox_taken: Vec::new(),
        reviews: Vec::new(),
        relatives: Vec::new(),
        then: LeaseAction::Release(Due::Now),
    };
    match shared.writer.write(Write::Append(append)).await? {
        Ok(_) => shared.due.notify_one(),
        Err(refused) => debug!(run = %id, %refused, "did not release a lease: another worker has the run"),
    }
    Ok(())
}
