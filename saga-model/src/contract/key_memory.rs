//! How long the other side remembers the key of a request.

use super::{DEFAULT_MEMORY, Idempotency, StepContract};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// What a step says of that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyMemory {
    remembered: Option<Duration>,
    /// One attempt may take so long, and its request come so late.
    timeout: Duration,
}

impl KeyMemory {
    /// `None` where no key counts.
    pub fn of(contract: &StepContract) -> Option<KeyMemory> {
        let by_key = matches!(contract.idempotency, Idempotency::ByKey) && !contract.is_read_only();
        by_key.then(|| KeyMemory { remembered: contract.remembered(), timeout: contract.timeout })
    }

    /// For how long after the step has begun a request may still begin. `always`: steps that say nothing count as
    /// remembered for ever.
    pub(crate) fn lasts(self, always: bool) -> Option<Duration> {
        let memory = self.remembered.or((!always).then_some(DEFAULT_MEMORY))?;
        Some(memory.saturating_sub(self.timeout))
    }
}
