//! What workers read as a signal, so that a sender whose type is another one hears of it at once.
//!
//! Decides that only what the store holds now refuses a signal, and that one is never refused because nothing is known.

use super::error::ClientError;
use saga_model::definition::Values;
use saga_model::payload::Payload;
use saga_model::shape::JsonShape;
use saga_store::{DefinitionRow, Store};
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// For how long a signal that fits is not looked up again. Workers may register another type at any time.
const TRUSTED: Duration = Duration::from_secs(10);

/// The shapes of signals by name, if they are known.
type Signals = Option<Arc<BTreeMap<String, JsonShape>>>;

/// What the definitions say that this client sent signals to.
#[derive(Debug, Default)]
pub(crate) struct SignalShapeCache(Mutex<HashMap<DefinitionRow, (Instant, Signals)>>);

impl SignalShapeCache {
    /// Whether the workers can read a signal of this name.
    pub(crate) async fn check(
        &self,
        store: &dyn Store,
        definition: &DefinitionRow,
        signal: &str,
        payload: &Payload,
    ) -> Result<(), ClientError> {
        if self.recent(definition).is_some_and(|signals| misfit(&signals, definition, signal, payload).is_none()) {
            return Ok(());
        }
        // A store that does not answer refuses the signal itself.
        let text = store.described(definition).await.unwrap_or_default();
        let signals = signals(text);
        let answer = fits(&signals, definition, signal, payload);
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(definition.clone(), (Instant::now(), signals));
        answer
    }

    fn recent(&self, definition: &DefinitionRow) -> Option<Signals> {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.get(definition).filter(|(at, _)| at.elapsed() < TRUSTED).map(|(_, signals)| signals.clone())
    }
}

/// The signals in the text of a definition.
pub(crate) fn signals(described: Option<String>) -> Signals {
    Values::read(&described?)?.signals.map(Arc::new)
}

pub(crate) fn fits(
    signals: &Signals,
    definition: &DefinitionRow,
    signal: &str,
    payload: &Payload,
) -> Result<(), ClientError> {
    misfit(signals, definition, signal, payload)
        .map_or(Ok(()), |why| Err(ClientError::Signal { signal: signal.to_owned(), why }))
}

/// Why the workers cannot read it, as far as that is known.
fn misfit(signals: &Signals, definition: &DefinitionRow, signal: &str, payload: &Payload) -> Option<String> {
    let signals = signals.as_ref()?;
    let DefinitionRow { saga, version, .. } = definition;
    let Some(shape) = signals.get(signal) else {
        return Some(format!("the run is of `{saga}` version {version}, which does not wait for it"));
    };
    let why = shape.refusal(payload.plain().ok()?, "it")?;
    Some(format!("{why}. The workers were built with another version of the signal's type than this program"))
}
