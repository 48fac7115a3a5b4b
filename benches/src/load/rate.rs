//! Many runs wait at a rate limit. The limit should be used fully, at a cost that does not depend on their number.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::{RATE, rate_limited};
use super::trial::Trial;
use crate::Result;
use std::time::{Duration, Instant};

const PERIOD: Duration = Duration::from_secs(35);

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let (remote, server) = (&trial.remote, trial.site.postgres().ok());
    trial.multiply(trial.client.start(rate_limited(BULK.to_owned())).await?.id(), trial.size).await?;
    let worker = trial.worker().await?.saga::<rate_limited>().start().await?;
    // Each run's first claim is not a cost of waiting.
    let before = trial.settle(|census| census.unseen == 0).await?;
    if let Some(server) = server {
        server.reset_work().await?;
    }

    let (started, sent) = (Instant::now(), remote.bulk());
    tokio::time::sleep(trial.period(PERIOD)).await;
    let (seconds, requests) = (started.elapsed().as_secs_f64(), remote.bulk() - sent);
    let work = match server {
        Some(server) => Some(server.work().await?),
        None => None,
    };
    let after = trial.census().await?;
    worker.stop(Duration::ZERO).await;

    let allowed = (seconds * f64::from(RATE)).floor().min(f64::from(trial.size.saturating_sub(sent)));
    let mut counts = vec![
        Count::new("share of the rate reached", f64::from(requests) / allowed.max(1.0)).at_least(0.95),
        Count::new("leases held", after.leased),
        Count::new("claims per request", per(after.claims - before.claims, requests)),
    ];
    counts.extend(
        work.map(|work| Count::new("WAL bytes per request", per(work.wal_bytes, requests)).independent_of_size()),
    );
    Ok(counts)
}
