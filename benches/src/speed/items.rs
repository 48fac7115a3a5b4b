//! The cost per item in runs of 100 and of 1,000 items.
//!
//! The memory store is included, because on a disk the commits can hide growth in the engine's own cost.

use crate::harness::comparison::in_order_of;
use crate::harness::database::{Database, StoreKind};
use crate::harness::report::{Report, Spread, Threshold, table};
use crate::workload::items::Items;
use crate::{Options, Result};
use serde::Serialize;

const SIZES: [u32; 2] = [100, 1_000];

/// The number of runs that a replay resumes at once, at both sizes.
const REPLAYED_RUNS: u32 = 16;

const THRESHOLD: Threshold = Threshold::AtMost(1.25);

pub(super) type Case = (StoreKind, Items);

pub(super) fn cases() -> impl Iterator<Item = Case> {
    StoreKind::ALL.into_iter().flat_map(|store| Items::ALL.map(|items| (store, items)))
}

#[derive(Debug, Serialize)]
struct Figure {
    store: StoreKind,
    shape: Items,
    /// Microseconds per item, for each of [`SIZES`].
    small: Spread,
    large: Spread,
    ratio: Spread,
}

pub(super) async fn measure(options: &Options, cases: &[Case]) -> Result<Report> {
    let mut figures = Vec::new();
    for &(store, shape) in cases {
        let database = Database::new(store)?;
        let mut rounds = Vec::new();
        for round in 0..options.rounds {
            let mut costs = [0.0; 2];
            for size in in_order_of(round, &[0, 1]) {
                costs[size] = cost_per_item(&database, shape, SIZES[size]).await?;
            }
            eprintln!("items {store} {shape}: {:.1} and {:.1} microseconds per item", costs[0], costs[1]);
            rounds.push(costs);
        }
        let spread = |figure: fn(&[f64; 2]) -> f64| Spread::of(rounds.iter().map(figure).collect());
        let (small, large) = (spread(|[small, _]| *small), spread(|[_, large]| *large));
        figures.push(Figure { store, shape, small, large, ratio: spread(|[small, large]| large / small) });
    }
    let header = ["store", "shape", "microseconds per item of 100", "of 1000", "ratio", "threshold"];
    let row = |Figure { store, shape, small, large, ratio }: &Figure| {
        let spreads = [small, large, ratio].map(Spread::to_string).to_vec();
        [vec![store.to_string(), shape.to_string()], spreads, vec![THRESHOLD.verdict(*ratio)]].concat()
    };
    Ok(Report {
        text: table(&header, &figures.iter().map(row).collect::<Vec<_>>()),
        passed: figures.iter().all(|figure| THRESHOLD.accepts(figure.ratio)),
        figures: serde_json::to_value(figures)?,
    })
}

/// Returns the microseconds per item in runs of `items` items.
async fn cost_per_item(database: &Database, shape: Items, items: u32) -> Result<f64> {
    // Both sizes execute the same number of items in total.
    let runs = if shape == Items::Replay { REPLAYED_RUNS } else { 2 * SIZES[1] / items };
    Ok(shape.time(database, runs, items).await?.as_secs_f64() * 1e6 / f64::from(runs * items))
}
