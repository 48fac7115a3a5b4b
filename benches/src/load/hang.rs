//! One tenant starts many runs whose remote service hangs. Another tenant's runs must still be served.

use super::figure::Count;
use super::remote::HANGING;
use super::sagas::{checkout, newsletter};
use super::trial::{Trial, wait_until};
use crate::Result;
use std::time::Duration;

const HEALTHY_RUNS: u32 = 20;

/// The time that the hanging runs get to take all the slots that they can.
const HEAD_START: Duration = Duration::from_secs(1);

/// The time after which a healthy run counts as not served.
const PERIOD: Duration = Duration::from_secs(15);

const OTHER_SAGA: &str = "another saga";
const SAME_SAGA: &str = "the same saga";

pub(super) async fn count(trial: &Trial) -> Result<Vec<Count>> {
    let remote = &trial.remote;
    let worker = trial.worker().await?.saga::<newsletter>().saga::<checkout>().start().await?;
    for _ in 0..trial.size {
        worker.start(newsletter(HANGING.to_owned(), false)).tenant("hanging").await?;
    }
    tokio::time::sleep(HEAD_START).await;
    for _ in 0..HEALTHY_RUNS {
        worker.start(checkout(OTHER_SAGA.to_owned(), false)).tenant("healthy").await?;
        worker.start(newsletter(SAME_SAGA.to_owned(), false)).tenant("healthy").await?;
    }
    let labels = [OTHER_SAGA, SAME_SAGA];
    wait_until(trial.period(PERIOD), || labels.iter().all(|label| remote.requests(label) >= HEALTHY_RUNS)).await;
    let served = |label: &str| {
        let what = format!("healthy runs of {HEALTHY_RUNS} served, in {label}");
        Count::new(what, remote.requests(label)).at_least(HEALTHY_RUNS)
    };
    let counts = vec![served(OTHER_SAGA), served(SAME_SAGA), Count::new("hanging requests", remote.requests(HANGING))];
    worker.stop(Duration::ZERO).await;
    Ok(counts)
}
