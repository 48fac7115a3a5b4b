//! Takes over the runs that have a registered saga's name and version, but another fingerprint.
//!
//! A *revision* describes the calls of one build of a saga's version. For example, a new release of a part can change
//! the fingerprint, while the saga's version stays the same.

use super::overrides::inherit_timeouts;
use super::registry::{RegisteredSaga, Registry, describe};
use super::shared::Shared;
use saga_model::definition::{Revision, Values};
use saga_model::run::Timestamp;
use saga_store::{DefinitionRow, DescriptionRow, Store, StoreError};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// A version whose open runs keep the worker from starting.
pub(crate) struct Conflict {
    pub(crate) saga: String,
    pub(crate) version: u32,
    pub(crate) open: u64,
    /// The change and its remedy. `None` if the store has no revision to compare with.
    pub(crate) reason: Option<String>,
}

/// The reason why a worker does not execute the runs of a revision.
enum Unserved {
    /// They need a later release of a part. Like the runs of a later version, they wait for a worker that has it.
    Later,
    Incompatible(String),
}

/// The stored revisions of the registered versions that the worker does not execute.
#[derive(Default)]
pub(crate) struct OtherRevisions(HashMap<DefinitionRow, Unserved>);

impl Registry {
    /// Adds an entry for each stored revision that a registered saga can continue, and returns the others.
    ///
    /// That includes revisions without open runs, because a client with the old code may still start one.
    pub(crate) fn continue_revisions(&mut self, stored: &[DescriptionRow]) -> OtherRevisions {
        let mut others = OtherRevisions::default();
        for DescriptionRow { definition: row, machine, .. } in stored {
            match self.continuing(row, machine) {
                Some(Ok(saga)) => drop(self.sagas.insert(row.clone(), saga)),
                Some(Err(unserved)) => drop(others.0.insert(row.clone(), unserved)),
                None => {}
            }
        }
        others
    }

    /// Returns an entry that executes the runs of `row`, or `None` if there is nothing to compare.
    fn continuing(&self, row: &DefinitionRow, description: &str) -> Option<Result<Arc<RegisteredSaga>, Unserved>> {
        let saga = self.with_other_fingerprint(row)?;
        let stored = Values::read(description)?;
        let revision = stored.revision?;
        Some(match compare(saga, &revision) {
            Some(unserved) => Err(unserved),
            None => Ok(Arc::new(RegisteredSaga { row: row.clone(), stored_revision: Some(revision), ..saga.clone() })),
        })
    }

    /// Returns the registered saga of this name and version, unless the worker already executes the runs of `row`.
    fn with_other_fingerprint(&self, row: &DefinitionRow) -> Option<&RegisteredSaga> {
        if self.get(row).is_some() {
            return None;
        }
        let declared = self.sagas.values().map(Arc::as_ref).filter(|saga| saga.stored_revision.is_none());
        let matching = declared.filter(|saga| saga.row.saga == row.saga && saga.row.version == row.version);
        matching.min_by_key(|saga| saga.row.fingerprint)
    }
}

/// Lets a running worker execute the runs of a revision that has lost its workers. Returns whether it can.
pub(crate) async fn take_over(shared: &Shared, row: &DefinitionRow) -> Result<bool, StoreError> {
    let registry = &shared.registry;
    let store = &*shared.store;
    if registry.with_other_fingerprint(row).is_none() {
        return Ok(false);
    }
    let Some(stored) = store.described(row).await? else { return Ok(false) };
    let Some(Ok(mut saga)) = registry.continuing(row, &stored) else { return Ok(false) };
    inherit_timeouts(&mut saga, &stored, shared.clock.now());
    describe(store, Vec::from_iter(registry.description(&saga, shared.encoding.has_codec()))).await?;
    if shared.is_stopping() {
        return Ok(false);
    }
    // Before enrolling: the store does not report the runs of an enrolled definition, even if nobody claims them.
    registry.taken_over.lock().insert(row.clone(), saga);
    info!(saga = row.saga, version = row.version, "this worker continues a revision that has lost its workers");
    store.enroll(&shared.worker, registry.rows(), shared.settings.lease).await?;
    shared.due.notify_one();
    Ok(true)
}

/// Returns the reason why `saga` cannot execute the runs of the `stored` revision, or `None` if it can.
fn compare(saga: &RegisteredSaga, stored: &Revision) -> Option<Unserved> {
    let registered = saga.revision();
    if stored.is_later_than(&registered, saga.row.version) {
        return Some(Unserved::Later);
    }
    let Err(difference) = registered.can_continue(stored, saga.row.version) else { return None };
    let difference = difference.located_in(saga.types.parts_by_path());
    let library = if saga.types.parts.is_empty() {
        ""
    } else {
        ". If the change is in a library, keep its previous release until its author has done that"
    };
    Some(Unserved::Incompatible(format!("{difference}{library}")))
}

impl OtherRevisions {
    /// Returns the first registered version whose open runs the worker would strand.
    pub(crate) async fn conflict(
        &self,
        store: &dyn Store,
        registry: &Registry,
    ) -> Result<Option<Conflict>, StoreError> {
        // For each saga and version: the number of its open runs, and the incompatible change if one is known.
        let mut stranded = BTreeMap::<(String, u32), (u64, Option<&String>)>::new();
        let groups = store.open_runs(Timestamp(0)).await?.into_iter();
        for group in groups.filter(|group| registry.with_other_fingerprint(&group.definition).is_some()) {
            let change = match self.0.get(&group.definition) {
                Some(Unserved::Later) => {
                    warn!(
                        saga = group.definition.saga,
                        runs = group.open,
                        "these runs need a later release of a part, and wait for a worker that has it"
                    );
                    continue;
                }
                Some(Unserved::Incompatible(change)) => Some(change),
                None => None,
            };
            let (open, reason) = stranded.entry((group.definition.saga, group.definition.version)).or_default();
            *open += group.open;
            *reason = change.or(*reason);
        }
        let Some(((saga, version), (open, reason))) = stranded.pop_first() else { return Ok(None) };
        Ok(Some(Conflict { saga, version, open, reason: reason.cloned() }))
    }
}
