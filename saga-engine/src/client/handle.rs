//! The typed handle to a run: its outcome, its status, a cancel, and signals to it.

use super::Client;
use super::deduplication::Message;
use super::error::ClientError;
use super::status::Status;
use super::step_view::StepView;
use super::untyped_handle::{CancelAnswer, Origin, UntypedHandle};
use crate::authoring::{SagaType, SentTo, Signal};
use crate::runtime::body::NO_ERROR;
use crate::runtime::completion::Completion;
use crate::runtime::registry::definition_of;
use saga_model::journal::End;
use saga_model::journaled::Journaled;
use saga_model::run::{CallNumber, RunId};
use std::fmt;
use std::marker::PhantomData;
use std::pin::Pin;

impl Client {
    /// Returns a handle to the run with this ID.
    ///
    /// # Errors
    /// When there is no such run, or it belongs to another saga.
    pub async fn run<S: SagaType>(&self, run: RunId) -> Result<Handle<S>, ClientError> {
        self.untyped_run(definition_of::<S>(), run).await.map(Handle::new)
    }

    /// Finds the run that was started with this key, if there is one. For a run of a tenant: `client.find(key).tenant("t").await`.
    ///
    /// # Errors
    /// When the run belongs to another saga.
    pub fn find<'a, S: SagaType>(&'a self, key: &'a str) -> FindRun<'a, S> {
        FindRun { client: self, tenant: "", key, saga: PhantomData }
    }
}

/// A search for a run by its key. Nothing is read until you await it.
#[must_use = "nothing is looked for until this is awaited"]
pub struct FindRun<'a, S> {
    pub(crate) client: &'a Client,
    pub(crate) tenant: &'a str,
    pub(crate) key: &'a str,
    saga: PhantomData<fn() -> S>,
}

impl<S> fmt::Debug for FindRun<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FindRun").field("tenant", &self.tenant).field("key", &self.key).finish_non_exhaustive()
    }
}

impl<'a, S> FindRun<'a, S> {
    /// Searches among the runs of this tenant. Without it, searches among the runs that have no tenant.
    pub fn tenant(self, tenant: &'a str) -> Self {
        FindRun { tenant, ..self }
    }
}

impl<'a, S: SagaType> IntoFuture for FindRun<'a, S> {
    type Output = Result<Option<Handle<S>>, ClientError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        let FindRun { client, tenant, key, .. } = self;
        Box::pin(async move { Ok(client.untyped_find(definition_of::<S>(), tenant, key).await?.map(Handle::new)) })
    }
}

/// The future that sends a signal: see [`Handle::send`]. Nothing is sent until you await it.
pub type Sending<'a> = Pin<Box<dyn Future<Output = Result<(), ClientError>> + Send + 'a>>;

/// A handle to one run of the saga `S`: waits for its end, cancels it, sends signals to it. Cheap to clone.
pub struct Handle<S> {
    pub(crate) untyped: UntypedHandle,
    saga: PhantomData<fn() -> S>,
}

impl<S> Handle<S> {
    pub(crate) fn new(untyped: UntypedHandle) -> Self {
        Handle { untyped, saga: PhantomData }
    }
}

impl<S> fmt::Debug for Handle<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Handle({})", self.untyped.run)
    }
}

impl<S> Clone for Handle<S> {
    fn clone(&self) -> Self {
        Handle::new(self.untyped.clone())
    }
}

/// How a run ended.
#[must_use = "the run may have been refused: `match` its outcome"]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunOutcome<T, E> {
    /// The run completed. This is what its body returned.
    Completed(T),
    /// The body returned this error, and all effects are undone.
    Refused(E),
    /// Somebody cancelled the run, or its deadline passed, and all effects are undone. This is the reason, for people.
    Cancelled(String),
    /// A person abandoned the run. Some effects may be left.
    Abandoned {
        /// The person.
        by: String,
        /// The calls whose effects are left, or may be.
        left: Vec<CallNumber>,
    },
}

impl<S: SagaType> Handle<S> {
    /// The ID of the run. Of an endless saga, that of the turn in which the handle was made; all other methods follow the turns.
    pub fn run(&self) -> RunId {
        self.untyped.run
    }

    /// The tenant of the run; empty if it has none.
    pub fn tenant(&self) -> &str {
        &self.untyped.tenant
    }

    /// The key of the run.
    pub fn key(&self) -> &str {
        &self.untyped.key
    }

    /// Whether the start that returned this handle created the run. `false` if its key had a run already.
    pub fn is_new(&self) -> bool {
        self.untyped.origin == Origin::Created
    }

    /// Whether the run was cancelled already when this handle was made. A start that returns such a handle has started
    /// nothing: a key stays with its cancelled run, so a new attempt needs a new key.
    pub fn was_cancelled(&self) -> bool {
        self.untyped.origin == Origin::Cancelled
    }

    /// Waits until the run has ended, and returns how. It goes on waiting while a person has to decide about the run: see
    /// [`Handle::outcome_or_review`].
    ///
    /// # Errors
    /// When the store does not answer, or the result cannot be read.
    pub async fn outcome(&self) -> Result<RunOutcome<S::Output, S::Error>, ClientError> {
        self.untyped.completion().await?.read()
    }

    /// Returns the state of the run, and why it is not moving.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.untyped.status().await
    }

    /// Reads the journal, and returns the steps of the run so far. Values that are declared `redact` are masked.
    ///
    /// # Errors
    /// When the store does not answer, or the journal cannot be read.
    pub async fn steps(&self) -> Result<Vec<StepView>, ClientError> {
        self.untyped.steps().await
    }

    /// Cancels the run: it stops, and undoes its effects. After [`CancelAnswer::Accepted`] the run cannot complete any more.
    ///
    /// # Errors
    /// When the store does not answer, or a text is too long.
    pub async fn cancel(&self, by: &str, reason: &str) -> Result<CancelAnswer, ClientError> {
        self.untyped.cancel(by, reason).await
    }

    /// Sends a signal to the run. The signal is stored when this returns, and the run gets it when it waits for one. Signals arrive in the
    /// order in which they were stored; of two that you send at the same time, either can be the first.
    ///
    /// Compiles only for a saga that waits for `M`.
    ///
    /// # Errors
    /// [`Refused::AlreadyEnded`](saga_store::Refused::AlreadyEnded) when the run has ended, because nothing would ever receive the signal; [`ClientError::Signal`] when the saga's workers
    /// were built with another version of `M`, and could not read it.
    pub fn send<M: SentTo<S>>(&self, message: M) -> Sending<'_> {
        Box::pin(async move { self.deliver(message, None).await.map(drop) })
    }

    /// Sends a signal at most once. `once` is its deduplication ID, 1 to 255 bytes without control characters: a second
    /// call with the same ID and the same message does nothing, even after the run has ended. A rewind that takes back
    /// the receipt of the signal frees the ID.
    ///
    /// # Errors
    /// As [`Handle::send`]; [`Refused::DeduplicationIdTaken`](saga_store::Refused::DeduplicationIdTaken) if a different
    /// message has the ID; [`Refused::BadText`](saga_store::Refused::BadText) if the ID is malformed.
    pub fn send_once<M: SentTo<S>>(&self, once: &str, message: M) -> Sending<'_> {
        let delivered = self.deliver(message, Some(once.to_owned()));
        Box::pin(async move { delivered.await.map(drop) })
    }

    /// Returns the turn whose inbox has the message, as far as the store tells, and its number there.
    pub(crate) async fn deliver<M: Signal>(
        &self,
        message: M,
        once: Option<String>,
    ) -> Result<(RunId, u64), ClientError> {
        crate::authoring::check_sent_to::<S, M>();
        let message = Message::of(&message)?;
        self.untyped.deliver(message, once).await
    }
}

impl Completion {
    /// Decodes the output or the error of the run.
    pub fn read<T: Journaled, E: Journaled>(self) -> Result<RunOutcome<T, E>, ClientError> {
        let Completion { end, error } = self;
        Ok(match end {
            End::Completed { output } => RunOutcome::Completed(output.read()?),
            End::Refused { error: value } => match value.read() {
                Ok(error) => RunOutcome::Refused(error),
                Err(_) if value.bytes() == NO_ERROR => {
                    let words = error.unwrap_or_default();
                    return Err(ClientError::Journal(format!("the run was refused, and undone: {words}")));
                }
                Err(unreadable) => return Err(unreadable.into()),
            },
            End::Cancelled => RunOutcome::Cancelled(error.unwrap_or_default()),
            End::Abandoned { by, left } => RunOutcome::Abandoned { by, left },
        })
    }
}
