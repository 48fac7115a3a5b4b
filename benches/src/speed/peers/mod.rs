//! Comparisons with other engines ("peers") on the same shapes. Their programs are in `benches/peers`.
//!
//! In each round, this library and each peer start on an empty database, run their shapes, and stop. Only one of them
//! runs at a time, so none pays for another's background work.

mod http;
mod install;
mod network;
mod peer;
mod process;
mod restate;
mod temporal;

use super::shapes::{self, Summary, ratio};
use crate::harness::closed_loop::{Amount, Measurement};
use crate::harness::comparison::in_order_of;
use crate::harness::database::StoreKind;
use crate::harness::report::{Report, Spread, Threshold, table};
use crate::workload::deployment;
use crate::workload::shapes::Shape;
use crate::{Options, Result};
use network::{Delay, DistantDatabase};
use peer::{Peer, Running};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The default length of a measurement. The warm-up takes half as long. Engines with a JIT compiler or with adaptive
/// polling need that long to reach their steady rate.
const LENGTH: Duration = Duration::from_secs(10);

pub(super) type Case = (Peer, Delay, shapes::Case);

/// A peer, or `None` for this library.
type Contender = Option<Peer>;

pub(super) fn cases() -> impl Iterator<Item = Case> {
    let mut cases = Vec::new();
    for case in shapes::cases() {
        for peer in Peer::ALL.into_iter().filter(|peer| peer.has(case.store, case.shape)) {
            cases.extend(Delay::all_for(case.store).iter().map(|delay| (peer, *delay, case)));
        }
    }
    cases.into_iter()
}

/// Installs the peers of these cases, and no others.
pub(super) fn install(cases: &[Case]) -> Result<()> {
    let peers: BTreeSet<Peer> = cases.iter().map(|(peer, ..)| *peer).collect();
    peers.into_iter().try_for_each(Peer::install)
}

#[derive(Debug, Serialize)]
struct Figure {
    #[serde(flatten)]
    case: shapes::Case,
    delay_ms: Delay,
    peer: Contender,
    #[serde(flatten)]
    summary: Summary,
    /// This library's throughput as a multiple of the peer's, computed per round.
    ratio: Option<Spread>,
    threshold: Threshold,
}

/// The results so far, on one store with one delay.
struct Results {
    delay: Delay,
    measured: BTreeMap<(shapes::Case, Contender), Vec<Measurement>>,
    /// The error of each case that has failed. Such a case has no figures, and is not tried again.
    failed: BTreeMap<(shapes::Case, Contender), String>,
}

impl Results {
    /// Measures one round of one contender. An overloaded engine can fail, which must not lose the other figures.
    async fn add_round(&mut self, contender: Contender, cases: Vec<shapes::Case>, length: Duration) -> Result<()> {
        let mut running = None;
        for case in cases {
            if self.failed.contains_key(&(case, contender)) {
                continue;
            }
            let session = match &mut running {
                Some(session) => session,
                None => running.insert(Session::start(contender, case.store, self.delay).await?),
            };
            let name = format!("{} {} {}", name(contender), case.cells().join(" "), self.delay);
            match session.measure(case, length).await {
                Ok(measurement) => {
                    eprintln!("{name}: {:.0} sagas/s", measurement.rate);
                    self.measured.entry((case, contender)).or_default().push(measurement);
                }
                Err(error) => {
                    eprintln!("{name} failed: {error}");
                    self.measured.remove(&(case, contender));
                    self.failed.insert((case, contender), format!("{name} failed: {error}\n"));
                    running = None;
                }
            }
        }
        Ok(())
    }
}

pub(super) async fn measure(options: &Options, cases: &[Case]) -> Result<Report> {
    let mut plans: BTreeMap<(StoreKind, Delay), BTreeMap<Contender, BTreeSet<shapes::Case>>> = BTreeMap::new();
    for &(peer, delay, case) in cases {
        let plan = plans.entry((case.store, delay)).or_default();
        plan.entry(Some(peer)).or_default().insert(case);
        plan.entry(None).or_default().insert(case);
    }
    let (mut figures, mut notes, mut has_failed) = (Vec::new(), String::new(), false);
    for ((_, delay), plan) in plans {
        notes.push_str(&delay.check().await?);
        let mut results = Results { delay, measured: BTreeMap::new(), failed: BTreeMap::new() };
        let plan: Vec<_> = plan.iter().collect();
        for round in 0..options.rounds {
            for (&contender, cases) in in_order_of(round, &plan) {
                results.add_round(contender, order(round, cases), options.seconds.unwrap_or(LENGTH)).await?;
            }
        }
        for (&(case, peer), rounds) in &results.measured {
            let ratio = peer.and(results.measured.get(&(case, None))).map(|ours| ratio(ours, rounds));
            let summary = Summary::of(rounds);
            figures.push(Figure {
                case,
                delay_ms: delay,
                peer,
                summary,
                ratio,
                threshold: delay.threshold(case.at_once),
            });
        }
        has_failed |= !results.failed.is_empty();
        notes.extend(results.failed.into_values());
    }
    let are_met = figures.iter().all(|figure| figure.ratio.is_none_or(|ratio| figure.threshold.accepts(ratio)));
    let text = format_table(&figures) + &notes;
    Ok(Report { text, figures: serde_json::to_value(figures)?, passed: are_met && !has_failed })
}

/// Varies the order of the cases. The realistic shape stays last, because it can leave a backlog of background work.
fn order(round: usize, cases: &BTreeSet<shapes::Case>) -> Vec<shapes::Case> {
    let mut cases = in_order_of(round, &cases.iter().copied().collect::<Vec<_>>());
    cases.sort_by_key(|case| case.shape == Shape::Realistic);
    cases
}

fn name(contender: Contender) -> String {
    contender.map_or_else(|| "ours".to_owned(), |peer| peer.to_string())
}

fn format_table(figures: &[Figure]) -> String {
    let header = [
        "store",
        "concurrent",
        "shape",
        "delay",
        "engine",
        "sagas/s",
        "ours / peer",
        "p50 / p99 ms",
        "CPU ms per saga",
        "syncs per saga",
        "threshold",
    ];
    let row = |Figure { case, delay_ms, peer, summary, ratio, threshold }: &Figure| {
        let cells = vec![
            delay_ms.to_string(),
            name(*peer),
            summary.rate.to_string(),
            ratio.map(|ratio| ratio.to_string()).unwrap_or_default(),
            summary.latency.to_string(),
            format!("{:.2}", summary.processor.median),
            format!("{:.2}", summary.syncs.median),
            ratio.map(|ratio| threshold.verdict(ratio)).unwrap_or_default(),
        ];
        [case.cells(), cells].concat()
    };
    table(&header, &figures.iter().map(row).collect::<Vec<_>>())
}

/// One contender during one round.
enum Session {
    Ours(DistantDatabase),
    Peer(Running),
}

impl Session {
    async fn start(contender: Contender, store: StoreKind, delay: Delay) -> Result<Session> {
        Ok(match contender {
            None => Session::Ours(DistantDatabase::new(store, delay).await?),
            Some(peer) => Session::Peer(peer.start(store, delay).await?),
        })
    }

    async fn measure(&mut self, case: shapes::Case, length: Duration) -> Result<Measurement> {
        let shapes::Case { shape, at_once, .. } = case;
        let warm_up = length / 2;
        match self {
            Session::Ours(database) => deployment::measure(&database.address()?, shape, at_once, warm_up, length).await,
            Session::Peer(peer) => {
                peer.prepare(shape, at_once).await?;
                let (tasks, amount) = deployment::warm_up_load(at_once, warm_up);
                peer.run(shape, tasks, amount).await?;
                Measurement::of(peer.run(shape, at_once, Amount::lasting(length))).await
            }
        }
    }
}
