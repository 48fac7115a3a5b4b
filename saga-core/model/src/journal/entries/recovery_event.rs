//! The entries of a run that may have lost progress, for example because its store was restored from a backup.

use crate::recovery::{LostPeriod, Recovery};
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};

/// A stage in the recovery of one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum RecoveryEvent {
    /// The run may have done more in this period than its journal shows.
    Started(LostPeriod),
    /// This open step may have been sent in the lost period.
    Doubted(CallNumber),
    /// A check has found that the effect of this completed step still exists.
    Confirmed(CallNumber),
    /// The run has reached a point that it cannot have passed in the lost period.
    CaughtUp,
    /// A child has caught up, so it cannot have completed in the lost period. Since journal format 15.
    #[non_exhaustive]
    ChildCaughtUp {
        /// The call that started the child.
        call: CallNumber,
        /// The number of the child's message in the run's inbox.
        item: u64,
        /// Whether the child has only waited, and so cannot have failed either.
        was_idle: bool,
    },
    /// The worker that started this run knew of the lost period that ends at this time. The run therefore repeats a
    /// lost one only if the same commit has [`RecoveryEvent::Started`]. Since journal format 16.
    StartChecked(Timestamp),
    /// This open step may have been sent with commits that the store's former server had. Since journal format 17.
    #[non_exhaustive]
    DoubtedByServerChange {
        /// The step.
        call: CallNumber,
        /// When a worker noticed the change.
        changed: Timestamp,
    },
    /// This child cannot have had the other outcome in the lost period, and tells its parent. Since journal format 17.
    #[non_exhaustive]
    SameOutcome {
        /// Whether the child is about to complete. Otherwise it is about to fail.
        completes: bool,
    },
    /// A child has reported its [`RecoveryEvent::SameOutcome`]. Since journal format 17.
    #[non_exhaustive]
    ChildHasSameOutcome {
        /// The call that started the child.
        call: CallNumber,
        /// The number of the child's message in the run's inbox.
        item: u64,
        /// Whether the child completes.
        completes: bool,
    },
}

impl RecoveryEvent {
    /// Returns the first events of a scheduled run that was `due` at that time, and starts `now`.
    #[doc(hidden)]
    pub fn for_scheduled_run(recovery: &Recovery, due: Timestamp, now: Timestamp) -> Vec<RecoveryEvent> {
        RecoveryEvent::for_new_run(recovery.loss_to_check(now), recovery.lost_after(due))
    }

    /// Returns the first events of a new run. `checked` is the end of the latest lost period that the starting worker
    /// knows of. `inherited` is the period in which this same run may have been started already.
    pub(in crate::journal) fn for_new_run(
        checked: Option<Timestamp>,
        inherited: Option<LostPeriod>,
    ) -> Vec<RecoveryEvent> {
        let mut events = Vec::new();
        if let Some(until) = checked.max(inherited.map(|lost| lost.until)) {
            events.push(RecoveryEvent::StartChecked(until));
        }
        if let Some(lost) = inherited {
            events.push(RecoveryEvent::Started(lost));
        }
        events
    }

    pub(super) fn call(self) -> Option<CallNumber> {
        match self {
            RecoveryEvent::Doubted(call)
            | RecoveryEvent::Confirmed(call)
            | RecoveryEvent::DoubtedByServerChange { call, .. }
            | RecoveryEvent::ChildHasSameOutcome { call, .. }
            | RecoveryEvent::ChildCaughtUp { call, .. } => Some(call),
            RecoveryEvent::Started(_)
            | RecoveryEvent::SameOutcome { .. }
            | RecoveryEvent::CaughtUp
            | RecoveryEvent::StartChecked(_) => None,
        }
    }
}
