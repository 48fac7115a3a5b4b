//! Two checkouts want each coupon, and the first is refunded. The second must then continue without a person.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::coupon_checkout;
use super::trial::{Trial, wait_until};
use crate::Result;
use saga_core::store::Page;
use std::time::Duration;

const FIRST: &str = "first";

/// The time for which both checkouts are open.
const OVERLAP: Duration = Duration::from_secs(3);

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let Trial { client, remote, .. } = trial;
    let worker = trial.worker().await?.saga::<coupon_checkout>().start().await?;
    let mut firsts = Vec::new();
    for coupon in 0..trial.size {
        let first = client.start(coupon_checkout(coupon, FIRST.to_owned())).await?;
        trial.wait_until_suspended(first.id()).await?;
        firsts.push(first);
    }
    for coupon in 0..trial.size {
        client.start(coupon_checkout(coupon, BULK.to_owned())).await?;
    }
    tokio::time::sleep(OVERLAP).await;
    let doubled = remote.bulk();
    for first in firsts {
        let _ = first.cancel("benches", "the customer asked for a refund").await?;
    }
    wait_until(trial.timeout, || remote.bulk() >= trial.size).await;
    worker.stop(Duration::ZERO).await;
    let reviews = trial.store.reviews(false, Page::first(500)).await?.len();
    Ok(vec![
        Count::new("coupons redeemed twice", doubled).at_most(0),
        Count::new("share of the second checkouts that continue", per(remote.bulk().into(), trial.size)).at_least(1),
        Count::new("reviews", u32::try_from(reviews)?).at_most(0),
    ])
}
