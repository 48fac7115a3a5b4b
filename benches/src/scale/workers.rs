//! The throughput of three workers on one store, relative to one worker on the same CPUs.

use super::Figures;
use crate::harness::closed_loop;
use crate::harness::database::Database;
use crate::harness::report::{Spread, Threshold};
use crate::workload::sagas;
use crate::{Options, Result};

const CONCURRENCY: usize = 48;

pub(super) async fn measure(options: &Options, database: &Database) -> Result<Figures> {
    let mut ratios = Vec::new();
    for _ in 0..options.rounds {
        let mut rates = Vec::new();
        for workers in [1, 3] {
            let mut engines = Vec::new();
            for _ in 0..workers {
                engines.push(sagas::engine(database.open().await?, CONCURRENCY).await?);
            }
            let all = engines.clone();
            let operation = move |number: u64| sagas::saga(all[number as usize % all.len()].clone());
            rates.push(closed_loop::measure(CONCURRENCY, options.length, operation).await?.rate);
            for engine in engines {
                engine.stop(options.length).await;
            }
        }
        ratios.push(rates[1] / rates[0]);
    }
    Ok(vec![("sagas/s with three workers vs. one".to_owned(), Spread::of(ratios), Threshold::AtLeast(0.95))])
}
