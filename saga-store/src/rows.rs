//! What is read from a store.

use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::fmt;
use std::time::Duration;

/// Names the definition of a saga that a run follows, or that a worker has.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct DefinitionRow {
    /// The saga's name.
    pub saga: String,
    /// Its version.
    pub version: u32,
    /// The fingerprint of the definition.
    pub fingerprint: Fingerprint,
}

impl DefinitionRow {
    /// Returns the key by which definitions are listed and locked.
    pub(crate) fn sort_key(&self) -> (&str, u32, u64) {
        (&self.saga, self.version, self.fingerprint.0)
    }
}

/// The summary of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunRow {
    /// Its ID.
    pub run: RunId,
    /// Its tenant; empty if it has none.
    pub tenant: String,
    /// Its key: a tenant has no two runs with the same.
    pub key: String,
    /// Its definition.
    pub definition: DefinitionRow,
    /// Who has to decide about the run if it is quarantined: the owner that its saga declared when the run started.
    pub owner: String,
    /// Its state.
    pub state: State,
    /// The step it is at.
    pub step: Option<String>,
    /// Why it is not moving.
    pub why: Option<String>,
    /// The last error.
    pub error: Option<String>,
    /// Whether an irreversible effect is there or possible.
    pub past_pivot: bool,
    /// Whether a cancel was accepted.
    pub cancel_requested: bool,
    /// The length of its journal.
    pub length: u64,
    /// The number of the last item in its inbox; 0 if there was none.
    pub inbox_last: u64,
    /// Signals that no wait has taken up.
    pub unconsumed_signals: u64,
    /// Raised by every claim.
    pub fence: u64,
    /// Who has it.
    pub worker: Option<WorkerId>,
    /// When it is due, or its lease ends; `None` if it waits for something to arrive, or has ended.
    pub due: Option<Timestamp>,
    /// The claims since the last append, with entries or without, the creator's included. A worker that appends, releases the run, or quarantines it for
    /// another reason than a crash loop has not crashed.
    pub claims: u32,
    /// Why it is quarantined.
    pub quarantined: Option<String>,
    /// When it was created.
    pub created: Timestamp,
    /// When its last entry was written.
    pub updated: Timestamp,
}

impl RunRow {
    /// Whether the run has ended as cancelled, or has accepted a cancel.
    pub fn is_cancelled(&self) -> bool {
        self.cancel_requested || self.state == State::Cancelled
    }
}

/// A claimed run. Its row could be read; its journal has not been looked at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claimed {
    /// The head, with the new fence.
    pub row: RunRow,
    /// The time of the claim.
    pub at: Timestamp,
    /// Since when it was due.
    pub due: Timestamp,
    /// The worker that had it and did not renew its lease in time, if one had.
    pub lost_by: Option<WorkerId>,
}

/// A lease that a worker holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lease {
    /// The run.
    pub run: RunId,
    /// The fence.
    pub fence: u64,
    /// The number of the last item in its inbox.
    pub inbox_last: u64,
}

/// An entry as stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredEntry {
    /// Its number: 1 for the first.
    pub sequence: u64,
    /// When it was written.
    pub at: Timestamp,
    /// Its kind.
    pub kind: String,
    /// The call it is about.
    pub call: Option<CallNumber>,
    /// The step it is about.
    pub step: Option<String>,
    /// The entry, as JSON text.
    pub body: Vec<u8>,
}

/// An inbox item as stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboxItem {
    /// Its number in the run's inbox: 1 for the first.
    pub number: u64,
    /// When it arrived.
    pub at: Timestamp,
    /// The item, as JSON text.
    pub body: Vec<u8>,
    /// Who sent it.
    pub by: String,
    /// Why.
    pub note: String,
}

/// A review: a decision that waits for a person.
#[derive(Debug, Clone, PartialEq)]
pub struct ReviewRow {
    /// The run.
    pub run: RunId,
    /// The saga.
    pub saga: String,
    /// Its number in the run.
    pub review: u32,
    /// The call it is about.
    pub call: Option<CallNumber>,
    /// The step it is about.
    pub step: Option<String>,
    /// Why it was opened.
    pub reason: Reason,
    /// Its owner: the team or person that has to decide.
    pub owner: String,
    /// How often it was escalated to another owner.
    pub level: u32,
    /// The last answer.
    pub last: FailureReport,
    /// The first error.
    pub first: Option<FailureReport>,
    /// The possible decisions.
    pub actions: Vec<Action>,
    /// When it was opened.
    pub opened: Timestamp,
    /// An accepted decision that a worker has yet to carry out: by whom, and when.
    pub requested: Option<(String, Timestamp)>,
    /// How it was settled: the decision, by whom, and when.
    pub settled: Option<(String, String, Timestamp)>,
}

/// The message to the owner of a new review. It has no payload and no text of an error: only people who may read the store see those.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notice {
    /// The run.
    pub run: RunId,
    /// The saga.
    pub saga: String,
    /// The number of the review in the run.
    pub review: u32,
    /// The call it is about.
    pub call: Option<CallNumber>,
    /// The step it is about.
    pub step: Option<String>,
    /// Why the review was opened.
    pub reason: Reason,
    /// The owner: the team or person to notify.
    pub owner: String,
    /// The code of the last error.
    pub code: Option<String>,
    /// The reference of the other side for the call.
    pub reference: Option<String>,
    /// The possible decisions.
    pub actions: Vec<Action>,
    /// When the review was opened.
    pub opened: Timestamp,
    /// The number of this attempt to notify the owner: 1 for the first.
    pub attempt: u32,
    /// How many periods of the signal's `remind` have passed since the review was opened: 0 in the first notice.
    pub reminder: u32,
}

impl Notice {
    /// The notice about a review.
    pub fn of(row: ReviewRow, attempt: u32) -> Notice {
        let ReviewRow { run, saga, review, call, step, reason, owner, last, actions, opened, .. } = row;
        let FailureReport { code, reference, .. } = last;
        Notice { run, saga, review, call, step, reason, owner, code, reference, actions, opened, attempt, reminder: 0 }
    }
}

/// A quarantined run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantined {
    /// The ID of the run, as text: the ID itself may be what cannot be read.
    pub run: String,
    /// The fence it was claimed under, if it was.
    pub fence: Option<u64>,
    /// Who has to decide about it.
    pub owner: String,
    /// Why: `JournalBroken`, `DefinitionMissing` or `CrashLoop`.
    pub reason: Reason,
    /// The cause, in words.
    pub cause: String,
    /// When its review was opened. A row that cannot be read has no review until a worker finds it.
    pub since: Option<Timestamp>,
}

/// A running worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkerRow {
    /// Its ID.
    pub worker: WorkerId,
    /// When it counts as stopped, unless it reports again.
    pub until: Timestamp,
    /// The definitions of the sagas that it can run.
    pub definitions: Vec<DefinitionRow>,
    /// Figures about its claims.
    pub claims: ClaimFigures,
}

/// Figures about a worker's claims, for people: see [`super::Store::report`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ClaimFigures {
    /// How many runs it has taken over from workers that did not renew their lease in time.
    pub taken_over: u64,
    /// The longest time in the last minute or two that a due run waited until this worker claimed it.
    pub waited: Duration,
}

/// Which runs to list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunFilter {
    /// Only in these states; all if empty.
    pub states: Vec<State>,
    /// Only of this saga.
    pub saga: Option<String>,
    /// Only of this version.
    pub version: Option<u32>,
    /// Only of this tenant; those without one if empty.
    pub tenant: Option<String>,
    /// Only with this key.
    pub key: Option<String>,
    /// Only at this step.
    pub step: Option<String>,
    /// Only with this text in the key, the error, or the reason why the run is not moving. Upper and lower case of Latin letters are the same.
    pub text: Option<String>,
    /// Only with an open review for this reason.
    pub reason: Option<Reason>,
    /// Only with a review, open or settled, whose last error has this reference from the remote service. Set it before
    /// calling [`RunFilter::label`], which appends to it. [`RunQuery`](crate::RunQuery) has no such restriction.
    pub reference: Option<String>,
    /// Only created at this instant or later.
    pub created_from: Option<Timestamp>,
    /// Only created before this instant.
    pub created_before: Option<Timestamp>,
    /// Only without an entry since this instant.
    pub still_since: Option<Timestamp>,
}

/// Which part of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// How many to skip.
    pub skip: u64,
    /// At most how many; at most [`super::limits::LONGEST_BATCH`].
    pub limit: u32,
}

impl Page {
    /// The first page of this size.
    pub const fn first(limit: u32) -> Page {
        Page { skip: 0, limit }
    }
}

/// Numbers for dashboards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Health {
    /// Runs by state, in the order of [`State::ALL`].
    pub runs: Vec<(State, u64)>,
    /// Runs that are due and not claimed.
    pub due: u64,
    /// Open reviews.
    pub open_reviews: u64,
    /// Quarantined runs.
    pub quarantined: u64,
    /// Running workers.
    pub workers: u64,
    /// Open runs whose definition no running worker has.
    pub without_worker: u64,
}

/// The identity of one start of a worker process: never used twice, whatever the worker is called.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct WorkerId(pub String);

impl WorkerId {
    /// A new identity for a worker with this name.
    pub fn fresh(name: &str) -> WorkerId {
        WorkerId(format!("{name}/{}", uuid::Uuid::now_v7()))
    }
}

impl fmt::Display for WorkerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A decision that waits for a second person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposal {
    /// Who proposed it: the actor's id.
    pub by: String,
    /// When.
    pub at: Timestamp,
    /// What.
    pub action: Action,
    /// On what evidence.
    pub note: String,
    /// The decision itself, as an inbox takes it.
    pub body: Vec<u8>,
}
