//! Why a request to the client failed.

use crate::storage::codec::LoadError;
use saga_model::exchange::{DecodeError, EncodeError};
use saga_model::journal::Broken;
use saga_model::payload::PayloadError;
use saga_model::run::RunId;
use saga_store::{Refused, StoreError};

/// A boxed request of a client.
pub type ClientFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = Result<T, ClientError>> + Send + 'a>>;

/// Why a request to the client failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The store failed, or does not answer.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The store refuses the request: the key belongs to another run, a text is too long, there is no such run, or the decision is not possible.
    #[error(transparent)]
    Refused(#[from] Refused),
    /// The parameters of the saga cannot be written to the journal.
    #[error("the saga cannot be started: {0}")]
    Inputs(#[from] EncodeError),
    /// The parameters change when they are written to the journal and read back.
    #[error("the saga cannot be started: {0}")]
    Unreadable(#[from] DecodeError),
    /// A signal or a result cannot be written to the journal, or read from it.
    #[error(transparent)]
    Payload(#[from] PayloadError),
    /// The journal of the run cannot be read.
    #[error("the journal cannot be read: {0}")]
    Journal(String),
    /// The run belongs to another saga than the one that was asked for.
    #[error("run {run} is a run of `{found}`, not of `{expected}`")]
    OtherSaga {
        /// The run.
        run: RunId,
        /// The saga of the run.
        found: String,
        /// The saga that was asked for.
        expected: &'static str,
    },
    /// The workers of the saga could not read the signal, because their program has another version of its type.
    #[error("the signal `{signal}` is not sent: {why}")]
    Signal {
        /// The name of the signal.
        signal: String,
        /// The reason, and what the workers read.
        why: String,
    },
    /// A request gets no answer, now or later.
    #[error("the request `{request}` gets no answer: {why}")]
    Unanswered {
        /// The name of the request.
        request: &'static str,
        /// The reason.
        why: &'static str,
    },
    /// There is no such schedule, or it cannot do what was asked.
    #[error("schedule `{name}`: {why}")]
    Schedule {
        /// Its name.
        name: String,
        /// The reason.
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
