//! The actions and views that the `saga` command, the console and custom operator tools share.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.

mod act;
mod adopt;
mod again;
mod amounts;
mod answer;
mod batch;
mod codec_guard;
mod discrepancies;
mod effects;
mod export;
mod family;
mod find;
mod history;
mod keys;
mod look;
mod messages;
mod offers;
mod page;
mod pages;
mod pauses;
mod report;
mod rewind;
mod role;
#[cfg(feature = "schedules")]
mod schedules;
mod second_person;
pub mod shards;
mod signals;
mod start;
mod typed;

pub use again::Restart;
pub use amounts::StepFacts;
pub use answer::{Answer, CarriedOut, Reported};
pub use batch::{BatchAction, Progress};
pub use effects::{Effect, EffectDetails, EffectState, Effects};
pub use export::Export;
pub use find::SearchResult;
pub use history::{AttemptView, HistoryEntry};
pub use look::{Consequences, Offer, Overview, Proposed, ReviewView};
pub use messages::UndeliveredPlace;
pub use page::{RunPage, StepPage};
pub use report::Report;
pub use rewind::{RewindPreview, RewindProposal};
pub use role::{Principal, Right, Role, is_sensitive, open_states};
pub use saga_engine::client::amounts::{Amounts, Sums};
pub use saga_model::shape::form::{Field, FieldError, FieldKind, Form};
pub use start::NewStart;
pub use typed::Expected;

use saga_engine::{Client, ClientError, PayloadCodec};
use saga_model::definition::StoredDefinition;
use saga_model::run::Timestamp;
use saga_store::{DefinitionRow, OperatorStore, Store};
use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

/// The operator client of a store. Call [`OperatorClient::operator`] to act as a person. Cheap to clone.
#[derive(Clone)]
pub struct OperatorClient {
    pub(crate) store: Arc<dyn OperatorStore>,
    #[doc(hidden)]
    pub client: Client,
    /// Definitions that were read once: one with this fingerprint never changes.
    machines: Arc<Mutex<HashMap<DefinitionRow, Arc<StoredDefinition>>>>,
}

impl fmt::Debug for OperatorClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperatorClient").finish_non_exhaustive()
    }
}

/// The operator client in the name of one person. Each function checks whether the person may do this. If not, it refuses, and writes an audit
/// record of the refusal.
#[derive(Debug, Clone)]
pub struct Operator {
    pub(crate) desk: OperatorClient,
    pub(crate) who: Principal,
}

impl OperatorClient {
    /// Makes an operator client for this store. Call it within a tokio runtime.
    pub fn new(store: Arc<dyn OperatorStore>) -> OperatorClient {
        let client = Client::new(store.clone() as Arc<dyn Store>).lenient();
        OperatorClient { store, client, machines: Arc::default() }
    }

    /// Sets the codec that decodes payloads. It must be the codec of the engines that use the same store. Without it, encoded payloads are not
    /// shown, and everything else works.
    #[must_use]
    pub fn with_codec(self, codec: impl PayloadCodec) -> OperatorClient {
        OperatorClient { client: self.client.with_codec(codec).lenient(), ..self }
    }

    /// The store.
    pub fn store(&self) -> &Arc<dyn OperatorStore> {
        &self.store
    }

    /// Returns the operator client in the name of this person.
    pub fn operator(&self, who: Principal) -> Operator {
        Operator { desk: self.clone(), who }
    }

    /// The time on the store's clock. Use it to compute ages.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn now(&self) -> Result<Timestamp, ClientError> {
        Ok(self.store.now().await?)
    }

    /// Returns a definition in full, if a worker has registered it.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn blueprint(&self, definition: &DefinitionRow) -> Result<Option<Arc<StoredDefinition>>, ClientError> {
        let known = |machines: &HashMap<DefinitionRow, Arc<StoredDefinition>>| machines.get(definition).cloned();
        if let Some(known) = known(&self.machines.lock().unwrap_or_else(PoisonError::into_inner)) {
            return Ok(Some(known));
        }
        let Some(text) = self.described(definition).await? else { return Ok(None) };
        // A newer version of this library may have registered it in another format: it is not known here.
        let Ok(blueprint) = serde_json::from_str::<StoredDefinition>(&text).map(Arc::new) else { return Ok(None) };
        let mut machines = self.machines.lock().unwrap_or_else(PoisonError::into_inner);
        machines.insert(definition.clone(), blueprint.clone());
        Ok(Some(blueprint))
    }

    /// A definition as a worker described it last.
    async fn described(&self, definition: &DefinitionRow) -> Result<Option<String>, ClientError> {
        if let Some(text) = self.store.described(definition).await? {
            return Ok(Some(text));
        }
        // A store may only have the list.
        let row = self.store.machines().await?.into_iter().find(|row| row.definition == *definition);
        Ok(row.map(|row| row.machine))
    }
}

impl Operator {
    /// The person.
    pub fn who(&self) -> &Principal {
        &self.who
    }

    /// The operator client.
    pub fn desk(&self) -> &OperatorClient {
        &self.desk
    }
}
