//! Validates a signal against the JSON shape that workers registered for its type, so that a mismatch fails early.
//!
//! A signal is never rejected because of a cached shape, or because the shape is unknown.

use super::error::ClientError;
use crate::sync::Mutex;
use saga_model::definition::Values;
use saga_model::payload::Payload;
use saga_model::shape::JsonShape;
use saga_store::{DefinitionRow, Store};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a cached shape is trusted. It expires because workers can register a different type at any time.
const CACHE_TTL: Duration = Duration::from_secs(10);

/// The shapes of signals by name, if they are known.
type Signals = Option<Arc<BTreeMap<String, JsonShape>>>;

/// The signal shapes of the definitions that this client has sent signals to.
#[derive(Debug, Default)]
pub(crate) struct SignalShapeCache(Mutex<HashMap<DefinitionRow, (Instant, Signals)>>);

impl SignalShapeCache {
    /// Checks that the workers can deserialize the signal.
    pub(crate) async fn check(
        &self,
        store: &dyn Store,
        definition: &DefinitionRow,
        signal: &str,
        payload: &Payload,
    ) -> Result<(), ClientError> {
        if self.recent(definition).is_some_and(|signals| validate(&signals, definition, signal, payload).is_ok()) {
            return Ok(());
        }
        // Ignore a store error here: posting the signal reports it.
        let signals = signals(store.described(definition).await.unwrap_or_default());
        let result = validate(&signals, definition, signal, payload);
        self.0.lock().insert(definition.clone(), (Instant::now(), signals));
        result
    }

    fn recent(&self, definition: &DefinitionRow) -> Option<Signals> {
        let cache = self.0.lock();
        cache.get(definition).filter(|(at, _)| at.elapsed() < CACHE_TTL).map(|(_, signals)| signals.clone())
    }
}

/// Parses the signal shapes from a definition's description.
pub(crate) fn signals(described: Option<String>) -> Signals {
    Values::read(&described?)?.signals.map(Arc::new)
}

/// Fails if the workers are known to be unable to deserialize the signal.
pub(crate) fn validate(
    signals: &Signals,
    definition: &DefinitionRow,
    signal: &str,
    payload: &Payload,
) -> Result<(), ClientError> {
    let Some(signals) = signals else { return Ok(()) };
    let DefinitionRow { saga, version, .. } = definition;
    let why = match signals.get(signal) {
        None => format!("the run uses `{saga}` version {version}, which does not wait for this signal"),
        Some(shape) => {
            let Some(reason) = payload.plain().ok().and_then(|json| shape.refusal(json, "it")) else { return Ok(()) };
            format!("{reason}. The workers and this program were built with different versions of the signal's type")
        }
    };
    Err(ClientError::Signal { signal: signal.to_owned(), why })
}
