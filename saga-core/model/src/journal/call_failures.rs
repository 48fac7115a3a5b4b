//! The consecutive failures of one call, and the rule for when they are worth a notice.

use super::entry_fields::Phase;
use crate::exchange::FailureReport;
use crate::run::Timestamp;
use std::time::Duration;

/// A call *keeps failing* once it has failed again this long after its first failure.
///
/// The time between the two failures counts, not the time since the first. After an outage of a minute, a call that
/// waits ten minutes for its next attempt therefore needs nobody's attention.
const PERSISTENT_AFTER: Duration = Duration::from_secs(180);

/// A series of failures that has not ended in success.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CallFailures {
    /// The phase of the latest failure.
    pub(super) phase: Phase,
    pub(super) since: Timestamp,
    pub(super) report: FailureReport,
    pub(super) streak: Option<Streak>,
    /// The latest breaker at which the call has waited.
    pub(super) last_breaker: Option<String>,
}

/// The failures of a step or of its undo since the call's latest review, or its latest wait at a breaker. Those two
/// have notices of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Streak {
    /// `Forward` or `Undo`.
    pub(super) operation: Phase,
    first: Timestamp,
    latest: Timestamp,
}

impl Streak {
    /// Adds a failure. That of a check counts for the operation that it follows, because the two may alternate.
    pub(super) fn extend(earlier: Option<Streak>, phase: Phase, at: Timestamp) -> Streak {
        match earlier {
            Some(streak) if phase == Phase::Check || phase == streak.operation => Streak { latest: at, ..streak },
            _ if phase == Phase::Undo => Streak { operation: Phase::Undo, first: at, latest: at },
            _ => Streak { operation: Phase::Forward, first: at, latest: at },
        }
    }

    pub(super) fn is_persistent(self) -> bool {
        self.latest.since(self.first) >= PERSISTENT_AFTER
    }
}
