//! The entries and the state of a run that may have lost progress. `decide::recovery` explains the rules.

use super::entry_fields::Phase;
use crate::recovery::{Concern, LostPeriod, Recovery};
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most reviews of one run's path. A polling loop would otherwise open one for each iteration.
const MAX_PATH_REVIEWS: u8 = 3;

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
    /// The worker that started this run knew of the lost period that ends at this time. The run therefore repeats a lost
    /// one only if the same commit has [`RecoveryEvent::Started`]. Since journal format 16.
    StartChecked(Timestamp),
}

impl RecoveryEvent {
    /// Returns the first events of a scheduled run that was `due` at that time, and starts `now`.
    #[doc(hidden)]
    pub fn for_scheduled_run(recovery: &Recovery, due: Timestamp, now: Timestamp) -> Vec<RecoveryEvent> {
        RecoveryEvent::for_new_run(recovery.loss_to_check(now), recovery.lost_after(due))
    }

    pub(super) fn for_new_run(checked: Option<Timestamp>, inherited: Option<LostPeriod>) -> Vec<RecoveryEvent> {
        let checked = checked.max(inherited.map(|lost| lost.until));
        checked.map(RecoveryEvent::StartChecked).into_iter().chain(inherited.map(RecoveryEvent::Started)).collect()
    }

    pub(super) fn call(self) -> Option<CallNumber> {
        match self {
            RecoveryEvent::Doubted(call)
            | RecoveryEvent::Confirmed(call)
            | RecoveryEvent::ChildCaughtUp { call, .. } => Some(call),
            RecoveryEvent::Started(_) | RecoveryEvent::CaughtUp | RecoveryEvent::StartChecked(_) => None,
        }
    }

    pub(super) fn describe(self) -> String {
        match self {
            RecoveryEvent::Started(lost) => format!("may have lost progress between {} and {}", lost.since, lost.until),
            RecoveryEvent::StartChecked(until) => {
                format!("was started by a worker that knew of the recovery of {until}")
            }
            RecoveryEvent::Doubted(_) => "may have been sent in the lost period".to_owned(),
            RecoveryEvent::Confirmed(_) => "found that it has not been undone".to_owned(),
            RecoveryEvent::CaughtUp | RecoveryEvent::ChildCaughtUp { .. } => {
                "has caught up with the lost period".to_owned()
            }
        }
    }
}

/// The state of a run's latest recovery.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CatchUp {
    pub(crate) lost: LostPeriod,
    pub(super) is_over: bool,
    /// The earliest time at which the lost execution can have come as far as this one, if it had the same values.
    pub(crate) reached: Timestamp,
    /// The number of calls, and of their results, from before the lost period. Both executions share those. A later one
    /// can be from after the restore, even if it precedes the recovery.
    pub(crate) shared_calls: usize,
    pub(crate) shared_results: usize,
    /// The number of calls, and of journal entries, that precede the recovery.
    pub(crate) unguarded_calls: usize,
    pub(crate) unguarded_entries: u64,
    /// The number of reviews that precede the recovery. They did not ask about its period.
    pub(super) earlier_reviews: usize,
    /// Whether the run started to unwind between the start of the lost period and the recovery.
    pub(crate) has_unguarded_unwind: bool,
    /// The steps and undos that were sent in that time, and when.
    pub(crate) unguarded_requests: Vec<(CallNumber, Phase, Timestamp)>,
    /// The number of results that the body had when it made its latest call.
    pub(super) used_results: usize,
    /// The number of results that are shared, or that a person has compared with the lost execution.
    pub(super) trusted_results: usize,
    /// The number of those comparisons.
    pub(crate) path_reviews: u8,
    /// The deadline without the extensions for catching up.
    pub(crate) deadline: Option<Timestamp>,
    /// Whether an irreversible step shows that the lost execution did not unwind.
    pub(crate) has_pivot: bool,
    /// The time at which each step was doubted, and the number of its attempts by then.
    pub(crate) doubted: BTreeMap<CallNumber, (Timestamp, u32)>,
    /// The children that have caught up, each with whether it has only waited.
    pub(crate) children: BTreeMap<CallNumber, bool>,
    /// The effects that still exist, according to a check or a person.
    pub(crate) confirmed: BTreeSet<CallNumber>,
    /// The concerns that a person has dismissed, for one call or for the whole run.
    pub(crate) dismissed: BTreeSet<(Concern, Option<CallNumber>)>,
}

impl CatchUp {
    pub(crate) fn has_dismissed(&self, concern: Concern) -> bool {
        self.dismissed.contains(&(concern, None)) || concern == Concern::Path && self.path_reviews >= MAX_PATH_REVIEWS
    }

    /// Records that a person has accepted the path of the first `results` results.
    pub(super) fn trust_path(&mut self, results: usize) {
        self.dismissed.insert((Concern::Path, None));
        (self.trusted_results, self.path_reviews) = (results, MAX_PATH_REVIEWS.min(self.path_reviews + 1));
    }

    /// Returns whether the next review of the path also covers all later results.
    pub(crate) fn is_last_path_review(&self) -> bool {
        self.path_reviews + 1 >= MAX_PATH_REVIEWS
    }
}
