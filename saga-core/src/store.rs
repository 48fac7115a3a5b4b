//! The storage interface. A store keeps journals, run summaries, inboxes and leases; it decides nothing about sagas.
//!
//! To support another database, implement a [`backend`]. The traits of this module are what engines and operators call.
//!
//! # The contract
//!
//! 1. **Durable before acknowledged.** When [`Store::commit`] returns, everything it accepted survives a power failure.
//! 2. **One commit, many runs.** The writes of one call become durable together, and each is accepted or refused on its
//!    own. A refused write leaves no trace and does not affect the others.
//! 3. **Fenced.** A claim increments the run's fence. Every append names its fence and the journal length that it was
//!    computed from, and is refused if either is stale. Exactly one row changes, or none.
//! 4. **The store's clock decides** what is due and what has expired. Callers pass durations, never their own time. All
//!    entries of a write have one timestamp, which is never before the run's last entry, even if the clock steps back.
//! 5. **Exact.** Bytes and text come back as they were written, including NUL and text that looks like an escape.
//! 6. **Row by row.** A row that cannot be decoded never hides another one; it is reported instead.
//! 7. **History is cheap.** Claims read only runnable runs, so their cost does not grow with the number of ended runs.
//! 8. **Fair.** Claims serve tenants round-robin, and respect their limits however many workers claim at once.
//!
//! The conformance suite (feature `conformance`) checks all of this.

pub mod backend;

#[doc(hidden)]
pub use crate::legacy::{AsideDecision, Relative};
#[allow(deprecated, reason = "released names")]
pub use crate::legacy::{MachineRow, News, Poster, QuestionFilter, QuestionRow, SetAside, Then};
pub use saga_store::{
    Append, BadLabelFilter, BatchRow, Change, Changed, Claim, ClaimFigures, Claimed, Clock, DeduplicationStore,
    DefinitionRow, DescriptionRow, Due, ExportedRun, Health, Heard, InboxItem, InboxKind, InboxPost, LabelFilter,
    Lease, LeaseAction, ListedReview, Listener, ManualClock, MemoryStore, MessageAction, NewBatch, NewEntry, NewRun,
    Notice, OperatorStore, Pace, Page, PausedRow, Proposal, QuarantineDecision, QuarantineRequest, Quarantined,
    Refused, RegisterStore, RelatedWrite, ReviewChange, ReviewFilter, ReviewRow, RunFilter, RunIdPattern, RunRow,
    RunUpdates, ScheduleRow, ScheduleStore, ScheduleWrite, Store, StoreError, StoreFuture, StoredEntry, SystemClock,
    TenantLimits, TransactionalStore, UndeliveredRow, VirtualClock, WorkerId, WorkerRow, Write, Written, in_turn,
};
pub use saga_store::{Capability, OperatorState, OperatorStateStore, RunQuery, StateChange, StoredState};

/// The audit records: who did what, when, why, from where, and with which result.
///
/// Each record has a hash over its text and the hash of the record before it, so that a later change or removal is found. Knows no store: each
/// store keeps the text exactly as it is made here.
pub mod audit {
    #[allow(deprecated, reason = "released names")]
    pub use crate::legacy::Deed;
    pub use saga_store::audit::{Actor, ActorKind, AuditEntry, AuditFilter, AuditRecord, Changed, Recorded};
}

/// The limits that every store keeps, with the same answers: checked here, before anything is stored.
pub mod limits {
    pub use saga_store::limits::{
        LARGEST_ENTRY, LARGEST_PAYLOAD, LONGEST_BATCH, LONGEST_NAME, LONGEST_NOTE, check, deed, name, tenant,
    };
}

/// The answers that every store gives to the same request: what is refused, in which order, and when a run is due next.
///
/// Decides from the few facts of a run's head that stand in `Standing`. Knows no database: a store reads the facts, asks
/// here within its transaction, and writes what follows. So stores cannot disagree.
pub mod rules {
    #[allow(deprecated, reason = "released names")]
    pub use crate::legacy::SET_ASIDE;
    pub use saga_store::rules::{
        FORGET_WORKERS, LONGEST_NOTIFY_WAIT, OPERATORS, Ownership, QUARANTINE_REVIEW, REPAIRED, Standing, begun, cause,
        child_taken, decides, definition_missing, done_once, identity_taken, instant, is_no_crash, is_progress,
        missing_since, no_such_batch, no_such_message, notify_again, on_its_way, open_review, ownership, page, propose,
        purged, retired_key, same_run, set_aside_review, settled, stamp, wants,
    };
}

/// The part of a store that some writes touch: loaded by a store with a database, judged here, and written back as differences.
///
/// Decides nothing of its own: the writes are done by the memory store's code, on what was loaded. So a database that locks the rows
/// which `Touched` names, loads them, and stores the `Changes`, gives the same answers as every other store, in a handful
/// of statements however many writes there are. Knows no database.
pub mod working {
    pub use saga_store::working::{Changes, ItemKind, LoadedItem, LoadedRun, NewItem, ToTell, Touched, WorkingSet};
}

/// The suite that every store must pass, with the same answers. A third party runs it in a ten-line test:
///
/// ```
/// use saga_core::store::conformance::{Fresh, run};
/// use saga_core::store::{ManualClock, MemoryStore};
///
/// #[tokio::main(flavor = "current_thread")]
/// async fn main() {
///     run(async || {
///         let clock = ManualClock::at(Fresh::START);
///         Fresh::new(MemoryStore::with_clock(clock.clone())).with_clock(clock)
///     })
///     .await;
/// }
/// ```
///
/// Every case begins with a new, empty store and answers with a text, which is compared with the expected one; `answers`
/// gives the texts, so that two stores can be compared line by line. A store whose clock cannot be moved leaves
/// `Fresh::with_clock` out: then spans really pass, and the cases that turn the clock back are left out.
#[cfg(feature = "conformance")]
pub mod conformance {
    #[doc(hidden)]
    pub use saga_store_suite::MinimalStore;
    pub use saga_store_suite::{Bench, Case, Fresh, answers, run, run_part, suite};

    /// The usual requests, with as few words as possible: for the cases of the suite, and for what a store tests by itself.
    pub mod requests {
        pub use saga_store_suite::requests::{append, definition, entry, head_in, new_run, post, question, signal};
    }
}
