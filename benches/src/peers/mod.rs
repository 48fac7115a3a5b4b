//! Comparisons with other engines ("peers") on the same three steps: DBOS against our PostgreSQL store, and Restate
//! against our SQLite store.

mod dbos;
mod http;
mod install;
mod process;
mod restate;

use crate::closed_loop::Measurement;
use crate::comparison::Comparison;
use crate::report::table;
use crate::{Options, Result};
use serde::Serialize;
use std::time::Duration;

/// Pairs of a concurrency level and our throughput goal at that level, as a multiple of the peer's throughput.
const DBOS_GOALS: [(usize, f64); 2] = [(16, 10.0), (128, 30.0)];
const RESTATE_GOALS: [(usize, f64); 2] = [(16, 10.0), (128, 25.0)];

/// The warm-up time of a peer. Ours is shorter, because this library has no JIT compiler.
const WARM_UP: Duration = Duration::from_millis(1_500);

#[derive(Debug, Serialize)]
pub(crate) struct Figure {
    peer: &'static str,
    at_once: usize,
    #[serde(flatten)]
    compared: Comparison,
    /// The minimum ratio.
    goal: f64,
}

impl Figure {
    async fn measure(
        peer: &'static str,
        (at_once, goal): (usize, f64),
        rounds: usize,
        pair: impl AsyncFn(usize) -> Result<(Measurement, Measurement)>,
    ) -> Result<Figure> {
        Ok(Figure {
            peer,
            at_once,
            compared: Comparison::measure(&format!("{peer} {at_once}"), rounds, pair).await?,
            goal,
        })
    }

    pub(crate) fn meets_goal(&self) -> bool {
        self.compared.ratio.median >= self.goal
    }
}

/// Measures the selected peers. The others are neither installed nor started.
pub(crate) async fn figures(options: &Options) -> Result<Vec<Figure>> {
    let wanted = |peer: &str, goals: [(usize, f64); 2]| -> Vec<(usize, f64)> {
        goals.into_iter().filter(|(at_once, _)| options.wants(&format!("peer-{peer}-{at_once}"))).collect()
    };
    let (dbos_goals, restate_goals) = (wanted("dbos", DBOS_GOALS), wanted("restate", RESTATE_GOALS));
    let mut figures = Vec::new();
    if !dbos_goals.is_empty() {
        let dbos = dbos::Dbos::install()?;
        for goal in dbos_goals {
            let pair = async |round| dbos.compare(goal.0, options.length, round).await;
            figures.push(Figure::measure("DBOS", goal, options.rounds, pair).await?);
        }
    }
    if !restate_goals.is_empty() {
        let restate = restate::Restate::install()?;
        for goal in restate_goals {
            let pair = async |round| restate.compare(goal.0, options.length, round).await;
            figures.push(Figure::measure("Restate", goal, options.rounds, pair).await?);
        }
    }
    Ok(figures)
}

/// Formats the figures as a table.
pub(crate) fn format_table(figures: &[Figure]) -> String {
    let row = |figure: &Figure| figure.compared.row(figure.peer, figure.at_once, figure.goal.to_string());
    let header = [
        "peer",
        "concurrency",
        "peer sagas/s",
        "ours",
        "ratio",
        "goal",
        "CPU s per 1000: ours / peer",
        "pages per saga",
        "syncs per saga",
    ];
    table(&header, &figures.iter().map(row).collect::<Vec<_>>())
}
