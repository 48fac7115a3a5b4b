//! The retention of idempotency keys at a remote service.

use super::{DEFAULT_MEMORY, Idempotency, StepContract};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The key retention that a step declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyMemory {
    remembered: Option<Duration>,
    /// The timeout of one attempt. Its request can arrive this long after the attempt has started.
    timeout: Duration,
}

impl KeyMemory {
    /// Returns the step's key retention, or `None` if the step is read-only or not idempotent by key.
    pub fn of(contract: &StepContract) -> Option<KeyMemory> {
        if !matches!(contract.idempotency, Idempotency::ByKey) || contract.is_read_only() {
            return None;
        }
        Some(KeyMemory { remembered: contract.remembered(), timeout: contract.longest_timeout() })
    }

    /// Returns the time window in which a retry may start, counted from the step's intent. `None` means no limit.
    ///
    /// A step that declares no retention gets [`DEFAULT_MEMORY`], or no limit if `unlimited_by_default` is set.
    pub(crate) fn lasts(self, unlimited_by_default: bool) -> Option<Duration> {
        let memory = match self.remembered {
            Some(declared) => declared,
            None if unlimited_by_default => return None,
            None => DEFAULT_MEMORY,
        };
        Some(memory.saturating_sub(self.timeout))
    }
}
