//! The storage interface. A store keeps journals, run summaries, inboxes and leases; it decides nothing about sagas.
//!
//! To support another database, implement a [`backend`]. Engines and operators call the traits of this module.
//!
//! # The contract
//!
//! 1. **Durable before acknowledged.** When [`Store::commit`] returns, everything it accepted survives a power failure.
//! 2. **One commit, many runs.** The writes of one call become durable together, and each is accepted or refused on its
//!    own. A refused write leaves no trace and does not affect the others.
//! 3. **Fenced.** A claim increments the run's fence. Every append carries its fence and the journal length that it was
//!    computed from, and is refused if either is stale. An append updates exactly one run's row, or nothing.
//! 4. **The store's clock decides** what is due and what has expired. Callers pass durations, never their own time. All
//!    entries of a write have one timestamp, which is never before the run's last entry, even if the clock steps back.
//! 5. **Exact.** Bytes and text come back as they were written, including NUL and text that looks like an escape.
//! 6. **Row by row.** A row that cannot be decoded is reported, and never prevents other rows from being read.
//! 7. **History is cheap.** Claims read only runnable runs, so their cost does not grow with the number of ended runs.
//! 8. **Fair.** Claims serve tenants round-robin, and respect their limits however many workers claim at once.
//!
//! The conformance suite (feature `conformance`) checks most of this.

pub mod backend;

#[doc(hidden)]
pub use crate::legacy::{AsideDecision, Relative};
pub use crate::legacy::{MachineRow, News, Poster, QuestionFilter, QuestionRow, SetAside, Then};
pub use saga_store::start_keys::KeyPolicy;
pub use saga_store::{
    Append, BadLabelFilter, BatchRow, Change, Changed, Claim, ClaimFigures, Claimed, Clock, DeduplicationStore,
    DefinitionRow, DescriptionRow, Due, ExportedRun, Health, Heard, InboxItem, InboxKind, InboxPost, LabelFilter,
    Lease, LeaseAction, ListedReview, Listener, ManualClock, MemoryStore, MessageAction, NewBatch, NewEntry, NewRun,
    Notice, OpenRuns, OperatorStore, Pace, Page, PausedRow, Proposal, QuarantineDecision, QuarantineRequest,
    Quarantined, Refused, RegisterStore, RelatedWrite, ReviewChange, ReviewFilter, ReviewRow, RunFilter, RunIdPattern,
    RunRow, RunUpdates, ScheduleRow, ScheduleStore, ScheduleWrite, Store, StoreError, StoreFuture, StoredEntry,
    SystemClock, TenantLimits, TransactionalStore, UndeliveredRow, VirtualClock, WorkerId, WorkerRow, Write, Written,
    in_turn,
};
pub use saga_store::{
    Capability, ListedState, MessageContent, OperatorState, OperatorStateStore, ReviewQuery, RunQuery, StateChange,
    StoredState,
};

/// The audit log: a record of each operator action, with its actor, time, reason, origin and result.
///
/// Each record's hash covers its text and the previous record's hash, so a later change or deletion can be detected. A
/// store must keep the text byte for byte.
pub mod audit {
    pub use crate::legacy::Deed;
    pub use saga_store::audit::{Actor, ActorKind, AuditEntry, AuditFilter, AuditRecord, Changed, Recorded};
}

/// The size limits of all stores, and the functions that validate a write before it is stored.
pub mod limits {
    pub use saga_store::limits::{
        LARGEST_ENTRY, LARGEST_PAYLOAD, LONGEST_BATCH, LONGEST_NAME, LONGEST_NOTE, check, deed, name, tenant,
    };
}

/// The storage rules: which writes are refused, in which order of precedence, and when a run is due next.
///
/// These are pure functions, so all stores agree. A store that implements [`Store`] directly loads a `Standing`, calls
/// them in its transaction, and writes the result. A [`backend`] needs only the few that its documentation links to.
pub mod rules {
    pub use crate::legacy::SET_ASIDE;
    pub use saga_store::rules::{
        FORGET_WORKERS, LONGEST_NOTIFY_WAIT, OPERATORS, Ownership, QUARANTINE_REVIEW, REPAIRED, Standing, begun, cause,
        child_taken, decides, definition_missing, done_once, identity_taken, instant, is_no_crash, is_progress,
        missing_since, no_such_batch, no_such_message, notify_again, on_its_way, open_review, ownership, page, propose,
        purged, retired_key, same_run, set_aside_review, settled, stamp, wants,
    };
}

/// Working sets: the rows that a batch of writes touches, loaded into memory so that the rules can be applied.
///
/// A store locks and loads the rows that `Touched` names, and then writes the `Changes`. That takes a few statements
/// for any number of writes, and gives the same results in every store.
pub mod working {
    pub use saga_store::working::{Changes, ItemKind, LoadedItem, LoadedRun, NewItem, ToTell, Touched, WorkingSet};
}

/// The conformance suite that every store must pass. Run it from a test:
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
/// Each case starts with a new, empty store and returns lines of text, which are compared with the expected ones.
/// `answers` returns the actual lines, so that two stores can be compared. If your store's clock cannot be set, omit
/// `Fresh::with_clock`: the cases then wait in real time, and those that set the clock back are skipped.
#[cfg(feature = "conformance")]
pub mod conformance {
    #[doc(hidden)]
    pub use saga_store_suite::MinimalStore;
    pub use saga_store_suite::{Bench, Case, Fresh, answers, run, run_part, suite};

    /// Builders of typical requests, for the suite's cases and for a store's own tests.
    pub mod requests {
        pub use saga_store_suite::requests::{append, definition, entry, head_in, new_run, post, question, signal};
    }
}
