//! The typed handle to a run.

use super::Client;
use super::deduplication::Message;
use super::error::ClientError;
use super::status::Status;
use super::step_view::StepView;
use super::untyped_handle::{CancelResult, Origin, UntypedHandle};
use crate::authoring::{SagaType, SentTo, Signal};
use crate::runtime::completion::Completion;
use crate::runtime::registry::definition_of;
use saga_model::exchange::NO_ERROR;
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
    /// Fails if the run does not exist or belongs to another saga.
    pub async fn run<S: SagaType>(&self, run: RunId) -> Result<Handle<S>, ClientError> {
        self.untyped_run(definition_of::<S>(), run).await.map(Handle::new)
    }

    /// Looks up the run that was started with this key. For a tenant's run, use `client.find(key).tenant("t").await`.
    ///
    /// # Errors
    /// Fails if the run belongs to another saga.
    pub fn find<'a, S: SagaType>(&'a self, key: &'a str) -> FindRun<'a, S> {
        FindRun { client: self, tenant: "", key, saga: PhantomData }
    }
}

/// A lookup of a run by its key, returned by [`Client::find`]. It does nothing until it is awaited.
#[must_use = "this does nothing until it is awaited"]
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
    /// Searches this tenant's runs. By default, only runs without a tenant are searched.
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

/// The future that [`Handle::send`] returns. It does nothing until it is awaited.
pub type Sending<'a> = Pin<Box<dyn Future<Output = Result<(), ClientError>> + Send + 'a>>;

/// A handle to one run of the saga `S`. Use it to wait for the outcome, cancel the run or send it signals.
///
/// A handle is cheap to clone. Its methods fail with [`ClientError::Store`] if the store is unavailable, and with
/// [`ClientError::Payload`] or [`ClientError::Journal`] if a stored value cannot be read.
#[doc(alias = "WorkflowHandle")]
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

/// The final result of a run.
#[must_use = "the run may have been refused: `match` its outcome"]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunOutcome<T, E> {
    /// The body returned this output.
    Completed(T),
    /// The body returned this error, and all effects were undone.
    Refused(E),
    /// The run was cancelled or its deadline passed, and all effects were undone. Contains a human-readable reason.
    Cancelled(String),
    /// A person abandoned the run. Some effects may remain.
    Abandoned {
        /// The name of that person.
        by: String,
        /// The calls whose effects remain or may remain.
        left: Vec<CallNumber>,
    },
}

impl<S: SagaType> Handle<S> {
    /// Returns the ID of the run.
    ///
    /// For an endless saga, this is the turn in which the handle was created. Other methods follow the current turn.
    #[doc(alias = "run")]
    pub fn id(&self) -> RunId {
        self.untyped.run
    }

    /// The former name of [`Self::id`].
    #[doc(hidden)]
    pub fn run(&self) -> RunId {
        self.id()
    }

    /// Returns the run's tenant, or an empty string if it has none.
    pub fn tenant(&self) -> &str {
        &self.untyped.tenant
    }

    /// Returns the run key.
    pub fn key(&self) -> &str {
        &self.untyped.key
    }

    /// Returns `true` if the call that returned this handle created the run, and `false` if the run already existed.
    pub fn is_new(&self) -> bool {
        self.untyped.origin == Origin::Created
    }

    /// Returns `true` if a start with [`or_existing`](crate::StartRun::or_existing) returned this handle, and the run
    /// has another input. The run keeps its own input. For an endless saga, the input of the first turn counts.
    ///
    /// Also returns `true` if the stored input could not be read, for example from a blob store during a transaction.
    pub fn input_differs(&self) -> bool {
        self.untyped.ignored.input
    }

    /// Like [`Handle::input_differs`], for the argument of [`after`](crate::StartRun::after) or
    /// [`at`](crate::StartRun::at). Always `false` after the first turn of an endless saga.
    pub fn start_time_differs(&self) -> bool {
        self.untyped.ignored.start_time
    }

    /// Returns the version of the saga that the run used when this handle was created.
    ///
    /// If that is not the version of `S`, the handle still works as far as the types agree. Otherwise, reading the
    /// outcome fails with [`ClientError::Payload`], and sending a signal fails with [`ClientError::Signal`].
    pub fn version(&self) -> u32 {
        self.untyped.definition.version
    }

    /// Returns whether the run was already cancelled when this handle was created.
    ///
    /// If so, the call that returned this handle started nothing. A cancelled run keeps its key, so use a new key to
    /// try again.
    pub fn was_cancelled(&self) -> bool {
        self.untyped.origin == Origin::Cancelled
    }

    /// Waits until the run ends, and returns its outcome.
    ///
    /// It keeps waiting while a review is open. To return in that case too, use [`Handle::outcome_or_review`].
    pub async fn outcome(&self) -> Result<RunOutcome<S::Output, S::Error>, ClientError> {
        self.untyped.completion().await?.read()
    }

    /// Returns the run's state, and what it is waiting for.
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.untyped.status().await
    }

    /// Returns the run's steps so far, read from its journal. Values that are declared `redact` are masked.
    pub async fn steps(&self) -> Result<Vec<StepView>, ClientError> {
        self.untyped.steps().await
    }

    /// Cancels the run, which then stops and undoes its effects.
    ///
    /// After [`CancelResult::Accepted`], the run can no longer complete.
    ///
    /// A cancel does not abort an attempt in flight: the engine waits for the attempt to end, and then unwinds. If the
    /// run is in review, it unwinds once the review is decided. If the run is already unwinding, or an undo is in
    /// review, the result is [`CancelResult::AlreadyUnwinding`].
    ///
    /// # Errors
    /// Fails if `by` or `reason` is too long.
    pub async fn cancel(&self, by: &str, reason: &str) -> Result<CancelResult, ClientError> {
        self.untyped.cancel(by, reason).await
    }

    /// Sends a signal to the run. Compiles only if the saga waits for `M`.
    ///
    /// The signal is durable when the future completes. The run receives it when the body waits for `M`. Signals arrive
    /// in the order in which they were stored, so concurrent sends may arrive in either order.
    ///
    /// # Errors
    /// Fails with [`Refused::AlreadyEnded`](saga_store::Refused::AlreadyEnded) if the run has ended, and with
    /// [`ClientError::Signal`] if the saga's workers were built with an incompatible version of `M`.
    pub fn send<M: SentTo<S>>(&self, message: M) -> Sending<'_> {
        Box::pin(async move { self.deliver(message, None).await.map(drop) })
    }

    /// Sends a signal at most once.
    ///
    /// `once` is the deduplication ID: 1 to 255 bytes without control characters. A second call with the same ID and
    /// message does nothing, even after the run has ended. The ID becomes free again if the run is rewound to a point
    /// before it received the signal.
    ///
    /// An ID identifies a message within its run, or within all turns of an endless saga. Children and detached runs
    /// track their IDs separately.
    ///
    /// # Errors
    /// Fails like [`Handle::send`]. It also fails with
    /// [`Refused::DeduplicationIdTaken`](saga_store::Refused::DeduplicationIdTaken) if a different message has the ID,
    /// and with [`Refused::BadText`](saga_store::Refused::BadText) if the ID is malformed.
    pub fn send_once<M: SentTo<S>>(&self, once: &str, message: M) -> Sending<'_> {
        let delivered = self.deliver(message, Some(once.to_owned()));
        Box::pin(async move { delivered.await.map(drop) })
    }

    /// Posts a message. See [`UntypedHandle::deliver`].
    pub(crate) async fn deliver<M: Signal>(
        &self,
        message: M,
        once: Option<String>,
    ) -> Result<(RunId, u64), ClientError> {
        crate::authoring::check_sent_to::<S, M>()?;
        let message = Message::of(&message)?;
        self.untyped.deliver(message, once).await
    }
}

impl Completion {
    /// Wraps the end of a simulated run.
    #[cfg(feature = "simulate")]
    pub fn of(end: End) -> Completion {
        Completion { end, error: None }
    }

    /// Decodes the output or the error of the run.
    pub fn read<T: Journaled, E: Journaled>(self) -> Result<RunOutcome<T, E>, ClientError> {
        let Completion { end, error } = self;
        Ok(match end {
            End::Completed { output } => RunOutcome::Completed(output.read()?),
            End::Refused { error: value } => match value.read() {
                Ok(error) => RunOutcome::Refused(error),
                Err(_) if value.bytes() == NO_ERROR => {
                    let message = error.unwrap_or_default();
                    return Err(ClientError::Journal(format!("the run was refused, and undone: {message}")));
                }
                Err(unreadable) => return Err(unreadable.into()),
            },
            End::Cancelled => RunOutcome::Cancelled(error.unwrap_or_default()),
            End::Abandoned { by, left } => RunOutcome::Abandoned { by, left },
        })
    }
}
