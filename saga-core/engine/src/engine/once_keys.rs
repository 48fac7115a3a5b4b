//! Checks the `once` keys when a worker starts.
//!
//! A step with `once(name = value)` takes effect once for each value, such as an order ID. Its `once` *key* is a digest
//! of that value, and a *claim* is the stored record that a run has taken the key.
//!
//! Earlier claims do not cover a key that a deploy has changed, so an effect could be repeated. The worker computes the
//! keys of the latest claims again. If one differs, the step's next effect opens a non-blocking review: a worker can
//! open reviews only for the runs that it holds.

use crate::authoring::InputReader;
use crate::runtime::registry::{RegisteredSaga, Registry};
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use crate::storage::reviews::has_opened_since;
use saga_model::decide::{State, once};
use saga_model::definition::{Revision, Values};
use saga_model::exchange::Code;
use saga_model::journal::{Run, StepState};
use saga_model::run::{CallNumber, RunId};
use saga_store::{DefinitionRow, Page, ReviewRow, RunFilter, StoreError, registers};
use std::collections::{BTreeMap, BTreeSet};

/// The size of each sample: a saga's latest runs, its latest completed runs, and the latest claims of a run.
const SAMPLE: u32 = 20;

/// Returns the steps with `once` that a new run can call.
fn current_steps(saga: &RegisteredSaga) -> Vec<&'static str> {
    let revision = saga.revision();
    saga.once.iter().copied().filter(|step| !revision.is_retired(step, Some(saga.row.version))).collect()
}

/// Warns of each name that several steps get from the short form `once(input)`. Two steps with `once(order)` look as if
/// each had its own key, but they share one, so only one of them is sent for an order.
pub(crate) fn warn_of_shared_names(registry: &Registry) {
    let mut steps_by_name: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for saga in registry.latest_versions().into_iter().filter(|saga| !saga.once.is_empty()) {
        for once in current_steps(saga).into_iter().filter_map(|step| saga.steps.extras.get(step)?.once) {
            steps_by_name.entry(once.name).or_default().extend(once.short_form_of);
        }
    }
    for (name, steps) in steps_by_name.into_iter().filter(|(_, steps)| steps.len() > 1) {
        warn!(
            key = name,
            ?steps,
            "these steps share one `once` key, so only one of them is sent for each value: write `once(name = value)`, \
             with different names unless that is intended"
        );
    }
}

/// Compares the keys of new runs with the latest claims.
pub(crate) async fn find_changes(shared: &Shared) {
    for saga in shared.registry.latest_versions() {
        // The check must not keep a worker from starting, for example while its codec's service is down.
        if !saga.once.is_empty()
            && let Err(error) = compare_with_claims(shared, saga).await
        {
            warn!(saga = saga.definition.name, %error, "could not compare the `once` keys with earlier claims");
        }
    }
}

/// Recomputes the keys that the saga's latest runs have claimed, and warns of each step whose key has changed. Also
/// warns if an ended run has an effect without a claim.
async fn compare_with_claims(shared: &Shared, saga: &RegisteredSaga) -> Result<(), StoreError> {
    // A step leaves this set at its first mismatch, so that it is reported at most once.
    let mut unchanged = BTreeSet::from_iter(saga.once.iter().copied());
    let mut unclaimed = None;
    let current = current_steps(saga);
    for id in latest_runs(shared, saga).await? {
        let run = match codec::load(&*shared.store, &shared.encoding, id).await {
            Ok(run) => run,
            Err(LoadError::Store(error)) => return Err(error),
            // The run is purged, erased or broken.
            Err(_) => continue,
        };
        compare_claims_of_run(shared, saga, &current, &run, &mut unchanged).await?;
        if unclaimed.is_none() && run.ended().is_some() && shared.profile.logs_advice {
            unclaimed = unprotected_step(shared, saga, &run).await?.map(|step| (id, step));
        }
    }
    if let Some((run, step)) = unclaimed {
        warn!(%run, step, "runs that ended before the step declared `once` hold no claim");
    }
    Ok(())
}

/// Compares the run's latest claims with the keys that the `current` steps compute from the same inputs. Only the steps
/// in `unchanged` are compared, and a step whose key differs is removed from that set.
async fn compare_claims_of_run(
    shared: &Shared,
    saga: &RegisteredSaga,
    current: &[&'static str],
    run: &Run,
    unchanged: &mut BTreeSet<&'static str>,
) -> Result<(), StoreError> {
    let claimed = run.steps().rev().filter(|(call, _)| run.claim(*call).is_some() && !run.is_void(*call));
    let claimed = Vec::from_iter(claimed.take(SAMPLE as usize));
    let has_replaced_step = claimed.iter().any(|(_, step)| !current.contains(&step.step.as_str()));
    let earlier = if has_replaced_step { revision_of(shared, run).await? } else { None };
    for (call, step) in claimed {
        for name in successors(saga, current, earlier.as_ref(), run, call) {
            if !unchanged.contains(name) || has_same_key(saga, name, run, call, step) {
                continue;
            }
            unchanged.remove(name);
            if is_reported(shared, name, run, call, step).await? {
                continue;
            }
            warn!(run = %run.id, step = name, "the step does not reproduce the `once` key that this run claimed");
            if let Some(changed) = saga.changed_keys.get(name) {
                changed.set(run.id);
            }
        }
    }
    Ok(())
}

/// Returns the step of the run's first effect without a claim, unless another run has claimed that key since.
async fn unprotected_step(shared: &Shared, saga: &RegisteredSaga, run: &Run) -> Result<Option<String>, StoreError> {
    let Some((_, step)) = once::unclaimed(run, &saga.once).next() else { return Ok(None) };
    let is_protected = match once_key_of(saga, &step.step, run, step) {
        Some(once_key) => is_claimed(shared, &once_key).await?,
        None => false,
    };
    if is_protected { Ok(None) } else { Ok(Some(step.step.clone())) }
}

async fn is_claimed(shared: &Shared, once_key: &str) -> Result<bool, StoreError> {
    let Some(store) = shared.store.registers() else { return Ok(false) };
    Ok(registers::read(store, &once::register_name(once_key)).await?.is_some())
}

/// Returns the steps with which a new run makes a call like this one: its own step, or those that have replaced it.
///
/// `current` are the steps with `once` that a new run can call. `earlier` is the revision of the run's own code.
fn successors(
    saga: &RegisteredSaga,
    current: &[&'static str],
    earlier: Option<&Revision>,
    run: &Run,
    call: CallNumber,
) -> Vec<&'static str> {
    let Some((step, claim)) = run.step(call).zip(run.claim(call)) else { return Vec::new() };
    if let Some(same_step) = current.iter().find(|name| **name == step.step) {
        return vec![same_step];
    }
    // A step that the run's own code could call is no replacement.
    let is_new = |step: &str| earlier.is_none_or(|earlier| !earlier.steps().contains(step));
    let has_key = |step: &str| {
        saga.steps.extras.get(step).and_then(|extras| extras.once).is_some_and(|once| once.name == claim.name)
    };
    current.iter().copied().filter(|other| has_key(other) && is_new(other)).collect()
}

/// Returns the stored revision of the code that started the run.
async fn revision_of(shared: &Shared, run: &Run) -> Result<Option<Revision>, StoreError> {
    let row = DefinitionRow { saga: run.saga.clone(), version: run.version, fingerprint: run.fingerprint };
    Ok(shared.store.described(&row).await?.and_then(|text| Values::read(&text)?.revision))
}

/// Returns the sample of runs, newest first.
async fn latest_runs(shared: &Shared, saga: &RegisteredSaga) -> Result<Vec<RunId>, StoreError> {
    let mut runs = Vec::new();
    // In a backlog, the latest runs have made no call yet.
    for states in [Vec::new(), vec![State::Completed]] {
        let filter = RunFilter { states, saga: Some(saga.row.saga.clone()), ..RunFilter::default() };
        let mut rows = shared.store.list(filter, Page::first(SAMPLE)).await?;
        rows.retain(|row| !runs.contains(&row.run));
        runs.extend(rows.iter().map(|row| row.run));
    }
    Ok(runs)
}

/// Returns whether a later call of the step `name` has reported a change of its key.
async fn is_reported(
    shared: &Shared,
    name: &str,
    run: &Run,
    call: CallNumber,
    step: &StepState,
) -> Result<bool, StoreError> {
    let reports_change = |review: &ReviewRow| {
        let is_of_step = review.saga == run.saga && review.step.as_deref() == Some(name);
        let is_of_later_call = review.opened > step.intended && (review.run, review.call) != (run.id, Some(call));
        Code::of(&review.last) == Some(Code::OnceKeyChanged) && is_of_step && is_of_later_call
    };
    has_opened_since(&*shared.store, step.intended, reports_change).await
}

/// Returns whether the step `name` computes the key that the call has claimed. A step that cannot read the call's
/// inputs does not.
fn has_same_key(saga: &RegisteredSaga, name: &str, run: &Run, call: CallNumber, step: &StepState) -> bool {
    let Some(once_key) = once_key_of(saga, name, run, step) else { return false };
    run.claim(call).is_some_and(|claim| once_key == claim.key)
}

/// Returns the key that the step `name` computes from the inputs of a call, if it can read them.
fn once_key_of(saga: &RegisteredSaga, name: &str, run: &Run, step: &StepState) -> Option<String> {
    let once = saga.steps.extras.get(name)?.once?;
    let evidence = run.outputs(step.needs.iter().chain(&step.consumes));
    let inputs = InputReader::new(run.id, &step.inputs, &evidence).ok()?;
    once.key(&run.tenant, &inputs).ok()
}
