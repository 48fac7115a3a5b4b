//! The record that a store has lost commits. It is an input of [`decide`](crate::decide).
//!
//! A restore from a backup loses the latest commits, so a run may have sent requests that its journal no longer shows.
//! A *recovery* records the period of that loss.

use crate::exchange::{Code, FailureReport};
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// The time after which no worker loads a run without having read a change of the recovery.
#[doc(hidden)]
pub const PROPAGATION: Duration = Duration::from_secs(10);

/// Beyond this number, the oldest periods are merged.
const MAX_HISTORY: usize = 8;

/// The period whose commits a store may have lost. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LostPeriod {
    /// The store has every commit from before this time.
    pub since: Timestamp,
    /// The time at which the loss was recorded.
    pub until: Timestamp,
}

impl LostPeriod {
    /// Returns whether a commit of this time may have followed the restore, and preceded the recovery.
    pub(crate) fn surrounds(self, time: Timestamp) -> bool {
        self.since < time && time < self.until
    }

    /// Returns whether a run with these times may have continued on the restored store, before its worker read the
    /// recovery.
    #[doc(hidden)]
    pub fn may_have_continued(self, created: Timestamp, updated: Timestamp) -> bool {
        created <= self.until.plus(PROPAGATION) && updated > self.since
    }
}

/// The latest recovery of a store. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Recovery {
    /// Every run that was open in this period may have done more than its journal shows.
    pub lost: LostPeriod,
    /// The operator or worker that started the recovery.
    pub by: String,
    /// The operator's reason, or the worker's evidence.
    pub reason: String,
    /// When an operator confirmed that the lost signals and cancels were sent again, and the missing runs reconciled.
    pub finished: Option<Timestamp>,
    /// The sagas of which an operator has confirmed that the lost signals are repeated unchanged, that no call repeats
    /// the `once` key of another, lost call, and that no earlier restore has lost the same work.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub trusted_sagas: BTreeSet<String>,
    /// The periods of the finished recoveries, oldest first. A run may not have been due since one of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) history: Vec<LostPeriod>,
}

impl Recovery {
    /// Returns a recovery that starts `now`. It includes the period of an `earlier` one that is unfinished.
    #[doc(hidden)]
    pub fn new(earlier: Option<&Recovery>, since: Timestamp, now: Timestamp, by: &str, reason: &str) -> Recovery {
        let mut lost = LostPeriod { since, until: now };
        let mut history: Vec<LostPeriod> = Vec::new();
        if let Some(earlier) = earlier {
            history.extend_from_slice(&earlier.history);
            if earlier.finished.is_some() {
                history.push(earlier.lost);
            } else {
                lost.since = since.min(earlier.lost.since);
            }
            // Runs tell two recoveries apart by their ends, and the new server's clock may be behind.
            let after_earlier = Timestamp(earlier.lost.until.0.saturating_add(1));
            lost.until = now.max(after_earlier);
        }
        lost.until = lost.until.max(lost.since);
        if history.len() > MAX_HISTORY {
            let oldest = history.remove(0);
            history[0].since = history[0].since.min(oldest.since);
        }
        Recovery {
            lost,
            by: by.to_owned(),
            reason: crate::exchange::cut(reason),
            finished: None,
            trusted_sagas: BTreeSet::new(),
            history,
        }
    }

    /// Returns the period of each recovery, oldest first.
    pub(crate) fn periods(&self) -> impl Iterator<Item = LostPeriod> {
        self.history.iter().copied().chain([self.lost])
    }

    /// Returns whether the recovery was unfinished at this time, or had yet to start.
    pub(crate) fn was_unfinished_at(&self, time: Timestamp) -> bool {
        self.finished.is_none_or(|finished| time <= finished)
    }

    /// Returns the end of the lost period, if a run that starts `now` would recover unless its start was checked.
    pub(crate) fn loss_to_check(&self, now: Timestamp) -> Option<Timestamp> {
        // `now` is an estimate, and the store may record an earlier start.
        let earliest_start = now.minus(PROPAGATION);
        if self.was_unfinished_at(earliest_start) { Some(self.lost.until) } else { None }
    }

    /// Returns the period in which work that was due at `time` may have happened already.
    #[doc(hidden)]
    pub fn lost_after(&self, time: Timestamp) -> Option<LostPeriod> {
        let since = self.periods().filter(|lost| time <= lost.until).map(|lost| lost.since).min()?;
        Some(LostPeriod { since: since.max(time), ..self.lost })
    }
}

/// A risk from the lost period that the engine cannot rule out. Each has its own error code in reviews.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Concern {
    /// A step may have been sent, and can be neither looked up nor repeated.
    Step,
    /// A timeout, the deadline or a cancel would stop a run that may have gone further.
    Stop,
    /// The run may have taken another path.
    Path,
    /// An effect that the run relies on may have been undone.
    Undo,
    /// A check no longer finds an effect that the run relies on.
    Missing,
    /// An undo may have been sent, and its key does not make it safe to repeat.
    UndoKey,
    /// A lost call may have had the `once` claim.
    Claim,
    /// A step or an undo that is unsafe to repeat was sent before the run knew of the loss.
    Twice,
}

impl Concern {
    /// All concerns.
    pub const ALL: [Concern; 8] =
        [Self::Step, Self::Stop, Self::Path, Self::Undo, Self::Missing, Self::UndoKey, Self::Claim, Self::Twice];

    /// Returns the error code of its reviews.
    pub const fn code(self) -> Code {
        match self {
            Concern::Step => Code::RestoredStep,
            Concern::Stop => Code::RestoredStop,
            Concern::Path => Code::RestoredPath,
            Concern::Undo => Code::RestoredUndo,
            Concern::Missing => Code::RestoredMissing,
            Concern::UndoKey => Code::RestoredUndoKey,
            Concern::Claim => Code::RestoredOnce,
            Concern::Twice => Code::RestoredTwice,
        }
    }

    /// Returns the concern that a failure reports, if any.
    pub fn of(report: &FailureReport) -> Option<Concern> {
        let code = Code::of(report)?;
        Concern::ALL.into_iter().find(|concern| concern.code() == code)
    }

    pub(crate) fn report(self, lost: LostPeriod, message: &str) -> FailureReport {
        let message = format!("the store lost commits after {}: {message}", lost.since);
        self.code().report(crate::contract::Class::Unknown, message)
    }
}
