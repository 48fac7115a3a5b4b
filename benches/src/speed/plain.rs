//! The throughput of the plain saga, relative to the same durable writes on the bare database.
//!
//! Each round measures both sides once, so a brief load spike affects one round and not the median.

use super::{bare, plot};
use crate::harness::closed_loop::{self, Measurement};
use crate::harness::comparison::{Comparison, alternate};
use crate::harness::database::{SETTINGS, StoreKind};
use crate::harness::report::{Report, Threshold, table};
use crate::workload::sagas;
use crate::{Options, Result};
use saga_cluster::Cluster;
use saga_core::store::MemoryStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::Serialize;
use std::sync::Arc;

/// A store and a number of concurrent sagas.
pub(super) type Case = (StoreKind, usize);

pub(super) fn cases() -> impl Iterator<Item = Case> {
    StoreKind::ALL.into_iter().flat_map(|store| [1, 16, 128].map(|at_once| (store, at_once)))
}

#[derive(Debug, Serialize)]
struct Figure {
    store: StoreKind,
    at_once: usize,
    #[serde(flatten)]
    compared: Comparison,
    threshold: Threshold,
}

pub(super) async fn measure(options: &Options, cases: &[Case]) -> Result<Report> {
    let needs_server = cases.iter().any(|(store, _)| *store == StoreKind::Postgres);
    let cluster = needs_server.then(|| Cluster::with(&SETTINGS)).transpose()?;
    let mut figures = Vec::new();
    for &(store, at_once) in cases {
        let pair = async |round| match (store, &cluster) {
            (StoreKind::Memory, _) => in_memory(options, at_once, round).await,
            (StoreKind::Postgres, Some(cluster)) => on_postgres(options, at_once, round, cluster).await,
            _ => on_sqlite(options, at_once, round).await,
        };
        let compared = Comparison::measure(&format!("bare {store} {at_once}"), options.rounds, pair).await?;
        let has_threshold = store != StoreKind::Memory && at_once == 128;
        let threshold = if has_threshold { Threshold::AtLeast(0.35) } else { Threshold::None };
        figures.push(Figure { store, at_once, compared, threshold });
    }
    if let Some(file) = &options.plot {
        std::fs::write(file, chart(&figures))?;
    }
    let header = [
        "store",
        "concurrent",
        "bare sagas/s",
        "sagas/s",
        "ratio",
        "CPU s per 1000: ours / bare",
        "pages per saga",
        "syncs per saga",
        "threshold",
    ];
    let row = |Figure { store, at_once, compared, threshold }: &Figure| {
        [compared.row(&store.to_string(), *at_once), vec![threshold.verdict(compared.ratio)]].concat()
    };
    Ok(Report {
        text: table(&header, &figures.iter().map(row).collect::<Vec<_>>()),
        passed: figures.iter().all(|figure| figure.threshold.accepts(figure.compared.ratio)),
        figures: serde_json::to_value(figures)?,
    })
}

fn chart(figures: &[Figure]) -> String {
    let bar = |figure: &Figure| {
        let database = match figure.store {
            StoreKind::Memory => return None,
            StoreKind::Sqlite => "SQLite",
            StoreKind::Postgres => "PostgreSQL",
        };
        Some(plot::Bar { name: format!("{database}, {} at a time", figure.at_once), ratio: figure.compared.ratio })
    };
    let bars: Vec<plot::Bar> = figures.iter().filter_map(bar).collect();
    plot::svg("Sagas per second, as a fraction of the bare database's", &bars)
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
        let bare = bare::sqlite::Bare::open(&folder.path().join("bare.db"))?;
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
        bare::postgres::prepare(&url).await?;
        // Use the faster baseline: direct writes for a single saga, group commit for many.
        if at_once == 1 {
            let direct = bare::postgres::Direct::open(&url, at_once).await?;
            return closed_loop::measure(at_once, options.length, move |number| direct.clone().saga(number as i64))
                .await;
        }
        let grouped = bare::postgres::Grouped::open(&url).await?;
        closed_loop::measure(at_once, options.length, move |number| grouped.clone().saga(number as i64)).await
    };
    let ours = async { sagas::measure(Arc::new(PgStore::open(&url).await?), at_once, options.length).await };
    alternate(round, bare, ours).await
}
