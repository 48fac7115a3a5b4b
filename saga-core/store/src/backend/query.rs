//! The reads that the kernel asks of a backend.

use crate::audit::AuditFilter;
use crate::{DefinitionRow, Page, ReviewQuery, ReviewRow, RunQuery, StoreError, StoredEntry, WorkerRow};
use saga_model::run::{RunId, Timestamp};
use std::any::{Any, type_name};
use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::time::Duration;
use uuid::Uuid;

/// The kinds of journal entries that are searched across runs: by [`RunQuery::labels`] and by [`Query::BlobUses`].
/// Index these entries by their `kind` and `step`. No other entry needs more than its primary key.
pub const SEARCHED_KINDS: &[&str] = &["labelled", "uses_blobs"];

/// A read that takes no locks. The documentation of each variant starts with the type of its [`Rows`].
///
/// Rows may come in any order unless one is given. Leave out a row that cannot be decoded, and log it. "Now" is the
/// time on the backend's clock, and an open run is one whose state is not terminal. The kernel has already capped each
/// limit.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the documentation of each variant describes its fields")]
pub enum Query {
    /// [`RunRow`](crate::RunRow): the runs with these IDs.
    RunsById(Vec<RunId>),
    /// [`RunRow`](crate::RunRow): the run with this tenant and key.
    RunByKey { tenant: String, key: String },
    /// [`RunRow`](crate::RunRow): a page of the matching runs, in descending order of creation time and ID.
    /// [`ListedState`](crate::ListedState) describes the condition for [`RunQuery::listed`].
    Runs(Box<RunQuery>, Page),
    /// `(State, u64)`: the number of matching runs in each state that has any. The query has no `after`.
    RunCounts(Box<RunQuery>),
    /// [`OpenRuns`](crate::OpenRuns): one row for each definition and state that has open runs. Do not read ended runs.
    OpenRuns { due_before: Timestamp },
    /// [`RunRow`](crate::RunRow): the open runs of this saga that were created at `from` or later. This precedes each
    /// start with an `exclusive` key. If the saga has more than `few` open runs, find them by their creation time
    /// instead.
    RecentOpenRuns { saga: String, from: Timestamp, few: u32 },
    /// [`RunId`]: the given runs that have ended or do not exist.
    EndedRuns(Vec<RunId>),
    /// [`RunId`]: the stored IDs in this range.
    RunIds(RangeInclusive<RunId>),
    /// `(RunId, String, String, bool)`: the ID, tenant and key of each matching run, and whether it is open. Each
    /// argument is a tenant and a range of keys. Read each range in a single statement.
    RunKeys(Vec<(String, RangeInclusive<String>)>),
    /// [`RunRow`](crate::RunRow): ended runs that were created and last updated before `before`, in ascending order of
    /// creation time and ID, starting after the position `after`.
    OldRuns { before: Timestamp, after: (Timestamp, RunId), limit: u32 },
    /// [`Quarantined`](crate::Quarantined): a page of the quarantined runs, ordered by ID. `owner` and `since` come
    /// from the open [quarantine review](crate::rules::QUARANTINE_REVIEW). Without one, the owner is
    /// [`OPERATORS`](crate::rules::OPERATORS).
    Quarantined(Page),
    /// [`RunId`]: runs that have been due for at least `grace` and are not quarantined, earliest due time first. Skip a
    /// run if its definition belongs to any worker that [`Query::Workers`] returns for the same `grace`. Take "now"
    /// from [`Pace::judged`](crate::Pace::judged), or a jump of the clock makes every worker appear to be long gone.
    Orphans { grace: Duration, limit: u32 },
    /// `u64`: for each definition in order, the number of open runs with its saga and version but another fingerprint.
    OtherFingerprints(Vec<DefinitionRow>),

    /// [`StoredEntry`]: a run's entries with a sequence number above `after`, in order.
    Journal { run: RunId, after: u64, limit: u32 },
    /// `Vec<StoredEntry>`: for each run in order, its first `limit` entries. See [`Rows::journals`].
    Journals { runs: Vec<RunId>, limit: u32 },
    /// `(RunId, StoredEntry, Option<String>)`: for each of these runs, the entry whose sequence number is the run's
    /// `length`, and the run's `error`.
    LastEntries(Vec<RunId>),
    /// `(RunId, StoredEntry)`: the entries of these runs that have this kind.
    EntriesOfKind { runs: Vec<RunId>, kind: &'static str },
    /// [`StoredEntry`]: the entries of kind `uses_blobs` of all open runs. You may omit an entry
    /// whose body contains none of these IDs.
    BlobUses(Vec<RunId>),

    /// [`InboxItem`](crate::InboxItem): a run's unconsumed items with a number above `after`, in order.
    Inbox { run: RunId, after: u64, limit: u32 },
    /// `(RunId, InboxItem)`: the item with this deduplication ID, and the run that holds it. Look in the run's own
    /// inbox, and among the items [remembered](super::Mutation::HandOverInboxes) under the run's tenant and key.
    DeduplicatedItem { run: RunId, id: String },
    /// `(RunId, Timestamp)`: for each consumed, remembered item in the inboxes of these runs, the time it was consumed.
    RememberedItems(Vec<RunId>),

    /// [`ReviewRow`]: a page of reviews, in ascending order of opening time, run and number.
    Reviews { only_open: bool, page: Page },
    /// [`ListedReview`](crate::ListedReview): a page of the matching reviews, ordered like [`Query::Reviews`]. Join
    /// each with its run and the [`Assignment`](super::Assignment) that has the same run, number and opening time.
    ListedReviews(Box<ReviewQuery>, Page),
    /// [`OpenReview`]: the unsettled reviews of these runs.
    OpenReviews(Vec<RunId>),
    /// `bool`: one row that says whether [`Load::DueNotices`] would find anything.
    HasDueNotices,

    /// [`WorkerRow`]: the workers whose `until` is after now minus `grace`, ordered by ID. See [`Rows::workers`].
    Workers { grace: Duration },
    /// `String`: the stored description of this definition.
    Description(DefinitionRow),
    /// [`DescriptionRow`](crate::DescriptionRow): all descriptions, ordered by saga, version and fingerprint.
    Descriptions,
    /// [`PausedRow`](crate::PausedRow): all pauses, ordered by saga and version. Read before each lease renewal.
    Pauses,
    /// [`BatchRow`](crate::BatchRow): a page of batches, newest first, or only the batch `id`. To compute `done` and
    /// `refused`, count the accepted and the refused audit records that name both the batch and a run.
    Batches { id: Option<Uuid>, page: Page },
    /// [`AuditEntry`](crate::audit::AuditEntry): the matching records with a number above `after`, in ascending order.
    /// With `newest_first`, return those below `after`, in descending order; the kernel has already replaced an `after`
    /// of 0. Fail instead of leaving a record out. Decode it with [`columns`](super::columns) or with
    /// [`AuditEntry::from_row`](crate::audit::AuditEntry::from_row), which both check it.
    Audit { filter: AuditFilter, after: u64, limit: u32 },
    /// [`UndeliveredRow`](crate::UndeliveredRow): a page of the outbox's dead letters, followed by its messages with a
    /// failed attempt, oldest first. A backend without an outbox returns no rows.
    UndeliveredMessages(Page),
    /// [`UndeliveredRow`](crate::UndeliveredRow): this message, if [`Query::UndeliveredMessages`] lists it.
    UndeliveredMessage(Uuid),

    /// [`MessageContent`](crate::MessageContent): these outbox messages and dead letters, with the first `max_bytes` of
    /// each body.
    MessageContents { messages: Vec<Uuid>, max_bytes: u32 },
    /// [`ScheduleRow`](crate::ScheduleRow): the schedules whose name is `from` or later, ordered by name.
    Schedules { from: String, limit: u32 },
    /// [`ScheduleRow`](crate::ScheduleRow): the schedules that are due at `at`, or whose `waits_for` run is not open.
    /// Order them by due time, nulls first. If `sagas` is set, return only the schedules of those sagas.
    DueSchedules { sagas: Option<Vec<String>>, at: Timestamp, limit: u32 },
    /// `(String, String)`: the names and values of the registers whose name is `from` or later, ordered by name.
    Registers { from: String, limit: u32 },

    /// [`Health`](crate::Health): one row of counts. `runs` may omit states without runs, and `due` includes the
    /// runs whose lease has expired.
    Health,
    /// `String`: the problem, if any, that blocks writes until an administrator acts, such as a missing privilege.
    Trouble,
    /// `String`: warnings about the database for operators, if any.
    Warnings,
}

impl Query {
    /// Returns whether the rows depend on the backend's clock.
    pub fn needs_time(&self) -> bool {
        matches!(self, Query::Orphans { .. } | Query::HasDueNotices | Query::Workers { .. } | Query::Health)
    }

    /// Returns whether the query may scan many rows. Give these a separate connection, so that they do not delay runs.
    pub fn is_search(&self) -> bool {
        matches!(
            self,
            Query::Runs(..)
                | Query::RunCounts(_)
                | Query::OpenRuns { .. }
                | Query::ListedReviews(..)
                | Query::Audit { .. }
                | Query::Batches { .. }
                | Query::Descriptions
                | Query::UndeliveredMessages(_)
                | Query::Health
        )
    }
}

/// A read that precedes a write in the same transaction. The documentation of each variant starts with the type of its
/// [`Rows`]. A backend with a single writer needs no locks. Unlike a query, a load fails if a row cannot be decoded,
/// except for [`Load::UnlockedRuns`] and where [`OpenReview`] allows it.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the documentation of each variant describes its fields")]
pub enum Load {
    /// [`LoadedRun`](crate::working::LoadedRun): the runs with these IDs. Lock them in the order of their IDs; that
    /// also protects their journals, inboxes and reviews. If a row cannot be decoded, return an error that makes
    /// [`Backend::transact`](super::Backend::transact) refuse the job.
    Runs(Vec<RunId>),
    /// [`LoadedRun`](crate::working::LoadedRun): the runs with these tenants and keys, without locking them.
    RunsByKey(Vec<(String, String)>),
    /// `(RunId, LoadedItem)`: for each run in `pending`, its unconsumed items and its accepted cancel. For each pair in
    /// `ids`, the item that [`Query::DeduplicatedItem`] finds. Each row has the ID of the requested run, even if
    /// another turn holds the item. Duplicate rows are allowed.
    Items { pending: Vec<RunId>, ids: Vec<(RunId, String)> },
    /// `(RunId, u64)`: the highest sequence number in each of these journals.
    JournalEnds(Vec<RunId>),
    /// `(ReviewRow, Option<ToTell>)`: all reviews of these runs, with the due time and attempt count of their notices.
    Reviews(Vec<RunId>),
    /// [`RunRow`](crate::RunRow): the runs with these IDs. Lock them, and skip those that are already locked.
    UnlockedRuns(Vec<RunId>),
    /// [`OpenReview`]: this review, if it is unsettled. Lock it.
    OpenReview { run: RunId, review: u32 },
    /// [`OpenReview`]: reviews whose notice is due now, ordered by that due time, run and number. Lock them, and skip
    /// those that are already locked.
    ///
    /// The kernel cannot update a row whose run ID or review number cannot be decoded. Omit such a row, increment its
    /// attempts, and postpone its notice to [`notify_again`](crate::rules::notify_again) with this `backoff`.
    DueNotices { limit: u32, backoff: Duration },
    /// `(u64, String)`: the number and hash of the newest audit record, if any. Lock the end of the audit log even if
    /// it is empty, so that the records form one chain.
    AuditEnd,
    /// `String`: each of these prefixes with which the name of some register starts. Take no locks.
    UsedRegisterPrefixes(Vec<String>),
    /// `String`: the plan of the schedule with this name. Lock it.
    SchedulePlan(String),
    /// `(UndeliveredRow, bool)`: this message, if [`Query::UndeliveredMessages`] lists it, and whether a relay has
    /// taken it again since its last failure. Lock it. A backend without an outbox returns no rows, and then never
    /// receives a mutation about a message.
    UndeliveredMessage(Uuid),
}

/// The result of a [`Query`] or a [`Load`]. Build it with the [`Responder`](super::Responder) of the typed request.
///
/// `From<Vec<T>>` and `collect` accept rows of any type, so a wrong type fails only at run time. The default is empty.
#[derive(Debug, Default)]
pub struct Rows(Option<Box<dyn Any + Send>>);

impl<T: Send + 'static> From<Vec<T>> for Rows {
    fn from(rows: Vec<T>) -> Rows {
        if rows.is_empty() { Rows(None) } else { Rows(Some(Box::new(rows))) }
    }
}

impl<T: Send + 'static> FromIterator<T> for Rows {
    fn from_iter<I: IntoIterator<Item = T>>(rows: I) -> Rows {
        Vec::from_iter(rows).into()
    }
}

impl Rows {
    /// Returns the rows of [`Query::Journals`], given the entries of all `runs`. Each run's entries must be in order.
    pub fn journals(runs: &[RunId], entries: Vec<(RunId, StoredEntry)>) -> Rows {
        let mut journals: HashMap<RunId, Vec<StoredEntry>> = HashMap::new();
        entries.into_iter().for_each(|(run, entry)| journals.entry(run).or_default().push(entry));
        runs.iter().map(|run| journals.remove(run).unwrap_or_default()).collect()
    }

    /// Returns the rows of [`Query::Workers`], given a join of the workers with their definitions. It merges
    /// consecutive rows of the same worker.
    pub fn workers(joined: Vec<WorkerRow>) -> Rows {
        let mut workers: Vec<WorkerRow> = Vec::new();
        for row in joined {
            match workers.last_mut() {
                Some(last) if last.worker == row.worker => last.definitions.extend(row.definitions),
                _ => workers.push(row),
            }
        }
        workers.into()
    }

    /// Returns whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the rows, or an error if their type is not `T`.
    pub fn into_vec<T: 'static>(self) -> Result<Vec<T>, StoreError> {
        let Some(rows) = self.0 else { return Ok(Vec::new()) };
        rows.downcast().map(|rows| *rows).map_err(|_| {
            StoreError::Unavailable(format!("expected rows of type `{}` from the storage backend", type_name::<T>()))
        })
    }
}

/// An unsettled review and the state of its notice.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct OpenReview {
    /// The ID of its run.
    pub run: RunId,
    /// Its number within the run.
    pub review: u32,
    /// The number of attempts made to notify its owner.
    pub attempts: u32,
    /// The review, or `None` if the rest of the row cannot be decoded. It still counts as open.
    pub row: Option<ReviewRow>,
}

impl OpenReview {
    /// Creates a value from its fields.
    pub fn new(run: RunId, review: u32, attempts: u32, row: Option<ReviewRow>) -> OpenReview {
        OpenReview { run, review, attempts, row }
    }
}
