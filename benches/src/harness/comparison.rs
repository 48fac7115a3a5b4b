//! Paired measurements of the library and a baseline, repeated over several rounds.

use super::closed_loop::Measurement;
use super::report::Spread;
use crate::Result;
use serde::Serialize;

/// The library's figures and those of a baseline. The `bound` fields describe the baseline.
#[derive(Debug, Serialize)]
pub(crate) struct Comparison {
    bound: Spread,
    ours: Spread,
    /// Computed per round, so that noise that affects both sides cancels out.
    pub(crate) ratio: Spread,
    /// CPU seconds per 1,000 sagas, including databases, servers and services.
    bound_processor: Spread,
    processor: Spread,
    /// Disk activity per saga.
    bound_pages: Spread,
    pages: Spread,
    bound_syncs: Spread,
    syncs: Spread,
}

impl Comparison {
    /// Calls `pair` once per round. `pair` returns the baseline's measurement and then the library's.
    pub(crate) async fn measure(
        name: &str,
        rounds: usize,
        pair: impl AsyncFn(usize) -> Result<(Measurement, Measurement)>,
    ) -> Result<Comparison> {
        let mut measured = Vec::new();
        for round in 0..rounds {
            let (bound, ours) = pair(round).await?;
            eprintln!("{name}: {:.0} sagas/s, baseline {:.0}", ours.rate, bound.rate);
            measured.push((bound, ours));
        }
        let spread =
            |figure: &dyn Fn(&(Measurement, Measurement)) -> f64| Spread::of(measured.iter().map(figure).collect());
        Ok(Comparison {
            bound: spread(&|(bound, _)| bound.rate),
            ours: spread(&|(_, ours)| ours.rate),
            ratio: spread(&|(bound, ours)| ours.rate / bound.rate),
            bound_processor: spread(&|(bound, _)| bound.processor),
            processor: spread(&|(_, ours)| ours.processor),
            bound_pages: spread(&|(bound, _)| bound.disk.pages),
            pages: spread(&|(_, ours)| ours.disk.pages),
            bound_syncs: spread(&|(bound, _)| bound.disk.syncs),
            syncs: spread(&|(_, ours)| ours.disk.syncs),
        })
    }

    /// Formats the comparison as a table row.
    pub(crate) fn row(&self, name: &str, at_once: usize) -> Vec<String> {
        vec![
            name.to_owned(),
            at_once.to_string(),
            self.bound.to_string(),
            self.ours.to_string(),
            self.ratio.to_string(),
            format!("{:.3} / {:.3}", self.processor.median, self.bound_processor.median),
            format!("{:.2} / {:.2}", self.pages.median, self.bound_pages.median),
            format!("{:.2} / {:.2}", self.syncs.median, self.bound_syncs.median),
        ]
    }
}

/// Returns the items in a different order for each round. Odd rounds are reversed, and the first item changes every
/// second round, so that no item always follows the same one.
pub(crate) fn in_order_of<T: Copy>(round: usize, items: &[T]) -> Vec<T> {
    let mut items = items.to_vec();
    let first = (round / 2).checked_rem(items.len()).unwrap_or(0);
    items.rotate_left(first);
    if !round.is_multiple_of(2) {
        items.reverse();
    }
    items
}

/// Runs both measurements, and alternates their order from round to round.
pub(crate) async fn alternate<A, B>(round: usize, baseline: A, ours: B) -> Result<(Measurement, Measurement)>
where
    A: Future<Output = Result<Measurement>>,
    B: Future<Output = Result<Measurement>>,
{
    if round.is_multiple_of(2) {
        let baseline = baseline.await?;
        return Ok((baseline, ours.await?));
    }
    let ours = ours.await?;
    Ok((baseline.await?, ours))
}
