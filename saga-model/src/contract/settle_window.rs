//! The time for which an unanswered request can still take effect.

use super::StepContract;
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
        contract.declared_settle().map_or(SettleWindow::Timeout(contract.timeout), SettleWindow::Declared)
    }
}
