//! Our sagas beside those of others that do the same three steps: DBOS on the same PostgreSQL, Restate beside SQLite.
//!
//! Decides who is compared with whom, and what is to be reached. Must not know how a peer is driven.

mod dbos;
mod http;
mod install;
mod restate;
mod started;

use crate::closed_loop::Measured;
use crate::compared::Compared;
use crate::report::table;
use crate::{Options, Outcome};
use serde::Serialize;
use std::time::Duration;

/// At a time, and how many times as many sagas as the peer.
const GOALS_BESIDE_DBOS: [(usize, f64); 2] = [(16, 10.0), (128, 30.0)];
const GOALS_BESIDE_RESTATE: [(usize, f64); 2] = [(16, 10.0), (128, 25.0)];

/// What a peer does before it counts. Ours needs less: it has no code that is compiled while it runs.
const WARM_UP: Duration = Duration::from_millis(1_500);

#[derive(Debug, Serialize)]
pub(crate) struct Figure {
    peer: &'static str,
    at_once: usize,
    #[serde(flatten)]
    compared: Compared,
    /// What the ratio is to reach.
    goal: f64,
}

impl Figure {
    async fn of(
        peer: &'static str,
        (at_once, goal): (usize, f64),
        rounds: usize,
        pair: impl AsyncFn(usize) -> Outcome<(Measured, Measured)>,
    ) -> Outcome<Figure> {
        Ok(Figure { peer, at_once, compared: Compared::of(&format!("{peer} {at_once}"), rounds, pair).await?, goal })
    }

    pub(crate) fn is_reached(&self) -> bool {
        self.compared.ratio.median >= self.goal
    }
}

/// Measures what is wanted. Nothing is installed or started for a peer that is not.
pub(crate) async fn figures(options: &Options) -> Outcome<Vec<Figure>> {
    let wanted = |peer: &str, goals: [(usize, f64); 2]| -> Vec<(usize, f64)> {
        goals.into_iter().filter(|(at_once, _)| options.wants(&format!("peer-{peer}-{at_once}"))).collect()
    };
    let (beside_dbos, beside_restate) = (wanted("dbos", GOALS_BESIDE_DBOS), wanted("restate", GOALS_BESIDE_RESTATE));
    let mut figures = Vec::new();
    if !beside_dbos.is_empty() {
        let dbos = dbos::Dbos::install()?;
        for goal in beside_dbos {
            let pair = async |round| dbos.beside_ours(goal.0, options.length, round).await;
            figures.push(Figure::of("DBOS", goal, options.rounds, pair).await?);
        }
    }
    if !beside_restate.is_empty() {
        let restate = restate::Restate::install()?;
        for goal in beside_restate {
            let pair = async |round| restate.beside_ours(goal.0, options.length, round).await;
            figures.push(Figure::of("Restate", goal, options.rounds, pair).await?);
        }
    }
    Ok(figures)
}

/// The figures as a person reads them.
pub(crate) fn printed(figures: &[Figure]) -> String {
    let row = |figure: &Figure| figure.compared.row(figure.peer, figure.at_once, figure.goal.to_string());
    let head = [
        "peer",
        "at a time",
        "its sagas/s",
        "ours",
        "ratio",
        "goal",
        "CPU s per 1000: ours / its",
        "pages per saga",
        "syncs per saga",
    ];
    table(&head, &figures.iter().map(row).collect::<Vec<_>>())
}
