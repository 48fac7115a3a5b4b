//! What a store keeps for the people who look after its runs: a record of what they did, what they arranged among themselves, and batches.
//!
//! Decides that nothing is done without its entry in the record: both are one transaction. A store that only runs sagas need not have it.

use super::audit::{AuditEntry, AuditFilter, AuditRecord, Changed};
use super::limits::LONGEST_BATCH;
use super::operator_state::{self, OperatorState, StateChange, StoredState};
use super::rows::{Page, Proposal, ReviewRow, RunFilter};
use super::writes::{InboxPost, NewRun, ReviewChange};
use super::{DefinitionRow, Refused, Store, StoreError, StoreFuture, rules};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use serde::Serialize;
use std::time::Duration;
use uuid::Uuid;

/// A store that operators work with.
pub trait OperatorStore: Store {
    /// Does it, and writes down who did it, in one transaction. What is refused leaves no trace but that it was, and why.
    ///
    /// A deed of a batch about a run is done once: whoever does it again is answered as the first time, and nothing is written down.
    ///
    /// # Errors
    /// The outer ones mean that nothing is written down, and so nothing was done.
    fn act(&self, change: Change, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>>;

    /// The record, from the entry after the one with this number on, in the order that the filter says, at most `limit`. Nothing ever changes or removes one.
    fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>>;

    /// How many runs a list has, by state, without those that have none.
    fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>>;

    /// Reviews, with what is arranged about them, oldest first, a page at a time.
    fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>>;

    /// The definitions that workers described, by name and version.
    fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>>;

    /// Batches, newest first.
    fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>>;

    /// The batch with this identity.
    fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>>;

    /// What people should know about the store itself, in words that say what to do: that its files grow without end, for one.
    fn warnings(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Messages of the outbox that could not be delivered: first the dead letters, then those that a relay tries again; oldest first, a page at a time.
    /// A store without an outbox has none.
    fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
        let _ = page;
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Retries or skips one of them, and writes down who did it, in one transaction. Refused where there is no such message, and where a relay is sending
    /// it at this moment.
    ///
    /// # Errors
    /// As for [`OperatorStore::act`].
    fn settle_message(
        &self,
        message: Uuid,
        action: MessageAction,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        let _ = action;
        refuse(self, rules::no_such_message(message), deed)
    }

    /// Changes a review that does not stop its run, without a worker, and writes down who did it, in one transaction: opens one about a
    /// [`Discrepancy`](saga_model::journal::Discrepancy), also of a run that has ended, or settles or escalates one. Refused if the review to open is there
    /// already, or the review to change is not open.
    ///
    /// # Errors
    /// As for [`OperatorStore::act`].
    fn change_review(
        &self,
        run: RunId,
        change: ReviewChange,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        drop((run, change));
        refuse(self, Refused::Rejected("this store has to implement `OperatorStore::change_review`".to_owned()), deed)
    }

    /// Returns those of these runs that nothing needs any more. A run is needed:
    ///
    /// - until it has ended, and while it has an open review about a discrepancy;
    /// - while one of its ancestors or descendants is open;
    /// - while an open run names it in a `uses_blobs` entry;
    /// - while a later turn is open, if it has answered a request and has received a message with a deduplication ID.
    ///
    /// The answer is a forecast: [`OperatorStore::remove`] decides again. The default returns all runs.
    fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(std::future::ready(Ok(runs)))
    }

    /// As [`Change::Purge`], for those of these runs that are [removable](OperatorStore::removable).
    ///
    /// # Errors
    /// As for [`OperatorStore::act`].
    fn remove(&self, runs: Vec<RunId>, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        drop(runs);
        refuse(self, Refused::Rejected("this store has to implement `OperatorStore::remove`".to_owned()), deed)
    }

    /// Returns the part of the store that keeps the state of operator actions, if it has one.
    fn operator_state(&self) -> Option<&dyn OperatorStateStore> {
        None
    }
}

/// Stored state for operator actions, changed atomically with an audit record: see [`OperatorStore::operator_state`].
///
/// A new action needs no new table and no change to any backend. It declares an [`OperatorState`], reads it with `get`
/// or `list`, and passes a [`StateChange`] to [`OperatorStateStore::act_with_state`].
pub trait OperatorStateStore: Send + Sync {
    /// Returns up to `limit` raw names and values, ordered by name and starting at `from`. Prefer `get` and `list`.
    fn states_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;

    /// Like [`OperatorStore::act`], and applies `state` in the same transaction. Either both take effect or neither
    /// does. Refuses with [`Refused::StateChanged`] if the stored state is not the expected one.
    fn act_with_state(
        &self,
        change: Change,
        state: StateChange,
        record: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>>;
}

impl dyn OperatorStateStore + '_ {
    /// Returns the state of type `T` with this ID.
    ///
    /// # Errors
    /// Fails if the store does not respond, or the state cannot be deserialized.
    pub async fn get<T: OperatorState>(&self, id: &str) -> Result<Option<StoredState<T>>, StoreError> {
        let name = operator_state::register_name::<T>(id);
        let found = self.states_from(&name, 1).await?.pop().filter(|(found, _)| *found == name);
        found.and_then(StoredState::decode).transpose()
    }

    /// Returns all states of type `T`, ordered by ID.
    ///
    /// # Errors
    /// Fails if the store does not respond, or a state cannot be deserialized.
    pub async fn list<T: OperatorState>(&self) -> Result<Vec<StoredState<T>>, StoreError> {
        let (mut states, mut from) = (Vec::new(), operator_state::register_name::<T>(""));
        loop {
            let (page, before) = (self.states_from(&from, LONGEST_BATCH).await?, states.len());
            // IDs have no control characters, so no name lies between the last one and this.
            from = page.last().map(|(last, _)| format!("{last} ")).unwrap_or_default();
            for state in page.into_iter().filter_map(StoredState::decode) {
                states.push(state?);
            }
            if states.len() - before < LONGEST_BATCH as usize {
                return Ok(states);
            }
        }
    }
}

/// Writes down a refusal, and answers with it.
fn refuse<S: OperatorStore + ?Sized>(
    store: &S,
    refused: Refused,
    deed: AuditRecord,
) -> StoreFuture<'_, Result<Changed, Refused>> {
    Box::pin(async move {
        store.act(Change::Refuse(refused.to_string()), deed).await.map(|recorded| recorded.and(Err(refused)))
    })
}

/// What an operator does about a message that could not be delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageAction {
    /// A relay sends it again. If it held its key, it goes first; otherwise it goes behind the messages that its key has now.
    Retry,
    /// It is removed, and nobody gets it. The next message of its key can go.
    Skip,
}

/// A message that could not be delivered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UndeliveredRow {
    /// Its identity.
    pub message: Uuid,
    /// Its key.
    pub key: String,
    /// Its topic.
    pub topic: String,
    /// How many bytes its body has.
    pub size: u64,
    /// When it was written.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub written: Timestamp,
    /// How often it was sent.
    pub attempts: u32,
    /// Why it did not arrive the last time.
    pub error: String,
    /// When it became a dead letter; nothing while a relay tries again.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub dead_since: Option<Timestamp>,
    /// Whether the next messages of its key wait for it.
    pub holds_key: bool,
}

/// What is done.
#[derive(Debug, Clone)]
pub enum Change {
    /// Nothing but the entry in the record: a note.
    Record,
    /// Nothing: it was refused before it came here, for this reason.
    Refuse(String),
    /// Something is put into a run's inbox. If it decides a review, the journal must have the length that [`AuditRecord::seen`] names, or it is
    /// refused with `WrongLength`; and a proposal about that review is gone.
    Post(InboxPost),
    /// A run begins. Refused with `KeyTaken` also where a run with the same key was started with the same input.
    Begin(Box<NewRun>),
    /// An open review is given to somebody, or to nobody.
    Assign {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
        /// To whom.
        to: Option<String>,
    },
    /// A decision that needs a second person waits for one. Refused with `AlreadyRequested` while another one waits.
    Propose {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
        /// What is proposed; its time is filled in.
        proposal: Proposal,
    },
    /// The proposal about a review is taken back. Refused with `ReviewNotOpen` where there is none.
    Withdraw {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
    },
    /// No worker takes up runs of this saga and version any more.
    Pause {
        /// The saga.
        saga: String,
        /// Its version.
        version: u32,
    },
    /// They do again.
    Resume {
        /// The saga.
        saga: String,
        /// Its version.
        version: u32,
    },
    /// A list of runs is frozen, to be worked off one by one.
    Freeze(NewBatch),
    /// What is left of a batch is not worked off.
    Stop(Uuid),
    /// Removes at most `limit` [removable](OperatorStore::removable) runs that ended longer than `ended_for` ago, oldest
    /// first.
    Purge {
        /// How long ago they must have ended.
        ended_for: Duration,
        /// At most how many.
        limit: u32,
    },
}

/// Which reviews to list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReviewFilter {
    /// Settled ones too.
    pub settled: bool,
    /// Only of this run.
    pub run: Option<RunId>,
    /// Only of this saga.
    pub saga: Option<String>,
    /// Only for this owner.
    pub owner: Option<String>,
    /// Only for this reason.
    pub reason: Option<Reason>,
    /// Only those that were given to this person.
    pub assignee: Option<String>,
}

/// A review, and what is arranged about it.
#[derive(Debug, Clone, PartialEq)]
pub struct ListedReview {
    /// The review.
    pub review: ReviewRow,
    /// The tenant of its run.
    pub tenant: String,
    /// The key of its run.
    pub key: String,
    /// The definition of its run.
    pub definition: DefinitionRow,
    /// The length of its run's journal.
    pub length: u64,
    /// Who looks after it.
    pub assignee: Option<String>,
    /// What waits for a second person.
    pub proposal: Option<Proposal>,
}

/// A definition that a worker described.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescriptionRow {
    /// Which.
    pub definition: DefinitionRow,
    /// Its machine as JSON text: see [`StoredDefinition`](saga_model::definition::StoredDefinition).
    pub machine: String,
    /// How many of its runs have not ended.
    pub open: u64,
}

/// A saga whose runs no worker takes up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PausedRow {
    /// The saga.
    pub saga: String,
    /// Its version.
    pub version: u32,
    /// Who paused it.
    pub by: String,
    /// When.
    pub at: Timestamp,
    /// Why.
    pub why: String,
}

/// A new batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewBatch {
    /// Its identity.
    pub batch: Uuid,
    /// What is done to each, as the one who works it off understands it.
    pub what: String,
    /// The runs, and the review of each that it is about. A run is in it once.
    pub items: Vec<(RunId, Option<u32>)>,
}

/// A batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchRow {
    /// What was frozen.
    pub frozen: NewBatch,
    /// By whom.
    pub by: String,
    /// When.
    pub at: Timestamp,
    /// Why.
    pub why: String,
    /// How many of its items were done.
    pub done: u64,
    /// How many were refused.
    pub refused: u64,
    /// Who stopped it, and when.
    pub stopped: Option<(String, Timestamp)>,
}

impl BatchRow {
    /// How many of its items are still to be worked off; none once it is stopped.
    pub fn left(&self) -> u64 {
        if self.stopped.is_some() { 0 } else { self.untouched() }
    }

    /// Of how many of its items nothing is on record.
    pub fn untouched(&self) -> u64 {
        (self.frozen.items.len() as u64).saturating_sub(self.done + self.refused)
    }
}
