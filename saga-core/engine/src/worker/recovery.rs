//! Regularly looks for lost commits, for another server, and for a recovery that another process has started or finished.
//! Wakes the runs that a recovery has to check at once.

use super::with_lease_timeout;
use crate::client::Client;
use crate::runtime::shared::Shared;
use saga_model::recovery::PROPAGATION;
use saga_model::run::Timestamp;
use saga_store::GaugeShare;
use saga_store::known_server::{self, KnownServer};
use std::sync::Arc;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(PROPAGATION.as_secs() / 2);

pub(super) async fn recovery_loop(shared: Arc<Shared>, client: Client) {
    tokio::select! {
        biased;
        () = shared.stop_requested() => {}
        _ = async { tokio::join!(watch_commits(&shared), watch_server(&shared), wake_changed_runs(&shared, &client)) } => {}
    }
}

async fn pause(shared: &Shared) {
    shared.paused_time.sleep(shared.paused_time.adjust(INTERVAL, shared.clock.now())).await;
}

async fn watch_commits(shared: &Shared) {
    let mut gauge = GaugeShare::of(metrics::gauge!("saga_recovery_open"));
    loop {
        gauge.set(shared.losses.recovery().is_some_and(|recovery| recovery.finished.is_none()));
        pause(shared).await;
        if let Err(error) = with_lease_timeout(shared, shared.losses.verify()).await {
            debug!(%error, "could not look for lost commits; the worker tries again");
        }
    }
}

async fn wake_changed_runs(shared: &Shared, client: &Client) {
    let mut woken = None;
    loop {
        // A worker that does not know of the recovery yet would consume the directive without checking the run.
        let is_known_to_all = |until: Timestamp| shared.clock.now() >= until.plus(PROPAGATION);
        let lost = shared.losses.recovery().filter(|recovery| recovery.finished.is_none()).map(|open| open.lost);
        if let Some(lost) = lost.filter(|lost| woken != Some(*lost) && is_known_to_all(lost.until)) {
            match client.wake_changed_runs(lost).await {
                Ok(()) => woken = Some(lost),
                Err(error) => warn!(%error, "could not wake the runs of a lost period; the worker tries again"),
            }
        }
        pause(shared).await;
    }
}

async fn watch_server(shared: &Shared) {
    let (mut gauge, mut last) = (GaugeShare::of(metrics::gauge!("saga_server_changed")), None);
    loop {
        pause(shared).await;
        match with_lease_timeout(shared, known_server::record(&*shared.store)).await {
            // Each further query would add an error to the log of a server that rejects it.
            Ok(None) if last.is_none() => return,
            Ok(Some(server)) if last.as_ref() != Some(&server) => {
                gauge.set(server.change.is_some());
                if let KnownServer { identity, change: Some(change) } = last.insert(server) {
                    let (from, to) = (change.from.as_str(), identity.as_str());
                    warn!(from, to, "the store's server has changed, so commits may be lost: see `saga recovery show`");
                }
            }
            Ok(_) => {}
            Err(error) => debug!(%error, "could not identify the store's server; the worker tries again"),
        }
    }
}
