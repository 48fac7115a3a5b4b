//! Detects a deploy that changes a `once` key. Earlier claims do not cover the new key, so an effect could be repeated.
//!
//! A starting worker computes the key of each step's latest claim again. If it differs, the step's next effect opens a
//! non-blocking review: a worker can open reviews only for the runs that it holds.

use super::registry::RegisteredSaga;
use super::shared::Shared;
use crate::authoring::InputReader;
use crate::storage::codec::{self, LoadError};
use crate::sync::Mutex;
use saga_model::decide::{State, once};
use saga_model::journal::{Run, StepState};
use saga_model::run::{CallNumber, RunId};
use saga_store::{Page, RunFilter, StoreError};
use std::collections::{BTreeMap, BTreeSet};

/// The number of a saga's latest runs that are searched, and also that of its latest completed runs.
const SAMPLE: u32 = 20;

/// The steps of one saga whose keys have changed.
#[derive(Default)]
pub(crate) struct ChangedKeys(Mutex<BTreeMap<String, Change>>);

struct Change {
    /// A run that has claimed a key of the old form.
    earlier: RunId,
    reported_by: Option<(RunId, CallNumber)>,
}

impl ChangedKeys {
    /// Returns a run with the old key if this is the step's first call since the change, or a repetition of that call.
    pub(crate) fn report(&self, step: &str, call: (RunId, CallNumber)) -> Option<RunId> {
        let mut changes = self.0.lock();
        let change = changes.get_mut(step)?;
        (*change.reported_by.get_or_insert(call) == call).then_some(change.earlier)
    }
}

/// Compares the keys of each saga's latest version, which new runs use.
pub(crate) async fn find_changes(shared: &Shared) {
    for saga in BTreeMap::from_iter(shared.registry.sorted().map(|saga| (saga.definition.name, saga))).into_values() {
        // The check must not keep a worker from starting, for example while its codec's service is down.
        if !saga.once.is_empty()
            && let Err(error) = search(shared, saga).await
        {
            warn!(saga = saga.definition.name, %error, "could not compare the `once` keys with earlier claims");
        }
    }
}

async fn search(shared: &Shared, saga: &RegisteredSaga) -> Result<(), StoreError> {
    let mut unseen = BTreeSet::from_iter(saga.once.iter().copied());
    // In a backlog, the latest runs have made no call yet.
    for states in [Vec::new(), vec![State::Completed]] {
        let filter = RunFilter { states, saga: Some(saga.row.saga.clone()), ..RunFilter::default() };
        for row in shared.store.list(filter, Page::first(SAMPLE)).await? {
            match codec::load(&*shared.store, &shared.encoding, row.run).await {
                Ok(run) => compare(saga, &run, &mut unseen),
                Err(LoadError::Store(error)) => return Err(error),
                // The run is purged, erased or broken.
                Err(_) => {}
            }
            if unseen.is_empty() {
                return Ok(());
            }
        }
    }
    Ok(())
}

/// Checks the run's latest call of each of the `unseen` steps, and removes those steps.
fn compare(saga: &RegisteredSaga, run: &Run, unseen: &mut BTreeSet<&str>) {
    for (call, step) in run.steps().rev().filter(|(call, _)| run.claim(*call).is_some()) {
        if unseen.remove(&*step.step) && has_same_key(saga, run, call, step) != Some(true) {
            warn!(run = %run.id, step = step.step, "the step no longer computes the `once` key that this run claimed");
            saga.changed_keys.0.lock().insert(step.step.clone(), Change { earlier: run.id, reported_by: None });
        }
    }
    for (_, step) in once::unclaimed(run, &saga.once) {
        if run.ended().is_some() && unseen.remove(&*step.step) {
            warn!(run = %run.id, step = step.step, "runs that ended before the step declared `once` hold no claim");
        }
    }
}

/// Returns `None` if the step can no longer read the call's inputs.
fn has_same_key(saga: &RegisteredSaga, run: &Run, call: CallNumber, step: &StepState) -> Option<bool> {
    let (claim, once) = (run.claim(call)?, saga.steps.extras.get(step.step.as_str())?.once?);
    let evidence = run.outputs(step.needs.iter().chain(&step.consumes));
    let inputs = InputReader::new(run.id, &step.inputs, &evidence).ok()?;
    Some(once.key(&run.tenant, &inputs).ok()? == claim.key)
}
