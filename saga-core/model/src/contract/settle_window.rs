//! The time for which an unanswered request can still take effect.

use super::StepContract;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The bound on the duration of a step's requests. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SettleWindow {
    /// The step's `settle`.
    Declared(Duration),
    /// The step's timeout, which is the only known bound without `settle`.
    Timeout(Duration),
}

impl SettleWindow {
    /// Returns the window of a step and of its undo.
    pub fn of(contract: &StepContract) -> SettleWindow {
        let longest = contract.longest_timeout();
        // `settle` counts from the end of the attempt, which a shortened timeout brings forward.
        let declared = |settle: Duration| SettleWindow::Declared(settle.saturating_add(longest - contract.timeout));
        contract.declared_settle().map_or(SettleWindow::Timeout(longest), declared)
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
        let matters = self.timeout > timeout && now <= lowered.plus(Self::ROLLOUT).plus(self.timeout);
        matters.then_some(RaisedTimeout { lowered: Some(lowered), ..self })
    }
}
