//! Regularly looks for lost commits, for another server, and for a recovery that another process has started or finished.
//! Wakes the runs that a recovery has to check at once.

use super::with_lease_timeout;
use crate::client::Client;
use crate::client::error::ClientError;
use crate::runtime::shared::Shared;
use saga_model::recovery::{LostPeriod, PROPAGATION};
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

/// Records the store's server, and wakes the runs of an open recovery.
pub(super) async fn check_once(shared: &Shared, client: &Client) -> Result<(), ClientError> {
    if let Some(lost) = period_to_check(shared) {
        client.wake_changed_runs(lost).await?;
    }
    if let Some(server) = known_server::record(&*shared.store).await? {
        warn_if_changed(&server);
    }
    Ok(())
}

fn warn_if_changed(server: &KnownServer) {
    if let Some(change) = &server.change {
        let (from, to) = (change.from.as_str(), server.identity.as_str());
        warn!(from, to, "the store's server has changed, so commits may be lost: see `saga recovery show`");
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

/// Returns the lost period of the open recovery, once its runs may be woken.
fn period_to_check(shared: &Shared) -> Option<LostPeriod> {
    // A worker that does not know of the recovery yet would consume the directive without checking the run.
    let is_known_to_all = |until: Timestamp| shared.clock.now() >= until.plus(PROPAGATION);
    let lost = shared.losses.recovery().filter(|recovery| recovery.finished.is_none()).map(|open| open.lost);
    lost.filter(|lost| is_known_to_all(lost.until))
}

async fn wake_changed_runs(shared: &Shared, client: &Client) {
    let mut woken = None;
    loop {
        if let Some(lost) = period_to_check(shared).filter(|lost| woken != Some(*lost)) {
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
                warn_if_changed(last.insert(server));
            }
            Ok(_) => {}
            Err(error) => debug!(%error, "could not identify the store's server; the worker tries again"),
        }
    }
}
