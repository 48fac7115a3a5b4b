//! Store failures, and refusals of individual writes.

use saga_model::decide::State;
use saga_model::journal::Action;
use saga_model::run::{RunId, Timestamp};

/// A failure of the store, as opposed to an invalid request.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The store cannot be reached, or does not work.
    #[error("the store is not available: {0}")]
    Unavailable(String),
    /// A newer version of this library has upgraded the store.
    #[error(
        "the store has schema {found}, but this library supports schemas up to {known}: upgrade the library, or use \
         another store"
    )]
    NewerSchema {
        /// The store's schema version.
        found: u32,
        /// The newest schema that this library supports.
        known: u32,
    },
    /// The store has an older schema, and was opened with `existing`, which does not migrate it.
    #[error(
        "the store has schema {found}, but this program needs schema {known}: upgrade the store, but only when no \
         worker with an older version uses it any more"
    )]
    OlderSchema {
        /// The store's schema version.
        found: u32,
        /// The schema that this program needs.
        known: u32,
    },
    /// The database lacks a guarantee that sagas need, such as durable commits.
    #[error("the store is not safe for sagas: {0}")]
    Unsafe(String),
    /// The store's file was deleted or replaced, or only a stale primary of a replicated database responds. New writes
    /// would be lost. No write is acknowledged until the file is back, a current primary responds, or you reopen the
    /// store.
    #[error("the store is no longer the one that was opened: {0}")]
    Replaced(String),
    /// The database was not created by this library, or is damaged.
    #[error("this is not a usable store: {0}")]
    NotAStore(String),
}

impl StoreError {
    /// Formats the error for use inside a longer message, without the prefix of [`StoreError::Unavailable`].
    #[doc(hidden)]
    pub fn into_message(self) -> String {
        if let StoreError::Unavailable(message) = self { message } else { self.to_string() }
    }
}

/// The reason why a store refused a write. Nothing was changed. The messages appear in audit records and in the JSON
/// output of the `saga` command.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refused {
    /// Another worker has claimed the run, or this worker has released its lease.
    #[error("run {run} was claimed by another worker: fence {fence} is stale")]
    StaleFence {
        /// The ID of the run.
        run: RunId,
        /// The fence in the write.
        fence: u64,
    },
    /// The journal is longer than the one that the write is based on.
    #[error("the journal of run {run} has {found} entries, not {expected}")]
    WrongLength {
        /// The ID of the run.
        run: RunId,
        /// The length that the write is based on.
        expected: u64,
        /// The actual length of the journal.
        found: u64,
    },
    /// The inbox has a new item that the write does not take into account.
    #[error("the inbox of run {run} has an item {last} that was not seen")]
    InboxMoved {
        /// The ID of the run.
        run: RunId,
        /// The number of the last item.
        last: u64,
    },
    /// There is no such run.
    #[error("there is no run {0}")]
    NoSuchRun(RunId),
    /// The key belongs to a run with a different saga or input, or to a cancelled run with a different start time.
    #[error("the key `{key}` belongs to run {run}, which has another {other}")]
    KeyTaken {
        /// The requested key.
        key: String,
        /// The run that has the key.
        run: RunId,
        /// The property that differs: `saga`, `input` or `start time`. It is `beginning` if the request had to create a
        /// new run, as an adoption does. A store can also return `version`; the client then compares the inputs.
        other: &'static str,
    },
    /// A run with this key has ended and was purged, and the store's key policy remembers the key. Treat the start as
    /// a duplicate. The store no longer knows that run's input or outcome.
    #[error("the key `{key}` has already run, as run {run}, which has ended and was purged: nothing was started")]
    #[non_exhaustive]
    KeyPurged {
        /// The requested key.
        key: String,
        /// The purged run, by which an archive or the audit log can be searched.
        run: RunId,
        /// The time at which the key becomes free, or `None` if it never does.
        until: Option<Timestamp>,
    },
    /// The ID of a new run does not fit the store's key policy. A client repeats the start with this seed.
    #[doc(hidden)]
    #[error("the ID of the new run does not fit the key policy of the store: start it through a `Client`")]
    WrongRunId {
        /// The seed from which IDs are derived, or `None` if they are random.
        seed: Option<uuid::Uuid>,
    },
    /// A different message was sent under this deduplication ID before.
    #[error("the deduplication ID `{id}` was used for a different message to run {run}: give each message its own ID")]
    DeduplicationIdTaken {
        /// The reused deduplication ID.
        id: String,
        /// The ID of the receiving run.
        run: RunId,
    },
    /// The run has ended.
    #[error("run {run} is already {state}")]
    AlreadyEnded {
        /// The ID of the run.
        run: RunId,
        /// Its terminal state.
        state: State,
    },
    /// A cancel was refused: the run is already undoing its effects.
    #[error("run {0} is already unwinding")]
    AlreadyUnwinding(RunId),
    /// A cancel was refused: the run has, or may have, an effect that cannot be undone.
    #[error("run {0} is past its pivot: it can only go forward")]
    PastPivot(RunId),
    /// A decision was refused: the review is not open.
    #[error("review {review} of run {run} is not open")]
    ReviewNotOpen {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
    },
    /// A decision was refused: another one is pending.
    #[error("a decision on review {review} of run {run} was already requested by {by} at {at}")]
    AlreadyRequested {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
        /// The author of the pending decision.
        by: String,
        /// The time at which it was requested.
        at: Timestamp,
    },
    /// The review has no proposal that awaits approval.
    #[error("no decision on review {review} of run {run} waits for a second person")]
    NothingProposed {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
    },
    /// A decision was refused: the review does not offer it.
    #[error("review {review} of run {run} does not offer {action}")]
    NotOffered {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
        /// The requested action.
        action: Action,
    },
    /// A decision was refused: it needs evidence, and the note is empty.
    #[error("evidence is required: the note about review {review} of run {run} is empty")]
    NoEvidence {
        /// The ID of the run.
        run: RunId,
        /// The review's number within the run.
        review: u32,
    },
    /// A value exceeds its size limit.
    #[error("{what} has {size} {unit}; the limit is {limit}")]
    TooLarge {
        /// A description of the value, such as `the input`.
        what: &'static str,
        /// The actual size, in `unit`.
        size: usize,
        /// The largest allowed size, in `unit`.
        limit: usize,
        /// Either `bytes` or `entries`.
        unit: &'static str,
    },
    /// A name is empty, too long, or has control characters.
    #[error("{what} must be 1 to {limit} bytes of text without control characters")]
    BadText {
        /// A description of the name, such as `a key`.
        what: &'static str,
        /// The limit in bytes.
        limit: usize,
    },
    /// The stored state of an operator action is not the one that the caller had read.
    #[error("another operator has changed this in the meantime: reload it and try again")]
    StateChanged,
    /// The store refuses this write for another reason. Repeating the same write does not help.
    #[error("the store refuses the write: {0}")]
    Rejected(String),
    /// A step's transaction lost a conflict with another transaction, and was rolled back. Running the step again may
    /// succeed.
    #[error("the transaction conflicts with another one: {0}")]
    Conflict(String),
}
