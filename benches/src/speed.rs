//! Sagas in a second beside what the same database does with the same durable points and nothing around them.
//!
//! Decides the order: within a round everything is measured once, in turn, so that a busy minute spoils a round and not a figure.

use crate::bare::{postgres, sqlite};
use crate::closed_loop::{self, Measured};
use crate::compared::{Compared, SETTINGS, in_turn};
use crate::report::table;
use crate::{Options, Outcome, ours, peers, plot};
use saga_cluster::Cluster;
use saga_core::store::MemoryStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::Serialize;
use std::sync::Arc;

/// At a time, and what part of the bound is to be reached on both databases.
const GOALS: [(usize, f64); 3] = [(1, 0.8), (16, 0.7), (128, 0.5)];

/// Seconds of processor time for a thousand sagas where nothing is durable: there is no bound to compare that with.
const IN_MEMORY: f64 = 0.03;

#[derive(Debug, Serialize)]
struct Figure {
    database: &'static str,
    at_once: usize,
    #[serde(flatten)]
    compared: Compared,
    /// What the ratio is to reach; nothing in memory.
    goal: Option<f64>,
}

async fn figures(options: &Options) -> Outcome<Vec<Figure>> {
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
            let compared = Compared::of(&format!("{database} {at_once}"), options.rounds, pair).await?;
            figures.push(Figure { database, at_once, compared, goal: (database != "memory").then_some(goal) });
        }
    }
    Ok(figures)
}

/// What the engine itself costs: nothing is durable, and the bound is the steps' own work.
async fn in_memory(options: &Options, at_once: usize, round: usize) -> Outcome<(Measured, Measured)> {
    let bare = closed_loop::measure(at_once, options.length, |_| async {
        (0..3).for_each(|_| drop(std::hint::black_box(ours::payload())));
        tokio::task::yield_now().await;
        Ok(())
    });
    in_turn(round, bare, ours::measure(Arc::new(MemoryStore::new()), at_once, options.length)).await
}

async fn on_sqlite(options: &Options, at_once: usize, round: usize) -> Outcome<(Measured, Measured)> {
    let folder = tempfile::tempdir()?;
    let bare = async {
        let bare = sqlite::Bare::open(&folder.path().join("bare.db"))?;
        closed_loop::measure(at_once, options.length, move |number| bare.clone().saga(number as i64)).await
    };
    let ours = async {
        ours::measure(Arc::new(SqliteStore::open(folder.path().join("sagas.db"))?), at_once, options.length).await
    };
    in_turn(round, bare, ours).await
}

async fn on_postgres(
    options: &Options,
    at_once: usize,
    round: usize,
    cluster: &Cluster,
) -> Outcome<(Measured, Measured)> {
    let url = cluster.url();
    let bare = async {
        postgres::prepare(&url).await?;
        // The better of both ways: few at a time go alone, many together.
        if at_once == 1 {
            let direct = postgres::Direct::open(&url, at_once).await?;
            return closed_loop::measure(at_once, options.length, move |number| direct.clone().saga(number as i64))
                .await;
        }
        let grouped = postgres::Grouped::open(&url).await?;
        closed_loop::measure(at_once, options.length, move |number| grouped.clone().saga(number as i64)).await
    };
    let ours = async { ours::measure(Arc::new(PgStore::open(&url).await?), at_once, options.length).await };
    in_turn(round, bare, ours).await
}

/// Prints the figures; whether all goals are reached.
pub(crate) async fn measure(options: &Options) -> Outcome<bool> {
    // First, because what they need may be missing.
    let beside_peers = if options.peers { peers::figures(options).await? } else { Vec::new() };
    let figures = figures(options).await?;
    let row = |figure: &Figure| {
        let goal = figure.goal.map_or_else(|| format!("{IN_MEMORY} s of CPU"), |goal| goal.to_string());
        figure.compared.row(figure.database, figure.at_once, goal)
    };
    let rows: Vec<Vec<String>> = figures.iter().map(row).collect();
    let head = [
        "database",
        "at a time",
        "bare sagas/s",
        "sagas/s",
        "ratio",
        "goal",
        "CPU s per 1000: ours / bare",
        "pages per saga",
        "syncs per saga",
    ];
    if !figures.is_empty() || beside_peers.is_empty() {
        println!("{}", table(&head, &rows));
    }
    if !beside_peers.is_empty() {
        println!("{}", peers::printed(&beside_peers));
    }
    if let Some(file) = &options.plot {
        let bar = |figure: &Figure| {
            let database = if figure.database == "sqlite" { "SQLite" } else { "PostgreSQL" };
            let name = format!("{database}, {} at a time", figure.at_once);
            Some(plot::Bar { name, ratio: figure.compared.ratio, goal: figure.goal? })
        };
        let bars: Vec<plot::Bar> = figures.iter().filter_map(bar).collect();
        std::fs::write(file, plot::svg("Sagas per second, as a part of the bare database's", &bars))?;
    }
    if let Some(file) = &options.json {
        let own = figures.iter().map(serde_json::to_value);
        let all: Vec<_> = own.chain(beside_peers.iter().map(serde_json::to_value)).collect::<Result<_, _>>()?;
        std::fs::write(file, serde_json::to_string_pretty(&all)?)?;
    }
    let is_reached = |figure: &Figure| match figure.goal {
        Some(goal) => figure.compared.ratio.median >= goal,
        None => figure.compared.processor.median <= IN_MEMORY,
    };
    Ok(figures.iter().all(is_reached) && beside_peers.iter().all(peers::Figure::is_reached))
}
