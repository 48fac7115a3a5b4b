//! The rows that a store returns, and the filters that select them.

use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, RunMap, Timestamp};
use std::cmp::Reverse;
use std::fmt;
use std::time::Duration;

/// The identifier of a saga definition that a run follows or a worker has.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct DefinitionRow {
    /// The saga's name.
    pub saga: String,
    /// The version that the saga declares.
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
    /// The run's unique ID.
    pub run: RunId,
    /// The tenant, or an empty string if the run has none.
    pub tenant: String,
    /// The key, which is unique within the tenant.
    pub key: String,
    /// The definition that the run follows.
    pub definition: DefinitionRow,
    /// The owner that the saga declared when the run started. A quarantine review goes to this owner.
    pub owner: String,
    /// The state after the last journal entry.
    pub state: State,
    /// The name of the current step, if any.
    pub step: Option<String>,
    /// The reason why the run is waiting, if it is.
    pub why: Option<String>,
    /// The message of the last error, if any.
    pub error: Option<String>,
    /// Whether an irreversible effect exists or may exist.
    pub past_pivot: bool,
    /// Whether a cancel was accepted.
    pub cancel_requested: bool,
    /// The number of journal entries.
    pub length: u64,
    /// The number of the last inbox item, or 0 if there has been none.
    pub inbox_last: u64,
    /// The number of signals that the run has not consumed.
    pub unconsumed_signals: u64,
    /// The fencing token, which every claim increments.
    pub fence: u64,
    /// The worker that holds the lease, if any.
    pub worker: Option<WorkerId>,
    /// The due time or, for a leased run, the end of the lease. `None` if the run waits for an inbox item or has ended.
    pub due: Option<Timestamp>,
    /// The number of claims since the last append, including a claim at creation. It is used to detect crash loops. Any
    /// append resets it, even an empty one. So does a quarantine, unless the quarantine is for a crash loop.
    pub claims: u32,
    /// The cause of the quarantine, if the run is quarantined.
    pub quarantined: Option<String>,
    /// The creation time.
    pub created: Timestamp,
    /// The time of the last journal entry.
    pub updated: Timestamp,
}

impl RunRow {
    /// Returns the key that sorts runs newest first.
    #[doc(hidden)]
    pub fn sort_key(&self) -> Reverse<(Timestamp, RunId)> {
        Reverse((self.created, self.run))
    }

    /// Returns whether the run has ended as cancelled, or has accepted a cancel.
    pub fn is_cancelled(&self) -> bool {
        self.cancel_requested || self.state == State::Cancelled
    }
}

/// A claimed run. Its row was decoded, but its journal has not been read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claimed {
    /// The run's summary, with the new fence.
    pub row: RunRow,
    /// The time of the claim.
    pub at: Timestamp,
    /// The time at which the run became due. For a leased run, that is the end of the lease. It is after `at` if the
    /// store knew that the previous worker was dead, and did not wait for it.
    pub due: Timestamp,
    /// The previous worker, if it died or its lease expired.
    pub lost_by: Option<WorkerId>,
}

/// The runs of a claim, and the journal entries that came with them.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct ClaimedRuns {
    /// The leased runs.
    pub runs: Vec<Claimed>,
    /// The first entries of some of these runs, without gaps.
    pub first_entries: RunMap<Vec<StoredEntry>>,
}

impl From<Vec<Claimed>> for ClaimedRuns {
    fn from(runs: Vec<Claimed>) -> ClaimedRuns {
        ClaimedRuns { runs, first_entries: RunMap::default() }
    }
}

/// A lease that a worker holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lease {
    /// The ID of the leased run.
    pub run: RunId,
    /// The fence under which it was claimed.
    pub fence: u64,
    /// The number of the last item in its inbox.
    pub inbox_last: u64,
}

/// A stored journal entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredEntry {
    /// The position in the journal, starting at 1.
    pub sequence: u64,
    /// The time of the write, on the store's clock.
    pub at: Timestamp,
    /// The entry's kind, such as `attempt_started`.
    pub kind: String,
    /// The call that the entry belongs to, if any.
    pub call: Option<CallNumber>,
    /// The name of the step that the entry belongs to, if any.
    pub step: Option<String>,
    /// The entry, as JSON text.
    pub body: Vec<u8>,
}

/// A stored inbox item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboxItem {
    /// The position in the run's inbox, starting at 1.
    pub number: u64,
    /// The arrival time, on the store's clock.
    pub at: Timestamp,
    /// The item, as JSON text.
    pub body: Vec<u8>,
    /// The name of the sender.
    pub by: String,
    /// The sender's note, which may be empty.
    pub note: String,
}

/// A review: a decision that waits for a person.
#[derive(Debug, Clone, PartialEq)]
pub struct ReviewRow {
    /// The ID of the run.
    pub run: RunId,
    /// The name of the run's saga.
    pub saga: String,
    /// The review's number within the run.
    pub review: u32,
    /// The call under review, if any.
    pub call: Option<CallNumber>,
    /// The name of the step under review, if any.
    pub step: Option<String>,
    /// The reason for opening the review.
    pub reason: Reason,
    /// The team or person that has to decide.
    pub owner: String,
    /// The number of escalations so far.
    pub level: u32,
    /// The report of the latest failure.
    pub last: FailureReport,
    /// The original failure or the cause of the unwind, if it differs from `last`.
    pub first: Option<FailureReport>,
    /// The actions that the review offers.
    pub actions: Vec<Action>,
    /// The opening time.
    pub opened: Timestamp,
    /// The author and time of an accepted decision that a worker has yet to apply.
    pub requested: Option<(String, Timestamp)>,
    /// The decision, its author and its time, once the review is settled.
    pub settled: Option<(String, String, Timestamp)>,
}

impl ReviewRow {
    /// Returns the key that sorts reviews oldest first.
    #[doc(hidden)]
    pub fn sort_key(&self) -> (Timestamp, RunId, u32) {
        (self.opened, self.run, self.review)
    }
}

/// A notification for the owner of a review. It contains no payload and no error message, because those are only for
/// people with access to the store.
///
/// Under `Defaults::V1`, one notice stands for all runs with the same cause. If its reason is [`Reason::KeepsFailing`],
/// it names a run that is still being retried. That run has no review, so the notice offers no actions.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notice {
    /// The ID of the run.
    pub run: RunId,
    /// The name of the run's saga.
    pub saga: String,
    /// The number of the review in the run. With [`Reason::KeepsFailing`], no review has this number, and it serves
    /// only to deduplicate.
    pub review: u32,
    /// The call that the notice is about, if any.
    pub call: Option<CallNumber>,
    /// The name of that call's step.
    pub step: Option<String>,
    /// The reason for the notice.
    pub reason: Reason,
    /// The owner: the team or person to notify.
    pub owner: String,
    /// The code of the last error.
    pub code: Option<String>,
    /// The remote service's reference for the call.
    pub reference: Option<String>,
    /// The actions that the review offers.
    pub actions: Vec<Action>,
    /// The review's opening time, or else the time at which the engine found that the call keeps failing.
    pub opened: Timestamp,
    /// The number of this attempt to notify the owner: 1 for the first.
    pub attempt: u32,
    /// The number of reminder intervals (`#[signal(remind = ..)]`) since the review opened: 0 in the first notice.
    pub reminder: u32,
}

impl Notice {
    /// Creates the notice for a review.
    pub fn of(row: ReviewRow, attempt: u32) -> Notice {
        let ReviewRow { run, saga, review, call, step, reason, owner, last, actions, opened, .. } = row;
        let FailureReport { code, reference, .. } = last;
        Notice { run, saga, review, call, step, reason, owner, code, reference, actions, opened, attempt, reminder: 0 }
    }

    /// Creates the notice for a run that is being retried. The caller adds the call and the error code.
    #[doc(hidden)]
    pub fn keeps_failing(run: RunId, saga: String, review: u32, owner: String, opened: Timestamp) -> Notice {
        Notice {
            run,
            saga,
            review,
            call: None,
            step: None,
            reason: Reason::KeepsFailing,
            owner,
            code: None,
            reference: None,
            actions: Vec::new(),
            opened,
            attempt: 1,
            reminder: 0,
        }
    }
}

/// A quarantined run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantined {
    /// The ID of the run. It is text, because the ID itself may be damaged.
    pub run: String,
    /// The fence of its last claim, if it was ever claimed.
    pub fence: Option<u64>,
    /// The team or person that has to decide.
    pub owner: String,
    /// One of `JournalBroken`, `DefinitionMissing` and `CrashLoop`.
    pub reason: Reason,
    /// A description of the problem.
    pub cause: String,
    /// The opening time of its review. A row that cannot be decoded has no review until a worker finds it.
    pub since: Option<Timestamp>,
}

/// A running worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkerRow {
    /// The ID of this worker process.
    pub worker: WorkerId,
    /// The time after which the worker counts as stopped. Each lease renewal extends it.
    pub until: Timestamp,
    /// The definitions of the sagas that it can run.
    pub definitions: Vec<DefinitionRow>,
    /// Statistics about its claims.
    pub claims: ClaimFigures,
}

/// Statistics about a worker's claims, for operators: see [`super::Store::report`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ClaimFigures {
    /// The number of runs that it took over from workers whose lease expired.
    pub taken_over: u64,
    /// The longest time that a due run waited for this worker to claim it, over the last one to two minutes.
    pub waited: Duration,
}

/// A filter for runs. All conditions that are set must match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunFilter {
    /// Only runs in these states. An empty list matches all.
    pub states: Vec<State>,
    /// Only runs of this saga.
    pub saga: Option<String>,
    /// Only runs of this version.
    pub version: Option<u32>,
    /// Only runs of this tenant. An empty string matches the runs without a tenant.
    pub tenant: Option<String>,
    /// Only runs with this key.
    pub key: Option<String>,
    /// Only runs that are at this step.
    pub step: Option<String>,
    /// Only runs with this text in their `key`, `error` or `why`, ignoring ASCII case.
    pub text: Option<String>,
    /// Only runs with an open review for this reason.
    pub reason: Option<Reason>,
    /// Only runs with a review, open or settled, whose last error has this reference from the remote service.
    pub reference: Option<String>,
    /// Only runs created at or after this time.
    pub created_from: Option<Timestamp>,
    /// Only runs created before this time.
    pub created_before: Option<Timestamp>,
    /// Only runs whose last entry was written before this time.
    pub still_since: Option<Timestamp>,
}

/// An offset and a limit, for pagination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// The number of rows to skip.
    pub skip: u64,
    /// The maximum number of rows, capped at [`super::limits::LONGEST_BATCH`].
    pub limit: u32,
}

impl Page {
    /// Returns the first page of this size.
    pub const fn first(limit: u32) -> Page {
        Page { skip: 0, limit }
    }
}

/// Counts for dashboards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Health {
    /// The number of runs in each state, in the order of [`State::ALL`].
    pub runs: Vec<(State, u64)>,
    /// The number of runs that are due and not claimed.
    pub due: u64,
    /// The number of open reviews.
    pub open_reviews: u64,
    /// The number of quarantined runs.
    pub quarantined: u64,
    /// The number of live workers.
    pub workers: u64,
    /// The number of open runs whose definition no live worker has.
    pub without_worker: u64,
}

/// The number of open runs with one definition and state.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct OpenRuns {
    /// The definition that the runs follow.
    pub definition: DefinitionRow,
    /// The state of the runs, which is not terminal.
    pub state: State,
    /// The number of runs.
    pub open: u64,
    /// The number of those runs whose due time is before the requested time.
    pub overdue: u64,
}

impl OpenRuns {
    /// Creates a value from its fields.
    pub fn new(definition: DefinitionRow, state: State, open: u64, overdue: u64) -> OpenRuns {
        OpenRuns { definition, state, open, overdue }
    }

    /// Counts an open run in its group.
    pub(crate) fn add(groups: &mut Vec<OpenRuns>, row: &RunRow, due_before: Timestamp) {
        let overdue = u64::from(row.due.is_some_and(|due| due < due_before));
        match groups.iter_mut().find(|group| group.state == row.state && group.definition == row.definition) {
            Some(group) => {
                group.open += 1;
                group.overdue += overdue;
            }
            None => groups.push(OpenRuns::new(row.definition.clone(), row.state, 1, overdue)),
        }
    }
}

/// The ID of one worker process. It is never reused, even after a restart with the same name.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct WorkerId(pub String);

impl WorkerId {
    /// Generates a new ID for a worker with this name.
    pub fn fresh(name: &str) -> WorkerId {
        WorkerId(format!("{name}/{}", uuid::Uuid::now_v7()))
    }
}

impl fmt::Display for WorkerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A decision that awaits a second person's approval.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proposal {
    /// The ID of the actor who proposed it.
    pub by: String,
    /// The time of the proposal.
    pub at: Timestamp,
    /// The proposed action.
    pub action: Action,
    /// The evidence that the actor gave.
    pub note: String,
    /// The decision, serialized as the body of an inbox item.
    pub body: Vec<u8>,
}
