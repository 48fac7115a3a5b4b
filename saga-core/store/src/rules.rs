//! The storage rules: which writes are refused, in which order of precedence, and when a run is due next.
//!
//! These are pure functions, so all stores agree. The caller loads a [`Standing`], calls them in its transaction, and
//! writes the result.

use super::audit::{AuditFilter, AuditRecord};
use super::error::Refused;
use super::limits::LONGEST_BATCH;
use super::rows::{DefinitionRow, Proposal, ReviewRow};
use super::writes::{Append, Due, InboxKind, InboxPost, LeaseAction, QuarantineDecision, Written};
use saga_model::contract::{Class, Retry};
use saga_model::decide::{State, actions_aside};
use saga_model::exchange::{FailureReport, cut};
use saga_model::journal::{Reason, ReviewKind};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;

/// The number of a run's quarantine review. Reviews in the journal start at 1.
pub use saga_model::journal::QUARANTINE_REVIEW;

/// The fallback owner of a quarantine review, for a run whose row names none.
pub const OPERATORS: &str = "operators";

/// The fields of a run that determine whether a write is accepted.
#[derive(Debug, Clone, Copy)]
pub struct Standing {
    /// The ID of the run.
    pub run: RunId,
    /// The state after the last journal entry.
    pub state: State,
    /// The fence of its last claim.
    pub fence: u64,
    /// Whether a worker holds its lease.
    pub leased: bool,
    /// The length of its journal.
    pub length: u64,
    /// The number of the last item in its inbox.
    pub inbox_last: u64,
    /// Whether an irreversible effect exists or may exist.
    pub past_pivot: bool,
    /// The inbox number of the cancel that was accepted.
    pub cancel: Option<u64>,
}

/// The lease and due time of a run after a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ownership {
    /// The lease is unchanged.
    Kept,
    /// The run has no lease, and is due at this time, if any.
    Free(Option<Timestamp>),
}

impl Standing {
    fn open(&self) -> Result<(), Refused> {
        if self.state.is_terminal() {
            return Err(Refused::AlreadyEnded { run: self.run, state: self.state });
        }
        Ok(())
    }

    fn held(&self, fence: u64) -> Result<(), Refused> {
        if self.leased && self.fence == fence {
            return Ok(());
        }
        Err(Refused::StaleFence { run: self.run, fence })
    }

    /// Checks an append. An expired lease stays valid until another worker claims the run.
    ///
    /// # Errors
    /// Returns the first refusal that applies: `AlreadyEnded`, `StaleFence`, `WrongLength` or `InboxMoved`.
    pub fn append(&self, append: &Append) -> Result<(), Refused> {
        self.open()?;
        self.held(append.fence)?;
        if self.length != append.length {
            return Err(Refused::WrongLength { run: self.run, expected: append.length, found: self.length });
        }
        match append.inbox_seen {
            Some(seen) if self.inbox_last > seen => Err(Refused::InboxMoved { run: self.run, last: self.inbox_last }),
            _ => Ok(()),
        }
    }

    /// Checks a request to quarantine the run. Refuses with `AlreadyEnded` if the run has ended, and with `StaleFence`
    /// if `fence` is given and does not match the current lease.
    pub fn set_aside(&self, fence: Option<u64>) -> Result<(), Refused> {
        self.open()?;
        fence.map_or(Ok(()), |fence| self.held(fence))
    }

    /// Checks a signal, or a message from a child or the parent. Refuses only with `AlreadyEnded`.
    pub fn signal(&self) -> Result<(), Refused> {
        self.open()
    }

    /// Checks a cancel, and returns the inbox number of an earlier accepted cancel, if any. Refuses with
    /// `AlreadyEnded`, `AlreadyUnwinding` or `PastPivot`.
    pub fn cancel(&self) -> Result<Option<u64>, Refused> {
        self.open()?;
        if self.state == State::Unwinding {
            return Err(Refused::AlreadyUnwinding(self.run));
        }
        if self.past_pivot {
            return Err(Refused::PastPivot(self.run));
        }
        Ok(self.cancel)
    }

    /// Checks a decision. Refuses with `AlreadyEnded`, `ReviewNotOpen` or `AlreadyRequested`.
    ///
    /// `pending` is `None` if the review is not open, and `Some(None)` if it is open and has no pending decision.
    /// Otherwise it holds the author and time of the pending decision.
    pub fn decision(&self, review: u32, pending: Option<Option<(String, Timestamp)>>) -> Result<(), Refused> {
        self.open()?;
        // The quarantine review is decided through `decide_aside`, so here it counts as not open.
        let pending = if review == QUARANTINE_REVIEW { None } else { pending };
        self.arrange(review, pending)
    }

    /// Refuses with `WrongLength` unless the journal still has the length that an operator saw when deciding.
    pub fn is_as_seen(&self, seen: Option<u64>) -> Result<(), Refused> {
        match seen {
            Some(expected) if expected != self.length => {
                Err(Refused::WrongLength { run: self.run, expected, found: self.length })
            }
            _ => Ok(()),
        }
    }

    /// Checks the condition of [`Store::post_if_unchanged`](crate::Store::post_if_unchanged). Refuses with
    /// `WrongLength` if the journal has changed, and with `InboxMoved` if the inbox has.
    pub fn is_unchanged(&self, length: u64, inbox_last: u64) -> Result<(), Refused> {
        self.is_as_seen(Some(length))?;
        if self.inbox_last != inbox_last {
            return Err(Refused::InboxMoved { run: self.run, last: self.inbox_last });
        }
        Ok(())
    }

    /// Checks an assignment or a proposal, like [`Standing::decision`], except that a review about a discrepancy is
    /// accepted after the run has ended. Pass `Some(None)` as `pending` to ignore a pending decision.
    pub fn arrange(&self, review: u32, pending: Option<Option<(String, Timestamp)>>) -> Result<(), Refused> {
        if !ReviewKind::of(review).is_discrepancy() {
            self.open()?;
        }
        match pending {
            None => Err(Refused::ReviewNotOpen { run: self.run, review }),
            Some(None) => Ok(()),
            Some(Some((by, at))) => Err(Refused::AlreadyRequested { run: self.run, review, by, at }),
        }
    }

    /// Checks a decision on a quarantined run. `reason` is the reason of its open quarantine review, if it has one.
    ///
    /// # Errors
    /// Returns the first refusal that applies: `AlreadyEnded`, `ReviewNotOpen`, `NotOffered`, `NoEvidence`,
    /// `WrongLength` or `InboxMoved`.
    pub fn decide_aside(
        &self,
        reason: Option<Reason>,
        decision: &QuarantineDecision,
        note: &str,
    ) -> Result<(), Refused> {
        self.open()?;
        let run = self.run;
        let review = QUARANTINE_REVIEW;
        let reason = reason.ok_or(Refused::ReviewNotOpen { run, review })?;
        let action = decision.action();
        if !actions_aside(reason).contains(&action) {
            return Err(Refused::NotOffered { run, review, action });
        }
        match decision {
            QuarantineDecision::Abandon { .. } if note.trim().is_empty() => Err(Refused::NoEvidence { run, review }),
            QuarantineDecision::Abandon { length, .. } if self.length != *length => {
                Err(Refused::WrongLength { run, expected: *length, found: self.length })
            }
            QuarantineDecision::Abandon { inbox_last, .. } if self.inbox_last > *inbox_last => {
                Err(Refused::InboxMoved { run, last: self.inbox_last })
            }
            _ => Ok(()),
        }
    }
}

/// Checks a new proposal. Refuses with `AlreadyRequested` if another proposal is already `waiting`.
pub fn propose(run: RunId, review: u32, waiting: Option<&Proposal>) -> Result<(), Refused> {
    match waiting {
        None => Ok(()),
        Some(Proposal { by, at, .. }) => Err(Refused::AlreadyRequested { run, review, by: by.clone(), at: *at }),
    }
}

/// Returns the review that a post decides, if it is a decision.
pub fn decides(post: &InboxPost) -> Option<(RunId, u32)> {
    match &post.kind {
        InboxKind::Decision { review } => Some((post.run, *review)),
        InboxKind::Aside(_) => Some((post.run, QUARANTINE_REVIEW)),
        _ => None,
    }
}

/// Checks that an operator's request created a new run. Refuses with `KeyTaken` if the key already had a run.
pub fn begun(written: Written) -> Result<(), Refused> {
    match written {
        Written::Existing(existing) => {
            Err(Refused::KeyTaken { key: existing.key.clone(), run: existing.run, other: "beginning" })
        }
        _ => Ok(()),
    }
}

/// If the action is a batch item, returns the filter that finds an earlier audit record of it. A batch item is
/// performed only once, and a repeated request gets the recorded result.
pub fn done_once(record: &AuditRecord) -> Option<AuditFilter> {
    let is_item = record.batch.is_some() && record.run.is_some();
    if !is_item {
        return None;
    }
    Some(AuditFilter { run: record.run, batch: record.batch, ..AuditFilter::default() })
}

/// Adds the number of purged runs, and the first 100 IDs, to an audit record.
pub fn purged(record: &mut AuditRecord, runs: &[RunId]) {
    let named: Vec<String> = runs.iter().take(100).map(RunId::to_string).collect();
    let more = if runs.len() > named.len() { " and others" } else { "" };
    record.detail.push_str(&format!("; {} runs removed: {}{more}", runs.len(), named.join(" ")));
}

/// Returns the refusal for a batch that does not exist.
pub fn no_such_batch(batch: uuid::Uuid) -> Refused {
    Refused::Rejected(format!("there is no batch {batch}"))
}

/// Adds the details of a retried or skipped message to an audit record.
pub fn settled(record: &mut AuditRecord, topic: &str, key: &str, error: &str) {
    record.detail.push_str(&format!(", topic `{}`, key `{}`: {}", cut(topic), cut(key), cut(error)));
}

/// Returns the refusal for a message that is not among the undelivered ones.
pub fn no_such_message(message: uuid::Uuid) -> Refused {
    Refused::Rejected(format!(
        "no message {message} waits to be retried or skipped: it was delivered or skipped already, no \
         delivery has failed yet, or the ID is unknown"
    ))
}

/// Returns the refusal for a message that a relay is sending.
pub fn on_its_way(message: uuid::Uuid) -> Refused {
    Refused::Rejected(format!("a relay is sending the message {message}: try again in a minute"))
}

/// Checks that a request to start a run matches the existing run with its key. Each tuple holds the saga, version and
/// input digest. Refuses with `KeyTaken`, naming the first property that differs.
pub fn same_run(key: &str, run: RunId, existing: (&str, u32, &str), wanted: (&str, u32, &str)) -> Result<(), Refused> {
    let other = if existing.0 != wanted.0 {
        "saga"
    } else if existing.1 != wanted.1 {
        "version"
    } else if existing.2 != wanted.2 {
        "input"
    } else {
        return Ok(());
    };
    Err(Refused::KeyTaken { key: key.to_owned(), run, other })
}

/// Returns the refusal for a new run whose ID belongs to a different run.
pub fn identity_taken(run: RunId) -> Refused {
    Refused::Rejected(format!("run {run} already exists with another key"))
}

/// Checks that a review may be opened. `exists` is whether the run already has a review with this number.
///
/// # Errors
/// Returns `Rejected` if the number is reserved for quarantine, or belongs to an existing blocking review. Opening an
/// existing non-blocking review is accepted, and changes nothing.
pub fn open_review(run: RunId, review: u32, exists: bool) -> Result<(), Refused> {
    if review == QUARANTINE_REVIEW {
        return Err(Refused::Rejected(format!("review {QUARANTINE_REVIEW} is reserved for quarantined runs")));
    }
    if exists && !ReviewKind::of(review).is_non_blocking() {
        return Err(Refused::Rejected(format!("run {run} has a review {review} already")));
    }
    Ok(())
}

/// Returns the timestamp for a write to a run that was last updated at `updated`. Journal times never decrease, even if
/// the clock steps back.
pub fn stamp(now: Timestamp, updated: Timestamp) -> Timestamp {
    now.max(updated).min(Timestamp::LATEST)
}

/// Returns the due time of a released run.
pub fn instant(due: Due, now: Timestamp) -> Option<Timestamp> {
    match due {
        Due::Now => Some(now),
        Due::After(delay) => Some(now.plus(delay)),
        Due::At(at) => Some(at.clamp(Timestamp(0), Timestamp::LATEST)),
        Due::Never => None,
    }
}

/// Returns the lease and due time after an append. `wanted` is whether an inbox item makes the run due: see [`wants`].
pub fn ownership(state: State, then: LeaseAction, now: Timestamp, wanted: bool) -> Ownership {
    if state.is_terminal() {
        return Ownership::Free(None);
    }
    match then {
        LeaseAction::Keep => Ownership::Kept,
        LeaseAction::Release(_) if wanted => Ownership::Free(Some(now)),
        LeaseAction::Release(due) => Ownership::Free(instant(due, now)),
    }
}

/// Returns whether an unconsumed inbox item makes a released run due immediately.
///
/// A cancel, a decision or a parent's message always does. A signal or a child's message (`is_message`) does only if
/// its number is above `seen`. Otherwise, a run that waits for a different message would be claimed in an endless loop.
pub fn wants(is_message: bool, number: u64, seen: Option<u64>) -> bool {
    !is_message || number > seen.unwrap_or(0)
}

/// Returns the refusal for an append whose child has an ID or key that is taken.
pub fn child_taken(child: RunId, key: &str) -> Refused {
    Refused::Rejected(format!("the child {child} cannot start: its ID or its key `{key}` is taken"))
}

/// Returns the new key of a turn that has passed its key to the next turn. It may exceed the length limit for keys.
pub fn retired_key(key: &str, run: RunId) -> String {
    format!("{key}#{run}")
}

/// Returns the key that a run was started with, even if it has since been retired.
pub fn original_key(key: &str, run: RunId) -> &str {
    match key.rsplit_once('#') {
        Some((original, suffix)) if suffix.parse() == Ok(run) => original,
        _ => key,
    }
}

/// Caps a page size at [`LONGEST_BATCH`].
pub fn page(limit: u32) -> usize {
    limit.min(LONGEST_BATCH) as usize
}

/// Truncates the cause of a quarantine to a length that every store accepts.
pub fn cause(text: &str) -> String {
    cut(text)
}

/// Creates the review for a quarantined run. The run is retried automatically, and an append that makes progress
/// settles the review.
pub fn set_aside_review(run: RunId, saga: &str, owner: &str, reason: Reason, cause: &str, at: Timestamp) -> ReviewRow {
    ReviewRow {
        run,
        saga: saga.to_owned(),
        review: QUARANTINE_REVIEW,
        call: None,
        step: None,
        reason,
        owner: if owner.is_empty() { OPERATORS } else { owner }.to_owned(),
        level: 0,
        last: FailureReport::internal(Class::Unknown, reason.name(), cause),
        first: None,
        actions: actions_aside(reason),
        opened: at,
        requested: None,
        settled: None,
    }
}

/// Returns whether an append shows that a quarantined run works again, which settles its review. The append must
/// suspend the run, or have an entry other than `attempt_lost`, `taken_over` and `attempt_started`. A retry that
/// crashes again writes only those, so the review stays open.
pub fn is_progress(append: &Append) -> bool {
    let suspends = matches!(append.then, LeaseAction::Release(Due::At(_) | Due::Never));
    suspends
        || append.entries.iter().any(|entry| !matches!(entry.kind, "attempt_lost" | "taken_over" | "attempt_started"))
}

/// Returns whether `reason` is anything but a crash loop. A quarantine for such a reason resets the run's claim count.
pub fn is_no_crash(reason: Reason) -> bool {
    reason != Reason::CrashLoop
}

/// The decision and author that settle a [quarantine review](set_aside_review) when the run recovers.
pub const REPAIRED: (&str, &str) = ("repaired", "the store");

/// Returns the quarantine cause for a run whose definition no worker has.
pub fn definition_missing(definition: &DefinitionRow) -> String {
    let DefinitionRow { saga, version, fingerprint } = definition;
    format!("no running worker has {saga} v{version} with fingerprint {fingerprint}")
}

/// Returns the quarantine cause for a run whose row cannot be decoded. Only its backend can quarantine such a run.
pub fn unreadable_row(error: impl std::fmt::Display) -> String {
    format!("the run's row cannot be read: {error}")
}

/// Creates the review for an [unreadable row](unreadable_row). It offers no actions, as none can be applied to the row.
pub fn unreadable_review(run: RunId, saga: &str, owner: &str, cause: &str, at: Timestamp) -> ReviewRow {
    ReviewRow { actions: Vec::new(), ..set_aside_review(run, saga, owner, Reason::JournalBroken, cause, at) }
}

/// The delay before an [unreadable row](unreadable_row) is claimed again, in case it has been repaired.
pub const UNREADABLE_RETRY: Duration = Duration::from_secs(300);

/// Returns the cutoff for quarantining a run without a worker. The run must have been due before the cutoff, and no
/// worker with its definition may have been alive since. A restart within `grace` therefore opens no review.
pub fn missing_since(now: Timestamp, grace: Duration) -> Timestamp {
    now.minus(grace)
}

/// The maximum backoff between attempts to notify the owner of a review.
pub const LONGEST_NOTIFY_WAIT: Duration = Duration::from_secs(3_600);

/// Returns the time of the next attempt to notify a review's owner. The backoff starts at `wait` and doubles with each
/// attempt.
pub fn notify_again(now: Timestamp, wait: Duration, attempts: u32) -> Timestamp {
    now.plus(Retry::doubling(wait, LONGEST_NOTIFY_WAIT).delay(attempts, 0.0))
}

/// The time for which a stopped worker's row is kept. The row shows how long its definitions have been unavailable.
pub const FORGET_WORKERS: Duration = Duration::from_secs(7 * 24 * 3_600);
