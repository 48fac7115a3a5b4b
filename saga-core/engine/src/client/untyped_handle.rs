//! The part of a [`Handle`](crate::Handle) that does not depend on the types of its saga.
//!
//! The futures are boxed so that they are compiled once in this crate, instead of for each saga of each program.
//!
//! An endless saga is a chain of runs, its *turns*, each of which passes the key to the next. A handle follows the key.

use super::Client;
use super::deduplication::Message;
use super::descriptions::check_signal;
use super::error::{ClientError, ClientFuture};
use super::status::{Status, is_unwinding};
use super::step_view::{self, StepView};
use crate::runtime::completion::{Completion, Ending};
use crate::storage::codec;
use saga_model::decide::State;
use saga_model::definition::{Definition, StoredDefinition};
use saga_model::journal::Entry;
use saga_model::run::RunId;
use saga_store::{DefinitionRow, InboxPost, NewRun, Refused, RunRow, rules};
use tokio::time::Instant;

/// A type-erased handle to one run.
#[derive(Clone)]
pub struct UntypedHandle {
    pub(crate) client: Client,
    /// This program's version of the saga.
    pub(crate) saga: &'static Definition,
    /// The ID of the run. For an endless saga, the turn in which the handle was created.
    pub run: RunId,
    /// The run's version of the saga.
    pub(crate) definition: DefinitionRow,
    pub(crate) tenant: String,
    pub(crate) key: String,
    pub(crate) origin: Origin,
    pub(crate) ignored: Ignored,
    /// The first turn, if the saga is endless and the run was looked up. Used to detect that a new run reused the key.
    pub(crate) first_turn: Option<RunId>,
    /// When the client's commit of the run returned, if this handle comes from that start.
    pub(crate) created: Option<Instant>,
}

/// The state of a run when its handle was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    Created,
    Existing,
    Cancelled,
}

impl Origin {
    pub(crate) fn of(row: &RunRow) -> Origin {
        if row.is_cancelled() { Origin::Cancelled } else { Origin::Existing }
    }
}

/// The parts of a start that the existing run does not match. Only a start with `or_existing` sets them.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Ignored {
    pub(crate) input: bool,
    pub(crate) start_time: bool,
}

/// The result of a request to cancel a run.
#[must_use = "a run past its pivot is not cancelled: check the result"]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[doc(alias = "CancelAnswer")]
pub enum CancelResult {
    /// The run will stop and undo its effects. It can no longer complete.
    Accepted,
    /// The run was already undoing its effects.
    AlreadyUnwinding,
    /// The run continues, because it has or may have an effect that cannot be undone. Also returned for a completed
    /// child, which only its parent can undo.
    PastPivot,
    /// The run had already ended in this state.
    AlreadyEnded(State),
}

impl CancelResult {
    pub(crate) fn of(posted: Result<(), ClientError>) -> Result<CancelResult, ClientError> {
        match posted {
            Ok(()) => Ok(CancelResult::Accepted),
            Err(ClientError::Refused(Refused::AlreadyUnwinding(_))) => Ok(CancelResult::AlreadyUnwinding),
            Err(ClientError::Refused(Refused::PastPivot(_))) => Ok(CancelResult::PastPivot),
            Err(ClientError::Refused(Refused::AlreadyEnded { state, .. })) => Ok(CancelResult::AlreadyEnded(state)),
            Err(error) => Err(error),
        }
    }
}

impl Client {
    /// Returns a handle to the run with this ID.
    #[doc(hidden)]
    pub fn untyped_run(&self, saga: &'static Definition, run: RunId) -> ClientFuture<'_, UntypedHandle> {
        Box::pin(async move { self.handle(saga, self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?).await })
    }

    /// Returns a handle to the run with this key, if there is one.
    #[doc(hidden)]
    pub fn untyped_find<'a>(
        &'a self,
        saga: &'static Definition,
        tenant: &'a str,
        key: &'a str,
    ) -> ClientFuture<'a, Option<UntypedHandle>> {
        Box::pin(async move {
            let Some(row) = self.store.find(tenant, key).await? else { return Ok(None) };
            self.handle(saga, row).await.map(Some)
        })
    }

    pub(crate) async fn handle(&self, saga: &'static Definition, row: RunRow) -> Result<UntypedHandle, ClientError> {
        let origin = Origin::of(&row);
        let first_turn = if saga.is_endless() { self.first_turn_of(row.run).await? } else { None };
        Ok(UntypedHandle { origin, first_turn, ..self.handle_of(saga, row.run, row.definition, row.tenant, row.key)? })
    }

    /// Returns the first turn of the endless saga that `run` belongs to, if its journal records that.
    #[doc(hidden)]
    pub async fn first_turn_of(&self, run: RunId) -> Result<Option<RunId>, ClientError> {
        let encoding = self.encoding().clone().lenient();
        // Read the second and third entries. A later turn has `TurnBegan` there, and then `FirstTurn` unless an earlier
        // release wrote it. Any other run is its own first turn.
        let stored = self.store.journal(run, 1, 2).await?;
        Ok(match &stored[..] {
            [_, third] if let Ok(Entry::FirstTurn { run: first, .. }) = codec::decode(third, &encoding) => Some(first),
            [second, ..] if second.kind == "turn_began" => None,
            _ => Some(run),
        })
    }

    /// Adds the reason why the run is blocked, if only this process's worker knows it.
    pub(crate) fn with_local_reason(&self, status: Status) -> Status {
        let reason = self.leases.as_ref().and_then(|leases| leases.polls.blocked_by(status.run));
        Status { why: reason.or(status.why), ..status }
    }

    pub(crate) fn handle_of(
        &self,
        saga: &'static Definition,
        run: RunId,
        definition: DefinitionRow,
        tenant: String,
        key: String,
    ) -> Result<UntypedHandle, ClientError> {
        if definition.saga != saga.name {
            return Err(ClientError::OtherSaga { run, found: definition.saga, expected: saga.name });
        }
        let client = self.clone();
        let key = rules::original_key(&key, run).to_owned();
        let origin = Origin::Existing;
        let ignored = Ignored::default();
        Ok(UntypedHandle {
            client,
            saga,
            run,
            definition,
            tenant,
            key,
            origin,
            ignored,
            first_turn: None,
            created: None,
        })
    }
}

impl UntypedHandle {
    /// Returns the handle for `new`, assuming that the store creates it.
    pub(crate) fn of_new_run(client: Client, saga: &'static Definition, new: &NewRun) -> UntypedHandle {
        UntypedHandle {
            client,
            saga,
            run: new.run,
            definition: new.definition.clone(),
            tenant: new.tenant.clone(),
            key: new.key.clone(),
            origin: Origin::Created,
            ignored: Ignored::default(),
            first_turn: None,
            created: None,
        }
    }

    /// Waits until the run has ended.
    pub(crate) fn completion(&self) -> ClientFuture<'_, Completion> {
        Box::pin(async move {
            let Client { store, leases, completions, .. } = &self.client;
            let is_local = |run| leases.as_ref().is_some_and(|leases| leases.has(run));
            // The shared poll is cheaper than reading the row, but needs a runtime and cannot follow a saga's turns.
            let mut needs_row = self.saga.is_endless() || tokio::runtime::Handle::try_current().is_err();
            let mut run = self.run;
            let mut was_local = false;
            loop {
                let ending = completions.subscribe(run);
                // A local driver announces the end. For any other run, poll the store.
                let ending = if let Some(released) = leases.as_ref().and_then(|leases| leases.released(run)) {
                    was_local = true;
                    tokio::select! {
                        biased;
                        ending = ending => ending,
                        () = released => continue,
                    }
                } else {
                    if needs_row {
                        let row = self.row().await?;
                        if row.state.is_terminal() {
                            return self.ended(row).await;
                        }
                        if row.run != run {
                            // A later turn has the key now, so subscribe to that one.
                            run = row.run;
                            continue;
                        }
                    }
                    // The run may have ended before the subscription, so have it polled at once. `check` returns only
                    // if that poll does not succeed in time.
                    let needs_check = !needs_row && !was_local;
                    tokio::select! {
                        biased;
                        ending = ending => ending,
                        () = completions.check(run, self.created), if needs_check => None,
                        error = completions.poll_store(store, is_local) => return Err(error.into()),
                    }
                };
                if let Some(ending) = ending
                    && let Some(completion) = self.read_ending(run, ending).await?
                {
                    return Ok(completion);
                }
                // No readable end has arrived, so the next iteration reads the run's row.
                needs_row = true;
            }
        })
    }

    /// Returns `None` if the ending is a stored entry that cannot be decoded as the end of a run.
    async fn read_ending(&self, run: RunId, ending: Ending) -> Result<Option<Completion>, ClientError> {
        match ending {
            Ending::Local(completion) => Ok(Some(completion)),
            Ending::Stored(mut entry, error) => {
                let encoding = self.client.encoding();
                encoding.restore_entries(run, std::slice::from_mut(&mut entry)).await?;
                let Ok(Entry::Ended { end }) = codec::decode(&entry, encoding) else { return Ok(None) };
                Ok(Some(Completion { end, error }))
            }
        }
    }

    pub(crate) async fn ended(&self, row: RunRow) -> Result<Completion, ClientError> {
        match codec::last_entry(&*self.client.store, self.client.encoding(), row.run, row.length).await? {
            Entry::Ended { end } => Ok(Completion { end, error: row.error }),
            other => Err(ClientError::Journal(format!("the last entry of an ended run is `{}`", other.kind()))),
        }
    }

    /// Returns the row of the run, or of the turn that currently has its key.
    pub(crate) async fn row(&self) -> Result<RunRow, ClientError> {
        let store = &self.client.store;
        let original = store.run(self.run).await?;
        // The run was purged, and this program's saga is not endless. Another run with its key is then a later turn
        // only if a newer version made the saga endless. Accept that run only if its journal names ours as the first
        // turn.
        let needs_proof = original.is_none() && !self.saga.is_endless();
        let row = match original {
            Some(row) if row.key == self.key => Some(row),
            // The turn has passed its key on, and may have been purged.
            _ => store.find(&self.tenant, &self.key).await?.filter(|row| row.definition.saga == self.definition.saga),
        };
        let row = row.ok_or(Refused::NoSuchRun(self.run))?;
        if row.run != self.run && self.is_unrelated(row.run, needs_proof).await? {
            // The key belongs to an unrelated run: this handle's saga has ended and was purged.
            return Err(Refused::NoSuchRun(self.run).into());
        }
        Ok(row)
    }

    /// Returns whether `other`, which has this handle's key now, has another first turn than this handle's run. If its
    /// journal does not name its first turn, it counts as unrelated only with `needs_proof`.
    async fn is_unrelated(&self, other: RunId, needs_proof: bool) -> Result<bool, ClientError> {
        let our_first_turn = match self.first_turn {
            Some(first_turn) => first_turn,
            None if needs_proof || self.origin == Origin::Created => self.run,
            None => return Ok(false),
        };
        Ok(match self.client.first_turn_of(other).await? {
            Some(their_first_turn) => their_first_turn != our_first_turn,
            None => needs_proof,
        })
    }

    /// Posts an item, and retries on the next turn if one has started. Returns the turn and the item's number.
    async fn post(&self, mut item: InboxPost) -> Result<(RunId, u64), ClientError> {
        loop {
            let posted = self.client.post(item.clone()).await.map(|number| (item.run, number));
            let is_gone =
                matches!(posted, Err(ClientError::Refused(Refused::AlreadyEnded { .. } | Refused::NoSuchRun(_))));
            if !is_gone {
                return posted;
            }
            let current = self.row().await?.run;
            if current == item.run {
                return posted;
            }
            item.run = current;
        }
    }

    pub(crate) fn status(&self) -> ClientFuture<'_, Status> {
        Box::pin(async move {
            let row = self.row().await?;
            Ok(self.client.with_local_reason(Status::of(&*self.client.store, row).await?))
        })
    }

    pub(crate) fn steps(&self) -> ClientFuture<'_, Vec<StepView>> {
        Box::pin(async move {
            let run = self.client.inspect(self.row().await?.run).await?;
            Ok(step_view::steps(&run, Some(&StoredDefinition::of(self.saga))))
        })
    }

    pub(crate) fn cancel<'a>(&'a self, by: &'a str, reason: &'a str) -> ClientFuture<'a, CancelResult> {
        Box::pin(async move {
            let row = self.row().await?;
            if let Some(item) = self.client.cancel_for_paused_unwind(&row, by, reason).await? {
                return CancelResult::of(self.client.post(item).await.map(drop));
            }
            // The store refuses the cancel of any other unwinding run.
            if row.state == State::Review && is_unwinding(&*self.client.store, &row).await? {
                return Ok(CancelResult::AlreadyUnwinding);
            }
            CancelResult::of(self.post(self.client.cancel_item(row.run, by, reason)?).await.map(drop))
        })
    }

    /// Posts a message. Returns the turn that received it, as far as the store can tell, and its inbox number.
    pub(crate) fn deliver(&self, message: Message, once: Option<String>) -> ClientFuture<'_, (RunId, u64)> {
        Box::pin(async move {
            // A later turn may run another version.
            let turn = if self.saga.is_endless() { Some(self.row().await?) } else { None };
            let (run, definition) = match &turn {
                Some(row) => (row.run, &row.definition),
                None => (self.run, &self.definition),
            };
            self.check_message(definition, &message).await?;
            self.post_message(run, message, once).await
        })
    }

    /// Fails if the workers of this definition are known to be unable to deserialize the message.
    pub(crate) async fn check_message(&self, definition: &DefinitionRow, message: &Message) -> Result<(), ClientError> {
        // Ignore a store error here: posting the signal reports it.
        let read = || async { Ok(self.client.store.described(definition).await.unwrap_or_default()) };
        let check = |values: &_| check_signal(values, definition, message.name, &message.payload);
        self.client.descriptions.check(definition, read, check).await
    }

    /// Like [`Handle::send_once`](crate::Handle::send_once), for the simulator, which does not know the signal types.
    #[cfg(feature = "simulate")]
    pub async fn send_once(
        &self,
        name: &'static str,
        payload: saga_model::payload::Payload,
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
            let (posted_turn, number) = posted;
            if let Some(turn) = self.confirm(posted, &message, &once).await? {
                return Ok((turn, number));
            }
            // The store may have dropped the post as a duplicate just before a rewind freed the ID. Post again.
            let again = self.post(InboxPost { run: posted_turn, ..item.clone() }).await?;
            if again == posted {
                return Ok(posted);
            }
            posted = again;
        }
    }

    /// Checks that the item with the deduplication ID `once` is this message, and returns the item's turn. Returns
    /// `None` if the posted item no longer has that ID.
    async fn confirm(&self, posted: (RunId, u64), message: &Message, once: &str) -> Result<Option<RunId>, ClientError> {
        let client = &self.client;
        let (mut run, number) = posted;
        let Some(ids) = client.store.deduplication() else { return Ok(Some(run)) };
        if client.is_about_to_be_rewound(run, number).await? {
            return Err(Refused::Rejected(format!(
                "run {run} has received the message with the ID `{once}`, but an accepted rewind is about to discard \
                 it: send it again when a worker has begun the rewind"
            ))
            .into());
        }
        loop {
            if let Some((turn, stored)) = ids.sent_once(run, once).await?
                && stored.number == number
            {
                message.check(run, once, &stored, client.encoding())?;
                return Ok(Some(turn));
            }
            // Retry on the current turn, which is the only one that sees the deduplication IDs of all turns.
            let current = self.row().await?.run;
            if current == run {
                return Ok(None);
            }
            run = current;
        }
    }
}
