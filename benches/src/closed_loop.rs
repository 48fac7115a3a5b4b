//! A closed loop: so many at a time, each begins the next when it is done. Decides how long is measured and what counts.

use crate::Outcome;
use crate::disk::DiskWork;
use crate::processes::used;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// What one measurement gave.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Measured {
    /// Sagas in a second.
    pub(crate) rate: f64,
    /// Seconds of processor time for a thousand, of this process and all that it began.
    pub(crate) processor: f64,
    /// For one saga.
    pub(crate) disk: DiskWork,
}

/// Does `one` with so many at a time: first for a tenth of the time, which does not count, then for `length`.
pub(crate) async fn measure<F>(
    at_once: usize,
    length: Duration,
    one: impl Fn(u64) -> F + Send + Sync + 'static,
) -> Outcome<Measured>
where
    F: Future<Output = Outcome<()>> + Send + 'static,
{
    let next = AtomicU64::new(0);
    let one = Arc::new(move || one(next.fetch_add(1, Ordering::Relaxed)));
    let round = async |length: Duration| {
        let until = Instant::now() + length;
        as_long_as(at_once, move || Instant::now() < until, one.clone()).await
    };
    round(length / 10).await?;
    round(length).await
}

/// Does `one` with so many at a time, as long as it is wanted.
pub(crate) async fn as_long_as<F>(
    at_once: usize,
    wanted: impl Fn() -> bool + Copy + Send + 'static,
    one: Arc<impl Fn() -> F + Send + Sync + 'static>,
) -> Outcome<Measured>
where
    F: Future<Output = Outcome<()>> + Send + 'static,
{
    let (began, before, disk) = (Instant::now(), used(std::process::id()), DiskWork::so_far());
    let workers: Vec<_> = (0..at_once)
        .map(|_| {
            let one = one.clone();
            tokio::spawn(async move {
                let mut done = 0_u64;
                while wanted() {
                    one().await?;
                    done += 1;
                }
                Outcome::Ok(done)
            })
        })
        .collect();
    let mut done = 0;
    for worker in workers {
        done += worker.await??;
    }
    let done = done as f64;
    let processor = (used(std::process::id()) - before) * 1_000.0 / done;
    Ok(Measured { rate: done / began.elapsed().as_secs_f64(), processor, disk: disk.since_for_each(done) })
}
