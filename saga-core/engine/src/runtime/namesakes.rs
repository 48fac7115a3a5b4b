//! Compares a worker's sagas with the sagas of the same name that other workers of the store have described.
//!
//! A namesake with a live worker keeps this worker from starting. Any other is only suspected, because a deploy may have
//! moved the saga together with its environment. The suspicion is stored with the description until a review reports it:
//! a worker can open reviews only for the runs that it holds.

use super::registry::{RegisteredSaga, Registry};
use super::shared::Shared;
use crate::storage::reviews::has_opened_since;
use saga_model::decide::namesakes::NAME_REUSED;
use saga_model::definition::{Origin, SuspectedNamesake, Values};
use saga_model::run::Timestamp;
use saga_store::{DefinitionRow, DescriptionRow, ReviewRow, Store, StoreError};

/// A stored description that has the name of a registered saga.
struct Described<'a> {
    row: &'a DefinitionRow,
    origin: Origin,
    suspicion: Option<SuspectedNamesake>,
}

impl Registry {
    /// Records the suspected namesakes. Returns a saga that clashes with that of a live worker, and the other's path.
    pub(crate) async fn find_namesakes(
        &self,
        store: &dyn Store,
        stored: &[DescriptionRow],
        now: Timestamp,
    ) -> Result<Option<(&RegisteredSaga, String)>, StoreError> {
        for saga in self.sorted() {
            let described = stored.iter().filter(|row| row.definition.saga == saga.row.saga).filter_map(|row| {
                let values = Values::read(&row.machine)?;
                Some(Described { row: &row.definition, origin: values.origin?, suspicion: values.suspected_namesake })
            });
            let own = self.origin(saga);
            let (related, foreign): (Vec<_>, Vec<_>) = described.partition(|other| own.is_same_saga(&other.origin));
            let suspicion = if let Some(Described { origin, .. }) = foreign.iter().find(|other| *other.row == saga.row)
            {
                if own.clashes_with(origin) && has_live_worker(store, &saga.row).await? {
                    return Ok(Some((saga, origin.path.clone())));
                }
                Some(suspect(saga, origin.path.clone(), now))
            } else if let Some(other) = self.other_version(saga, &own, &related, foreign) {
                Some(suspect(saga, other.path, now))
            } else {
                warn_if_moved(saga, &own, &related);
                unreported(store, saga, &own, &related).await?
            };
            suspicion.into_iter().for_each(|suspicion| saga.namesake.set(suspicion));
        }
        Ok(None)
    }

    /// Returns a namesake of another version or fingerprint, unless an earlier worker of this saga has met it. The highest
    /// version gets the next turns and the scheduled runs of all others.
    fn other_version(
        &self,
        saga: &RegisteredSaga,
        own: &Origin,
        related: &[Described<'_>],
        foreign: Vec<Described<'_>>,
    ) -> Option<Origin> {
        if related.iter().any(|other| *other.row == saga.row) {
            return None;
        }
        let lower =
            self.sorted().filter(|other| other.row.saga == saga.row.saga && other.row.version < saga.row.version);
        let stored = foreign.into_iter().map(|other| (other.row.version, other.origin));
        let mut others = stored.chain(lower.map(|other| (other.row.version, self.origin(other))));
        let latest = related.iter().map(|other| other.row.version).max();
        Some(others.find(|(version, other)| Some(*version) > latest && !own.is_same_saga(other))?.1)
    }
}

/// Finds the namesakes whose workers started at the same time as this one, so that neither saw the other.
pub(crate) async fn find_simultaneous(shared: &Shared) -> Result<(), StoreError> {
    for saga in shared.registry.sorted() {
        let stored = shared.store.described(&saga.row).await?.and_then(|text| Values::read(&text));
        // The other worker has replaced this one's description. If it knew that, it has stored its own suspicion.
        if let Some(Values { origin: Some(other), suspected_namesake: None, .. }) = stored
            && !shared.registry.origin(saga).is_same_saga(&other)
        {
            saga.namesake.set(suspect(saga, other.path, shared.clock.now()));
        }
    }
    Ok(())
}

fn suspect(saga: &RegisteredSaga, path: String, since: Timestamp) -> SuspectedNamesake {
    warn!(
        saga = saga.row.saga,
        path = saga.identity.path(),
        other = path,
        "these sagas have one name, but act on different environments: give one of them another name, or add `moved_from`"
    );
    SuspectedNamesake { path, since }
}

fn warn_if_moved(saga: &RegisteredSaga, own: &Origin, related: &[Described<'_>]) {
    if let Some(previous) = related.iter().find(|other| *other.row == saga.row && !own.has_same_path(&other.origin)) {
        warn!(
            saga = saga.row.saga,
            path = own.path,
            earlier = previous.origin.path,
            "this saga takes over the runs of one with another path: unless it has moved, give one of them another name"
        );
    }
}

/// Returns the suspicion of the saga's earlier workers, unless a review or `moved_from` has dealt with it.
async fn unreported(
    store: &dyn Store,
    saga: &RegisteredSaga,
    own: &Origin,
    related: &[Described<'_>],
) -> Result<Option<SuspectedNamesake>, StoreError> {
    let suspicion = match related.iter().find(|other| *other.row == saga.row) {
        Some(previous) => previous.suspicion.as_ref(),
        // A retired revision keeps its suspicion for good, even once a later one has found the review.
        None if related.iter().any(|other| other.suspicion.is_none()) => None,
        None => related.iter().find_map(|other| other.suspicion.as_ref()),
    };
    let Some(suspicion) = suspicion.filter(|other| !own.earlier_paths.contains(&other.path)) else { return Ok(None) };
    let reports_it =
        |review: &ReviewRow| review.saga == saga.row.saga && review.last.code.as_deref() == Some(NAME_REUSED);
    Ok((!has_opened_since(store, suspicion.since, reports_it).await?).then(|| suspicion.clone()))
}

async fn has_live_worker(store: &dyn Store, row: &DefinitionRow) -> Result<bool, StoreError> {
    Ok(store.workers().await?.iter().any(|worker| worker.definitions.contains(row)))
}
