//! Detection of messages that a target (a [`Publish`] implementation) can never accept.

use super::Publish;
use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// A permanent delivery error, such as an invalid topic or an oversized body. Retrying does not help.
///
/// The message becomes a dead letter if [`Publish::publish`] fails with this error, directly or as an error's source.
///
/// ```
/// # use saga_store::outbox::{PublishError, Undeliverable};
///
/// fn accepted(status: u16) -> Result<(), PublishError> {
///     match status {
///         200 => Ok(()),
///         413 => Err(Undeliverable::new("the service takes at most 1 MiB").into()),
///         status => Err(format!("the service answered {status}").into()),
///     }
/// }
/// # assert!(Undeliverable::within(&*accepted(413).unwrap_err()).is_some());
/// # assert!(Undeliverable::within(&*accepted(500).unwrap_err()).is_none());
/// ```
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Undeliverable(String);

impl Undeliverable {
    /// Creates the error. `reason` is stored and shown to operators: say what was expected and how to fix it.
    pub fn new(reason: impl Into<String>) -> Undeliverable {
        Undeliverable(reason.into())
    }

    /// Searches an error and its sources for an `Undeliverable`. In a step, use it on the error from writing a message
    /// to the outbox: a message that the target can never accept should fail the step permanently.
    pub fn within<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Undeliverable> {
        // Bounded, because an error may name itself as its source.
        std::iter::successors(Some(error), |error| (*error).source()).take(64).find_map(|error| error.downcast_ref())
    }
}

/// The targets of an outbox, which validate each message that a step writes.
///
/// A [`Relay`](super::Relay) adds its own target when it starts. If the steps and the relay run in different processes,
/// also add the target in the steps' process:
///
/// ```
/// # use saga_store::outbox::{Outbox, Publish};
/// # use std::sync::Arc;
/// fn check_messages<P: Publish>(store: &impl Outbox, target: P) -> Arc<P> {
///     let target = Arc::new(target);
///     store.targets().add(&target);
///     target // messages are checked until this is dropped
/// }
/// ```
#[derive(Clone, Default)]
pub struct Targets(Arc<Mutex<Vec<Weak<dyn Target>>>>);

/// The dyn-compatible part of [`Publish`].
trait Target: Send + Sync {
    fn accepts(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable>;
}

impl<P: Publish> Target for P {
    fn accepts(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        Publish::accepts(self, topic, key, body)
    }
}

impl fmt::Debug for Targets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Targets")
    }
}

impl Targets {
    /// Adds a target. It stays registered until `target` is dropped.
    pub fn add<P: Publish>(&self, target: &Arc<P>) {
        let target: Arc<dyn Target> = target.clone();
        let mut targets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        targets.retain(|target| target.strong_count() > 0);
        targets.push(Arc::downgrade(&target));
    }

    /// Checks a message before it is written. Returns the error of the first target that rejects it.
    pub fn accept(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        // Release the lock first, because a target may be slow.
        let targets: Vec<_> =
            self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade).collect();
        targets.iter().try_for_each(|target| target.accepts(topic, key, body))
    }
}
