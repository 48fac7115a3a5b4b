//! The state of a run that is catching up with its lost execution.

use super::Doubted;
use crate::journal::entries::Phase;
use crate::recovery::{Concern, LostPeriod};
use crate::run::{CallNumber, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// The state of a run's latest recovery. The parent module explains the terms.
///
/// A *result* is the outcome of a call. Each count of results is a position in `Run::settled_calls`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CatchUp {
    // The period.
    /// The period whose commits may be lost. If a second loss interrupts a recovery, the period covers both.
    pub(crate) lost: LostPeriod,
    /// Whether the run has caught up. The state is kept after that: a child tells its parent how it has caught up, and
    /// the same loss must not start a second recovery.
    pub(in crate::journal) is_over: bool,
    /// The earliest time at which the lost execution can have come as far as this one, if it had the same values.
    ///
    /// For example, the period starts at 10:00, and the run has since started and finished a sleep of 20 minutes. The
    /// lost execution cannot have made the next call before 10:20.
    pub(crate) reached: Timestamp,
    /// The run's own deadline. `Run::deadline` is extended while the run catches up, and is then reset to this one.
    pub(crate) deadline: Option<Timestamp>,

    // The shared part of the journal.
    /// The number of calls that started before the lost period. Both executions have made these.
    pub(crate) shared_calls: usize,
    /// The number of results from before the lost period. Both executions have received these.
    pub(crate) shared_results: usize,

    // The unguarded part of the journal. These fields do not change during the recovery.
    /// The number of calls when the recovery started. Those from `shared_calls` up to here are unguarded.
    pub(crate) unguarded_calls: usize,
    /// The number of entries when the recovery started, and so the sequence number of the last unguarded one.
    pub(crate) unguarded_entries: u64,
    /// The steps and undos that were sent in the unguarded part, and when. The lost execution may have sent them too.
    pub(crate) unguarded_requests: Vec<(CallNumber, Phase, Timestamp)>,
    /// Whether the run started to unwind in the unguarded part. The lost execution may have gone forward instead.
    pub(crate) has_unguarded_unwind: bool,
    /// The number of reviews when the recovery started. Those did not ask about this loss, so their decisions dismiss
    /// none of its concerns.
    pub(in crate::journal) earlier_reviews: usize,

    // The path. A result that differs from that of the lost execution may lead the body to other effects.
    /// The number of results that need no review: they are shared, or a person has accepted the path that they led to.
    pub(in crate::journal) trusted_results: usize,
    /// How often a person has accepted the path.
    pub(crate) path_reviews: u32,

    // The findings of the recovery so far.
    /// Whether the lost execution is known to have passed its pivot, and so cannot have unwound. Either the pivot is
    /// shared, or a check or a person has found its effect. The pivot's own reply does not show who sent it first.
    pub(crate) has_pivot: bool,
    /// The open steps that the recovery has put in doubt, because the lost execution may have sent them.
    pub(crate) doubted: BTreeMap<CallNumber, Doubted>,
    /// The steps whose effects a check or a person has found before this execution sent them.
    pub(crate) found: BTreeSet<CallNumber>,
    /// The steps of which a check has found no effect: the lost execution has not had it, or has undone it.
    pub(crate) absent: BTreeSet<CallNumber>,
    /// The children that cannot have had the other outcome in the lost period. The flag is set if the child completes.
    pub(crate) child_outcomes: BTreeMap<CallNumber, bool>,
    /// Whether this run has told its parent the same about itself.
    pub(crate) has_vouched: bool,
    /// The children that have caught up, and so cannot have completed in the lost period. The flag is set if the child
    /// has only waited, and so cannot have failed either.
    pub(crate) children: BTreeMap<CallNumber, bool>,
    /// The completed steps whose effects still exist, according to a check or a person. The lost execution may have
    /// undone any other.
    pub(crate) confirmed: BTreeSet<CallNumber>,
    /// The concerns that a person has ruled out in a review, for one call or, with `None`, for the whole run.
    pub(crate) dismissed: BTreeSet<(Concern, Option<CallNumber>)>,
}

impl CatchUp {
    /// Returns whether this concern needs no further review of the run as a whole.
    pub(crate) fn has_dismissed(&self, concern: Concern) -> bool {
        self.dismissed.contains(&(concern, None))
    }
}
