//! Many runs wait for one exclusive key. Waiting should need no claims, and a handover only a few.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::{Proceed, deposit};
use super::trial::{Trial, wait_until};
use crate::Result;
use std::time::Duration;

const ACCOUNT: u32 = 1;

/// The time for which the key stays held. It is long enough to show a waiter that polls every 30 seconds.
const IDLE_PERIOD: Duration = Duration::from_secs(32);

/// The count ends after this many handovers, or after this time.
const HANDOVERS: u32 = 200;
const HANDOVER_PERIOD: Duration = Duration::from_secs(15);

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let Trial { client, remote, .. } = trial;
    let start_worker = async || Result::<_>::Ok(trial.worker().await?.saga::<deposit>().start().await?);

    let worker = start_worker().await?;
    let holder = client.start(deposit(ACCOUNT, "holder".to_owned(), true)).await?;
    trial.wait_until_suspended(holder.id()).await?;
    worker.stop(trial.timeout).await;

    trial.multiply(client.start(deposit(ACCOUNT, BULK.to_owned(), false)).await?.id(), trial.size).await?;
    let worker = start_worker().await?;
    let queued = trial.settle(|census| census.unseen == 0 && census.leased == 0).await?;
    let period = trial.period(IDLE_PERIOD);
    tokio::time::sleep(period).await;
    let idle = trial.census().await?;

    holder.send(Proceed).await?;
    wait_until(trial.period(HANDOVER_PERIOD), || remote.bulk() >= trial.size.min(HANDOVERS)).await;
    worker.stop(Duration::ZERO).await;
    // One claim delivers the holder's signal.
    let (claims, handovers) = ((trial.census().await?.claims - idle.claims - 1.0).max(0.0), remote.bulk());
    Ok(vec![
        Count::new("claims per handover", per(claims, handovers)).at_most(3).timed_out_if(handovers == 0),
        Count::new("handovers counted", handovers),
        // The first claims of runs that had not joined the queue yet are not caused by waiting.
        Count::new(
            format!("claims in {period:?} while nothing moves"),
            idle.claims - queued.claims - f64::from(queued.unseen.saturating_sub(idle.unseen)),
        ),
    ])
}
