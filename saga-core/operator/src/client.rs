//! The operator client, its binding to a principal, and the lookups that actions and views share.

use crate::limited_store::LimitedStore;
use crate::role::is_same_person;
use crate::{Access, AnyRole, Identity, Principal, Refusal, Right};
use saga_engine::encoding::Encoding;
use saga_engine::{Client, ClientError, PayloadCodec};
use saga_model::definition::{StoredDefinition, Values};
use saga_model::run::{RunId, Timestamp};
use saga_model::shape::Integers;
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_store::{
    DefinitionRow, FailureReader, ListedReview, OperatorStore, Page, Refused, ReviewFilter, ReviewRow, Store, limits,
};
use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

/// The operator client of a store. Call [`OperatorClient::operator`] to act as a person. Cheap to clone.
///
/// Its async methods fail if the store is unavailable.
#[derive(Clone)]
pub struct OperatorClient {
    pub(crate) store: Arc<dyn OperatorStore>,
    /// The engine's client for the same store, which the simulator configures.
    #[doc(hidden)]
    pub client: Client,
    /// A cache that needs no invalidation, because the key includes the fingerprint.
    definitions: Arc<Mutex<HashMap<DefinitionRow, Arc<StoredDefinition>>>>,
    /// All operators share its cache, which is consulted only for rows that their own store has returned.
    pub(crate) failures: Arc<FailureReader>,
    /// The part of the store that `store` shows.
    access: Arc<Access>,
    /// The client of the whole store, if `store` shows only a part.
    whole: Option<Arc<OperatorClient>>,
    pub(crate) integers: Integers,
}

impl fmt::Debug for OperatorClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperatorClient").finish_non_exhaustive()
    }
}

/// An operator client bound to one principal. It checks the principal's permissions for each action, and writes actions
/// and refusals to the audit log.
///
/// Every async method fails if the store is unavailable. Only methods with further errors have an `Errors` section.
#[derive(Debug, Clone)]
pub struct Operator {
    pub(crate) client: OperatorClient,
    pub(crate) principal: Principal,
    is_client: bool,
}

/// Turns a missing run or an unreadable journal into `None`. A failure of the store remains an error.
pub(crate) fn if_readable<T>(loaded: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
    match loaded {
        Err(error @ ClientError::Store(_)) => Err(error),
        loaded => Ok(loaded.ok()),
    }
}

impl OperatorClient {
    /// Creates an operator client for this store. Call it within a tokio runtime.
    pub fn new(store: Arc<dyn OperatorStore>) -> OperatorClient {
        let client = Client::new(store.clone() as Arc<dyn Store>).lenient();
        OperatorClient {
            store,
            client,
            definitions: Arc::default(),
            failures: Arc::default(),
            access: Arc::default(),
            whole: None,
            integers: Integers::Plain,
        }
    }

    /// Sets the payload codec, which must be the one that the store's engines use. Without it, encoded payloads are not
    /// shown, and actions that would add a payload to an encoded run are refused.
    #[must_use]
    pub fn with_codec(self, codec: impl PayloadCodec) -> OperatorClient {
        let client = self.client.with_codec(codec).lenient();
        let whole = self.whole.map(|whole| {
            Arc::new(OperatorClient { client: client.reading_from(whole.store.clone()), ..(*whole).clone() })
        });
        OperatorClient { client, whole, ..self }
    }

    /// Sets the notations that entered values may use for integers. The default is [`Integers::Plain`].
    #[doc(hidden)]
    #[must_use]
    pub fn with_integers(self, integers: Integers) -> OperatorClient {
        let whole = self.whole.map(|whole| Arc::new((*whole).clone().with_integers(integers)));
        OperatorClient { whole, integers, ..self }
    }

    /// Returns the underlying store. Its methods check no roles. For the client of an operator with limited access, it
    /// is read-only and shows only the allowed runs.
    pub fn store(&self) -> &Arc<dyn OperatorStore> {
        &self.store
    }

    /// Returns an operator that acts as this principal, with all the access that this client has.
    pub fn operator(&self, principal: Principal) -> Operator {
        self.operator_for(principal.into())
    }

    /// Returns an operator that acts as this identity. To the operator, a run outside its [`Access`] does not exist.
    pub fn operator_for(&self, Identity { principal, access, is_client }: Identity) -> Operator {
        let access = access.within(&self.access);
        let whole = self.unrestricted();
        if !access.is_limited() {
            return Operator { client: self.clone(), principal, is_client };
        }
        let actor = principal.actor.id.clone();
        let store = Arc::new(LimitedStore { whole: whole.store.clone(), access: access.clone(), actor });
        let client = OperatorClient {
            client: whole.client.reading_from(store.clone()),
            store,
            definitions: self.definitions.clone(),
            failures: self.failures.clone(),
            access: Arc::new(access),
            whole: Some(Arc::new(whole.clone())),
            integers: self.integers,
        };
        Operator { client, principal, is_client }
    }

    /// Returns the client of the whole store. Use it only for data that all tenants share, or after checking the access
    /// to a run.
    pub(crate) fn unrestricted(&self) -> &OperatorClient {
        self.whole.as_deref().unwrap_or(self)
    }

    /// Returns the time on the store's clock. Use it to compute ages.
    pub async fn now(&self) -> Result<Timestamp, ClientError> {
        Ok(self.store.now().await?)
    }

    /// Returns the full definition of a saga, if a worker has registered it.
    pub async fn definition(&self, row: &DefinitionRow) -> Result<Option<Arc<StoredDefinition>>, ClientError> {
        let cache = || self.definitions.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) = cache().get(row) {
            return Ok(Some(cached.clone()));
        }
        let Some(text) = self.description(row).await? else { return Ok(None) };
        // A newer version of this library may have registered it in a format that this one cannot parse.
        let Ok(definition) = serde_json::from_str::<StoredDefinition>(&text).map(Arc::new) else { return Ok(None) };
        cache().insert(row.clone(), definition.clone());
        Ok(Some(definition))
    }

    /// Returns the JSON that a worker last registered for a definition.
    pub(crate) async fn description(&self, definition: &DefinitionRow) -> Result<Option<String>, ClientError> {
        if let Some(text) = self.store.described(definition).await? {
            return Ok(Some(text));
        }
        // Fallback for stores that do not implement `described`: search the list of all definitions.
        let row = self.unrestricted().store.machines().await?.into_iter().find(|row| row.definition == *definition);
        Ok(row.map(|row| row.machine))
    }

    pub(crate) async fn definition_of(&self, run: RunId) -> Result<Option<Arc<StoredDefinition>>, ClientError> {
        match self.store.run(run).await? {
            Some(row) => self.definition(&row.definition).await,
            None => Ok(None),
        }
    }

    pub(crate) async fn definition_row(&self, run: RunId) -> Result<DefinitionRow, ClientError> {
        Ok(self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?.definition)
    }

    /// Returns a definition's metadata. Not cached: a worker may register other types under the same fingerprint.
    pub(crate) async fn values(&self, definition: &DefinitionRow) -> Result<Option<Values>, ClientError> {
        Ok(self.description(definition).await?.and_then(|text| Values::read(&text)))
    }

    pub(crate) async fn values_of(&self, run: RunId) -> Result<Values, ClientError> {
        Ok(self.values(&self.definition_row(run).await?).await?.unwrap_or_default())
    }

    /// Returns the first [`limits::LONGEST_BATCH`] matching reviews.
    pub(crate) async fn review_rows(&self, filter: ReviewFilter) -> Result<Vec<ReviewRow>, ClientError> {
        let rows = self.store.questions(filter, Page::first(limits::LONGEST_BATCH)).await?;
        Ok(rows.into_iter().map(|row| row.review).collect())
    }

    /// Looks up an open or settled review.
    pub(crate) async fn review(&self, run: RunId, review: u32) -> Result<Option<ListedReview>, ClientError> {
        let filter = ReviewFilter { settled: true, run: Some(run), ..ReviewFilter::default() };
        let rows = self.store.questions(filter, Page::first(limits::LONGEST_BATCH)).await?;
        Ok(rows.into_iter().find(|row| row.review.review == review))
    }

    /// Returns up to `limit` matching audit records that follow the record number `after`. Refused attempts are skipped
    /// and do not count towards `limit`. Otherwise anyone could hide a record by causing many refusals.
    pub(crate) async fn scan_accepted(
        &self,
        filter: AuditFilter,
        mut after: u64,
        limit: usize,
    ) -> Result<Vec<Recorded>, ClientError> {
        let mut records = Vec::new();
        let page_size = limit.min(limits::LONGEST_BATCH as usize);
        while records.len() < limit {
            let page = self.store.audit(filter.clone(), after, page_size as u32).await?;
            let is_full = page.len() >= page_size;
            let next = if is_full { page.last().map(|last| last.recorded.number) } else { None };
            records.extend(page.into_iter().map(|entry| entry.recorded).filter(|recorded| recorded.refused.is_none()));
            let Some(next) = next else { break };
            after = next;
        }
        records.truncate(limit);
        Ok(records)
    }
}

impl Operator {
    /// Returns the principal that this operator acts as.
    pub fn principal(&self) -> &Principal {
        &self.principal
    }

    /// Returns the role, which may be that of a client.
    #[doc(hidden)]
    pub fn role(&self) -> AnyRole {
        if self.is_client { AnyRole::Client } else { AnyRole::Ranked(self.principal.role) }
    }

    /// Returns the audit record of an action by this operator, without details.
    pub(crate) fn audit_record(&self, action: &str, run: Option<RunId>, reason: &str) -> AuditRecord {
        AuditRecord { role: self.role().name().to_owned(), ..self.principal.audit_record(action, run, reason) }
    }

    /// Returns the part of the store that this operator may see and act on.
    pub fn access(&self) -> &Access {
        &self.client.access
    }

    /// Returns the client that this operator reads through, which has the same [access](Operator::access).
    pub fn client(&self) -> &OperatorClient {
        &self.client
    }

    /// Returns whether `id` names this operator's principal. Surrounding whitespace, invisible characters, case and
    /// Unicode normalization are ignored, as in the two-person rule.
    pub fn is_self(&self, id: &str) -> bool {
        is_same_person(&self.principal.actor.id, id)
    }

    /// Returns the message of the refusal if the principal lacks a permission. To check a specific action, use
    /// [`Operator::plan`].
    pub fn may_not(&self, right: Right) -> Option<String> {
        self.require(right).err().map(|refusal| refusal.to_string())
    }

    pub(crate) fn require(&self, right: Right) -> Result<(), Refusal> {
        self.role().require(right, right.description())
    }

    /// Returns this operator without the limits of its access. See [`OperatorClient::unrestricted`].
    pub(crate) fn unrestricted(&self) -> Operator {
        Operator {
            client: self.client.unrestricted().clone(),
            principal: self.principal.clone(),
            is_client: self.is_client,
        }
    }

    pub(crate) fn id(&self) -> String {
        self.principal.actor.id.clone()
    }

    pub(crate) fn engine(&self) -> &Client {
        &self.client.client
    }

    pub(crate) fn encoding(&self) -> &Encoding {
        self.engine().encoding()
    }
}
