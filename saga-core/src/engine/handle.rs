//! One run in the hands of whoever began or found it: its end, its state, a cancel, and signals to it.

use super::body::NO_ERROR;
use super::client::Client;
use super::codec;
use super::completion::Completion;
use super::deduplication::Message;
use super::error::ClientError;
use super::registry::definition_of;
use super::status::Status;
use super::view::StepView;
use crate::decide::State;
use crate::definition::Blueprint;
use crate::journal::{End, Entry};
use crate::run::{CallNumber, RunId};
use crate::saga::{SagaType, SentTo, Signal};
use crate::store::{DefinitionRow, InboxPost, Refused, RunRow, rules};
use std::fmt;
use std::marker::PhantomData;
use std::pin::Pin;

impl Client {
    /// Returns a handle to the run with this ID.
    ///
    /// # Errors
    /// When there is no such run, or it belongs to another saga.
    pub async fn run<S: SagaType>(&self, run: RunId) -> Result<Handle<S>, ClientError> {
        let row = self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        self.handle(row).await
    }

    /// Finds the run that was started with this key, if there is one. For a run of a tenant: `client.find(key).tenant("t").await`.
    ///
    /// # Errors
    /// When the run belongs to another saga.
    pub fn find<'a, S: SagaType>(&'a self, key: &'a str) -> FindRun<'a, S> {
        FindRun { client: self, tenant: "", key, saga: PhantomData }
    }

    pub(super) async fn handle<S: SagaType>(&self, row: RunRow) -> Result<Handle<S>, ClientError> {
        let origin = Origin::of(&row);
        let first_turn = if definition_of::<S>().is_endless() { self.first_turn_of(row.run).await? } else { None };
        Ok(Handle { origin, first_turn, ..self.handle_of(row.run, row.definition, row.tenant, row.key)? })
    }

    /// The first turn of the endless saga that a run belongs to, if its journal tells.
    pub(crate) async fn first_turn_of(&self, run: RunId) -> Result<Option<RunId>, ClientError> {
        let seal = self.seal.clone().lenient();
        let stored = self.store.journal(run, 1, 2).await?;
        Ok(match &stored[..] {
            [_, third] if let Ok(Entry::FirstTurn { run: first }) = codec::decode(third, &seal) => Some(first),
            [second, ..] if second.kind == "turn_began" => None,
            _ => Some(run),
        })
    }

    pub(super) fn handle_of<S: SagaType>(
        &self,
        run: RunId,
        definition: DefinitionRow,
        tenant: String,
        key: String,
    ) -> Result<Handle<S>, ClientError> {
        let expected = S::DEFINITION.name;
        if definition.saga != expected {
            return Err(ClientError::OtherSaga { run, found: definition.saga, expected });
        }
        let key = rules::original_key(&key, run).to_owned();
        Ok(Handle {
            client: self.clone(),
            run,
            definition,
            tenant,
            key,
            origin: Origin::Existing,
            first_turn: None,
            saga: PhantomData,
        })
    }
}

/// A search for a run by its key. Nothing is read until you await it.
#[must_use = "nothing is looked for until this is awaited"]
pub struct FindRun<'a, S> {
    pub(super) client: &'a Client,
    pub(super) tenant: &'a str,
    pub(super) key: &'a str,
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
        Box::pin(async move {
            let Some(row) = client.store.find(tenant, key).await? else { return Ok(None) };
            client.handle(row).await.map(Some)
        })
    }
}

/// The future that sends a signal: see [`Handle::send`]. Nothing is sent until you await it.
pub type Sending<'a> = Pin<Box<dyn Future<Output = Result<(), ClientError>> + Send + 'a>>;

/// A handle to one run of the saga `S`: waits for its end, cancels it, sends signals to it. Cheap to clone.
pub struct Handle<S> {
    pub(super) client: Client,
    pub(super) run: RunId,
    pub(super) definition: DefinitionRow,
    pub(super) tenant: String,
    pub(super) key: String,
    pub(super) origin: Origin,
    /// Identifies an endless saga that was found, not created: its key may pass to another one after it has ended.
    pub(super) first_turn: Option<RunId>,
    pub(super) saga: PhantomData<fn() -> S>,
}

/// What was known of a run when its handle was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Created,
    Existing,
    Cancelled,
}

impl Origin {
    pub(super) fn of(row: &RunRow) -> Origin {
        if row.is_cancelled() { Origin::Cancelled } else { Origin::Existing }
    }
}

impl<S> fmt::Debug for Handle<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Handle({})", self.run)
    }
}

impl<S> Clone for Handle<S> {
    fn clone(&self) -> Self {
        Handle {
            client: self.client.clone(),
            run: self.run,
            definition: self.definition.clone(),
            tenant: self.tenant.clone(),
            key: self.key.clone(),
            origin: self.origin,
            first_turn: self.first_turn,
            saga: PhantomData,
        }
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

/// The answer to a cancel.
#[must_use = "a run past its pivot is not cancelled: look at the answer"]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CancelAnswer {
    /// The run stops, and undoes its effects. It cannot complete any more.
    Accepted,
    /// The run was undoing its effects already.
    AlreadyUnwinding,
    /// The run goes on: it has, or may have, an effect that cannot be undone. Or it is a child that has completed, and only its parent can
    /// have it undone.
    PastPivot,
    /// The run had ended.
    AlreadyEnded(State),
}

impl CancelAnswer {
    pub(super) fn of(posted: Result<(), ClientError>) -> Result<CancelAnswer, ClientError> {
        match posted {
            Ok(()) => Ok(CancelAnswer::Accepted),
            Err(ClientError::Refused(Refused::AlreadyUnwinding(_))) => Ok(CancelAnswer::AlreadyUnwinding),
            Err(ClientError::Refused(Refused::PastPivot(_))) => Ok(CancelAnswer::PastPivot),
            Err(ClientError::Refused(Refused::AlreadyEnded { state, .. })) => Ok(CancelAnswer::AlreadyEnded(state)),
            Err(error) => Err(error),
        }
    }
}

impl<S: SagaType> Handle<S> {
    /// The ID of the run. Of an endless saga, that of the turn in which the handle was made; all other methods follow the turns.
    pub fn run(&self) -> RunId {
        self.run
    }

    /// The tenant of the run; empty if it has none.
    pub fn tenant(&self) -> &str {
        &self.tenant
    }

    /// The key of the run.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Whether the start that returned this handle created the run. `false` if its key had a run already.
    pub fn is_new(&self) -> bool {
        self.origin == Origin::Created
    }

    /// Whether the run was cancelled already when this handle was made. A start that returns such a handle has started
    /// nothing: a key stays with its cancelled run, so a new attempt needs a new key.
    pub fn was_cancelled(&self) -> bool {
        self.origin == Origin::Cancelled
    }

    /// Waits until the run has ended, and returns how. It goes on waiting while a person has to decide about the run: see
    /// [`Handle::outcome_or_review`].
    ///
    /// # Errors
    /// When the store does not answer, or the result cannot be read.
    pub async fn outcome(&self) -> Result<RunOutcome<S::Output, S::Error>, ClientError> {
        let Client { store, leases, completions, .. } = &self.client;
        let is_here = |run| leases.as_ref().is_some_and(|leases| leases.has(run));
        let mut run = self.run;
        loop {
            let over = completions.of(run);
            // Whoever works on the run in this process will tell; others have to look.
            let over = if let Some(left) = leases.as_ref().and_then(|leases| leases.left(run)) {
                tokio::select! {
                    biased;
                    over = over => over,
                    () = left => None,
                }
            } else {
                let row = self.row().await?;
                if row.state.is_terminal() {
                    return self.ended(row.run, row.length, row.error).await;
                }
                if std::mem::replace(&mut run, row.run) != row.run {
                    continue;
                }
                tokio::select! {
                    biased;
                    over = over => over,
                    error = completions.look(&**store, is_here) => return Err(error.into()),
                }
            };
            if let Some(Completion { end, error }) = over {
                return Self::read(end, error);
            }
        }
    }

    /// The row of the run, or of the turn that has its key now.
    pub(super) async fn row(&self) -> Result<RunRow, ClientError> {
        let store = &self.client.store;
        let own = store.run(self.run).await?;
        // A later version may have made the saga endless. Then this run was the first turn.
        let needs_proof = own.is_none() && !definition_of::<S>().is_endless();
        let row = match own {
            Some(row) if row.key == self.key => Some(row),
            // The turn has handed its key over, and may be purged.
            _ => store.find(&self.tenant, &self.key).await?.filter(|row| row.definition.saga == self.definition.saga),
        };
        let row = row.ok_or(Refused::NoSuchRun(self.run))?;
        if row.run != self.run
            && let Some(ours) = self.first_turn.or((needs_proof || self.origin == Origin::Created).then_some(self.run))
            && self.client.first_turn_of(row.run).await?.map_or(needs_proof, |theirs| theirs != ours)
        {
            // The saga has ended and was removed, and a new one has its key.
            return Err(Refused::NoSuchRun(self.run).into());
        }
        Ok(row)
    }

    /// Posts to a run, and again to the next turn if it has begun meanwhile. Returns that run, and the number in its inbox.
    async fn post(&self, mut item: InboxPost) -> Result<(RunId, u64), ClientError> {
        loop {
            let posted = self.client.post(item.clone()).await.map(|number| (item.run, number));
            let is_gone =
                matches!(posted, Err(ClientError::Refused(Refused::AlreadyEnded { .. } | Refused::NoSuchRun(_))));
            if !is_gone {
                return posted;
            }
            let current = self.row().await?.run;
            if std::mem::replace(&mut item.run, current) == current {
                return posted;
            }
        }
    }

    async fn ended(
        &self,
        run: RunId,
        length: u64,
        error: Option<String>,
    ) -> Result<RunOutcome<S::Output, S::Error>, ClientError> {
        match codec::last_entry(&*self.client.store, &self.client.seal, run, length).await? {
            Entry::Ended { end } => Self::read(end, error),
            other => Err(ClientError::Journal(format!("the last entry of an ended run is `{}`", other.kind()))),
        }
    }

    fn read(end: End, error: Option<String>) -> Result<RunOutcome<S::Output, S::Error>, ClientError> {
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

    /// Returns the state of the run, and why it is not moving.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn status(&self) -> Result<Status, ClientError> {
        let row = self.row().await?;
        let mut status = Status::of(&*self.client.store, row).await?;
        if let Some(why) = self.client.leases.as_ref().and_then(|leases| leases.polls.blocked_by(status.run)) {
            status.why = Some(why);
        }
        Ok(status)
    }

    /// Reads the journal, and returns the steps of the run so far. Values that are declared `redact` are masked.
    ///
    /// # Errors
    /// When the store does not answer, or the journal cannot be read.
    pub async fn steps(&self) -> Result<Vec<StepView>, ClientError> {
        Ok(super::view::steps(
            &self.client.inspect(self.row().await?.run).await?,
            Some(&Blueprint::of(definition_of::<S>())),
        ))
    }

    /// Cancels the run: it stops, and undoes its effects. After [`CancelAnswer::Accepted`] the run cannot complete any more.
    ///
    /// # Errors
    /// When the store does not answer, or a text is too long.
    pub async fn cancel(&self, by: &str, reason: &str) -> Result<CancelAnswer, ClientError> {
        // A head in review does not say what was under way before it; the journal does, and it cannot change its mind.
        let row = self.row().await?;
        if let Some(item) = self.client.cancel_of_a_paused_unwind(&row, by, reason).await? {
            return CancelAnswer::of(self.client.post(item).await.map(drop));
        }
        if row.state == State::Review && self.client.inspect(row.run).await?.cause.is_some() {
            return Ok(CancelAnswer::AlreadyUnwinding);
        }
        CancelAnswer::of(self.post(self.client.cancel_item(row.run, by, reason)?).await.map(drop))
    }

    /// Sends a signal to the run. The signal is stored when this returns, and the run gets it when it waits for one. Signals arrive in the
    /// order in which they were stored; of two that you send at the same time, either can be the first.
    ///
    /// Compiles only for a saga that waits for `M`.
    ///
    /// # Errors
    /// [`Refused::AlreadyEnded`] when the run has ended, because nothing would ever receive the signal; [`ClientError::Signal`] when the saga's workers
    /// were built with another version of `M`, and could not read it.
    pub fn send<M: SentTo<S>>(&self, message: M) -> Sending<'_> {
        Box::pin(async move { self.deliver(message, None).await.map(drop) })
    }

    /// Sends a signal at most once. `once` is its deduplication ID, 1 to 255 bytes without control characters: a second
    /// call with the same ID and the same message does nothing, even after the run has ended. A rewind that takes back
    /// the receipt of the signal frees the ID.
    ///
    /// # Errors
    /// As [`Handle::send`]; [`Refused::DeduplicationIdTaken`] if a different message has the ID; [`Refused::BadText`] if
    /// the ID is malformed.
    pub fn send_once<M: SentTo<S>>(&self, once: &str, message: M) -> Sending<'_> {
        let delivered = self.deliver(message, Some(once.to_owned()));
        Box::pin(async move { delivered.await.map(drop) })
    }

    /// Returns the turn whose inbox has the message, as far as the store tells, and its number there.
    pub(super) async fn deliver<M: Signal>(
        &self,
        message: M,
        once: Option<String>,
    ) -> Result<(RunId, u64), ClientError> {
        crate::saga::check_sent_to::<S, M>();
        let (client, message) = (&self.client, Message::of(&message)?);
        // A later turn may run another version.
        let turn = if definition_of::<S>().is_endless() { Some(self.row().await?) } else { None };
        let (run, definition) = turn.as_ref().map_or((self.run, &self.definition), |row| (row.run, &row.definition));
        client.expected.check(&*client.store, definition, M::NAME, &message.payload).await?;
        self.post_message(run, message, once).await
    }

    /// As [`Handle::send_once`], for the simulator, which does not know the types of signals.
    #[cfg(feature = "simulate")]
    pub(crate) async fn send_untyped(
        &self,
        name: &'static str,
        payload: crate::Payload,
        once: &str,
    ) -> Result<(), ClientError> {
        self.post_message(self.run, Message::untyped(name, payload), Some(once.to_owned())).await.map(drop)
    }

    async fn post_message(
        &self,
        run: RunId,
        message: Message,
        once: Option<String>,
    ) -> Result<(RunId, u64), ClientError> {
        let item = self.client.signal_item(run, message.name, message.payload.clone(), once.clone())?;
        let mut posted = self.post(item.clone()).await?;
        let Some(once) = once else { return Ok(posted) };
        loop {
            if let Some(turn) = self.confirm(posted, &message, &once).await? {
                return Ok((turn, posted.1));
            }
            // A rewind has freed the ID since the post, which may have counted as a duplicate.
            let again = self.post(InboxPost { run: posted.0, ..item.clone() }).await?;
            if std::mem::replace(&mut posted, again) == again {
                return Ok(posted);
            }
        }
    }

    /// Checks that the item which has the ID `once` is this message, and returns its turn. `None` if the posted item no
    /// longer has the ID.
    async fn confirm(&self, posted: (RunId, u64), message: &Message, once: &str) -> Result<Option<RunId>, ClientError> {
        let (client, (mut run, number)) = (&self.client, posted);
        let Some(ids) = client.store.deduplication() else { return Ok(Some(run)) };
        if client.is_about_to_be_rewound(run, number).await? {
            return Err(Refused::Rejected(format!(
                "run {run} has received the message with the ID `{once}`, and an accepted rewind is about to take it \
                 back: send it again when a worker has begun the rewind"
            ))
            .into());
        }
        loop {
            if let Some((turn, stored)) = ids.sent_once(run, once).await?.filter(|(_, stored)| stored.number == number)
            {
                return message.check(run, once, &stored, &client.seal).map(|()| Some(turn));
            }
            // Only the turn that has the key sees the IDs of all turns.
            let current = self.row().await?.run;
            if std::mem::replace(&mut run, current) == current {
                return Ok(None);
            }
        }
    }
}
