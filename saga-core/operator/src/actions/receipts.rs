//! Idempotency keys. The receipt of an action is stored in the same transaction as the action, so a repeated request
//! gets the first outcome even from another process, or after a crash.

use super::plan::ActionOutcome;
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::payload::hex;
use saga_model::run::{RunId, Timestamp};
use saga_store::{OperatorState, OperatorStateStore, StateChange, StoreError, forget_states};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::time::Duration;
use uuid::Uuid;

/// The minimum time for which a key is remembered.
const KEY_RETENTION: Duration = Duration::from_hours(24);

/// The number of receipts that each keyed request examines for expiry. With 8, expired receipts settle at about an
/// eighth of all receipts.
const SWEEP_SIZE: u32 = 8;

/// Identifies a request, so that repeating it has no further effect. Keys of different principals are unrelated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdempotencyKey {
    key: String,
    request: String,
}

impl IdempotencyKey {
    /// Creates the key of a request. `request` is any text that differs between different requests.
    pub fn new(key: &str, request: &[u8]) -> IdempotencyKey {
        // The key salts the digest, which could otherwise reveal a short value. The store has only the key's digest.
        IdempotencyKey { key: key.to_owned(), request: digest(key, request) }
    }
}

fn digest(first: &str, second: &[u8]) -> String {
    hex(&Sha256::new()
        .chain_update((first.len() as u64).to_be_bytes())
        .chain_update(first)
        .chain_update(second)
        .finalize())
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    request: String,
    #[serde(with = "saga_model::run::text")]
    at: Timestamp,
    outcome: Accepted,
}

impl OperatorState for Receipt {
    const KIND: &'static str = "receipt";
}

/// The stored form of an [`ActionOutcome`].
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Accepted {
    Done,
    Proposed,
    Started(RunId),
    Asked(Uuid),
    /// A decision is in the run's inbox. `seen` is the length of the journal at that time.
    Decided {
        run: RunId,
        review: u32,
        seen: u64,
    },
}

/// The result of the request that first used an idempotency key.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Replay {
    pub outcome: ActionOutcome,
    /// For a decision that a worker carries out: the arguments of [`Operator::carried_out`].
    pub decision: Option<(RunId, u32, u64)>,
}

impl Operator {
    pub(super) fn receipts(&self) -> Result<&dyn OperatorStateStore, StoreError> {
        let unsupported = || StoreError::NotAStore("it does not support idempotency keys".to_owned());
        self.client.unrestricted().store.operator_state().ok_or_else(unsupported)
    }

    fn receipt_id(&self, key: &IdempotencyKey) -> String {
        digest(&self.principal.actor.id, key.key.as_bytes())
    }

    /// Adds the principal's tenants to the request, because they decide where a run starts. Two tenants' users with the
    /// same ID then get a refusal instead of each other's results.
    pub(super) fn scoped(&self, key: &IdempotencyKey) -> IdempotencyKey {
        let tenants = serde_json::to_vec(&self.access().tenants()).unwrap_or_default();
        IdempotencyKey { key: key.key.clone(), request: digest(&key.request, &tenants) }
    }

    /// Returns the change that stores a receipt. The store refuses it if the key already has one.
    pub(super) async fn receipt(&self, key: &IdempotencyKey, outcome: Accepted) -> Result<StateChange, ClientError> {
        let receipt = Receipt { request: key.request.clone(), at: self.client.now().await?, outcome };
        Ok(StateChange::create(&self.receipt_id(key), &receipt)?)
    }

    /// Returns the outcome of the request that has used this key, if one has.
    #[doc(hidden)]
    pub async fn replay(&self, key: &IdempotencyKey) -> Result<Option<Result<Replay, Refusal>>, ClientError> {
        let Ok(receipts) = self.receipts() else {
            return Ok(Some(Err(Refusal::InvalidInput("this store does not support idempotency keys".to_owned()))));
        };
        let Some(stored) = receipts.get::<Receipt>(&self.receipt_id(key)).await? else { return Ok(None) };
        let Receipt { request, at, outcome } = stored.value;
        if request != self.scoped(key).request {
            return Ok(Some(Err(Refusal::KeyReused)));
        }
        let (outcome, decision) = match outcome {
            Accepted::Done => (ActionOutcome::Done { at }, None),
            Accepted::Decided { run, review, seen } => (ActionOutcome::Done { at }, Some((run, review, seen))),
            Accepted::Proposed => (ActionOutcome::Proposed { at }, None),
            Accepted::Started(run) => (ActionOutcome::Started { run, at }, None),
            Accepted::Asked(request) => (ActionOutcome::Asked { request, at }, None),
        };
        Ok(Some(Ok(Replay { outcome, decision })))
    }

    /// Deletes the expired receipts among the few that follow this key's, which is a random position. A failure is only
    /// logged, because a later request deletes them.
    pub(super) async fn expire_receipts(&self, key: &IdempotencyKey) {
        let store = &*self.client.unrestricted().store;
        let expire = async {
            let oldest = store.now().await?.minus(KEY_RETENTION);
            forget_states(store, &self.receipt_id(key), SWEEP_SIZE, |receipt: &Receipt| receipt.at < oldest).await
        };
        if let Err(error) = expire.await {
            tracing::warn!(target: "saga_core::operator", %error, "could not remove expired idempotency keys");
        }
    }
}
