//! The answers that every store gives to the same request: what is refused, in which order, and when a run is due next.
//!
//! Decides from the few facts of a run's head that stand in [`Standing`]. Knows no database: a store reads the facts, asks
//! here within its transaction, and writes what follows. So stores cannot disagree.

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

/// The number of the review that stands for a quarantined run. Reviews of the journal begin at 1.
pub use saga_model::journal::QUARANTINE_REVIEW;

/// Who is asked about a quarantined run where its record does not tell its saga's owner.
pub const OPERATORS: &str = "operators";

/// The facts of a run that decide about a write.
#[derive(Debug, Clone, Copy)]
pub struct Standing {
    /// The run.
    pub run: RunId,
    /// Its state.
    pub state: State,
    /// The fence of its last claim.
    pub fence: u64,
    /// Whether a worker has it.
    pub leased: bool,
    /// The length of its journal.
    pub length: u64,
    /// The number of the last item in its inbox.
    pub inbox_last: u64,
    /// Whether an irreversible effect is there or possible.
    pub past_pivot: bool,
    /// The inbox number of the cancel that was accepted.
    pub cancel: Option<u64>,
}

/// Who has a run after a write, and when it is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ownership {
    /// As before.
    Kept,
    /// Nobody; due then.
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

    /// Whether entries may be appended. A lease that has ended is good until somebody else claims the run.
    ///
    /// # Errors
    /// The first that applies of `AlreadyEnded`, `StaleFence`, `WrongLength`, `InboxMoved`.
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

    /// Whether the run may be quarantined by whoever claimed it under `fence`, or by anybody if that is not given.
    ///
    /// # Errors
    /// `AlreadyEnded` or `StaleFence`.
    pub fn set_aside(&self, fence: Option<u64>) -> Result<(), Refused> {
        self.open()?;
        fence.map_or(Ok(()), |fence| self.held(fence))
    }

    /// Whether a signal, or a relative's word, is accepted.
    ///
    /// # Errors
    /// `AlreadyEnded`.
    pub fn signal(&self) -> Result<(), Refused> {
        self.open()
    }

    /// Whether a cancel is accepted; the number of the one that was accepted before, if any.
    ///
    /// # Errors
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

    /// Whether a decision is accepted. `question` is, if it is there and open, who requested one already, and when.
    ///
    /// # Errors
    /// `AlreadyEnded`, `ReviewNotOpen` or `AlreadyRequested`.
    pub fn decision(&self, review: u32, question: Option<Option<(String, Timestamp)>>) -> Result<(), Refused> {
        self.open()?;
        self.arrange(review, question.filter(|_| review != QUARANTINE_REVIEW))
    }

    /// Whether the run is still as somebody saw it who decides a review of it.
    ///
    /// # Errors
    /// `WrongLength`.
    pub fn is_as_seen(&self, seen: Option<u64>) -> Result<(), Refused> {
        match seen {
            Some(expected) if expected != self.length => {
                Err(Refused::WrongLength { run: self.run, expected, found: self.length })
            }
            _ => Ok(()),
        }
    }

    /// Whether something may be arranged about a review. `question` as for [`Standing::decision`]; a request that does not matter
    /// is left out.
    ///
    /// # Errors
    /// `AlreadyEnded`, `ReviewNotOpen` or `AlreadyRequested`.
    pub fn arrange(&self, review: u32, question: Option<Option<(String, Timestamp)>>) -> Result<(), Refused> {
        if !ReviewKind::of(review).is_discrepancy() {
            self.open()?;
        }
        match question {
            None => Err(Refused::ReviewNotOpen { run: self.run, review }),
            Some(None) => Ok(()),
            Some(Some((by, at))) => Err(Refused::AlreadyRequested { run: self.run, review, by, at }),
        }
    }

    /// Whether a decision about the quarantined run is accepted. `question`: why the open review was opened, if there is one.
    ///
    /// # Errors
    /// The first that applies of `AlreadyEnded`, `ReviewNotOpen`, `NotOffered`, `NoEvidence`, `WrongLength`, `InboxMoved`.
    pub fn decide_aside(
        &self,
        question: Option<Reason>,
        decision: &QuarantineDecision,
        note: &str,
    ) -> Result<(), Refused> {
        self.open()?;
        let (run, review) = (self.run, QUARANTINE_REVIEW);
        let reason = question.ok_or(Refused::ReviewNotOpen { run, review })?;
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

/// Whether a decision may be proposed while this one waits for a second person.
///
/// # Errors
/// `AlreadyRequested`.
pub fn propose(run: RunId, review: u32, waiting: Option<&Proposal>) -> Result<(), Refused> {
    match waiting {
        None => Ok(()),
        Some(Proposal { by, at, .. }) => Err(Refused::AlreadyRequested { run, review, by: by.clone(), at: *at }),
    }
}

/// The review that a post decides.
pub fn decides(post: &InboxPost) -> Option<(RunId, u32)> {
    match &post.kind {
        InboxKind::Decision { review } => Some((post.run, *review)),
        InboxKind::Aside(_) => Some((post.run, QUARANTINE_REVIEW)),
        _ => None,
    }
}

/// Whether a run that an operator begins did begin: one that was there already under its key began in another way.
///
/// # Errors
/// `KeyTaken`.
pub fn begun(written: Written) -> Result<(), Refused> {
    match written {
        Written::Existing(there) => {
            Err(Refused::KeyTaken { key: there.key.clone(), run: there.run, other: "beginning" })
        }
        _ => Ok(()),
    }
}

/// Where the record has what a deed is answered with instead of being done: one of a batch about a run is done once.
pub fn done_once(deed: &AuditRecord) -> Option<AuditFilter> {
    let is_item = deed.batch.is_some() && deed.run.is_some();
    is_item.then(|| AuditFilter { run: deed.run, batch: deed.batch, ..AuditFilter::default() })
}

/// What the record says of runs that are removed: how many, and the first of them by name.
pub fn purged(deed: &mut AuditRecord, runs: &[RunId]) {
    let named: Vec<String> = runs.iter().take(100).map(RunId::to_string).collect();
    let more = if runs.len() > named.len() { " and others" } else { "" };
    deed.detail.push_str(&format!("; {} runs removed: {}{more}", runs.len(), named.join(" ")));
}

/// Why a batch cannot be stopped.
pub fn no_such_batch(batch: uuid::Uuid) -> Refused {
    Refused::Rejected(format!("there is no batch {batch}"))
}

/// What the record says of a message that an operator retries or skips.
pub fn settled(deed: &mut AuditRecord, topic: &str, key: &str, error: &str) {
    deed.detail.push_str(&format!(", topic `{}`, key `{}`: {}", cut(topic), cut(key), cut(error)));
}

/// Why nothing can be done about a message.
pub fn no_such_message(message: uuid::Uuid) -> Refused {
    Refused::Rejected(format!(
        "no message {message} waits to be retried or skipped: it was delivered or skipped already"
    ))
}

/// Why nothing can be done about a message at this moment.
pub fn on_its_way(message: uuid::Uuid) -> Refused {
    Refused::Rejected(format!("a relay is sending the message {message} at this moment: look again in a minute"))
}

/// Whether a run that is there may answer for a new one with the same key.
///
/// # Errors
/// `KeyTaken`, with the first difference.
pub fn same_run(key: &str, run: RunId, there: (&str, u32, &str), wanted: (&str, u32, &str)) -> Result<(), Refused> {
    let other = if there.0 != wanted.0 {
        "saga"
    } else if there.1 != wanted.1 {
        "version"
    } else if there.2 != wanted.2 {
        "input"
    } else {
        return Ok(());
    };
    Err(Refused::KeyTaken { key: key.to_owned(), run, other })
}

/// The run's identity is taken: two different runs were given the same one.
pub fn identity_taken(run: RunId) -> Refused {
    Refused::Rejected(format!("there is a run {run} already, with another key"))
}

/// Whether a review with this number may be opened.
///
/// # Errors
/// `Rejected` if the number is kept for quarantined runs, or if there is one that stops its run. Another one that is there stays as it is.
pub fn open_review(run: RunId, review: u32, there: bool) -> Result<(), Refused> {
    if review == QUARANTINE_REVIEW {
        return Err(Refused::Rejected(format!("review {QUARANTINE_REVIEW} is kept for runs that are set aside")));
    }
    if there && !ReviewKind::of(review).is_non_blocking() {
        return Err(Refused::Rejected(format!("run {run} has a review {review} already")));
    }
    Ok(())
}

/// The stamp of what is written now to a run that was last written to at `updated`: a clock that steps back does not make
/// a journal run backwards.
pub fn stamp(now: Timestamp, updated: Timestamp) -> Timestamp {
    now.max(updated).min(Timestamp::LATEST)
}

/// When a released run is due.
pub fn instant(due: Due, now: Timestamp) -> Option<Timestamp> {
    match due {
        Due::Now => Some(now),
        Due::After(span) => Some(now.plus(span)),
        Due::At(at) => Some(at.clamp(Timestamp(0), Timestamp::LATEST)),
        Due::Never => None,
    }
}

/// Who has a run after an append. `wanted`: its inbox has something that makes it due; see [`wants`].
pub fn ownership(state: State, then: LeaseAction, now: Timestamp, wanted: bool) -> Ownership {
    match then {
        _ if state.is_terminal() => Ownership::Free(None),
        LeaseAction::Keep => Ownership::Kept,
        LeaseAction::Release(_) if wanted => Ownership::Free(Some(now)),
        LeaseAction::Release(due) => Ownership::Free(instant(due, now)),
    }
}

/// Whether an inbox item that was not taken up makes a released run due now: a cancel, a decision or a parent's word always; a
/// message, that is a signal or a child's word, only if the append did not see it. A run that waits for another one would be claimed
/// for ever.
pub fn wants(is_message: bool, number: u64, seen: Option<u64>) -> bool {
    !is_message || number > seen.unwrap_or(0)
}

/// Why an append is refused whose child cannot begin.
pub fn child_taken(child: RunId, key: &str) -> Refused {
    Refused::Rejected(format!("the child {child} cannot begin: its identity or its key `{key}` is taken"))
}

/// The key of a turn that has handed its key over to the next turn. It may be longer than a key that a caller can give.
pub fn retired_key(key: &str, run: RunId) -> String {
    format!("{key}#{run}")
}

/// The key that a run was started with, also if it has handed it over.
pub fn original_key(key: &str, run: RunId) -> &str {
    key.rsplit_once('#').filter(|(_, behind)| behind.parse() == Ok(run)).map_or(key, |(key, _)| key)
}

/// At most how many rows a page has.
pub fn page(limit: u32) -> usize {
    limit.min(LONGEST_BATCH) as usize
}

/// A cause in words, short enough to be stored for certain.
pub fn cause(words: &str) -> String {
    cut(words)
}

/// The review that stands for a quarantined run. The run is tried again by itself, and an accepted append settles it.
pub fn set_aside_review(run: RunId, saga: &str, owner: &str, reason: Reason, words: &str, at: Timestamp) -> ReviewRow {
    ReviewRow {
        run,
        saga: saga.to_owned(),
        review: QUARANTINE_REVIEW,
        call: None,
        step: None,
        reason,
        owner: if owner.is_empty() { OPERATORS } else { owner }.to_owned(),
        level: 0,
        last: FailureReport::internal(Class::Unknown, reason.name(), words),
        first: None,
        actions: actions_aside(reason),
        opened: at,
        requested: None,
        settled: None,
    }
}

/// Whether an append gets a run further that was quarantined, so that its review is settled: it writes down more than that attempts
/// were lost and are made once more, or it puts the run to rest. What is tried again in vain is one review, however often.
pub fn is_progress(append: &Append) -> bool {
    let rests = matches!(append.then, LeaseAction::Release(Due::At(_) | Due::Never));
    rests || append.entries.iter().any(|entry| !matches!(entry.kind, "attempt_lost" | "attempt_started"))
}

/// Whether a worker that sets a run aside for this reason has shown that the run does not take it down: its claims are forgotten then.
pub fn is_no_crash(reason: Reason) -> bool {
    reason != Reason::CrashLoop
}

/// How [`set_aside_review`] is settled when the run goes on: the decision and by whom.
pub const REPAIRED: (&str, &str) = ("repaired", "the store");

/// Why a run is not moving whose definition no worker has.
pub fn definition_missing(definition: &DefinitionRow) -> String {
    let DefinitionRow { saga, version, fingerprint } = definition;
    format!("no running worker has {saga} v{version} with fingerprint {fingerprint}")
}

/// The instant before which a run must have become due, and the last worker with its definition been lost, for a person to
/// be asked about it. Workers that stop and start again within `grace` are missed by nobody.
pub fn missing_since(now: Timestamp, grace: Duration) -> Timestamp {
    now.minus(grace)
}

/// The longest time between two attempts to tell the owner of a review.
pub const LONGEST_NOTIFY_WAIT: Duration = Duration::from_secs(3_600);

/// When the owner of a review is to be told again, after this many attempts: after `wait`, doubled with each attempt.
pub fn notify_again(now: Timestamp, wait: Duration, attempts: u32) -> Timestamp {
    now.plus(Retry::doubling(wait, LONGEST_NOTIFY_WAIT).delay(attempts, 0.0))
}

/// How long a worker that is gone stays on record: it tells since when nobody has its definitions.
pub const FORGET_WORKERS: Duration = Duration::from_secs(7 * 24 * 3_600);
