//! Throughput on a store with many finished runs, relative to an empty store.

use super::Figures;
use crate::harness::closed_loop;
use crate::harness::database::Database;
use crate::harness::report::{Spread, Threshold};
use crate::workload::sagas;
use crate::{Options, Result, lists};

const CONCURRENCY: usize = 16;

pub(super) async fn measure(options: &Options, database: &Database) -> Result<Figures> {
    let empty = database.another()?;
    let full = database.open().await?;
    lists::fill(&*full, options.runs, |_| false).await?;
    let engines = [sagas::engine(empty.open().await?, CONCURRENCY).await?, sagas::engine(full, CONCURRENCY).await?];
    let mut ratios = Vec::new();
    for _ in 0..options.rounds {
        let mut rates = Vec::new();
        for engine in engines.clone() {
            let measured =
                closed_loop::measure(CONCURRENCY, options.length, move |_| sagas::saga(engine.clone())).await?;
            rates.push(measured.rate);
        }
        ratios.push(rates[1] / rates[0]);
    }
    let what = format!("sagas/s with {} finished runs vs. none", options.runs);
    Ok(vec![(what, Spread::of(ratios), Threshold::AtLeast(0.9))])
}
