//! The cost of a step in a saga of 300 steps, relative to a saga of three.

use super::Figures;
use crate::harness::closed_loop;
use crate::harness::database::Database;
use crate::harness::report::{Spread, Threshold};
use crate::workload::sagas;
use crate::{Options, Result};

const CONCURRENCY: usize = 16;

pub(super) async fn measure(options: &Options, database: &Database) -> Result<Figures> {
    let engine = sagas::engine(database.open().await?, CONCURRENCY).await?;
    let mut ratios = Vec::new();
    for _ in 0..options.rounds {
        let mut costs = Vec::new();
        for steps in [3, 300] {
            let engine = engine.clone();
            let operation = move |_| sagas::steps(engine.clone(), steps);
            let measured = closed_loop::measure(CONCURRENCY, options.length, operation).await?;
            costs.push(1.0 / (measured.rate * f64::from(steps)));
        }
        ratios.push(costs[1] / costs[0]);
    }
    Ok(vec![("time per step with 300 steps vs. 3".to_owned(), Spread::of(ratios), Threshold::AtMost(1.0))])
}
