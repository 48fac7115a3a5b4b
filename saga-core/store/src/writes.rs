//! The write requests that a store accepts, and their results.

use super::fairness::TenantLimits;
use super::rows::{Claimed, DefinitionRow, ReviewRow, RunRow, WorkerId};
use saga_model::decide::RunSummary;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;

/// An atomic write: see [`Store::commit`](crate::Store::commit).
#[derive(Debug, Clone)]
pub enum Write {
    /// Creates a run, unless its key exists.
    Create(NewRun),
    /// Appends entries to a run's journal.
    Append(Append),
    /// Adds an item to a run's inbox.
    Post(InboxPost),
}

/// A new run.
#[derive(Debug, Clone)]
pub struct NewRun {
    /// The run's unique ID.
    pub run: RunId,
    /// The tenant, or an empty string for none.
    pub tenant: String,
    /// The key, which is unique within the tenant.
    pub key: String,
    /// The definition that the run follows.
    pub definition: DefinitionRow,
    /// The owner that the saga declares. A quarantine review goes to this owner.
    pub owner: String,
    /// The digest of its input; the same key with another digest is a conflict.
    pub input_digest: String,
    /// The size of its input in bytes.
    pub input_size: usize,
    /// Its initial journal entries, beginning with `started`.
    pub entries: Vec<NewEntry>,
    /// The run's summary after those entries.
    pub head: RunSummary,
    /// The worker and lease duration, if the creator claims the run (with fence 1). Ignored if `head` is terminal.
    pub claim: Option<(WorkerId, Duration)>,
    /// The due time of a run that is not claimed. [`LeaseAction::Keep`] makes it due now.
    pub then: LeaseAction,
}

/// A journal entry to write. The store adds its sequence number and time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewEntry {
    /// The entry's kind, such as `attempt_started`.
    pub kind: &'static str,
    /// The call that the entry belongs to, if any.
    pub call: Option<CallNumber>,
    /// The name of the step that the entry belongs to, if any. In a `labelled` entry, this instead holds the index term
    /// that [`RunQuery::label`](super::RunQuery::label) searches for. In a `prioritized` entry, it holds the priority.
    pub step: Option<String>,
    /// The entry, as JSON text.
    pub body: Vec<u8>,
}

/// New journal entries for a leased run, and the changes that are committed with them.
#[derive(Debug, Clone)]
pub struct Append {
    /// The ID of the run.
    pub run: RunId,
    /// The fence under which it was claimed.
    pub fence: u64,
    /// The length of the journal that the entries were computed from.
    pub length: u64,
    /// The new entries. Empty if the append only releases the run.
    pub entries: Vec<NewEntry>,
    /// The run's summary after the entries.
    pub head: RunSummary,
    /// If set, the append is refused with [`super::Refused::InboxMoved`] when the inbox has an item above this number.
    pub inbox_seen: Option<u64>,
    /// The numbers of the inbox items that the entries consume.
    pub inbox_taken: Vec<u64>,
    /// The changes to the run's reviews.
    pub reviews: Vec<ReviewChange>,
    /// The writes to other runs, which are committed atomically with the entries.
    pub relatives: Vec<RelatedWrite>,
    /// Whether to keep or release the lease.
    pub then: LeaseAction,
}

/// A write to a child or the parent, as part of an append.
#[derive(Debug, Clone)]
pub enum RelatedWrite {
    /// Starts a child. If any run has its key or its ID, the append is refused with [`super::Refused::Rejected`].
    Begin(Box<NewRun>),
    /// Posts a message to a child or the parent. If that run has ended or does not exist, the message is dropped and
    /// the append still succeeds.
    Tell(Box<InboxPost>),
}

/// The change to a run's lease after a write. An ended run is always released and never due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaseAction {
    /// Keeps the lease.
    Keep,
    /// Releases the lease, and sets the due time.
    ///
    /// The run becomes due immediately if its inbox has an unconsumed cancel, decision or message from the parent. The
    /// same applies to a signal or a child's message numbered above [`Append::inbox_seen`]. Messages that the run has
    /// already seen do not count, because a run that waits for a different message would spin.
    Release(Due),
}

/// The due time of a released run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    /// At the time of the write, so that any worker can claim the run at once.
    Now,
    /// After this duration, on the store's clock.
    After(Duration),
    /// At this time, which must be based on the store's clock. It is clamped to the range that stores can represent.
    At(Timestamp),
    /// Only when an inbox item arrives.
    Never,
}

/// A change to a run's reviews. Changing a review that is not open has no effect.
#[derive(Debug, Clone, PartialEq)]
pub enum ReviewChange {
    /// Opens a review. The store sets `run`, `saga` and `opened`. The append is rejected if a blocking review with that
    /// number exists, or if the number is [`super::rules::QUARANTINE_REVIEW`].
    Open(Box<ReviewRow>),
    /// Settles a review.
    Settle {
        /// The review's number within the run.
        review: u32,
        /// The name of the decision, such as `retry`.
        decision: String,
        /// The author of the decision.
        by: String,
    },
    /// Hands a review to another owner.
    Escalate {
        /// The review's number within the run.
        review: u32,
        /// The new owner.
        owner: String,
    },
    /// Clears a pending decision that could not be applied, so that another can be requested.
    Refuse {
        /// The review's number within the run.
        review: u32,
    },
}

impl ReviewChange {
    /// Returns the number of the review.
    pub fn review(&self) -> u32 {
        match self {
            ReviewChange::Open(row) => row.review,
            ReviewChange::Settle { review, .. }
            | ReviewChange::Escalate { review, .. }
            | ReviewChange::Refuse { review } => *review,
        }
    }
}

/// An item for a run's inbox.
#[derive(Debug, Clone)]
pub struct InboxPost {
    /// The ID of the receiving run.
    pub run: RunId,
    /// The kind, which determines when the item is accepted.
    pub kind: InboxKind,
    /// The item, as JSON text.
    pub body: Vec<u8>,
    /// The name of the sender.
    pub by: String,
    /// The sender's note, which may be empty.
    pub note: String,
    /// The deduplication ID. Posting the same ID to the run again returns the original item's number, even after the
    /// run has ended.
    pub once: Option<String>,
}

/// The kind of an inbox item, which determines when it is accepted.
#[derive(Debug, Clone)]
pub enum InboxKind {
    /// A signal. Accepted until the run has ended.
    Signal {
        /// The signal's name.
        name: String,
    },
    /// A cancel. Accepted unless the run has ended, is unwinding or is past its pivot. A repeated cancel returns the
    /// inbox number of the first.
    Cancel,
    /// A message from a child. Accepted until the run has ended.
    Child,
    /// A message from the parent. Accepted until the run has ended, even when a cancel is not.
    Parent,
    /// A decision for a worker to apply. Accepted while the review is open and has no pending decision.
    Decision {
        /// The review's number within the run.
        review: u32,
    },
    /// A decision on a quarantine review. Accepted while that review is open and offers the action. The run may be
    /// impossible to load, so the store applies the decision itself and stores the item as consumed.
    Aside(QuarantineDecision),
}

/// An operator's decision on a quarantined run.
#[derive(Debug, Clone)]
pub enum QuarantineDecision {
    /// Settles the review, resets the claim count, and makes the run due unless it is leased.
    Retry,
    /// Hands the review to another owner, and changes nothing else.
    Escalate {
        /// The new owner.
        owner: String,
    },
    /// Ends the run, even if it is leased, and settles all reviews but discrepancies. Refused if the note is empty.
    Abandon {
        /// The journal length on which the decision is based.
        length: u64,
        /// The number of the last item in the inbox at that time.
        inbox_last: u64,
        /// The entries that end the run. They follow all stored entries, even any beyond the journal's recorded length.
        entries: Vec<NewEntry>,
        /// The run's summary after the entries.
        head: RunSummary,
        /// The writes to other runs in the same commit.
        relatives: Vec<RelatedWrite>,
    },
}

impl QuarantineDecision {
    /// Returns the kind of the decision.
    pub fn action(&self) -> Action {
        match self {
            QuarantineDecision::Retry => Action::Retry,
            QuarantineDecision::Escalate { .. } => Action::Escalate,
            QuarantineDecision::Abandon { .. } => Action::Abandon,
        }
    }
}

/// A request to quarantine a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuarantineRequest {
    /// The ID of the run.
    pub run: RunId,
    /// The fence under which the run was claimed, or `None` if the caller has not claimed it.
    pub fence: Option<u64>,
    /// One of `JournalBroken`, `DefinitionMissing` and `CrashLoop`.
    pub reason: Reason,
    /// A description of the problem.
    pub cause: String,
}

/// The result of an accepted write.
#[derive(Debug, Clone)]
pub enum Written {
    /// The run was created.
    Created {
        /// The creation time.
        at: Timestamp,
    },
    /// The run already existed, with the same saga, version and input.
    Existing(Box<RunRow>),
    /// The entries were appended.
    Appended {
        /// The timestamp of the entries.
        at: Timestamp,
        /// The related runs that received a message, each with the message's inbox number.
        told: Vec<(RunId, u64)>,
    },
    /// The item is in the inbox.
    Posted {
        /// The item's number in the inbox.
        number: u64,
        /// The item's arrival time.
        at: Timestamp,
    },
}

/// A worker's request to lease due runs.
#[derive(Debug, Clone)]
pub struct Claim {
    /// The claiming worker.
    pub worker: WorkerId,
    /// The duration of each lease.
    pub lease: Duration,
    /// The maximum number of runs.
    pub limit: u32,
    /// The definitions that the worker can run.
    pub definitions: Vec<DefinitionRow>,
    /// The round-robin cursor: the claim starts with the first tenant after this name in byte order, and wraps around.
    pub after: String,
    /// The per-tenant concurrency limits.
    pub limits: TenantLimits,
}

impl Claim {
    /// Creates a claim that starts with the first tenant and has no tenant limits.
    pub fn new(worker: WorkerId, lease: Duration, limit: u32, definitions: Vec<DefinitionRow>) -> Claim {
        Claim { worker, lease, limit, definitions, after: String::new(), limits: TenantLimits::none() }
    }

    /// Returns the result of claiming a run at `now`, given its row before the claim.
    pub fn grant(&self, mut row: RunRow, now: Timestamp) -> Claimed {
        row.fence += 1;
        row.claims = row.claims.saturating_add(1);
        let due = row.due.replace(now.plus(self.lease));
        let lost_by = row.worker.replace(self.worker.clone());
        Claimed { row, at: now, due: due.unwrap_or(now), lost_by }
    }
}
