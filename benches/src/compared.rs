//! Two that are measured side by side, round by round, and what that says of their ratio. Decides who is first in a round.

use crate::Outcome;
use crate::closed_loop::Measured;
use crate::report::Spread;
use serde::Serialize;

/// Of the server: enough room that no checkpoint falls into a measurement.
pub(crate) const SETTINGS: [&str; 3] = ["shared_buffers=512MB", "max_wal_size=4GB", "max_connections=200"];

/// Ours beside what it is measured against.
#[derive(Debug, Serialize)]
pub(crate) struct Compared {
    bound: Spread,
    ours: Spread,
    /// Of each round, so that what disturbed both disturbs neither.
    pub(crate) ratio: Spread,
    /// Seconds of processor time for a thousand sagas, that of databases, servers and services included.
    bound_processor: Spread,
    pub(crate) processor: Spread,
    /// What the disks did for one saga.
    bound_pages: Spread,
    pages: Spread,
    bound_syncs: Spread,
    syncs: Spread,
}

impl Compared {
    /// Measures both so often; `pair` does it once, in an order that depends on the round.
    pub(crate) async fn of(
        name: &str,
        rounds: usize,
        pair: impl AsyncFn(usize) -> Outcome<(Measured, Measured)>,
    ) -> Outcome<Compared> {
        let mut measured = Vec::new();
        for round in 0..rounds {
            let (bound, ours) = pair(round).await?;
            eprintln!("{name}: {:.0} of {:.0} sagas/s", ours.rate, bound.rate);
            measured.push((bound, ours));
        }
        let of = |figure: &dyn Fn(&(Measured, Measured)) -> f64| Spread::of(measured.iter().map(figure).collect());
        Ok(Compared {
            bound: of(&|(bound, _)| bound.rate),
            ours: of(&|(_, ours)| ours.rate),
            ratio: of(&|(bound, ours)| ours.rate / bound.rate),
            bound_processor: of(&|(bound, _)| bound.processor),
            processor: of(&|(_, ours)| ours.processor),
            bound_pages: of(&|(bound, _)| bound.disk.pages),
            pages: of(&|(_, ours)| ours.disk.pages),
            bound_syncs: of(&|(bound, _)| bound.disk.syncs),
            syncs: of(&|(_, ours)| ours.disk.syncs),
        })
    }

    /// A row of a table about it.
    pub(crate) fn row(&self, name: &str, at_once: usize, goal: String) -> Vec<String> {
        vec![
            name.to_owned(),
            at_once.to_string(),
            self.bound.to_string(),
            self.ours.to_string(),
            self.ratio.to_string(),
            goal,
            format!("{:.3} / {:.3}", self.processor.median, self.bound_processor.median),
            format!("{:.2} / {:.2}", self.pages.median, self.bound_pages.median),
            format!("{:.2} / {:.2}", self.syncs.median, self.bound_syncs.median),
        ]
    }
}

/// Which of two is measured first changes from round to round.
pub(crate) async fn in_turn<A, B>(round: usize, bare: A, ours: B) -> Outcome<(Measured, Measured)>
where
    A: Future<Output = Outcome<Measured>>,
    B: Future<Output = Outcome<Measured>>,
{
    if round.is_multiple_of(2) {
        let bare = bare.await?;
        return Ok((bare, ours.await?));
    }
    let ours = ours.await?;
    Ok((bare.await?, ours))
}
