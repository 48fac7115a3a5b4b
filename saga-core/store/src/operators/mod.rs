//! Storage for operators: the audit log, assignments, proposals, pauses and batches.
//!
//! Every action is committed in one transaction with its audit record. A store that only runs sagas need not support
//! any of this.

mod review_query;

pub use review_query::{ReviewQuery, find_reviews};

use super::audit::{AuditEntry, AuditFilter, AuditRecord, Changed};
use super::limits::LONGEST_BATCH;
use super::operator_state::{self, OperatorState, StateChange, StoredState};
use super::rows::{Page, Proposal, ReviewRow, RunFilter, WorkerRow};
use super::writes::{InboxPost, NewRun, ReviewChange};
use super::{DefinitionRow, Refused, RunQuery, Store, StoreError, StoreFuture, legacy, rules};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use serde::Serialize;
use std::cmp::Reverse;
use std::time::Duration;
use uuid::Uuid;

/// A store that supports operator actions and queries.
pub trait OperatorStore: Store {
    /// Applies a change and appends its audit record, in one transaction. A refused change stores only the record, with
    /// the reason for the refusal.
    ///
    /// If `record` names both a batch and a run, a repeated call returns the first result and records nothing.
    ///
    /// # Errors
    /// The outer error means that nothing was recorded, and so nothing was changed.
    fn act(&self, change: Change, record: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>>;

    /// Returns up to `limit` matching audit records after the one numbered `after`, in the filter's order. Records are
    /// never changed or deleted.
    fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>>;

    /// Counts the matching runs by state, omitting states that have none.
    fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>>;

    /// Like [`OperatorStore::count`], with the further conditions of a query. Ignores [`RunQuery::after`].
    fn count_runs(&self, query: RunQuery) -> StoreFuture<'_, Vec<(State, u64)>> {
        if query.is_plain() {
            self.count(legacy::encode(query.filter, query.labels))
        } else {
            Box::pin(legacy::count_runs(self, query))
        }
    }

    /// Returns a page of matching reviews with their assignees and proposals, oldest first.
    fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>>;

    /// Like [`OperatorStore::questions`], with the further conditions of a query. The offset counts from
    /// [`ReviewQuery::after`], if that is set.
    fn query_reviews(&self, query: ReviewQuery, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
        Box::pin(review_query::scan(self, query, page))
    }

    /// Returns the definitions that workers have described, ordered by saga and version.
    fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>>;

    /// Like [`Store::workers`], but includes the stopped workers that the store still remembers. They show which code
    /// is deployed while no worker runs. The default returns only the running workers.
    fn known_workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        self.workers()
    }

    /// Returns a page of batches, newest first.
    fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>>;

    /// Returns the batch with this ID.
    fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>>;

    /// Returns the stores that this one combines, with their names, if it is a view of several shards.
    #[doc(hidden)]
    fn named_shards(&self) -> Vec<(String, std::sync::Arc<dyn OperatorStore>)> {
        Vec::new()
    }

    /// Returns actionable warnings about the store itself, for example that its files grow without bound.
    fn warnings(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Returns a page of the outbox's undelivered messages: first the dead letters, then those that are being retried,
    /// each oldest first. A store without an outbox has none.
    fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
        let _ = page;
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Returns the undelivered message with this ID. The default pages through all of them.
    fn undelivered_message(&self, message: Uuid) -> StoreFuture<'_, Option<UndeliveredRow>> {
        Box::pin(async move {
            let mut page = Page::first(LONGEST_BATCH);
            while let rows = self.undelivered_messages(page).await?
                && !rows.is_empty()
            {
                if let Some(row) = rows.into_iter().find(|row| row.message == message) {
                    return Ok(Some(row));
                }
                page.skip += u64::from(LONGEST_BATCH);
            }
            Ok(None)
        })
    }

    /// Returns the run and the first `max_bytes` of the body of each of these messages that is still in the outbox or
    /// is a dead letter, in any order. The default returns none.
    fn message_contents(&self, messages: Vec<Uuid>, max_bytes: u32) -> StoreFuture<'_, Vec<MessageContent>> {
        drop((messages, max_bytes));
        Box::pin(std::future::ready(Ok(Vec::new())))
    }

    /// Retries or skips an undelivered message and appends the audit record, in one transaction. Refuses if the message
    /// does not exist or a relay is sending it.
    fn settle_message(
        &self,
        message: Uuid,
        action: MessageAction,
        record: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        let _ = action;
        refuse(self, rules::no_such_message(message), record)
    }

    /// Changes a non-blocking review directly, not through a worker, and appends the audit record, in one transaction.
    ///
    /// It can settle or escalate a review, or open one about a [`Discrepancy`](saga_model::journal::Discrepancy), even
    /// for an ended run. Refuses to open a review that already exists, or to change one that is not open.
    fn change_review(
        &self,
        run: RunId,
        change: ReviewChange,
        record: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        drop((run, change));
        refuse(self, Refused::Rejected("this store must implement `OperatorStore::change_review`".to_owned()), record)
    }

    /// Returns the given runs that are no longer needed. A run is needed:
    ///
    /// - while it is open, or has an open review about a discrepancy;
    /// - while one of its ancestors or descendants is open;
    /// - while a recovery is open, if the run may have changed in the lost period;
    /// - while an open run names it in a `uses_blobs` entry;
    /// - while a later turn is open, if this is the first turn, whose ID the start returned;
    /// - while a later turn is open, if this turn answered a request and received a message with a deduplication ID.
    ///
    /// The result is only a forecast: [`OperatorStore::remove`] checks again. The default returns all runs.
    fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(std::future::ready(Ok(runs)))
    }

    /// Like [`Change::Purge`], but deletes the given runs if they are [removable](OperatorStore::removable).
    fn remove(&self, runs: Vec<RunId>, record: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        drop(runs);
        refuse(self, Refused::Rejected("this store must implement `OperatorStore::remove`".to_owned()), record)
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

    /// Like `states_from` with a limit of 1, for a state whose actions all concern `run`. Prefer `get_for_run`.
    fn run_state_from(&self, run: RunId, from: &str) -> StoreFuture<'_, Vec<(String, String)>> {
        let _ = run;
        self.states_from(from, 1)
    }

    /// Returns the number of the newest audit record on the run's shard, if the store supports
    /// `StateChange::unless_recorded`.
    #[doc(hidden)]
    fn last_audit_number(&self, run: RunId) -> StoreFuture<'_, Option<u64>> {
        let _ = run;
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Like [`OperatorStore::act`], and applies `state` in the same transaction. Either both take effect or neither
    /// does. Refuses with [`Refused::StateChanged`] if the stored state is not the expected one.
    fn act_with_state(
        &self,
        change: Change,
        state: StateChange,
        record: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>>;

    /// Like `act_with_state`, for [`OperatorStore::change_review`].
    fn change_review_with_state(
        &self,
        run: RunId,
        change: ReviewChange,
        state: StateChange,
        record: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        drop((run, change, state, record));
        let message = "it must implement `OperatorStateStore::change_review_with_state`";
        Box::pin(std::future::ready(Err(StoreError::NotAStore(message.to_owned()))))
    }
}

impl dyn OperatorStateStore + '_ {
    /// Returns the state of type `T` with this ID. Fails if it cannot be deserialized.
    pub async fn get<T: OperatorState>(&self, id: &str) -> Result<Option<StoredState<T>>, StoreError> {
        let name = operator_state::register_name::<T>(id);
        StoredState::find(self.states_from(&name, 1).await?, &name)
    }

    /// Like `get`, for the state that is stored under a run's ID. A `ShardedStore` reads only that run's shard.
    pub async fn get_for_run<T: OperatorState>(&self, run: RunId) -> Result<Option<StoredState<T>>, StoreError> {
        let name = operator_state::register_name::<T>(&run.to_string());
        StoredState::find(self.run_state_from(run, &name).await?, &name)
    }

    /// Returns all states of type `T`, ordered by ID. Fails if one cannot be deserialized.
    pub async fn list<T: OperatorState>(&self) -> Result<Vec<StoredState<T>>, StoreError> {
        let mut states = Vec::new();
        let mut from = operator_state::register_name::<T>("");
        loop {
            let page = self.states_from(&from, LONGEST_BATCH).await?;
            let count_before = states.len();
            // Continue at the last name plus a space. Only control characters sort lower, and IDs have none.
            from = page.last().map(|(last, _)| format!("{last} ")).unwrap_or_default();
            for state in page.into_iter().filter_map(StoredState::decode) {
                states.push(state?);
            }
            // A page with fewer states was either the last one, or has run into registers of another kind.
            let states_in_page = states.len() - count_before;
            if states_in_page < LONGEST_BATCH as usize {
                return Ok(states);
            }
        }
    }
}

/// Records a refusal in the audit log, and returns it.
fn refuse<S: OperatorStore + ?Sized>(
    store: &S,
    refused: Refused,
    record: AuditRecord,
) -> StoreFuture<'_, Result<Changed, Refused>> {
    Box::pin(async move {
        match store.act(Change::Refuse(refused.to_string()), record).await? {
            Ok(_) => Ok(Err(refused)),
            // The record itself was refused, for example because its reason is too long.
            Err(record_refused) => Ok(Err(record_refused)),
        }
    })
}

/// An operator's decision about an undelivered message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageAction {
    /// Retries the delivery. A message that was blocking its key is delivered first. Any other message is queued after
    /// the current messages with its key.
    Retry,
    /// Deletes it without delivering it, which unblocks its key.
    Skip,
}

/// A message that could not be delivered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UndeliveredRow {
    /// The message's ID.
    pub message: Uuid,
    /// The ordering key.
    pub key: String,
    /// The destination topic.
    pub topic: String,
    /// The size of the body in bytes.
    pub size: u64,
    /// The time at which the step wrote it.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub written: Timestamp,
    /// The number of delivery attempts so far.
    pub attempts: u32,
    /// The error of the last attempt.
    pub error: String,
    /// The time at which it became a dead letter, or `None` while it is being retried.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub dead_since: Option<Timestamp>,
    /// Whether it blocks later messages with the same key.
    pub holds_key: bool,
}

/// The origin and the body of an outbox message.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MessageContent {
    /// The message's ID.
    pub message: Uuid,
    /// The run whose step published it. `None` if it was published outside a step, or by an earlier release.
    pub run: Option<RunId>,
    /// The start of the body.
    pub body: Vec<u8>,
}

impl MessageContent {
    /// Creates a value from its fields.
    pub fn new(message: Uuid, run: Option<RunId>, body: Vec<u8>) -> MessageContent {
        MessageContent { message, run, body }
    }
}

/// The change that an operator action makes to the store.
#[derive(Debug, Clone)]
pub enum Change {
    /// Appends only the audit record, as for a note.
    Record,
    /// Records that the caller has already refused the action, for this reason.
    Refuse(String),
    /// Posts an item to a run's inbox. If the item decides a review, any proposal for that review is deleted. A
    /// decision is refused with `WrongLength` if [`AuditRecord::seen`] is set and differs from the journal's length.
    Post(InboxPost),
    /// Starts a run. Refused with `KeyTaken` if the key exists, even with the same input.
    Begin(Box<NewRun>),
    /// Assigns or unassigns an open review.
    Assign {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
        /// The new assignee, or `None` to unassign the review.
        to: Option<String>,
    },
    /// Stores a decision that needs a second person's approval. Refused with `AlreadyRequested` if another one is
    /// pending.
    Propose {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
        /// The proposed decision. The store sets its time.
        proposal: Proposal,
    },
    /// Withdraws the proposal for a review. Refused with `NothingProposed` if there is none.
    Withdraw {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
    },
    /// Stops workers from claiming runs of this saga and version.
    Pause {
        /// The saga's name.
        saga: String,
        /// The version to pause.
        version: u32,
    },
    /// Ends a pause.
    Resume {
        /// The saga's name.
        saga: String,
        /// The version to resume.
        version: u32,
    },
    /// Creates a batch: a fixed list of runs to process one by one. Refused if a batch with its ID exists.
    Freeze(NewBatch),
    /// Stops a batch, leaving its remaining items unprocessed.
    Stop(Uuid),
    /// Removes up to `limit` [removable](OperatorStore::removable) runs that ended over `ended_for` ago, oldest first.
    Purge {
        /// The minimum time since the run ended.
        ended_for: Duration,
        /// The maximum number of runs to delete.
        limit: u32,
    },
}

/// A filter for reviews. All conditions that are set must match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReviewFilter {
    /// Includes settled reviews as well as open ones.
    pub settled: bool,
    /// Only reviews of this run.
    pub run: Option<RunId>,
    /// Only reviews of this saga.
    pub saga: Option<String>,
    /// Only reviews with this owner.
    pub owner: Option<String>,
    /// Only reviews opened for this reason.
    pub reason: Option<Reason>,
    /// Only reviews assigned to this person.
    pub assignee: Option<String>,
}

/// A review, joined with its run, assignee and proposal.
#[derive(Debug, Clone, PartialEq)]
pub struct ListedReview {
    /// The review's own row.
    pub review: ReviewRow,
    /// The tenant of its run.
    pub tenant: String,
    /// The key of its run.
    pub key: String,
    /// The definition of its run.
    pub definition: DefinitionRow,
    /// The length of its run's journal.
    pub length: u64,
    /// The person that the review is assigned to.
    pub assignee: Option<String>,
    /// The decision that awaits a second person's approval.
    pub proposal: Option<Proposal>,
}

/// A definition that a worker described.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescriptionRow {
    /// The saga, version and fingerprint.
    pub definition: DefinitionRow,
    /// The description as JSON: see [`StoredDefinition`](saga_model::definition::StoredDefinition).
    pub machine: String,
    /// The number of open runs with this definition.
    pub open: u64,
}

/// A paused saga version. Workers do not claim its runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PausedRow {
    /// The saga's name.
    pub saga: String,
    /// The paused version.
    pub version: u32,
    /// The ID of the actor who paused it.
    pub by: String,
    /// The start of the pause.
    pub at: Timestamp,
    /// The reason that the actor gave.
    pub why: String,
}

impl PausedRow {
    /// Returns whether the pause applies to runs of this definition.
    #[doc(hidden)]
    pub fn covers(&self, definition: &DefinitionRow) -> bool {
        (&self.saga, self.version) == (&definition.saga, definition.version)
    }
}

/// A new batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewBatch {
    /// The batch's ID.
    pub batch: Uuid,
    /// The action to apply to each item. The store does not interpret it.
    pub what: String,
    /// The distinct runs, each with the review that the action applies to, if any.
    pub items: Vec<(RunId, Option<u32>)>,
}

/// A stored batch and its progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchRow {
    /// The ID, action and items that it was created with.
    pub frozen: NewBatch,
    /// The ID of the actor who created it.
    pub by: String,
    /// The creation time.
    pub at: Timestamp,
    /// The reason that the actor gave.
    pub why: String,
    /// The number of items whose action was performed.
    pub done: u64,
    /// The number of items whose action was refused.
    pub refused: u64,
    /// The actor who stopped the batch and the time, if it was stopped.
    pub stopped: Option<(String, Timestamp)>,
}

impl UndeliveredRow {
    /// Returns the key that sorts dead letters before the messages that are being retried, each oldest first.
    #[doc(hidden)]
    pub fn sort_key(&self) -> (Timestamp, Timestamp, Uuid) {
        UndeliveredRow::sort_key_of(self.dead_since, self.written, self.message)
    }

    /// Like [`UndeliveredRow::sort_key`], for a pagination cursor whose row may be gone.
    #[doc(hidden)]
    pub fn sort_key_of(
        dead_since: Option<Timestamp>,
        written: Timestamp,
        message: Uuid,
    ) -> (Timestamp, Timestamp, Uuid) {
        (dead_since.unwrap_or(Timestamp::LATEST), written, message)
    }
}

impl BatchRow {
    /// Returns the key that sorts batches newest first.
    #[doc(hidden)]
    pub fn sort_key(&self) -> Reverse<(Timestamp, Uuid)> {
        Reverse((self.at, self.frozen.batch))
    }

    /// Returns the number of items that remain to be processed, which is 0 once the batch is stopped.
    pub fn left(&self) -> u64 {
        if self.stopped.is_some() { 0 } else { self.untouched() }
    }

    /// Returns the number of items that have no audit record.
    pub fn untouched(&self) -> u64 {
        (self.frozen.items.len() as u64).saturating_sub(self.done + self.refused)
    }
}
