//! What a target can never take. Decides that a step learns of it when it writes the message, and that a relay does not send it again.

use super::Publish;
use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The target can never take this message as it is: its topic is not valid there, or its body is too large. Sending it again does not help.
///
/// If [`Publish::publish`] fails with this error, or with one that was caused by it, the relay gives the message up, and it becomes a dead letter.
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Undeliverable(String);

impl Undeliverable {
    /// Makes the error. `why` says what was expected and what to do. People read it, also in the store.
    pub fn new(why: impl Into<String>) -> Undeliverable {
        Undeliverable(why.into())
    }

    /// Finds it in an error or in what caused the error. Errors of `publish` in a step can be examined with it: a message that the target can never take
    /// should make the step fail for good.
    pub fn within<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Undeliverable> {
        // An error may name itself as its source.
        std::iter::successors(Some(error), |error| (*error).source()).take(64).find_map(|error| error.downcast_ref())
    }
}

impl fmt::Display for Undeliverable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for Undeliverable {}

/// The targets of an outbox. Steps that write a message ask them whether they can take it.
///
/// A [`Relay`](super::Relay) adds its own target when it starts. Where the steps run in another process than the relay, add the target there too:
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

/// The part of [`Publish`] that needs no future.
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
    /// Adds a target. It counts until `target` is dropped.
    pub fn add<P: Publish>(&self, target: &Arc<P>) {
        let target: Arc<dyn Target> = target.clone();
        let mut targets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        targets.retain(|target| target.strong_count() > 0);
        targets.push(Arc::downgrade(&target));
    }

    /// Checks a message before it is written.
    ///
    /// # Errors
    /// The answer of the first target that can never take it.
    pub fn accept(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        // Asked without the lock: a target may take its time.
        let targets: Vec<_> =
            self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade).collect();
        targets.iter().try_for_each(|target| target.accepts(topic, key, body))
    }
}
