//! Reads the descriptions that workers have stored: for the owner of a new run, and to reject an unfit signal early.
//!
//! Nothing is rejected because of a cached description, or because there is none.
//!
//! A *description* is a worker's record of a saga version, with its configured owner and the JSON shapes of its
//! signals.

use super::error::ClientError;
use crate::sync::Mutex;
use saga_model::definition::Values;
use saga_model::payload::Payload;
use saga_store::{DefinitionRow, NewRun, StoreError};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a cached description is trusted. It expires because workers can register other code at any time.
const CACHE_TTL: Duration = Duration::from_secs(10);

/// The descriptions of the definitions that this client has started or sent signals to.
#[derive(Debug, Default)]
pub(crate) struct DescriptionCache(Mutex<HashMap<DefinitionRow, (Instant, Arc<Values>)>>);

impl DescriptionCache {
    /// Calls `check` with the definition's description.
    ///
    /// A cached description may be stale, so it is trusted only if it passes. Otherwise `read` fetches the current one,
    /// and `check` is called again.
    pub(crate) async fn check<T, F: Future<Output = Result<Option<String>, StoreError>>>(
        &self,
        definition: &DefinitionRow,
        read: impl FnOnce() -> F,
        check: impl Fn(&Values) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        if let Some(Ok(passed)) = self.recent(definition).map(|values| check(&values)) {
            return Ok(passed);
        }
        let values = Arc::new(parse(read().await?));
        self.0.lock().insert(definition.clone(), (Instant::now(), values.clone()));
        check(&values)
    }

    fn recent(&self, definition: &DefinitionRow) -> Option<Arc<Values>> {
        let cache = self.0.lock();
        cache.get(definition).filter(|(at, _)| at.elapsed() < CACHE_TTL).map(|(_, values)| values.clone())
    }
}

/// Parses a description. Without one, the result is empty.
pub(crate) fn parse(described: Option<String>) -> Values {
    described.and_then(|text| Values::read(&text)).unwrap_or_default()
}

/// Fails if the workers are known to be unable to deserialize the signal.
pub(crate) fn check_signal(
    values: &Values,
    definition: &DefinitionRow,
    signal: &str,
    payload: &Payload,
) -> Result<(), ClientError> {
    let Some(signals) = &values.signals else { return Ok(()) };
    let DefinitionRow { saga, version, .. } = definition;
    let why = match signals.get(signal) {
        None => format!("the run uses `{saga}` version {version}, which does not wait for this signal"),
        Some(shape) => {
            let Ok(json) = payload.plain() else { return Ok(()) };
            if shape.misfit(json).is_ok() {
                return Ok(());
            }
            // A sender may be deployed before the workers, and send a new variant of a tagged enum. Released programs
            // rely on that signal waiting in the inbox for newer workers, so reject only what a relaxed shape rejects
            // too.
            let mut shape = shape.clone();
            shape.relax();
            let Some(reason) = shape.refusal(json, "it") else { return Ok(()) };
            format!("{reason}. The workers and this program were built with different versions of the signal's type")
        }
    };
    Err(ClientError::Signal { signal: signal.to_owned(), why })
}

/// The lookup of the owner that the workers of other processes have configured for a saga.
#[derive(Debug, Clone)]
pub(crate) struct OwnerLookup {
    pub(super) cache: Arc<DescriptionCache>,
    pub(super) row: DefinitionRow,
}

impl OwnerLookup {
    /// Gives the new run the configured owner, if there is one.
    pub(crate) async fn apply<'a, F: Future<Output = Result<Option<String>, StoreError>>>(
        &'a self,
        new: &mut NewRun,
        read: impl FnOnce(&'a DefinitionRow) -> F,
    ) -> Result<(), ClientError> {
        let configured = |values: &Values| Ok(values.configured_owner.clone());
        if let Some(owner) = self.cache.check(&self.row, || read(&self.row), configured).await? {
            new.owner = owner;
        }
        Ok(())
    }
}
