//! The throughput and latency of each shape, and its throughput relative to the plain saga in the same round.

use crate::harness::closed_loop::Measurement;
use crate::harness::comparison::in_order_of;
use crate::harness::database::{Database, StoreKind};
use crate::harness::report::{Latency, Report, Spread, Threshold, table};
use crate::workload::deployment;
use crate::workload::shapes::Shape;
use crate::{Options, Result};
use serde::Serialize;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Case {
    pub(super) store: StoreKind,
    pub(super) at_once: usize,
    pub(super) shape: Shape,
}

impl Case {
    /// Returns the first cells of this case's table row.
    pub(super) fn cells(self) -> Vec<String> {
        vec![self.store.to_string(), self.at_once.to_string(), self.shape.to_string()]
    }

    /// Returns the smallest acceptable ratio to the plain saga: about a tenth below the lowest that is measured.
    fn threshold(self) -> Threshold {
        match self.shape {
            Shape::Plain | Shape::Realistic => Threshold::None,
            // MySQL has no notifications, so this ratio shows only the polling intervals of the worker and the client.
            Shape::Client if self.store == StoreKind::MySql => Threshold::None,
            Shape::Client if self.at_once == 1 => Threshold::AtLeast(0.3),
            Shape::Client => Threshold::AtLeast(0.45),
            Shape::Signal => Threshold::AtLeast(0.35),
            Shape::Child if self.at_once == 1 => Threshold::AtLeast(0.27),
            Shape::Child => Threshold::AtLeast(0.24),
            Shape::Exclusive => Threshold::AtLeast(0.56),
            Shape::Limit => Threshold::AtLeast(0.72),
        }
    }
}

/// Returns all cases, ordered by store and concurrency.
pub(super) fn cases() -> impl Iterator<Item = Case> {
    let mut cases = Vec::new();
    for store in StoreKind::DURABLE {
        for shape in Shape::ALL {
            cases.extend(shape.concurrencies().iter().map(|&at_once| Case { store, at_once, shape }));
        }
    }
    cases.sort();
    cases.into_iter()
}

/// The figures of one case over all rounds.
#[derive(Debug, Serialize)]
pub(super) struct Summary {
    /// Sagas per second.
    pub(super) rate: Spread,
    /// Computed over the sagas of all rounds, because one round can have too few for a 99th percentile.
    pub(super) latency: Latency,
    /// CPU milliseconds per saga, including servers and clients.
    pub(super) processor: Spread,
    /// Disk syncs per saga.
    pub(super) syncs: Spread,
}

impl Summary {
    pub(super) fn of(rounds: &[Measurement]) -> Summary {
        let spread = |figure: fn(&Measurement) -> f64| Spread::of(rounds.iter().map(figure).collect());
        Summary {
            rate: spread(|round| round.rate),
            latency: Latency::of(rounds.iter().flat_map(|round| round.latencies.iter().copied())),
            processor: spread(|round| round.processor),
            syncs: spread(|round| round.disk.syncs),
        }
    }
}

/// Divides the rates of two cases round by round.
pub(super) fn ratio(rounds: &[Measurement], baseline: &[Measurement]) -> Spread {
    Spread::of(rounds.iter().zip(baseline).map(|(round, baseline)| round.rate / baseline.rate).collect())
}

#[derive(Debug, Serialize)]
struct Figure {
    #[serde(flatten)]
    case: Case,
    #[serde(flatten)]
    summary: Summary,
    /// `None` for the plain saga itself, and for the realistic shape, whose steps are not comparable.
    ratio: Option<Spread>,
    threshold: Threshold,
}

pub(super) async fn measure(options: &Options, cases: &[Case]) -> Result<Report> {
    let mut figures = Vec::new();
    for group in cases.chunk_by(|a, b| (a.store, a.at_once) == (b.store, b.at_once)) {
        figures.extend(measure_group(options, group).await?);
    }
    let header =
        ["store", "concurrent", "shape", "sagas/s", "ratio to plain", "p50 / p99 ms", "CPU ms per saga", "threshold"];
    let row = |Figure { case, summary, ratio, threshold }: &Figure| {
        let cells = vec![
            summary.rate.to_string(),
            ratio.map(|ratio| ratio.to_string()).unwrap_or_default(),
            summary.latency.to_string(),
            format!("{:.2}", summary.processor.median),
            ratio.map(|ratio| threshold.verdict(ratio)).unwrap_or_default(),
        ];
        [case.cells(), cells].concat()
    };
    Ok(Report {
        text: table(&header, &figures.iter().map(row).collect::<Vec<_>>()),
        passed: figures.iter().all(|figure| figure.ratio.is_none_or(|ratio| figure.threshold.accepts(ratio))),
        figures: serde_json::to_value(figures)?,
    })
}

/// Measures cases with the same store and concurrency on one database, together with their plain saga.
async fn measure_group(options: &Options, group: &[Case]) -> Result<Vec<Figure>> {
    let plain = Case { shape: Shape::Plain, ..*group.first().ok_or("a group has no cases")? };
    let mut cases = group.to_vec();
    if !cases.contains(&plain) && Shape::Plain.concurrencies().contains(&plain.at_once) {
        cases.push(plain);
    }
    let database = Database::new(plain.store)?;
    let address = database.address()?;
    let mut measured: BTreeMap<Case, Vec<Measurement>> = BTreeMap::new();
    for round in 0..options.rounds {
        for case in in_order_of(round, &cases) {
            let measurement =
                deployment::measure(&address, case.shape, case.at_once, options.length / 5, options.length).await?;
            eprintln!("shapes {}: {:.0} sagas/s", case.cells().join(" "), measurement.rate);
            measured.entry(case).or_default().push(measurement);
        }
    }
    let figure = |(&case, rounds): (&Case, &Vec<Measurement>)| Figure {
        case,
        summary: Summary::of(rounds),
        ratio: measured.get(&plain).filter(|_| case != plain).map(|baseline| ratio(rounds, baseline)),
        threshold: case.threshold(),
    };
    Ok(measured.iter().map(figure).collect())
}
