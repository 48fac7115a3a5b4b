//! The client's error type.

use crate::storage::codec::LoadError;
use saga_model::exchange::{DecodeError, EncodeError};
use saga_model::journal::Broken;
use saga_model::payload::PayloadError;
use saga_model::run::RunId;
use saga_store::{Refused, StoreError};

/// A boxed future that fails with a [`ClientError`].
pub type ClientFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = Result<T, ClientError>> + Send + 'a>>;

/// An error returned by a [`Client`](super::Client) or a [`Handle`](crate::Handle).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The store failed or is unavailable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The store refused the request. For example, the key belongs to another run, a string is too long, the run does
    /// not exist, or the decision is not allowed.
    #[error(transparent)]
    Refused(#[from] Refused),
    /// A start asked for the existing run with `or_existing`, but had no key to find it by.
    #[error("`or_existing` requires a key: add `.key(..)`")]
    KeyRequired,
    /// The saga's inputs cannot be serialized.
    #[error("the saga cannot be started: {0}")]
    Inputs(#[from] EncodeError),
    /// The saga's inputs do not survive a round trip through the journal.
    #[error("the saga cannot be started: {0}")]
    Unreadable(#[from] DecodeError),
    /// A signal or a result cannot be serialized or deserialized.
    #[error(transparent)]
    Payload(#[from] PayloadError),
    /// The run's journal cannot be read.
    #[error("the journal cannot be read: {0}")]
    Journal(String),
    /// The run belongs to a different saga than the caller expected.
    #[error("run {run} is a run of `{found}`, not of `{expected}`")]
    OtherSaga {
        /// The ID of the run.
        run: RunId,
        /// The name of the run's saga.
        found: String,
        /// The name of the saga that the caller expected.
        expected: &'static str,
    },
    /// The saga's workers would not be able to deserialize the signal, because they use another version of its type.
    #[error("the signal `{signal}` is not sent: {why}")]
    Signal {
        /// The name of the signal.
        signal: String,
        /// A description of the mismatch, including the form that the workers expect.
        why: String,
    },
    /// The saga or signal has the same name as one that the engine has, but is another Rust type.
    #[error(transparent)]
    NameClash(#[from] crate::authoring::NameClash),
    /// Never returned. It remains for the programs that match on it.
    #[doc(hidden)]
    #[error("`{path}` and the workers' `{other}` are both called `{saga}`")]
    #[non_exhaustive]
    NameInUse {
        /// The name that both sagas have.
        saga: &'static str,
        /// The path of the saga that was to be started.
        path: &'static str,
        /// The path of the workers' saga.
        other: String,
    },
    /// A request will never be answered.
    #[error("the request `{request}` gets no answer: {why}")]
    Unanswered {
        /// The name of the request.
        request: &'static str,
        /// The event that prevents an answer, such as the end of the run.
        why: &'static str,
    },
    /// The run has left the state whose handle was used, or leaves it as soon as a worker processes an earlier signal,
    /// cancel or timeout. The call has had no effect.
    #[error("run {run} has left this state, or an earlier signal, cancel or timeout will end it, so nothing was done")]
    #[non_exhaustive]
    MovedOn {
        /// The ID of the run.
        run: RunId,
    },
    /// The schedule does not exist, or does not allow the action.
    #[error("schedule `{name}`: {why}")]
    Schedule {
        /// The name of the schedule.
        name: String,
        /// A description of the problem.
        why: String,
    },
}

impl From<LoadError> for ClientError {
    fn from(error: LoadError) -> Self {
        match error {
            LoadError::Store(error) => ClientError::Store(error),
            LoadError::Broken(Broken::Undecodable { source, .. }) => ClientError::Payload(source),
            broken => ClientError::Journal(broken.to_string()),
        }
    }
}
