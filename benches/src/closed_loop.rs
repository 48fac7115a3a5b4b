//! A closed-loop load generator: a fixed number of tasks, each of which starts a saga when its previous one ends.

use crate::Result;
use crate::cpu::cpu_seconds;
use crate::disk::DiskActivity;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The result of one measurement.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Measurement {
    /// Sagas per second.
    pub(crate) rate: f64,
    /// CPU seconds per 1,000 sagas, for this process and its descendants.
    pub(crate) processor: f64,
    /// Disk activity per saga.
    pub(crate) disk: DiskActivity,
}

/// Runs `operation` in `at_once` tasks: first a warm-up of a tenth of `length`, then the measurement for `length`.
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
    let round = async |length: Duration| {
        let until = Instant::now() + length;
        run_while(at_once, move || Instant::now() < until, operation.clone()).await
    };
    round(length / 10).await?;
    round(length).await
}

/// Runs `operation` repeatedly in `at_once` tasks, while `keep_going` returns true.
pub(crate) async fn run_while<F>(
    at_once: usize,
    keep_going: impl Fn() -> bool + Copy + Send + 'static,
    operation: Arc<impl Fn() -> F + Send + Sync + 'static>,
) -> Result<Measurement>
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let (started, before, disk) = (Instant::now(), cpu_seconds(std::process::id()), DiskActivity::since_boot());
    let workers: Vec<_> = (0..at_once)
        .map(|_| {
            let operation = operation.clone();
            tokio::spawn(async move {
                let mut done = 0_u64;
                while keep_going() {
                    operation().await?;
                    done += 1;
                }
                Result::<_>::Ok(done)
            })
        })
        .collect();
    let mut done = 0;
    for worker in workers {
        done += worker.await??;
    }
    let done = done as f64;
    let processor = (cpu_seconds(std::process::id()) - before) * 1_000.0 / done;
    Ok(Measurement { rate: done / started.elapsed().as_secs_f64(), processor, disk: disk.per_saga_since(done) })
}
