//! A closed-loop load generator: a fixed number of tasks, each of which starts a saga when its previous one ends.

use super::cpu::cpu_seconds;
use super::disk::DiskActivity;
use crate::Result;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// The time that the last sagas of a timed load get to end. A saga that takes longer is considered stuck.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(300);

/// How many sagas to run.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Amount {
    /// Start sagas for this long, and at least one in each task. Then wait for all of them.
    Seconds(f64),
    Runs(u64),
}

impl Amount {
    pub(crate) fn lasting(length: Duration) -> Amount {
        Amount::Seconds(length.as_secs_f64())
    }

    /// Waits for a load of this amount. Fails if a timed load does not end.
    pub(super) async fn wait_for<T>(self, load: impl Future<Output = Result<T>>) -> Result<T> {
        let Amount::Seconds(seconds) = self else { return load.await };
        let limit = Duration::try_from_secs_f64(seconds)? + DRAIN_TIMEOUT;
        tokio::time::timeout(limit, load).await.map_err(|_| format!("a saga did not end within {limit:?}"))?
    }
}

/// The times that a load generator observed, in seconds.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Timings {
    /// From the first start to the last outcome.
    pub(crate) seconds: f64,
    /// From start to outcome, for each saga.
    pub(crate) latencies: Vec<f64>,
}

/// The result of one measurement.
#[derive(Debug, Clone)]
pub(crate) struct Measurement {
    /// Sagas per second.
    pub(crate) rate: f64,
    /// The seconds that each saga took.
    pub(crate) latencies: Vec<f64>,
    /// CPU seconds per 1,000 sagas, for this process and its descendants.
    pub(crate) processor: f64,
    /// Disk activity per saga.
    pub(crate) disk: DiskActivity,
}

impl Measurement {
    /// Runs a load, and measures the resources that it uses.
    pub(crate) async fn of(load: impl Future<Output = Result<Timings>>) -> Result<Measurement> {
        let (before, disk) = (cpu_seconds(std::process::id()), DiskActivity::since_boot());
        let Timings { seconds, latencies } = load.await?;
        let sagas = latencies.len() as f64;
        let processor = (cpu_seconds(std::process::id()) - before) * 1_000.0 / sagas;
        Ok(Measurement { rate: sagas / seconds, latencies, processor, disk: disk.per_saga_since(sagas) })
    }
}

/// Runs `operation` in `at_once` tasks: first a warm-up of a fifth of `length`, then the measurement for `length`.
pub(crate) async fn measure<F>(
    at_once: usize,
    length: Duration,
    operation: impl Fn(u64) -> F + Send + Sync + 'static,
) -> Result<Measurement>
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let next = AtomicU64::new(0);
    let operation = Arc::new(move || operation(next.fetch_add(1, Ordering::Relaxed)));
    run(at_once, Amount::lasting(length / 5), operation.clone()).await?;
    Measurement::of(run(at_once, Amount::lasting(length), operation)).await
}

/// Runs `operation` repeatedly in `at_once` tasks.
pub(crate) async fn run<F>(
    at_once: usize,
    amount: Amount,
    operation: Arc<impl Fn() -> F + Send + Sync + 'static>,
) -> Result<Timings>
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let (started, next) = (Instant::now(), AtomicU64::new(0));
    let keep_going = move |done_by_task| match amount {
        Amount::Seconds(seconds) => done_by_task == 0 || started.elapsed().as_secs_f64() < seconds,
        Amount::Runs(runs) => next.fetch_add(1, Ordering::Relaxed) < runs,
    };
    amount.wait_for(run_while(at_once, keep_going, operation)).await
}

/// Runs `operation` repeatedly in `at_once` tasks, while `keep_going` returns true. Its argument is the number of
/// operations that the calling task has completed.
pub(crate) async fn run_while<F>(
    at_once: usize,
    keep_going: impl Fn(usize) -> bool + Send + Sync + 'static,
    operation: Arc<impl Fn() -> F + Send + Sync + 'static>,
) -> Result<Timings>
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let (started, keep_going) = (Instant::now(), Arc::new(keep_going));
    let mut tasks = JoinSet::new();
    for _ in 0..at_once {
        let (operation, keep_going) = (operation.clone(), keep_going.clone());
        tasks.spawn(async move {
            let mut latencies = Vec::new();
            while keep_going(latencies.len()) {
                let began = Instant::now();
                operation().await?;
                latencies.push(began.elapsed().as_secs_f64());
            }
            Result::<_>::Ok(latencies)
        });
    }
    let mut latencies = Vec::new();
    while let Some(task) = tasks.join_next().await {
        latencies.extend(task??);
    }
    Ok(Timings { seconds: started.elapsed().as_secs_f64(), latencies })
}
