//! Scalability benchmarks: long sagas, many finished or sleeping runs, many workers, memory use, and a restart with
//! many runs in flight.
//!
//! Each figure is a ratio within one run, a number of bytes, or a time that depends little on the machine's load.

mod blobs;
mod finished;
mod long;
pub(crate) mod memory;
pub(crate) mod restart;
mod turns;
mod wave;
mod workers;

use crate::harness::database::{Database, StoreKind};
use crate::harness::report::{Spread, Threshold, table};
use crate::{Options, Result};
use serde::Serialize;

/// A measured value and its threshold.
#[derive(Debug, Serialize)]
struct Figure {
    database: StoreKind,
    what: String,
    value: Spread,
    threshold: Threshold,
}

/// Runs the benchmarks and prints their figures. Returns whether all are within their thresholds.
pub(crate) async fn measure(options: &Options) -> Result<bool> {
    let benchmarks = ["long", "beside", "wave", "memory", "restart", "turns", "blobs", "workers"];
    let all = StoreKind::DURABLE.into_iter().flat_map(|database| benchmarks.map(|what| (what, database)));
    // SQLite has one writer at a time, so more workers add availability but no throughput.
    let all = all.filter(|pair| *pair != ("workers", StoreKind::Sqlite));
    let mut figures = Vec::new();
    for (what, database) in options.only.select(all, |(what, database)| [what.to_string(), database.to_string()])? {
        let instance = Database::new(database)?;
        let measured = match what {
            "long" => long::measure(options, &instance).await?,
            "beside" => finished::measure(options, &instance).await?,
            "wave" => wave::measure(options, &instance).await?,
            "blobs" => blobs::measure(&instance).await?,
            "turns" => turns::measure(&instance).await?,
            "memory" => memory::measure(&instance)?,
            "restart" => restart::measure(options, &instance).await?,
            _ => workers::measure(options, &instance).await?,
        };
        for (what, value, threshold) in measured {
            eprintln!("{database}: {what}: {value}");
            figures.push(Figure { database, what, value, threshold });
        }
    }
    let row = |Figure { database, what, value, threshold }: &Figure| {
        vec![database.to_string(), what.clone(), value.to_string(), threshold.verdict(*value)]
    };
    let rows: Vec<Vec<String>> = figures.iter().map(row).collect();
    println!("{}", table(&["database", "figure", "value", "threshold"], &rows));
    if let Some(file) = &options.json {
        std::fs::write(file, serde_json::to_string_pretty(&figures)?)?;
    }
    Ok(figures.iter().all(|figure| figure.threshold.accepts(figure.value)))
}

/// The figures of one benchmark: a description, the values and the threshold of each.
type Figures = Vec<(String, Spread, Threshold)>;
