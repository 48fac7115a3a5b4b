//! What is written to a store.

use super::fairness::TenantLimits;
use super::rows::{DefinitionRow, ReviewRow, RunRow, WorkerId};
use saga_model::decide::RunSummary;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;

/// One write.
#[derive(Debug, Clone)]
pub enum Write {
    /// A new run, unless its key is known.
    Create(NewRun),
    /// More entries of a run.
    Append(Append),
    /// An item for a run's inbox.
    Post(InboxPost),
}

/// A new run.
#[derive(Debug, Clone)]
pub struct NewRun {
    /// Its identity.
    pub run: RunId,
    /// Whose it is; empty for nobody's.
    pub tenant: String,
    /// Its key: its tenant has no other run with it.
    pub key: String,
    /// Its definition.
    pub definition: DefinitionRow,
    /// Who is asked about it when it is quarantined: the owner that its saga declares.
    pub owner: String,
    /// The digest of its input; the same key with another digest is a conflict.
    pub input_digest: String,
    /// The size of its input in bytes.
    pub input_size: usize,
    /// Its first entries, `started` first.
    pub entries: Vec<NewEntry>,
    /// Its head after them.
    pub head: RunSummary,
    /// Whether the creator claims it (fence 1), and for how long. Not if it has ended already.
    pub claim: Option<(WorkerId, Duration)>,
    /// What happens to it next, if it is not claimed; [`LeaseAction::Keep`] is due now.
    pub then: LeaseAction,
}

/// An entry to be written: the store adds its number and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewEntry {
    /// Its kind.
    pub kind: &'static str,
    /// The call it is about.
    pub call: Option<CallNumber>,
    /// The step it is about. In a `labelled` entry: the term by which [`RunFilter::label`](super::RunFilter::label) finds the run.
    pub step: Option<String>,
    /// The entry, as JSON text.
    pub body: Vec<u8>,
}

/// More entries of a run.
#[derive(Debug, Clone)]
pub struct Append {
    /// The run.
    pub run: RunId,
    /// The fence it was claimed under.
    pub fence: u64,
    /// The length of the journal that the entries were computed from.
    pub length: u64,
    /// The entries; none, to release only.
    pub entries: Vec<NewEntry>,
    /// The head after them.
    pub head: RunSummary,
    /// If given: refused with [`super::Refused::InboxMoved`] when the inbox has an item above this number.
    pub inbox_seen: Option<u64>,
    /// Inbox items that these entries take up.
    pub inbox_taken: Vec<u64>,
    /// What these entries do to reviews.
    pub reviews: Vec<ReviewChange>,
    /// What is written to other runs in the same commit: all of it with these entries, or none.
    pub relatives: Vec<RelatedWrite>,
    /// What happens to the lease.
    pub then: LeaseAction,
}

/// A write to another run that belongs to an append: to a child or the parent.
#[derive(Debug, Clone)]
pub enum RelatedWrite {
    /// A child begins. If its key or its identity is taken, whatever the run there is, the append is refused with
    /// [`super::Refused::Rejected`].
    Begin(Box<NewRun>),
    /// A child or the parent is told something. Not if it has ended, or was never there: that is no fault of the append.
    Tell(Box<InboxPost>),
}

/// What happens to a run after a write. A run that has ended is free and never due, whatever is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaseAction {
    /// The lease goes on.
    Keep,
    /// The lease ends; the run is due as said. A cancel, a decision or a parent's word in the inbox that was not taken up makes it
    /// due now, and so does a signal or a child's word above [`Append::inbox_seen`]; those that were seen do not, or a run that waits
    /// for another would spin.
    Release(Due),
}

/// When a run is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    /// Now.
    Now,
    /// After this span, by the store's clock.
    After(Duration),
    /// At this instant, which came from the store; outside of what a store keeps, the nearest instant that it does.
    At(Timestamp),
    /// Only when something arrives.
    Never,
}

/// What an append does to the list of reviews. A change to a review that is not open changes nothing.
#[derive(Debug, Clone, PartialEq)]
pub enum ReviewChange {
    /// A review is opened. The store fills in `run`, `saga`, `opened` and leaves the rest as given. The append is rejected if
    /// there is one with that number, or if it is [`super::rules::QUARANTINE_REVIEW`].
    Open(Box<ReviewRow>),
    /// A review is settled.
    Settle {
        /// Its number.
        review: u32,
        /// How, in a word.
        decision: String,
        /// By whom.
        by: String,
    },
    /// A review goes to somebody else.
    Escalate {
        /// Its number.
        review: u32,
        /// To whom.
        owner: String,
    },
    /// A decision could not be carried out: another may be requested.
    Refuse {
        /// Its number.
        review: u32,
    },
}

impl ReviewChange {
    /// The number of the review.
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
    /// The run.
    pub run: RunId,
    /// Its kind, which decides when it is accepted.
    pub kind: InboxKind,
    /// The item, as JSON text.
    pub body: Vec<u8>,
    /// Who sends it.
    pub by: String,
    /// Why.
    pub note: String,
    /// If given: a second post with the same value to the same run is answered with the first one's number, also after the end.
    pub once: Option<String>,
}

/// Kinds of inbox items, and when they are accepted.
#[derive(Debug, Clone)]
pub enum InboxKind {
    /// Accepted until the run has ended.
    Signal {
        /// The signal's name.
        name: String,
    },
    /// Accepted while the run goes forward, before its pivot; a second one is answered with the first one's number.
    Cancel,
    /// From a child: accepted until the run has ended.
    Child,
    /// From the parent: accepted until the run has ended, also when a cancel is not.
    Parent,
    /// Accepted while the review is open and no other decision on it is on its way. A run takes it up.
    Decision {
        /// The review.
        review: u32,
    },
    /// A decision about the review of a quarantined run. Accepted while that review is open and offers it. The store
    /// carries it out with this write, since there may be no worker that could; the item counts as taken up.
    Aside(QuarantineDecision),
}

/// What is decided about a quarantined run.
#[derive(Debug, Clone)]
pub enum QuarantineDecision {
    /// It is tried again: due now unless somebody has it, its claims forgotten, the review settled.
    Retry,
    /// The review goes to somebody else, and nothing else changes.
    Escalate {
        /// To whom.
        owner: String,
    },
    /// The run ends, whoever has it, and all its reviews are settled. Refused with an empty note.
    Abandon {
        /// The length of the journal that this was computed from.
        length: u64,
        /// The number of the last item in the inbox at that time.
        inbox_last: u64,
        /// The entries that end it. They follow whatever the journal has, also beyond its length.
        entries: Vec<NewEntry>,
        /// The head after them.
        head: RunSummary,
        /// What is written to other runs in the same commit.
        relatives: Vec<RelatedWrite>,
    },
}

impl QuarantineDecision {
    /// The kind of the decision.
    pub fn action(&self) -> Action {
        match self {
            QuarantineDecision::Retry => Action::Retry,
            QuarantineDecision::Escalate { .. } => Action::Escalate,
            QuarantineDecision::Abandon { .. } => Action::Abandon,
        }
    }
}

/// A run to quarantine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuarantineRequest {
    /// The run.
    pub run: RunId,
    /// The fence it was claimed under, if it was.
    pub fence: Option<u64>,
    /// Why: `JournalBroken`, `DefinitionMissing` or `CrashLoop`.
    pub reason: Reason,
    /// The cause, in words.
    pub cause: String,
}

/// What became of an accepted write.
#[derive(Debug, Clone)]
pub enum Written {
    /// The run was created.
    Created {
        /// When.
        at: Timestamp,
    },
    /// The run was there already, with the same saga, version and input.
    Existing(Box<RunRow>),
    /// The entries were appended.
    Appended {
        /// When.
        at: Timestamp,
        /// The relatives that were told something, with the numbers in their inboxes.
        told: Vec<(RunId, u64)>,
    },
    /// The item is in the inbox.
    Posted {
        /// Its number.
        number: u64,
        /// When.
        at: Timestamp,
    },
}

/// A request for runs.
#[derive(Debug, Clone)]
pub struct Claim {
    /// Who asks.
    pub worker: WorkerId,
    /// For how long.
    pub lease: Duration,
    /// At most how many.
    pub limit: u32,
    /// What it can run.
    pub definitions: Vec<DefinitionRow>,
    /// Whose turn it is: the first tenant after this name, by the bytes of its name, and so on around.
    pub after: String,
    /// How many runs a tenant may have at once.
    pub limits: TenantLimits,
}

impl Claim {
    /// A request that begins with the first tenant and limits nobody.
    pub fn new(worker: WorkerId, lease: Duration, limit: u32, definitions: Vec<DefinitionRow>) -> Claim {
        Claim { worker, lease, limit, definitions, after: String::new(), limits: TenantLimits::none() }
    }
}
