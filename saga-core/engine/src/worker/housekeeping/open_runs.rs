//! Counts the open runs of the store, for the gauges and the health report. Ended runs are never read.
//!
//! The count also finds the revisions that have lost their workers, which this worker then tries to take over.

use super::figures::{Audience, Figure};
use super::scheduler::{Context, Spawner, Ticker};
use crate::runtime::revisions::take_over;
use crate::runtime::shared::Shared;
use crate::telemetry::metrics::count_store_error;
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_store::metrics::{Gauge, gauge};
use saga_store::{DefinitionRow, OpenRuns, StoreError};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The maximum time between two counts, and the timeout of one.
const MAX_PAUSE: Duration = Duration::from_secs(900);

/// A run is overdue if no worker has taken it this long after it became due.
const OVERDUE_AFTER: Duration = Duration::from_secs(30);

#[derive(Clone, PartialEq, Eq, Hash)]
enum Series {
    Open(String, State),
    Overdue(String),
    WithoutWorker(String, u32),
}

impl Series {
    fn gauge(&self) -> Gauge {
        match self.clone() {
            Series::Open(saga, state) => gauge!("saga_runs_open", "saga" => saga, "state" => state.name()),
            Series::Overdue(saga) => gauge!("saga_runs_overdue", "saga" => saga),
            Series::WithoutWorker(saga, version) => {
                gauge!("saga_runs_without_worker", "saga" => saga, "version" => version.to_string())
            }
        }
    }
}

/// This worker's contribution to the gauges. A process has one worker per shard, and their contributions add up.
#[derive(Default)]
struct Share(HashMap<Series, u64>);

impl Share {
    fn set(&mut self, mut counts: HashMap<Series, u64>) {
        // A series that no longer occurs goes back to zero.
        for series in self.0.keys() {
            counts.entry(series.clone()).or_default();
        }
        for (series, count) in &counts {
            series.gauge().increment(*count as f64 - self.0.get(series).copied().unwrap_or(0) as f64);
        }
        self.0 = counts;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(HashMap::new());
    }
}

pub(super) fn start(spawner: &mut Spawner<'_>) {
    spawner.spawn(run);
}

async fn run(Context { shared, .. }: Context, mut ticker: Ticker) {
    let mut share = Share::default();
    let mut figure = Figure::new("open runs", MAX_PAUSE);
    // A new worker counts for itself, because the deploy that started it may have left runs without a worker.
    let mut audience = Audience::ThisWorker;
    while ticker.tick().await {
        let counted = async {
            let Some(groups) = figure.update(&shared, audience, read_groups(&shared)).await? else { return Ok(None) };
            count(&shared, groups).await.map(Some)
        };
        let timed_out = |_| Err(StoreError::Unavailable(format!("no response within {MAX_PAUSE:?}")));
        match tokio::time::timeout(MAX_PAUSE, counted).await.unwrap_or_else(timed_out) {
            Ok(Some(counts)) => {
                shared.vitals.set_without_worker(without_worker(&counts));
                share.set(counts);
            }
            Ok(None) => {}
            Err(error) => {
                count_store_error("count");
                warn!(%error, "could not count the open runs; the worker tries again");
            }
        }
        audience = Audience::AllWorkers;
        ticker.reset_after(figure.pause);
    }
}

/// The open runs of one definition and state.
#[derive(Serialize, Deserialize)]
struct Group {
    saga: String,
    version: u32,
    fingerprint: Fingerprint,
    state: State,
    open: u64,
    overdue: u64,
}

async fn read_groups(shared: &Shared) -> Result<Vec<Group>, StoreError> {
    let overdue_before = shared.store.now().await?.minus(OVERDUE_AFTER);
    let mut groups = Vec::new();
    for OpenRuns { definition, state, open, overdue, .. } in shared.store.open_runs(overdue_before).await? {
        let DefinitionRow { saga, version, fingerprint } = definition;
        groups.push(Group { saga, version, fingerprint, state, open, overdue });
    }
    Ok(groups)
}

fn open_states() -> impl Iterator<Item = State> {
    State::ALL.into_iter().filter(|state| !state.is_terminal())
}

fn without_worker(counts: &HashMap<Series, u64>) -> BTreeMap<(String, u32), u64> {
    let runs = counts.iter().filter_map(|(series, runs)| match series {
        Series::WithoutWorker(saga, version) if *runs > 0 => Some(((saga.clone(), *version), *runs)),
        _ => None,
    });
    runs.collect()
}

/// Computes the value of each gauge. It also updates `Shared::peers`, and takes over the revisions that it can.
async fn count(shared: &Shared, groups: Vec<Group>) -> Result<HashMap<Series, u64>, StoreError> {
    let workers = shared.store.workers().await?;
    let registered = shared.registry.rows();
    let peers =
        workers.iter().filter(|worker| registered.iter().all(|definition| worker.definitions.contains(definition)));
    shared.peers.store(peers.count(), Ordering::Relaxed);
    let mut counts = HashMap::new();
    // The series of this worker's sagas are exported even if they have no runs.
    for DefinitionRow { saga, version, .. } in registered {
        counts.extend(open_states().map(|state| (Series::Open(saga.clone(), state), 0)));
        counts.extend([(Series::Overdue(saga.clone()), 0), (Series::WithoutWorker(saga, version), 0)]);
    }
    for Group { saga, version, fingerprint, state, open, overdue } in groups {
        let definition = DefinitionRow { saga, version, fingerprint };
        let mut add = |series, runs| *counts.entry(series).or_default() += runs;
        add(Series::Open(definition.saga.clone(), state), open);
        // The runs of a paused saga wait on purpose.
        add(Series::Overdue(definition.saga.clone()), if shared.paused.has(&definition) { 0 } else { overdue });
        let is_registered_here = shared.registry.get(&definition).is_some();
        let has_worker = is_registered_here || workers.iter().any(|worker| worker.definitions.contains(&definition));
        if !has_worker && !take_over(shared, &definition).await? {
            add(Series::WithoutWorker(definition.saga, definition.version), open);
        }
    }
    Ok(counts)
}
