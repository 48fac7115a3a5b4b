//! Finds the sagas, steps and signals that share a name, in one worker and between the workers of a store.

use super::registry::{RegisteredSaga, Registry};
use crate::authoring::{Identity, NameClash};
use saga_model::definition::{Origin, Values};
use saga_store::{DefinitionRow, DescriptionRow, Store, StoreError};

impl Registry {
    /// Fails if a saga has two steps, signals or versioned parts of one name, or starts or continues a namesake.
    pub(crate) fn check_names(&self) -> Result<(), NameClash> {
        for saga in self.sorted() {
            all_apart(&saga.types.steps, "step")?;
            all_apart(&Vec::from_iter(saga.signals.iter().map(|signal| signal.identity)), "signal")?;
            let versioned = saga.types.parts.iter().filter(|(part, _)| part.version > 1);
            all_apart(&Vec::from_iter(versioned.map(|(_, identity)| *identity)), "part")?;
            let earlier = saga.earlier.iter().map(|&(definition, identity, _)| (definition, identity));
            for (definition, other) in saga.types.children.iter().copied().chain(earlier) {
                if let Some(registered) = self.serving(definition) {
                    other.check_apart(registered.identity, "saga")?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn identities(&self) -> Vec<(DefinitionRow, Identity, &'static str)> {
        self.sorted().map(|saga| (saga.row.clone(), saga.identity, saga.definition.owner)).collect()
    }

    pub(super) fn origin(&self, saga: &RegisteredSaga) -> Origin {
        Origin {
            path: saga.identity.path().to_owned(),
            environments: saga.types.environments.iter().map(|&path| path.to_owned()).collect(),
            earlier_paths: self.earlier_paths.clone(),
        }
    }

    /// Returns a saga whose runs a live worker executes with other code, and the path of that code.
    pub(crate) async fn namesake_in(
        &self,
        store: &dyn Store,
        stored: &[DescriptionRow],
    ) -> Result<Option<(&RegisteredSaga, String)>, StoreError> {
        for DescriptionRow { definition: row, machine, .. } in stored {
            let Some(saga) = self.sagas.get(row) else { continue };
            let Some(other) = Values::read(machine).and_then(|values| values.origin) else { continue };
            let own = self.origin(saga);
            if has_same_path(&own, &other) {
                continue;
            }
            if !is_same_saga(&own, &other)
                && store.workers().await?.iter().any(|worker| worker.definitions.contains(row))
            {
                return Ok(Some((saga, other.path)));
            }
            warn!(
                saga = row.saga,
                path = own.path,
                earlier = other.path,
                "this saga takes over the runs of one with another path: unless it has moved, give one of them another name"
            );
        }
        Ok(None)
    }

    /// Warns about the versions of a saga that look like unrelated sagas. The higher one gets the next turns and the
    /// scheduled runs of both. This is not an error, because a new version may differ in any way.
    pub(crate) fn warn_of_unrelated_versions(&self, stored: &[DescriptionRow]) {
        let registered = Vec::from_iter(self.sorted().map(|saga| (&saga.row, self.origin(saga))));
        let foreign = stored.iter().filter(|row| row.open > 0 && self.get(&row.definition).is_none());
        let foreign =
            Vec::from_iter(foreign.filter_map(|row| Some((&row.definition, Values::read(&row.machine)?.origin?))));
        for (index, (row, own)) in registered.iter().enumerate() {
            for (other_row, other) in registered[..index].iter().chain(&foreign) {
                if row.saga == other_row.saga && row.version != other_row.version && !is_same_saga(own, other) {
                    warn!(
                        saga = row.saga,
                        path = own.path,
                        other = other.path,
                        "these count as versions of one saga, but act on different environments: if they are unrelated, give one of them another name"
                    );
                }
            }
        }
    }
}

fn has_same_path(one: &Origin, other: &Origin) -> bool {
    one.path == other.path || one.earlier_paths.contains(&other.path) || other.earlier_paths.contains(&one.path)
}

/// A saga that has moved has another path. It still acts on the same environments, or on further ones in a later
/// version, unless they moved with it.
pub(super) fn is_same_saga(one: &Origin, other: &Origin) -> bool {
    has_same_path(one, other)
        || one.environments.is_subset(&other.environments)
        || one.environments.is_superset(&other.environments)
}

fn all_apart(mut items: &[Identity], kind: &'static str) -> Result<(), NameClash> {
    while let [first, others @ ..] = items {
        others.iter().try_for_each(|other| first.check_apart(*other, kind))?;
        items = others;
    }
    Ok(())
}
