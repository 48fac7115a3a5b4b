//! The real database and mocks of one execution, for `Explore::real_environment`.
//!
//! The engine still runs on the memory store in virtual time. The user's code runs on a real runtime while the
//! simulator's thread waits, so it appears to take no time, and only one piece of it runs at once.

pub(crate) mod hooks;
pub(crate) mod network;
#[cfg(feature = "proxy")]
mod proxy;
pub(crate) mod runtime;
pub(crate) mod transaction;

use self::network::Network;
use self::transaction::OpenTransaction;
use crate::record::hash;
use std::any::Any;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use uuid::Uuid;

pub(crate) struct RealEnv {
    /// The steps' environment. Weak, so that the result of an execution keeps no connection open.
    pub(crate) environment: Weak<dyn Any + Send + Sync>,
    pub(crate) network: Network,
    pub(crate) transaction: Arc<OpenTransaction>,
    /// Stops the execution before it has more than this many effects.
    pub(crate) max_effects: Option<usize>,
    /// Gives the children and later turns of this execution their own IDs, and so their own keys and message IDs. The
    /// explored run has a fresh ID anyway.
    ///
    /// The database remembers earlier executions in tables that the test does not reset. With a repeated ID, a step on
    /// the application's own connection would find its barrier row, and return the stored output without running.
    pub(crate) id_prefix: u64,
    history: Mutex<History>,
}

/// The slot in `World::state` through which the workers get their environment.
pub(crate) type EnvironmentSlot = OnceLock<Weak<dyn Any + Send + Sync>>;

/// Everything that may have changed the database or a mock, in order.
///
/// The simulator cannot read their state, so two executions count as equal only if they have the same history.
#[derive(Default)]
struct History {
    /// The digest of each operation. An attempt of a `read_only` step also has the digest of its call.
    operations: Vec<(u64, Option<u64>)>,
    /// The number of steps and undos that have succeeded.
    effects: usize,
}

impl RealEnv {
    pub(crate) fn new(environment: Weak<dyn Any + Send + Sync>, network: Network, max_effects: Option<usize>) -> Self {
        let (_, random) = Uuid::new_v4().as_u64_pair();
        // The first byte is zero, so these IDs always sort before that of the explored run, which starts with the time.
        let id_prefix = random & (u64::MAX >> 8);
        RealEnv { environment, network, transaction: Arc::default(), max_effects, id_prefix, history: Mutex::default() }
    }

    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an operation that may have changed the database or a mock.
    pub(crate) fn note(&self, operation: impl Hash) {
        self.history().operations.push((hash(operation), None));
    }

    /// Records an attempt of a `read_only` step. Only the latest one matters, because it determines the output.
    pub(crate) fn note_read(&self, call: impl Hash, attempt: impl Hash) {
        let mut history = self.history();
        let call = Some(hash(call));
        history.operations.retain(|(_, other)| *other != call);
        history.operations.push((hash(attempt), call));
    }

    pub(crate) fn note_effect(&self) {
        self.history().effects += 1;
    }

    pub(crate) fn effects(&self) -> usize {
        self.history().effects
    }

    pub(crate) fn digest(&self) -> u64 {
        hash(&self.history().operations)
    }
}
