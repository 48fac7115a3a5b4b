//! The effect on new sagas when 1% of many sleeping runs wake up in the same second.
//!
//! The sleeping runs are inserted directly, as copies of one real run.

use super::Figures;
use crate::harness::closed_loop;
use crate::harness::copies::Template;
use crate::harness::database::Database;
use crate::harness::report::{Spread, Threshold};
use crate::workload::sagas;
use crate::{Options, Result};
use saga_core::Engine;
use saga_core::store::{Due, OperatorStore};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

const CONCURRENCY: usize = 16;

/// One in this many sleeping runs wakes up.
const WAKE_ONE_IN: u32 = 100;

pub(super) async fn measure(options: &Options, database: &Database) -> Result<Figures> {
    let store = database.open().await?;
    let engine = sagas::engine(store.clone(), CONCURRENCY).await?;
    let sleeper = record_sleeper(&engine, &*store).await?;
    let wakes = (options.runs / WAKE_ONE_IN).max(1);
    sleeper.copy(&*store, options.runs.saturating_sub(wakes), Due::After(Duration::from_secs(86_400))).await?;
    let (mut latencies, mut rates) = (Vec::new(), Vec::new());
    for _ in 0..options.rounds {
        let until = Instant::now() + options.length;
        let calm = run_foreground(&engine, move || Instant::now() < until).await?;
        let all = sagas::awake() + wakes;
        sleeper.copy(&*store, wakes, Due::After(sagas::SLEEP_TIME)).await?;
        let first = sagas::awake();
        while sagas::awake() == first {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        let wave = run_foreground(&engine, move || sagas::awake() < all).await?;
        latencies.push(wave.p99 / calm.p99);
        rates.push((wave.rate + f64::from(wakes) / wave.length) / calm.rate);
    }
    let when = format!("while {wakes} of {} runs wake up vs. none", options.runs);
    Ok(vec![
        (format!("p99 of new sagas {when}"), Spread::of(latencies), Threshold::AtMost(2.0)),
        (format!("sagas/s {when}"), Spread::of(rates), Threshold::AtLeast(1.0)),
    ])
}

/// Starts a run and records its stored form while it sleeps. Then waits for the run to finish, which shows that its
/// copies can finish too.
async fn record_sleeper(engine: &Engine, store: &dyn OperatorStore) -> Result<Template> {
    let run = engine.start(sagas::sleeps()).await?;
    while store.run(run.id()).await?.ok_or("the run is gone")?.worker.is_some() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let template = Template::record(store, run.id()).await?;
    let _ = run.outcome().await?;
    Ok(template)
}

/// The performance of new sagas during one period.
struct Foreground {
    /// Sagas per second.
    rate: f64,
    /// The 99th percentile of their latency, in seconds.
    p99: f64,
    /// The length of the period, in seconds.
    length: f64,
}

/// Runs new sagas in a closed loop, while `keep_going` returns true.
async fn run_foreground(
    engine: &Arc<Engine>,
    keep_going: impl Fn() -> bool + Send + Sync + 'static,
) -> Result<Foreground> {
    let (engine, all) = (engine.clone(), Arc::new(Mutex::new(Vec::new())));
    let latencies = all.clone();
    let operation = move || {
        let (engine, latencies) = (engine.clone(), latencies.clone());
        async move {
            let started = Instant::now();
            sagas::saga(engine).await?;
            latencies.lock().unwrap_or_else(PoisonError::into_inner).push(started.elapsed().as_secs_f64());
            Ok(())
        }
    };
    let started = Instant::now();
    let timings = closed_loop::run_while(CONCURRENCY, move |_| keep_going(), Arc::new(operation)).await?;
    let rate = timings.latencies.len() as f64 / timings.seconds;
    let length = started.elapsed().as_secs_f64();
    let mut latencies = all.lock().unwrap_or_else(PoisonError::into_inner);
    latencies.sort_by(f64::total_cmp);
    let p99 = latencies.get(latencies.len() * 99 / 100).copied().ok_or("no saga finished during the period")?;
    Ok(Foreground { rate, p99, length })
}
