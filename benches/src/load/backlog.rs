//! Urgent requests while many newsletter runs are due. The count is the number of those runs that are served first.

use super::figure::Count;
use super::remote::BULK;
use super::sagas::{Proceed, checkout, newsletter};
use super::trial::{Trial, wait_until};
use crate::Result;
use saga_core::Settings;
use std::time::Duration;

/// The duration of a bulk request. It is long, so that few bulk runs pass during a poll interval or a slow commit.
const BULK_DELAY: Duration = Duration::from_secs(1);

/// The longest wait for the urgent requests, once they have missed the threshold.
const PERIOD: Duration = Duration::from_secs(30);

const REFUND: &str = "a refund";
const SIGNAL: &str = "a signal";
const CHECKOUT: &str = "a client's checkout";
const SAME_SAGA_REFUND: &str = "a refund of the same saga";
const SAME_SAGA_SIGNAL: &str = "a signal of the same saga";
const OTHER_TENANT: &str = "another tenant's run of the same saga";

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let Trial { client, remote, .. } = trial;
    let start_worker =
        async || Result::<_>::Ok(trial.worker().await?.saga::<newsletter>().saga::<checkout>().start().await?);
    let slots = u32::try_from(Settings::default().concurrency)?;

    let worker = start_worker().await?;
    let refunded = client.start(checkout(REFUND.to_owned(), true)).await?;
    let signalled = client.start(checkout(SIGNAL.to_owned(), true)).await?;
    let refunded_newsletter = client.start(newsletter(SAME_SAGA_REFUND.to_owned(), true)).await?;
    let signalled_newsletter = client.start(newsletter(SAME_SAGA_SIGNAL.to_owned(), true)).await?;
    for run in [refunded.id(), signalled.id(), refunded_newsletter.id(), signalled_newsletter.id()] {
        trial.wait_until_suspended(run).await?;
    }
    worker.stop(trial.timeout).await;

    trial.multiply(client.start(newsletter(BULK.to_owned(), false)).await?.id(), trial.size).await?;
    remote.set_bulk_delay(BULK_DELAY);
    let worker = start_worker().await?;
    wait_until(trial.timeout, || remote.bulk() >= trial.size.min(slots / 2)).await;

    // Each request's count begins when the store has accepted it.
    let mut requests = Vec::new();
    let mut accepted = |label: &'static str| requests.push((label, remote.bulk()));
    let _ = refunded.cancel("benches", "the customer asked for a refund").await?;
    accepted(REFUND);
    signalled.send(Proceed).await?;
    accepted(SIGNAL);
    client.start(checkout(CHECKOUT.to_owned(), false)).await?;
    accepted(CHECKOUT);
    let _ = refunded_newsletter.cancel("benches", "the customer asked for a refund").await?;
    accepted(SAME_SAGA_REFUND);
    signalled_newsletter.send(Proceed).await?;
    accepted(SAME_SAGA_SIGNAL);
    client.start(newsletter(OTHER_TENANT.to_owned(), false)).tenant("other").await?;
    accepted(OTHER_TENANT);

    let (threshold, before) = (2 * slots, remote.bulk());
    let all_served = || requests.iter().all(|(label, _)| remote.requests(label) > 0);
    wait_until(trial.timeout, || all_served() || remote.bulk() > before + threshold).await;
    // The verdicts are now known, so the rest of the backlog can run at full speed.
    remote.set_bulk_delay(Duration::ZERO);
    wait_until(trial.period(PERIOD), all_served).await;

    let count = |&(label, accepted_at): &(&str, u32)| {
        let served_at = remote.bulk_before(label);
        let passed = served_at.unwrap_or_else(|| remote.bulk()).saturating_sub(accepted_at);
        Count::new(format!("bulk runs that pass {label}"), passed).at_most(threshold).timed_out_if(served_at.is_none())
    };
    let counts = requests.iter().map(count).collect();
    worker.stop(Duration::ZERO).await;
    Ok(counts)
}
