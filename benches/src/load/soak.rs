//! The soak test: sagas of all shapes arrive at a fixed rate, while ended runs are purged. Latency, memory and table
//! size should level off.
//!
//! The loop is open: a saga starts on schedule even if earlier ones are late, and its latency counts from that time.

use super::site::{NETWORK_DELAY, administrator};
use crate::harness::counted_postgres::Server;
use crate::harness::database;
use crate::harness::memory::resident;
use crate::harness::report::{Latency, table};
use crate::workload::shapes::{self, Shape};
use crate::{Options, Result};
use saga_core::operator::Operator;
use saga_core::{Client, Engine};
use serde::Serialize;
use std::convert::Infallible;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;

const LENGTH: Duration = Duration::from_secs(600);

/// The number of intervals, unless they would be shorter than a second.
const INTERVALS: u32 = 20;

const SAGAS_PER_SECOND: u32 = 50;

/// The shortest retention, which leaves a late caller the time to read its outcome.
const MIN_RETENTION: Duration = Duration::from_secs(5);

const MEGABYTE: f64 = 1_000_000.0;

const HEADER: [&str; 8] =
    ["seconds", "completed", "failed", "in flight", "latency p50 / p99 ms", "memory MB", "tables MB", "purged"];

/// One row of the table.
#[derive(Debug, Serialize)]
pub(super) struct Interval {
    seconds: f64,
    completed: usize,
    failed: u32,
    in_flight: u32,
    latency: Latency,
    memory_bytes: f64,
    table_bytes: f64,
    purged: usize,
}

impl Interval {
    pub(super) fn is_healthy(&self) -> bool {
        self.failed == 0 && self.completed > 0
    }

    fn print(&self) {
        let row = vec![
            format!("{:.0}", self.seconds),
            self.completed.to_string(),
            self.failed.to_string(),
            self.in_flight.to_string(),
            self.latency.to_string(),
            format!("{:.1}", self.memory_bytes / MEGABYTE),
            format!("{:.1}", self.table_bytes / MEGABYTE),
            self.purged.to_string(),
        ];
        println!("{}", table(&HEADER, &[row]).lines().last().unwrap_or_default());
    }
}

/// The events of the current interval.
#[derive(Default)]
struct Events {
    latencies: Vec<f64>,
    failed: u32,
    purged: usize,
}

#[derive(Default)]
struct Log {
    events: Mutex<Events>,
    in_flight: AtomicU32,
}

impl Log {
    fn events(&self) -> MutexGuard<'_, Events> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs the test, and prints each interval when it ends.
pub(super) async fn run(options: &Options) -> Result<Vec<Interval>> {
    let length = options.seconds.unwrap_or(LENGTH);
    let intervals = u32::try_from(length.as_secs())?.clamp(1, INTERVALS);
    let period = length / intervals;
    let server = Server::start(&[]).await?;
    server.set_delay(NETWORK_DELAY);
    let url = server.url();
    // The client shape uses the saga of the plain shape.
    let shapes = Shape::ALL.into_iter().filter(|shape| *shape != Shape::Client);
    let builder =
        shapes.fold(Engine::builder(database::open(&url).await?, ()), |builder, shape| shape.register(builder));
    let worker = Arc::new(builder.start().await?);
    let (client, operator) = (Client::new(database::open(&url).await?), administrator(database::open(&url).await?));

    println!("soak: {SAGAS_PER_SECOND} sagas/s, with {NETWORK_DELAY:?} of network delay");
    print!("{}", table(&HEADER, &[]));
    let log = Arc::default();
    let reported = tokio::select! {
        reported = report(&server, &log, intervals, period) => reported,
        never = start_sagas(&worker, &client, &log) => match never {},
        Err(error) = purge(&operator, &log, period) => Err(error),
    };
    println!();
    worker.stop(Duration::ZERO).await;
    reported
}

async fn start_sagas(worker: &Arc<Engine>, client: &Client, log: &Arc<Log>) -> Infallible {
    let (mut arrivals, mut sagas) = (tokio::time::interval(Duration::from_secs(1) / SAGAS_PER_SECOND), JoinSet::new());
    loop {
        for shape in Shape::ALL {
            let scheduled = arrivals.tick().await;
            // Finished tasks would otherwise look like a memory leak.
            while sagas.try_join_next().is_some() {}
            let (worker, client, log) = (worker.clone(), client.clone(), log.clone());
            log.in_flight.fetch_add(1, Ordering::Relaxed);
            sagas.spawn(async move {
                let ended =
                    if shape == Shape::Client { shapes::run_by_client(client).await } else { shape.run(worker).await };
                log.in_flight.fetch_sub(1, Ordering::Relaxed);
                match ended {
                    Ok(()) => log.events().latencies.push(scheduled.elapsed().as_secs_f64()),
                    Err(error) => {
                        eprintln!("soak: a saga of the shape {shape} failed: {error}");
                        log.events().failed += 1;
                    }
                }
            });
        }
    }
}

/// Once per period, removes the runs that ended more than a period ago.
async fn purge(operator: &Operator, log: &Log, period: Duration) -> Result<Infallible> {
    let (mut ticks, retention) = (tokio::time::interval(period), period.max(MIN_RETENTION));
    loop {
        ticks.tick().await;
        // One call removes a limited number of runs. A few more expire during each call, so it rarely removes none.
        loop {
            let purged = operator.purge(retention, "retention").await?.map_err(|refusal| refusal.to_string())?.len();
            log.events().purged += purged;
            if purged < SAGAS_PER_SECOND as usize {
                break;
            }
        }
    }
}

async fn report(server: &Server, log: &Arc<Log>, intervals: u32, period: Duration) -> Result<Vec<Interval>> {
    let (started, mut rows) = (Instant::now(), Vec::new());
    for number in 1..=intervals {
        tokio::time::sleep_until(started + period * number).await;
        let Events { latencies, failed, purged } = std::mem::take(&mut *log.events());
        let row = Interval {
            seconds: (period * number).as_secs_f64(),
            completed: latencies.len(),
            failed,
            in_flight: log.in_flight.load(Ordering::Relaxed),
            latency: Latency::of(latencies),
            memory_bytes: resident()?,
            table_bytes: server.table_bytes().await?,
            purged,
        };
        row.print();
        rows.push(row);
    }
    Ok(rows)
}
