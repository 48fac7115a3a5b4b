//! An in-memory stand-in for a remote service, with scripted failures. It does not depend on the engine.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use typed_sagas::Failure;

// ANCHOR: error
/// A failed call of a service.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum ApiError {
    /// Nothing was applied, and a retry may succeed.
    #[failure(transient)]
    #[error("the service is busy")]
    Busy,
    /// Nothing was applied, and a retry would be refused too.
    #[failure(refused, code = "declined", reference = request)]
    #[error("the service refused")]
    Refused {
        /// The service's ID for the request.
        request: u64,
    },
    /// The request was sent, but no reply arrived.
    #[failure(unknown)]
    #[error("no reply from the service")]
    NoReply,
}
// ANCHOR_END: error

/// The scripted behaviour of the mock for one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Act {
    /// Applies the request and replies.
    Apply,
    /// Applies nothing and returns [`ApiError::Busy`].
    Busy,
    /// Applies nothing and returns [`ApiError::Refused`].
    Refuse,
    /// Applies nothing and returns [`ApiError::NoReply`].
    LoseRequest,
    /// Applies the request and returns [`ApiError::NoReply`].
    LoseReply,
    /// Applies the request and never returns.
    Hang,
}

/// A mock service that deduplicates requests by key. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct Mock(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    scripts: HashMap<&'static str, VecDeque<Act>>,
    sent: Vec<&'static str>,
    effects: BTreeMap<String, Effect>,
    /// The keys that have created an effect, even if it has since been removed.
    used_keys: HashSet<String>,
}

#[derive(Debug)]
struct Effect {
    operation: &'static str,
    request: u64,
    body: String,
}

impl Mock {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Scripts the next requests for an operation. Later requests succeed.
    pub fn script(&self, operation: &'static str, acts: &[Act]) {
        self.state().scripts.insert(operation, acts.iter().copied().collect());
    }

    /// Returns the operations that were requested so far, in order.
    pub fn sent(&self) -> Vec<&'static str> {
        self.state().sent.clone()
    }

    /// Returns the operations whose effects exist, ordered by key.
    pub fn effects(&self) -> Vec<&'static str> {
        self.state().effects.values().map(|effect| effect.operation).collect()
    }

    /// Returns the request bodies of the effects that exist, ordered by key.
    pub fn bodies(&self) -> Vec<String> {
        self.state().effects.values().map(|effect| effect.body.clone()).collect()
    }

    /// Returns whether an effect with this key exists.
    pub fn has(&self, key: &str) -> bool {
        self.state().effects.contains_key(key)
    }

    /// Creates an effect, at most once for each key, and returns the ID of the request.
    pub async fn post(&self, operation: &'static str, key: &str, body: &str) -> Result<u64, ApiError> {
        let create = |state: &mut State| {
            let effect = Effect { operation, request: state.sent.len() as u64, body: body.to_owned() };
            if state.used_keys.insert(key.to_owned()) {
                state.effects.insert(key.to_owned(), effect);
            }
        };
        self.call(operation, create).await
    }

    /// Calls [`post`](Self::post) with an empty body.
    pub async fn apply(&self, operation: &'static str, key: &str) -> Result<u64, ApiError> {
        self.post(operation, key, "").await
    }

    /// Removes the effect with this key, if it exists.
    pub async fn revert(&self, operation: &'static str, key: &str) -> Result<(), ApiError> {
        self.call(operation, |state| drop(state.effects.remove(key))).await.map(drop)
    }

    /// Returns the ID of the request that created the effect with this key, if it exists.
    pub async fn find(&self, operation: &'static str, key: &str) -> Result<Option<u64>, ApiError> {
        self.query(operation).await?;
        Ok(self.state().effects.get(key).map(|effect| effect.request))
    }

    /// Sends a request that has no effect, and returns its ID.
    pub async fn query(&self, operation: &'static str) -> Result<u64, ApiError> {
        self.call(operation, |_| {}).await
    }

    async fn call(&self, operation: &'static str, apply: impl FnOnce(&mut State)) -> Result<u64, ApiError> {
        let (act, request) = {
            let mut state = self.state();
            state.sent.push(operation);
            let act = state.scripts.get_mut(operation).and_then(VecDeque::pop_front).unwrap_or(Act::Apply);
            if matches!(act, Act::Apply | Act::LoseReply | Act::Hang) {
                apply(&mut state);
            }
            (act, state.sent.len() as u64)
        };
        match act {
            Act::Apply => Ok(request),
            Act::Busy => Err(ApiError::Busy),
            Act::Refuse => Err(ApiError::Refused { request }),
            Act::LoseRequest | Act::LoseReply => Err(ApiError::NoReply),
            Act::Hang => std::future::pending().await,
        }
    }
}
