//! Queries and loads together with the type of their rows, so that a reply of another type does not compile.

use super::query::{Load, OpenReview, Query, Rows};
use crate::audit::{AuditEntry, AuditFilter};
use crate::working::{LoadedItem, LoadedRun, ToTell};
use crate::{
    BatchRow, DefinitionRow, DescriptionRow, Health, InboxItem, ListedReview, MessageContent, OpenRuns, Page,
    PausedRow, Quarantined, ReviewQuery, ReviewRow, RunQuery, RunRow, ScheduleRow, StoredEntry, UndeliveredRow,
    WorkerRow,
};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::time::Duration;
use uuid::Uuid;

/// Builds the reply to a [`TypedQuery`] or a [`TypedLoad`]. It accepts only rows of the type `T`.
pub struct Responder<T>(PhantomData<fn(T)>);

impl<T: Send + 'static> Responder<T> {
    /// Returns the reply with these rows.
    pub fn with(self, rows: impl IntoIterator<Item = T>) -> Rows {
        Rows::from_iter(rows)
    }

    /// Returns the reply without rows.
    pub fn none(self) -> Rows {
        Rows::default()
    }
}

impl Responder<Vec<StoredEntry>> {
    /// Returns the journals of `runs`, given the entries of all of them. Each run's entries must be in order.
    pub fn grouped(self, runs: &[RunId], entries: Vec<(RunId, StoredEntry)>) -> Rows {
        Rows::journals(runs, entries)
    }
}

impl Responder<WorkerRow> {
    /// Returns the workers, given a join with their definitions. It merges consecutive rows of the same worker.
    pub fn merged(self, joined: Vec<WorkerRow>) -> Rows {
        Rows::workers(joined)
    }
}

impl<T> Clone for Responder<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Responder<T> {}

impl<T> fmt::Debug for Responder<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Responder<{}>", std::any::type_name::<T>())
    }
}

/// Declares the typed form of a request. Each line repeats a variant of the request, and adds the type of its rows.
macro_rules! typed {
    (
        $(#[$doc:meta])*
        $request:ident as $typed:ident {$(
            $variant:ident $(($($element:ident: $element_type:ty),*))? $({$($field:ident: $field_type:ty),*})? -> $row:ty;
        )*}
    ) => {
        $(#[$doc])*
        ///
        /// Each variant borrows the fields of the variant with the same name, which specifies the request. Later
        /// releases may add variants, so return [`unsupported`](super::unsupported) from the wildcard arm. Clippy's lint
        /// `wildcard_enum_match_arm` reports the variants that a `match` leaves out.
        #[derive(Debug, Clone, Copy)]
        #[non_exhaustive]
        #[allow(missing_docs, reason = "the untyped variant describes the fields")]
        pub enum $typed<'a> {$(
            #[doc = concat!("See [`", stringify!($request), "::", stringify!($variant), "`].")]
            $variant { $($($element: &'a $element_type,)*)? $($($field: &'a $field_type,)*)? reply: Responder<$row> },
        )*}

        impl $request {
            /// Returns this request with a [`Responder`] for its type of rows.
            pub fn typed(&self) -> $typed<'_> {
                match self {$(
                    $request::$variant $(($($element),*))? $({$($field),*})? => {
                        $typed::$variant { $($($element,)*)? $($($field,)*)? reply: Responder(PhantomData) }
                    }
                )*}
            }
        }
    };
}

typed! {
    /// A [`Query`] with the type of its rows. [`Query::typed`] returns it.
    Query as TypedQuery {
        RunsById(runs: [RunId]) -> RunRow;
        RunByKey { tenant: String, key: String } -> RunRow;
        Runs(query: RunQuery, page: Page) -> RunRow;
        RunCounts(query: RunQuery) -> (State, u64);
        OpenRuns { due_before: Timestamp } -> OpenRuns;
        RecentOpenRuns { saga: String, from: Timestamp, few: u32 } -> RunRow;
        EndedRuns(runs: [RunId]) -> RunId;
        RunIds(range: RangeInclusive<RunId>) -> RunId;
        RunKeys(ranges: [(String, RangeInclusive<String>)]) -> (RunId, String, String, bool);
        OldRuns { before: Timestamp, after: (Timestamp, RunId), limit: u32 } -> RunRow;
        Quarantined(page: Page) -> Quarantined;
        Orphans { grace: Duration, limit: u32 } -> RunId;
        OtherFingerprints(definitions: [DefinitionRow]) -> u64;
        Journal { run: RunId, after: u64, limit: u32 } -> StoredEntry;
        Journals { runs: [RunId], limit: u32 } -> Vec<StoredEntry>;
        LastEntries(runs: [RunId]) -> (RunId, StoredEntry, Option<String>);
        EntriesOfKind { runs: [RunId], kind: str } -> (RunId, StoredEntry);
        BlobUses(owners: [RunId]) -> StoredEntry;
        Inbox { run: RunId, after: u64, limit: u32 } -> InboxItem;
        DeduplicatedItem { run: RunId, id: String } -> (RunId, InboxItem);
        RememberedItems(runs: [RunId]) -> (RunId, Timestamp);
        Reviews { only_open: bool, page: Page } -> ReviewRow;
        ListedReviews(query: ReviewQuery, page: Page) -> ListedReview;
        OpenReviews(runs: [RunId]) -> OpenReview;
        HasDueNotices -> bool;
        Workers { grace: Duration } -> WorkerRow;
        Description(definition: DefinitionRow) -> String;
        Descriptions -> DescriptionRow;
        Pauses -> PausedRow;
        Batches { id: Option<Uuid>, page: Page } -> BatchRow;
        Audit { filter: AuditFilter, after: u64, limit: u32 } -> AuditEntry;
        UndeliveredMessages(page: Page) -> UndeliveredRow;
        UndeliveredMessage(id: Uuid) -> UndeliveredRow;
        MessageContents { messages: [Uuid], max_bytes: u32 } -> MessageContent;
        Schedules { from: String, limit: u32 } -> ScheduleRow;
        DueSchedules { sagas: Option<Vec<String>>, at: Timestamp, limit: u32 } -> ScheduleRow;
        Registers { from: String, limit: u32 } -> (String, String);
        Health -> Health;
        Trouble -> String;
        Warnings -> String;
    }
}

typed! {
    /// A [`Load`] with the type of its rows. [`Load::typed`] returns it.
    Load as TypedLoad {
        Runs(runs: [RunId]) -> LoadedRun;
        RunsByKey(keys: [(String, String)]) -> LoadedRun;
        Items { pending: [RunId], ids: [(RunId, String)] } -> (RunId, LoadedItem);
        JournalEnds(runs: [RunId]) -> (RunId, u64);
        Reviews(runs: [RunId]) -> (ReviewRow, Option<ToTell>);
        UnlockedRuns(runs: [RunId]) -> RunRow;
        OpenReview { run: RunId, review: u32 } -> OpenReview;
        DueNotices { limit: u32, backoff: Duration } -> OpenReview;
        AuditEnd -> (u64, String);
        UsedRegisterPrefixes(prefixes: [String]) -> String;
        SchedulePlan(name: String) -> String;
        UndeliveredMessage(id: Uuid) -> (UndeliveredRow, bool);
    }
}
