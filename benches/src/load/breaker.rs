//! Calls that always fail, under a circuit breaker. It must hold back neither healthy calls nor a fallback.

use super::figure::{Count, per};
use super::remote::{BULK, FAILING};
use super::sagas::{payment, submission};
use super::trial::{Trial, wait_until};
use crate::Result;
use saga_core::Defaults;
use saga_core::contract::Retry;
use std::time::Duration;

const HEALTHY_CALLS: u32 = 60;

/// The time in which the healthy calls, or the orders, are started.
const PERIOD: Duration = Duration::from_secs(60);

/// The time that the failing calls get to open the breaker.
const HEAD_START: Duration = Duration::from_secs(2);

pub(super) async fn with_poison_orders(trial: &Trial) -> Result<Vec<Count>> {
    delayed_calls(trial, None, "poison orders").await
}

pub(super) async fn with_expired_key(trial: &Trial) -> Result<Vec<Count>> {
    delayed_calls(trial, Some("expired"), "one tenant's failures").await
}

async fn delayed_calls(trial: &Trial, failing_tenant: Option<&str>, cause: &str) -> Result<Vec<Count>> {
    let worker = trial.worker().await?.saga::<submission>().default_retry(Retry::PATIENT).start().await?;
    for _ in 0..trial.size {
        let start = worker.start(submission(FAILING.to_owned()));
        match failing_tenant {
            Some(tenant) => start.tenant(tenant).await?,
            None => start.await?,
        };
    }
    tokio::time::sleep(HEAD_START).await;
    let mut healthy = Vec::new();
    for _ in 0..HEALTHY_CALLS {
        healthy.push(worker.start(submission(BULK.to_owned())).await?.id());
        tokio::time::sleep(trial.period(PERIOD) / HEALTHY_CALLS).await;
    }
    let are_served = wait_until(trial.timeout, || trial.remote.bulk() >= HEALTHY_CALLS).await;
    worker.stop(Duration::ZERO).await;

    let mut delayed = 0;
    for run in healthy {
        let journal = trial.store.journal(run, 0, 100).await?;
        delayed += u32::from(journal.iter().any(|entry| entry.kind == "breaker_awaited"));
    }
    let what = format!("healthy calls of {HEALTHY_CALLS} that {cause} delay");
    Ok(vec![Count::new(what, delayed).at_most(2).timed_out_if(!are_served)])
}

/// The main provider is down, so each order has to fall back to the second one.
pub(super) async fn with_fallback(trial: &Trial) -> Result<Vec<Count>> {
    let remote = &trial.remote;
    let worker = trial.worker().await?.saga::<payment>().defaults(Defaults::V1).start().await?;
    for order in 0..trial.size {
        worker.start(payment(order)).await?;
        tokio::time::sleep(trial.period(PERIOD) / trial.size).await;
    }
    wait_until(trial.timeout, || remote.bulk() >= trial.size).await;
    worker.stop(Duration::ZERO).await;
    Ok(vec![
        Count::new("share of the orders that fall back", per(remote.bulk().into(), trial.size)).at_least(1),
        Count::new("requests to the failing provider", remote.requests(FAILING)),
    ])
}
