//! The writes that the kernel asks of a backend, other than [`Changes`](crate::working::Changes) to runs.

use crate::audit::AuditEntry;
use crate::{BatchRow, ClaimFigures, DefinitionRow, PausedRow, Proposal, ScheduleRow, WorkerId};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// A write that the kernel has already validated. The backend returns `true` unless the variant says otherwise.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the documentation of each variant describes its fields")]
pub enum Mutation {
    /// Deletes the workers whose `until` is more than `retention` ago. Then upserts this worker: clears its "has left"
    /// flag, sets `until` to now plus `lease`, and replaces its definitions, which are sorted and distinct. Keeps its
    /// claim statistics.
    EnrollWorker { worker: WorkerId, definitions: Vec<DefinitionRow>, lease: Duration, retention: Duration },
    /// Sets the worker's "has left" flag, and lowers its `until` to now. Its runs lose their lease and become due now.
    ReleaseWorker(WorkerId),
    /// Replaces the worker's claim statistics, if the worker exists.
    SetClaimFigures(WorkerId, ClaimFigures),
    /// Inserts or replaces the descriptions of these definitions. They are sorted, which prevents deadlocks.
    PutDescriptions(Vec<(DefinitionRow, String)>),
    /// Sets a register if its current value is `expected`; `None` stands for an absent register. Returns whether the
    /// value matched.
    SwapRegister { name: String, expected: Option<String>, value: Option<String> },
    /// Inserts the registers in `add`, and deletes each register in `delete` that has the given value. Both lists hold
    /// names and values, and are sorted. Enforce that names are unique, so that concurrent inserts conflict.
    /// No register is in both lists.
    ChangeRegisters { add: Vec<(String, String)>, delete: Vec<(String, String)> },

    /// Quarantines each of these runs whose row cannot be decoded, as [a claim](super::Backend::claim) does. The kernel
    /// asks for this when it cannot quarantine a run that no worker claims.
    QuarantineUndecodable(Vec<RunId>),
    /// Gives each ended turn of an endless saga its [retired key](Handover::retired_key).
    RetireKeys(Vec<Handover>),
    /// Moves the unconsumed signals of each ended turn to the next turn. Each item that stays in the ended turn and has
    /// a deduplication ID is *remembered*: indexed by [`Handover::tenant`] and [`Handover::key`] for later turns. Two
    /// nullable columns in the inbox are enough for that.
    HandOverInboxes(Vec<Handover>),
    /// Clears the deduplication IDs of these inbox items.
    ClearDeduplicationIds { run: RunId, numbers: Vec<u64> },
    /// Deletes the first run of each pair with its journal, inbox, reviews, assignments and blobs, after moving its
    /// consumed, remembered items to the second run, if any. Forget the items that are remembered under the deleted
    /// run's tenant and key.
    DeleteRuns(Vec<(RunId, Option<RunId>)>),

    /// Sets when the notices of these reviews are next due.
    ScheduleNotices(Vec<NoticeSchedule>),
    /// Inserts or replaces the assignment with this run and review number.
    PutAssignment(Assignment),
    /// Appends a record to the audit log. Store its text and hash exactly.
    AppendAudit(Box<AuditEntry>),
    /// Inserts a pause, unless the saga and version already have one.
    AddPause(PausedRow),
    /// Deletes a pause, if it exists.
    DeletePause { saga: String, version: u32 },
    /// Inserts a batch that has no progress yet. Enforce that IDs are unique, so that concurrent inserts conflict.
    AddBatch(BatchRow),
    /// Records who stopped a batch and when, unless it is already stopped. Returns whether the batch exists.
    StopBatch { batch: Uuid, by: String, at: Timestamp },

    /// Inserts a schedule. Enforce that names are unique, so that concurrent declarations conflict.
    AddSchedule(ScheduleRow),
    /// Replaces the schedule with this name.
    UpdateSchedule(ScheduleRow),
    /// Deletes the schedule with this name.
    DeleteSchedule(String),

    /// Moves a dead letter back into the outbox. Unless `keep_number` is set, it becomes the last message of its key.
    RequeueDeadLetter { message: Uuid, keep_number: bool },
    /// Deletes a dead letter.
    DeleteDeadLetter(Uuid),
    /// Ends the backoff of a message in the outbox.
    RetryMessage(Uuid),
    /// Deletes a message from the outbox, as if this attempt had delivered it.
    DeleteMessage { message: Uuid, attempt: u32 },
}

/// The change from one turn of an endless saga to the next.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Handover {
    /// The turn that ends.
    pub ended: RunId,
    /// The turn that starts.
    pub next: RunId,
    /// The tenant of both turns.
    pub tenant: String,
    /// The key that passes to the next turn.
    pub key: String,
    /// The new key of the ended turn. It is 37 bytes longer than `key`.
    pub retired_key: String,
}

/// The next attempt to notify the owner of a review.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct NoticeSchedule {
    /// The ID of the review's run.
    pub run: RunId,
    /// The review's number within the run.
    pub review: u32,
    /// The due time, or `None` if no further notice is needed.
    pub due: Option<Timestamp>,
    /// The number of attempts made so far.
    pub attempts: u32,
}

/// The assignee and the pending proposal of a review.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Assignment {
    /// The ID of the review's run.
    pub run: RunId,
    /// The review's number within the run.
    pub review: u32,
    /// The review's opening time. All quarantine reviews of a run share one number, so this tells them apart.
    pub opened: Timestamp,
    /// The person that the review is assigned to.
    pub assignee: Option<String>,
    /// The decision that awaits a second person's approval.
    pub proposal: Option<Proposal>,
}
