//! Renews the leases of this worker, and gives back those that it cannot use.

use super::with_lease_timeout;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use saga_model::decide::RunSummary;
use saga_model::journal::Reason;
use saga_model::run::RunId;
use saga_store::{Append, ClaimFigures, Due, Lease, LeaseAction, StoreError, Write};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// The longest time between a renewal that failed and the next one: the leases run out meanwhile, and the worker takes no runs.
const RETRY: Duration = Duration::from_millis(500);

/// Renews the leases. Half a lease without an answer is a bad sign already.
async fn renewed(shared: &Shared) -> Result<Vec<Lease>, StoreError> {
    let mut asked =
        std::pin::pin!(with_lease_timeout(shared, shared.store.renew(&shared.worker, shared.settings.lease)));
    match tokio::time::timeout(shared.settings.lease / 2, &mut asked).await {
        Ok(answer) => answer,
        Err(_) => {
            shared.renews.store(false, Ordering::Release);
            asked.await
        }
    }
}

/// Renews all leases, one renewal at a time, until nothing is held and a stop was asked for.
pub(crate) async fn renew_loop(shared: Arc<Shared>) {
    let (mut unheld_before, mut warned) = (BTreeSet::new(), None::<Instant>);
    loop {
        let asked = Instant::now();
        match renewed(&shared).await {
            Ok(leases) => {
                if !shared.renews.swap(true, Ordering::AcqRel) {
                    shared.leases.freed.notify_one();
                }
                shared.leases.renewed(&leases, asked, shared.settings.lease);
                // What is unheld once may have been claimed a moment ago; twice, nobody will ever take it up here.
                let unheld = shared.leases.unheld(&leases);
                for (run, fence) in unheld.intersection(&unheld_before) {
                    tokio::spawn(give_back(shared.clone(), *run, *fence));
                }
                unheld_before = unheld;
            }
            // The leases run out by themselves, and with them the right to act.
            Err(error) => {
                shared.renews.store(false, Ordering::Release);
                if warned.is_none_or(|warned| warned.elapsed() >= shared.settings.renew) {
                    warned = Some(Instant::now());
                    tracing::warn!(%error, "could not renew the leases; the worker takes no more runs until it can");
                }
            }
        }
        if shared.is_stopping() && shared.leases.count() == 0 {
            return;
        }
        if shared.random.is_simulated() {
            // The simulator tells its workers when a saga is paused, and nobody looks at figures.
            let has_one_to_give_back = shared.can_renew() && !unheld_before.is_empty();
            if shared.leases.count() == 0 && !has_one_to_give_back {
                shared.leases.taken.notified().await;
            }
            tokio::time::sleep(shared.settings.renew).await;
            continue;
        }
        if !shared.can_renew() {
            tokio::time::sleep(shared.settings.renew.min(RETRY)).await;
            continue;
        }
        if let Some(claims) = shared.claims.changed_figures() {
            // Not here: a renewal must not wait for what is only told to people.
            tokio::spawn(tell(shared.clone(), claims));
        }
        read_paused(&shared).await;
        let pause = shared.settings.renew;
        let idle = shared.leases.count() == 0;
        let pause = if idle { shared.paused_time.adjust(pause, shared.clock.now()) } else { pause };
        tokio::time::sleep(pause).await;
    }
}

/// Reads which sagas are paused.
pub(crate) async fn read_paused(shared: &Shared) {
    // The next renewal must not wait for it for too long.
    match tokio::time::timeout(shared.settings.lease / 2, shared.store.paused()).await {
        Ok(Ok(paused)) => {
            if shared.paused.replace(paused) {
                shared.due.notify_one();
            }
        }
        Ok(Err(error)) => tracing::warn!(%error, "could not read which sagas are paused"),
        Err(_) => tracing::warn!("could not read which sagas are paused: the store does not answer"),
    }
}

async fn tell(shared: Arc<Shared>, claims: ClaimFigures) {
    if let Err(error) = shared.store.report(&shared.worker, claims).await {
        tracing::debug!(%error, "could not store the worker's figures; the worker tries again");
        shared.claims.report_failed();
    }
}

/// Gives up a lease of a run on which this worker no longer works: it lost it here while the store did not answer. Renewed
/// with all the others, that lease would never end.
async fn give_back(shared: Arc<Shared>, id: RunId, fence: u64) {
    let run = match codec::load(&*shared.store, &shared.encoding, id).await {
        Ok(run) => run,
        Err(LoadError::Store(error)) => {
            return tracing::warn!(run = %id, %error, "could not give a lease back; the worker tries again");
        }
        Err(broken) => return shared.quarantine(id, Some(fence), Reason::JournalBroken, broken.to_string()).await,
    };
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
    match shared.writer.write(Write::Append(append)).await {
        Ok(Ok(_)) => shared.due.notify_one(),
        // Somebody has it already.
        Ok(Err(refused)) => {
            tracing::debug!(run = %id, %refused, "did not give a lease back: another worker has the run")
        }
        Err(error) => tracing::warn!(run = %id, %error, "could not give a lease back; the worker tries again"),
    }
}
