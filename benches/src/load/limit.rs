//! A backlog at a limit on concurrent calls: with a distant database, with an overloaded worker, and beside another tenant.
//!
//! The *control* is a worker without the limit, which has as many slots as the limit has permits. It runs at the same
//! time on a database of its own, so that a busy machine slows down both.

use super::figure::{Count, per};
use super::remote::BULK;
use super::sagas::{PERMITS, newsletter, pooled};
use super::trial::{Trial, wait_until};
use crate::Result;
use saga_core::Settings;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

const CALL: Duration = Duration::from_secs(1);

/// Calls are counted in intervals of this length.
const INTERVAL: Duration = Duration::from_secs(10);

const DISTANT: Duration = Duration::from_millis(50);
const OVERLOADED: Duration = Duration::from_millis(200);

/// In an overload, each thread of the runtime has this many tasks, each of which blocks it for this long at a time.
const HOGS: (usize, Duration) = (4, Duration::from_millis(25));

/// The runs that the small tenant starts, one after another.
const SMALL_RUNS: u32 = 5;

/// The state of the network and of the worker for some intervals.
#[derive(Clone, Copy)]
struct Phase {
    intervals: u32,
    delay: Duration,
    is_starved: bool,
}

/// The calls in each interval of a phase.
#[derive(Debug, Default)]
struct Calls {
    limited: Vec<u32>,
    control: Vec<u32>,
}

impl Calls {
    fn share(&self) -> f64 {
        per(self.limited.iter().sum::<u32>().into(), self.control.iter().sum())
    }
}

fn fewest(calls: &[u32]) -> u32 {
    calls.iter().copied().min().unwrap_or(0)
}

pub(super) async fn with_distant_database(trial: &Trial) -> Result<Vec<Count>> {
    let [calls] = drain(trial, [Phase { intervals: 6, delay: DISTANT, is_starved: false }]).await?;
    Ok(vec![
        Count::new("calls, as a share of the control's", calls.share()).at_least(0.8),
        Count::new("calls of the control", calls.control.iter().sum::<u32>()),
        Count::new("calls in the slowest interval", fewest(&calls.limited)),
    ])
}

pub(super) async fn with_overload(trial: &Trial) -> Result<Vec<Count>> {
    let normal = |intervals| Phase { intervals, delay: Duration::ZERO, is_starved: false };
    let overload = Phase { intervals: 4, delay: OVERLOADED, is_starved: true };
    let [before, during, _, after] = drain(trial, [normal(1), overload, normal(1), normal(2)]).await?;
    Ok(vec![
        Count::new("calls in the interval before the overload", fewest(&before.limited)),
        Count::new("calls in its slowest interval", fewest(&during.limited)).at_least(1),
        Count::new("the same, of the control", fewest(&during.control)).at_least(1),
        Count::new("calls during it, as a share of the control's", during.share()),
        Count::new("calls in the slowest interval after it", fewest(&after.limited)),
        Count::new("calls after it, as a share of the control's", after.share()).at_least(0.8),
    ])
}

/// Lets the limited worker and the control serve their backlogs, and returns their calls in each phase.
async fn drain<const N: usize>(trial: &Trial, phases: [Phase; N]) -> Result<[Calls; N]> {
    let control = trial.another().await?;
    trial.multiply(trial.client.start(pooled(BULK.to_owned())).await?.id(), trial.size).await?;
    control.multiply(control.client.start(newsletter(BULK.to_owned(), false)).await?.id(), trial.size).await?;
    trial.remote.set_bulk_delay(CALL);
    control.remote.set_bulk_delay(CALL);
    let mut settings = Settings::default();
    settings.concurrency = PERMITS as usize;
    let workers = [
        control.counted_worker().await?.saga::<newsletter>().settings(settings).start().await?,
        trial.counted_worker().await?.saga::<pooled>().start().await?,
    ];

    let interval = trial.period(INTERVAL);
    let mut all = phases.map(|_| Calls::default());
    for (phase, calls) in phases.iter().zip(&mut all) {
        trial.site.set_delay(phase.delay);
        control.site.set_delay(phase.delay);
        if phase.is_starved {
            starve_runtime(interval * phase.intervals);
        }
        for _ in 0..phase.intervals {
            let before = (trial.remote.bulk(), control.remote.bulk());
            tokio::time::sleep(interval).await;
            calls.limited.push(trial.remote.bulk() - before.0);
            calls.control.push(control.remote.bulk() - before.1);
        }
        eprintln!("calls in each {interval:?}: {:?}, and {:?} of the control", calls.limited, calls.control);
    }
    for worker in workers {
        worker.stop(Duration::ZERO).await;
    }
    Ok(all)
}

/// Occupies the runtime's threads for a while, as steps that compute without yielding would.
fn starve_runtime(duration: Duration) {
    let end = Instant::now() + duration;
    for _ in 0..HOGS.0 * Handle::current().metrics().num_workers() {
        tokio::spawn(async move {
            while Instant::now() < end {
                // A busy loop would also take the processor from the database.
                std::thread::sleep(HOGS.1);
                tokio::task::yield_now().await;
            }
        });
    }
}

pub(super) async fn with_two_tenants(trial: &Trial) -> Result<Vec<Count>> {
    let Trial { client, remote, .. } = trial;
    trial.multiply(client.start(pooled(BULK.to_owned())).tenant("large").await?.id(), trial.size).await?;
    remote.set_bulk_delay(CALL);
    let worker = trial.worker().await?.saga::<pooled>().start().await?;
    wait_until(trial.timeout, || remote.bulk() >= 2 * PERMITS).await;

    let (mut most, mut timed_out) = (0, false);
    for number in 0..SMALL_RUNS {
        let label = format!("upload {number}");
        client.start(pooled(label.clone())).tenant("small").await?;
        let before = remote.bulk();
        timed_out |= !wait_until(trial.timeout / SMALL_RUNS, || remote.requests(&label) > 0).await;
        let served_at = remote.bulk_before(&label).unwrap_or_else(|| remote.bulk());
        most = most.max(served_at.saturating_sub(before));
    }
    worker.stop(Duration::ZERO).await;
    Ok(vec![Count::new("calls that pass another tenant's run", most).at_most(2 * PERMITS).timed_out_if(timed_out)])
}
