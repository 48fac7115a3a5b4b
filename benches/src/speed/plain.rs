//! The throughput of the plain saga, relative to the same durable writes on the bare database.
//!
//! Each round measures both sides once, so a brief load spike affects one round and not the median. The stores
//! are measured one after another, so that the background writes of one server do not slow down another.

use super::{bare, plot};
use crate::harness::closed_loop::{self, Measurement};
use crate::harness::comparison::{Comparison, alternate};
use crate::harness::database::{Database, StoreKind};
use crate::harness::report::{Report, Spread, Threshold, table};
use crate::workload::sagas;
use crate::{Options, Result};
use saga_cluster::{Cluster, MySqlServer};
use saga_core::store::MemoryStore;
use saga_mysql::MySqlStore;
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::Serialize;
use std::sync::Arc;

/// The threshold for MySQL's ratio to bare, divided by PostgreSQL's.
const RELATIVE_THRESHOLD: Threshold = Threshold::AtLeast(0.8);

/// A store and a number of concurrent sagas.
pub(super) type Case = (StoreKind, usize);

pub(super) fn cases() -> impl Iterator<Item = Case> {
    StoreKind::ALL.into_iter().flat_map(|store| [1, 16, 128].map(|at_once| (store, at_once)))
}

#[derive(Debug, Serialize)]
struct Figure {
    store: StoreKind,
    /// The database's name, which tells MariaDB from MySQL.
    product: &'static str,
    at_once: usize,
    #[serde(flatten)]
    compared: Comparison,
    /// MySQL only: its ratio divided by PostgreSQL's at the same concurrency, if both were measured.
    relative_to_postgres: Option<Spread>,
}

pub(super) async fn measure(options: &Options, cases: &[Case]) -> Result<Report> {
    let mut figures: Vec<Figure> = Vec::new();
    for group in cases.chunk_by(|(a, _), (b, _)| a == b) {
        let database = Database::new(group[0].0)?;
        for &(store, at_once) in group {
            let pair = async |round| match &database {
                Database::Memory(_) => in_memory(options, at_once, round).await,
                Database::Sqlite(_) => on_sqlite(options, at_once, round).await,
                Database::Postgres(cluster) => on_postgres(options, at_once, round, cluster).await,
                Database::MySql(server) => on_mysql(options, at_once, round, server).await,
            };
            let compared = Comparison::measure(&format!("bare {store} {at_once}"), options.rounds, pair).await?;
            // `cases` has PostgreSQL before MySQL.
            let postgres = figures.iter().find(|other| (other.store, other.at_once) == (StoreKind::Postgres, at_once));
            let postgres = postgres.filter(|_| store == StoreKind::MySql);
            let relative_to_postgres = postgres.map(|postgres| compared.ratio.divided_by(postgres.compared.ratio));
            figures.push(Figure { store, product: product(&database), at_once, compared, relative_to_postgres });
        }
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
    ];
    let row = |Figure { store, at_once, compared, .. }: &Figure| compared.row(&store.to_string(), *at_once);
    let passes =
        |figure: &Figure| figure.relative_to_postgres.is_none_or(|relative| RELATIVE_THRESHOLD.accepts(relative));
    Ok(Report {
        text: table(&header, &figures.iter().map(row).collect::<Vec<_>>()) + &relative_table(&figures),
        passed: figures.iter().all(passes),
        figures: serde_json::to_value(figures)?,
    })
}

fn product(database: &Database) -> &'static str {
    match database {
        Database::Memory(_) => "memory",
        Database::Sqlite(_) => "SQLite",
        Database::Postgres(_) => "PostgreSQL",
        Database::MySql(server) if server.is_mariadb() => "MariaDB",
        Database::MySql(_) => "MySQL",
    }
}

/// Formats MySQL's ratios relative to PostgreSQL's. Returns nothing if MySQL was not measured.
fn relative_table(figures: &[Figure]) -> String {
    let row = |figure: &Figure| {
        let [value, verdict] = match figure.relative_to_postgres {
            Some(relative) => [relative.to_string(), RELATIVE_THRESHOLD.verdict(relative)],
            None => ["unknown: --only excludes postgres".to_owned(), String::new()],
        };
        vec![figure.product.to_owned(), figure.at_once.to_string(), value, verdict]
    };
    let rows: Vec<_> = figures.iter().filter(|figure| figure.store == StoreKind::MySql).map(row).collect();
    let header = ["server", "concurrent", "ratio to bare / PostgreSQL's ratio to bare", "threshold"];
    if rows.is_empty() { String::new() } else { format!("\n{}", table(&header, &rows)) }
}

fn chart(figures: &[Figure]) -> String {
    let bar = |Figure { product, at_once, compared, .. }: &Figure| plot::Bar {
        name: format!("{product}, {at_once} at a time"),
        ratio: compared.ratio,
    };
    let bars: Vec<plot::Bar> = figures.iter().filter(|figure| figure.store != StoreKind::Memory).map(bar).collect();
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

async fn on_mysql(
    options: &Options,
    at_once: usize,
    round: usize,
    server: &MySqlServer,
) -> Result<(Measurement, Measurement)> {
    let url = server.url();
    let bare = async {
        bare::mysql::prepare(&url).await?;
        // The same choice of baseline as on PostgreSQL.
        if at_once == 1 {
            let direct = bare::mysql::Direct::open(&url, at_once).await?;
            return closed_loop::measure(at_once, options.length, move |number| direct.clone().saga(number as i64))
                .await;
        }
        let grouped = bare::mysql::Grouped::open(&url).await?;
        closed_loop::measure(at_once, options.length, move |number| grouped.clone().saga(number as i64)).await
    };
    let ours = async { sagas::measure(Arc::new(MySqlStore::open(&url).await?), at_once, options.length).await };
    alternate(round, bare, ours).await
}
