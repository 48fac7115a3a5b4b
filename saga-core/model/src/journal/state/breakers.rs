//! The calls that wait at circuit breakers.

use super::Run;
use crate::journal::entries::{BreakerHold, Decision, Phase};
use crate::run::{CallNumber, Timestamp};

/// A call that has had no attempt since a breaker held it back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BreakerWait {
    /// The entry that started the wait.
    pub hold: BreakerHold,
    /// The time of that entry.
    pub at: Timestamp,
    /// The time at which the call's pass was issued, if it has one.
    pub pass: Option<Timestamp>,
}

/// A call that makes no progress, but does not use up its attempts either: it waits at a breaker, or its attempts are
/// deferred.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Delayed {
    /// The time of the first such wait or deferred attempt.
    pub(crate) since: Timestamp,
    pub(crate) wait: Option<BreakerWait>,
    /// Whether the open review is about the length of that wait, and may close by itself.
    pub(crate) is_overdue: bool,
}

impl Run {
    /// Returns the wait of a call that has had no attempt since a breaker held it back.
    #[doc(hidden)]
    pub fn breaker_wait(&self, call: CallNumber) -> Option<&BreakerWait> {
        self.record(call).delayed.as_ref()?.wait.as_ref()
    }

    /// Returns the decision that lets a call go on with the attempt that has waited, if that wait is overdue.
    pub(crate) fn decision_to_go_on(&self, call: CallNumber) -> Option<Decision> {
        if !self.record(call).delayed.as_ref()?.is_overdue {
            return None;
        }
        match self.breaker_wait(call)?.hold.phase {
            Phase::Forward | Phase::Undo => Some(Decision::Retry),
            Phase::Check => Some(Decision::Verify),
        }
    }

    /// Returns the waits of all calls, in call order.
    #[doc(hidden)]
    pub fn breaker_waits(&self) -> impl Iterator<Item = &BreakerWait> {
        self.optional().calls.delayed().filter_map(|call| self.breaker_wait(call))
    }

    /// Returns the time of a call's first failure or wait at a breaker, unless it has succeeded since. A call without
    /// one is *new* to its breaker.
    #[doc(hidden)]
    pub fn held_up_since(&self, call: CallNumber) -> Option<Timestamp> {
        Some(self.failures_of(call)?.since)
    }

    /// Returns since when a call has only waited at a breaker, or failed without using its attempts.
    #[doc(hidden)]
    pub fn delayed_since(&self, call: CallNumber) -> Option<Timestamp> {
        Some(self.record(call).delayed.as_ref()?.since)
    }
}
