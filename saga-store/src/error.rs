//! The errors of a store: it fails, or it refuses a write.

use saga_model::decide::State;
use saga_model::journal::Action;
use saga_model::run::{RunId, Timestamp};

/// The store failed. The request itself was fine.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The store cannot be reached, or does not work.
    #[error("the store is not available: {0}")]
    Unavailable(String),
    /// A newer version of this library has upgraded the store.
    #[error(
        "the store has schema {found}, and this library supports schemas up to {known}: upgrade the library, or use the store that belongs to it"
    )]
    NewerSchema {
        /// The schema of the store.
        found: u32,
        /// The newest schema that this library supports.
        known: u32,
    },
    /// An older version of this library has made the store, and it was opened with `existing`, which changes nothing.
    #[error(
        "the store has schema {found}, and this program needs schema {known}: upgrade the store, but only when no worker with an older version uses it any more"
    )]
    OlderSchema {
        /// The schema of the store.
        found: u32,
        /// The schema that this program needs.
        known: u32,
    },
    /// The database does not give the guarantees that sagas need, for example that committed data is on the disk.
    #[error("the store is not safe for sagas: {0}")]
    Unsafe(String),
    /// Somebody removed or replaced the store's file, or only an older primary of a replicated database answers. New writes would be lost, so the store
    /// acknowledges none until you open it again, or until the file or a current primary is back.
    #[error("the store is no longer the one that was opened: {0}")]
    Replaced(String),
    /// This is not a store of this library, or it is damaged.
    #[error("this is not a usable store: {0}")]
    NotAStore(String),
}

/// The store refused one write, and changed nothing. The audit records and the JSON of the `saga` command have these texts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refused {
    /// Another worker has claimed the run since then, or this worker gave its lease back.
    #[error("run {run} was claimed by another worker: fence {fence} is stale")]
    StaleFence {
        /// The run.
        run: RunId,
        /// The fence in the write.
        fence: u64,
    },
    /// The journal is longer than the one that the write is based on.
    #[error("the journal of run {run} has {found} entries, not {expected}")]
    WrongLength {
        /// The run.
        run: RunId,
        /// The length that the write is based on.
        expected: u64,
        /// The length of the journal.
        found: u64,
    },
    /// The inbox has a new item that the write does not take into account.
    #[error("the inbox of run {run} has an item {last} that was not seen")]
    InboxMoved {
        /// The run.
        run: RunId,
        /// The number of the last item.
        last: u64,
    },
    /// There is no such run.
    #[error("there is no run {0}")]
    NoSuchRun(RunId),
    /// The key belongs to a run of another saga or with another input, or to a cancelled run with another start time.
    #[error("the key `{key}` belongs to run {run}, which has another {other}")]
    KeyTaken {
        /// The key.
        key: String,
        /// The run it belongs to.
        run: RunId,
        /// What differs: `saga`, `input`, `start time` or `beginning`. A store also answers `version`; the client then
        /// compares the inputs.
        other: &'static str,
    },
    /// A different message was sent under this deduplication ID before.
    #[error("the deduplication ID `{id}` was used for a different message to run {run}: give each message its own ID")]
    DeduplicationIdTaken {
        /// The ID.
        id: String,
        /// The run.
        run: RunId,
    },
    /// The run has ended.
    #[error("run {run} is already {state}")]
    AlreadyEnded {
        /// The run.
        run: RunId,
        /// How it ended.
        state: State,
    },
    /// A cancel was refused: the run is undoing its effects already.
    #[error("run {0} is already unwinding")]
    AlreadyUnwinding(RunId),
    /// A cancel was refused: the run has, or may have, an effect that cannot be undone.
    #[error("run {0} is past its pivot: it can only go forward")]
    PastPivot(RunId),
    /// A decision was refused: the review is not open.
    #[error("review {review} of run {run} is not open")]
    ReviewNotOpen {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
    },
    /// A decision was refused: a worker is about to carry out another one.
    #[error("a decision on review {review} of run {run} was already requested by {by} at {at}")]
    AlreadyRequested {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
        /// Who was first.
        by: String,
        /// When.
        at: Timestamp,
    },
    /// Nobody has proposed a decision that waits for a second person.
    #[error("no decision on review {review} of run {run} waits for a second person")]
    NothingProposed {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
    },
    /// A decision was refused: the review does not offer it.
    #[error("review {review} of run {run} does not offer {action}")]
    NotOffered {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
        /// What was decided.
        action: Action,
    },
    /// A decision was refused: it needs evidence, and the note is empty.
    #[error("say on what evidence: the note about review {review} of run {run} is empty")]
    NoEvidence {
        /// The run.
        run: RunId,
        /// The review.
        review: u32,
    },
    /// Something is larger than its limit.
    #[error("{what} has {size} {unit}; the limit is {limit}")]
    TooLarge {
        /// What.
        what: &'static str,
        /// Its size.
        size: usize,
        /// The limit.
        limit: usize,
        /// What is counted: bytes, or entries.
        unit: &'static str,
    },
    /// A name is empty, too long, or has control characters.
    #[error("{what} must be 1 to {limit} bytes of text without control characters")]
    BadText {
        /// What.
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
}
