//! The time for which an unanswered request can still take effect.
//!
//! That time is the request's *quiet period*. With a `timeout` of 30 s and a `settle` of 10 s, a check that finds
//! nothing proves nothing until 40 s after the attempt has started.

use super::StepContract;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The durations from which a request's quiet time follows. Its JSON is a stored format.
///
/// Release 0.1.3 stored only one of them: a step's `settle` as `declared`, or else its timeout.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct QuietPeriod {
    /// The longest time that a request can take.
    pub timeout: Duration,
    /// The further time that its effect can take to appear.
    #[serde(alias = "declared")]
    pub settle: Duration,
}

impl QuietPeriod {
    /// Returns the period of a step and of its undo.
    pub fn of(contract: &StepContract) -> QuietPeriod {
        QuietPeriod { timeout: contract.longest_timeout(), settle: contract.declared_settle().unwrap_or_default() }
    }

    /// Returns the sum of both durations.
    pub fn length(self) -> Duration {
        self.timeout.saturating_add(self.settle)
    }
}

/// A worker's timeout, which may exceed that of other workers. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaisedTimeout {
    /// The timeout of one attempt.
    pub timeout: Duration,
    /// The start of the first worker with a shorter timeout.
    pub lowered: Option<Timestamp>,
}

impl RaisedTimeout {
    /// The time for which workers with the earlier configuration are assumed to keep running.
    const ROLLOUT: Duration = super::duration::days(1);

    /// Returns the value that a worker with this `timeout` must keep, if longer attempts may still be in progress.
    pub fn outlasting(self, timeout: Duration, now: Timestamp) -> Option<RaisedTimeout> {
        let lowered = self.lowered.unwrap_or(now);
        let may_be_in_progress = self.timeout > timeout && now <= lowered.plus(Self::ROLLOUT).plus(self.timeout);
        if may_be_in_progress { Some(RaisedTimeout { lowered: Some(lowered), ..self }) } else { None }
    }
}
