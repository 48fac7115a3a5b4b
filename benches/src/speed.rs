//! Saga throughput, relative to the same durable writes on the bare database.
//!
//! Each round measures both sides once, so a brief load spike affects one round and not the median.

use crate::bare::{postgres, sqlite};
use crate::closed_loop::{self, Measurement};
use crate::comparison::{Comparison, SETTINGS, alternate};
use crate::report::table;
use crate::{Options, Result, peers, plot, sagas};
use saga_cluster::Cluster;
use saga_core::store::MemoryStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::Serialize;
use std::sync::Arc;

/// Pairs of a concurrency level and the goal at that level, as a fraction of the baseline's throughput. The goals apply
/// to both databases.
const GOALS: [(usize, f64); 3] = [(1, 0.8), (16, 0.7), (128, 0.5)];

/// The goal for the memory store, in CPU seconds per 1,000 sagas. It is absolute, because no baseline is comparable.
const IN_MEMORY: f64 = 0.03;

#[derive(Debug, Serialize)]
struct Figure {
    database: &'static str,
    at_once: usize,
    #[serde(flatten)]
    compared: Comparison,
    /// The minimum ratio, or `None` for the memory store.
    goal: Option<f64>,
}

async fn figures(options: &Options) -> Result<Vec<Figure>> {
    let mut cluster = None;
    let mut figures = Vec::new();
    for (at_once, goal) in GOALS {
        for database in ["memory", "sqlite", "postgres"] {
            if !options.wants(&format!("{database}-{at_once}")) {
                continue;
            }
            if database == "postgres" && cluster.is_none() {
                cluster = Some(Cluster::with(&SETTINGS)?);
            }
            let pair = async |round| match (database, &cluster) {
                ("memory", _) => in_memory(options, at_once, round).await,
                ("postgres", Some(cluster)) => on_postgres(options, at_once, round, cluster).await,
                _ => on_sqlite(options, at_once, round).await,
            };
            let compared = Comparison::measure(&format!("{database} {at_once}"), options.rounds, pair).await?;
            figures.push(Figure { database, at_once, compared, goal: (database != "memory").then_some(goal) });
        }
    }
    Ok(figures)
}

/// Measures the engine's own cost. Nothing is durable, and the baseline does only the steps' work.
async fn in_memory(options: &Options, at_once: usize, round: usize) -> Result<(Measurement, Measurement)> {
    let bare = closed_loop::measure(at_once, options.length, |_| async {
        (0..3).for_each(|_| drop(std::hint::black_box(sagas::payload())));
        tokio::task::yield_now().await;
        Ok(())
    });
    alternate(round, bare, sagas::measure(Arc::new(MemoryStore::new()), at_once, options.length)).await
}

async fn on_sqlite(options: &Options, at_once: usize, round: usize) -> Result<(Measurement, Measurement)> {
    let folder = tempfile::tempdir()?;
    let bare = async {
        let bare = sqlite::Bare::open(&folder.path().join("bare.db"))?;
        closed_loop::measure(at_once, options.length, move |number| bare.clone().saga(number as i64)).await
    };
    let ours = async {
        sagas::measure(Arc::new(SqliteStore::open(folder.path().join("sagas.db"))?), at_once, options.length).await
    };
    alternate(round, bare, ours).await
}

async fn on_postgres(
    options: &Options,
    at_once: usize,
    round: usize,
    cluster: &Cluster,
) -> Result<(Measurement, Measurement)> {
    let url = cluster.url();
    let bare = async {
        postgres::prepare(&url).await?;
        // Use the faster baseline: direct writes for a single saga, group commit for many.
        if at_once == 1 {
            let direct = postgres::Direct::open(&url, at_once).await?;
            return closed_loop::measure(at_once, options.length, move |number| direct.clone().saga(number as i64))
                .await;
        }
        let grouped = postgres::Grouped::open(&url).await?;
        closed_loop::measure(at_once, options.length, move |number| grouped.clone().saga(number as i64)).await
    };
    let ours = async { sagas::measure(Arc::new(PgStore::open(&url).await?), at_once, options.length).await };
    alternate(round, bare, ours).await
}

/// Runs the benchmark and prints its figures. Returns whether all goals are met.
pub(crate) async fn measure(options: &Options) -> Result<bool> {
    // The peers come first, so that a missing prerequisite fails early.
    let peer_figures = if options.peers { peers::figures(options).await? } else { Vec::new() };
    let figures = figures(options).await?;
    let row = |figure: &Figure| {
        let goal = figure.goal.map_or_else(|| format!("{IN_MEMORY} s of CPU"), |goal| goal.to_string());
        figure.compared.row(figure.database, figure.at_once, goal)
    };
    let rows: Vec<Vec<String>> = figures.iter().map(row).collect();
    let header = [
        "database",
        "concurrency",
        "bare sagas/s",
        "sagas/s",
        "ratio",
        "goal",
        "CPU s per 1000: ours / bare",
        "pages per saga",
        "syncs per saga",
    ];
    if !figures.is_empty() || peer_figures.is_empty() {
        println!("{}", table(&header, &rows));
    }
    if !peer_figures.is_empty() {
        println!("{}", peers::format_table(&peer_figures));
    }
    if let Some(file) = &options.plot {
        let bar = |figure: &Figure| {
            let database = if figure.database == "sqlite" { "SQLite" } else { "PostgreSQL" };
            let name = format!("{database}, {} at a time", figure.at_once);
            figure.goal.map(|_| plot::Bar { name, ratio: figure.compared.ratio })
        };
        let bars: Vec<plot::Bar> = figures.iter().filter_map(bar).collect();
        std::fs::write(file, plot::svg("Sagas per second, as a fraction of the bare database's", &bars))?;
    }
    if let Some(file) = &options.json {
        let own = figures.iter().map(serde_json::to_value);
        let all: Vec<_> = own.chain(peer_figures.iter().map(serde_json::to_value)).collect::<Result<_, _>>()?;
        std::fs::write(file, serde_json::to_string_pretty(&all)?)?;
    }
    let meets_goal = |figure: &Figure| match figure.goal {
        Some(goal) => figure.compared.ratio.median >= goal,
        None => figure.compared.processor.median <= IN_MEMORY,
    };
    Ok(figures.iter().all(meets_goal) && peer_figures.iter().all(peers::Figure::meets_goal))
}
