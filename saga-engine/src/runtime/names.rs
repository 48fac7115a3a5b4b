//! Finds the sagas, steps and signals that share a name, in one worker and between the workers of a store.

use super::registry::{RegisteredSaga, Registry};
use crate::authoring::{Identity, NameClash};
use saga_model::definition::{Origin, Values};
use saga_store::{DefinitionRow, Store, StoreError};

impl Registry {
    /// Fails if a saga has two steps or signals of one name, or starts or continues a namesake of a registered saga.
    pub(crate) fn check_names(&self) -> Result<(), NameClash> {
        for saga in self.sorted() {
            all_apart(&saga.types.steps, "step")?;
            all_apart(&Vec::from_iter(saga.signals.iter().map(|signal| signal.identity)), "signal")?;
            for (definition, other) in saga.types.children.iter().chain(&saga.earlier) {
                if let Some(registered) = self.serving(definition) {
                    other.check_apart(registered.identity, "saga")?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn identities(&self) -> Vec<(DefinitionRow, Identity)> {
        self.sorted().map(|saga| (saga.row.clone(), saga.identity)).collect()
    }

    pub(super) fn origin(&self, saga: &RegisteredSaga) -> Origin {
        Origin {
            path: saga.identity.path().to_owned(),
            environments: saga.types.environments.iter().map(|&path| path.to_owned()).collect(),
            earlier_paths: self.earlier_paths.clone(),
        }
    }

    /// Returns a saga whose runs a live worker executes with other code, and the path of that code.
    ///
    /// A saga that has moved has another path too. It still acts on the same environments, unless they moved with it.
    pub(crate) async fn namesake_in(&self, store: &dyn Store) -> Result<Option<(&RegisteredSaga, String)>, StoreError> {
        for saga in self.sorted() {
            let own = self.origin(saga);
            let Some(other) = store.described(&saga.row).await?.and_then(|text| Values::read(&text)?.origin) else {
                continue;
            };
            if own.path == other.path
                || own.earlier_paths.contains(&other.path)
                || other.earlier_paths.contains(&own.path)
            {
                continue;
            }
            // A version that continues this one may use further environments.
            let is_alike =
                own.environments.is_subset(&other.environments) || own.environments.is_superset(&other.environments);
            if !is_alike && store.workers().await?.iter().any(|worker| worker.definitions.contains(&saga.row)) {
                return Ok(Some((saga, other.path)));
            }
            warn!(
                saga = saga.row.saga,
                path = own.path,
                earlier = other.path,
                "this saga takes over the runs of one with another path: unless it has moved, give one of them another name"
            );
        }
        Ok(None)
    }
}

fn all_apart(mut items: &[Identity], kind: &'static str) -> Result<(), NameClash> {
    while let [first, others @ ..] = items {
        others.iter().try_for_each(|other| first.check_apart(*other, kind))?;
        items = others;
    }
    Ok(())
}
