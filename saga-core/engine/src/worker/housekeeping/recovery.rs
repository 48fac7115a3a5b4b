//! Regularly looks for lost commits, for another server, and for a recovery that another process has started or finished.
//! Wakes the runs that a recovery has to check at once.

use super::scheduler::{Context, Spawner, Ticker, warn_if_failed};
use crate::client::Client;
use crate::client::error::ClientError;
use crate::runtime::leases::with_lease_timeout;
use crate::runtime::shared::Shared;
use saga_model::recovery::{LostPeriod, PROPAGATION};
use saga_store::GaugeShare;
use saga_store::known_server::{self, KnownServer};
use saga_store::metrics;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(PROPAGATION.as_secs() / 2);

pub(super) fn interval(shared: &Shared) -> Duration {
    shared.paused_time.adjust(INTERVAL, shared.clock.now())
}

pub(super) fn start(spawner: &mut Spawner<'_>) {
    spawner.spawn(run);
}

/// Runs three loops side by side, so that waking many runs does not delay the search for lost commits.
async fn run(Context { shared, client }: Context, ticker: Ticker) {
    tokio::join!(
        watch_commits(&shared, ticker.clone()),
        watch_server(&shared, ticker.clone()),
        wake_changed_runs(&shared, &client, ticker),
    );
}

/// Does the first pass of an invocation: wakes the runs of an open recovery, and records the store's server.
pub(super) async fn check_once(Context { shared, client }: &Context) {
    warn_if_failed("look for a recovery", wake_runs_and_record_server(shared, client).await);
}

/// Does the last pass of an invocation: checks that the store still has the worker's latest commit.
pub(super) async fn verify_once(cx: &Context) {
    warn_if_failed("look for lost commits", cx.shared.losses.verify().await);
}

async fn wake_runs_and_record_server(shared: &Shared, client: &Client) -> Result<(), ClientError> {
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
        let from = change.from.as_str();
        let to = server.identity.as_str();
        warn!(from, to, "the store's server has changed, so commits may be lost: see `saga recovery show`");
    }
}

async fn watch_commits(shared: &Shared, mut ticker: Ticker) {
    let mut gauge = GaugeShare::of(metrics::gauge!("saga_recovery_open"));
    gauge.set(shared.losses.open_recovery().is_some());
    while ticker.tick().await {
        if let Err(error) = shared.losses.verify().await {
            debug!(%error, "could not look for lost commits; the worker tries again");
        }
        gauge.set(shared.losses.open_recovery().is_some());
    }
}

/// Returns the lost period of the open recovery, once its runs may be woken.
fn period_to_check(shared: &Shared) -> Option<LostPeriod> {
    let lost = shared.losses.open_recovery()?.lost;
    // A woken run may go to a worker that has not read the recovery yet. It would consume the directive without checking
    // the run, so wait until every worker knows.
    let is_known_to_all = shared.clock.now() >= lost.until.plus(PROPAGATION);
    if is_known_to_all { Some(lost) } else { None }
}

async fn wake_changed_runs(shared: &Shared, client: &Client, mut ticker: Ticker) {
    let mut woken = None;
    // Unlike the other two loops, this one starts with a pass: the worker has read the recovery when it started.
    loop {
        if let Some(lost) = period_to_check(shared)
            && woken != Some(lost)
        {
            match client.wake_changed_runs(lost).await {
                Ok(()) => woken = Some(lost),
                Err(error) => warn!(%error, "could not wake the runs of a lost period; the worker tries again"),
            }
        }
        if !ticker.tick().await {
            return;
        }
    }
}

async fn watch_server(shared: &Shared, mut ticker: Ticker) {
    let mut gauge = GaugeShare::of(metrics::gauge!("saga_server_changed"));
    let mut last = None;
    while ticker.tick().await {
        match with_lease_timeout(shared.settings.lease, known_server::record(&*shared.store)).await {
            // The store cannot identify its server. If the server rejects the query, each further one would add an error
            // to its log.
            Ok(None) if last.is_none() => return,
            Ok(Some(server)) if last.as_ref() != Some(&server) => {
                gauge.set(server.change.is_some());
                shared.losses.note_server(Some(&server));
                warn_if_changed(last.insert(server));
            }
            Ok(_) => {}
            Err(error) => debug!(%error, "could not identify the store's server; the worker tries again"),
        }
    }
}
