//! Claims and register changes that are part of a write, and so need no commit of their own.

use crate::{Claimed, InboxItem, PausedRow, RunRow, StoredEntry, TenantLimits, WorkerId};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;

/// The changes that are committed atomically with a write. A refused write makes none of them.
#[derive(Debug, Clone, Default)]
pub struct Extras {
    /// Leases runs that the write makes due.
    pub claim: Option<DirectClaim>,
    /// Adds or deletes a register.
    pub register: Option<RegisterChange>,
}

/// A change to a register, as part of a write.
#[derive(Debug, Clone)]
#[allow(missing_docs, reason = "the documentation of each variant describes its fields")]
pub enum RegisterChange {
    /// Adds a register if the write creates or appends to a run. Refuses it if any register's name starts with `name`.
    Add { name: String, value: String },
    /// Deletes a register if it has this value.
    Delete { name: String, value: String },
}

impl RegisterChange {
    pub(crate) fn name(&self) -> &str {
        let (RegisterChange::Add { name, .. } | RegisterChange::Delete { name, .. }) = self;
        name
    }
}

/// A worker's request to lease the runs that a write starts or sends a message to.
#[derive(Debug, Clone)]
pub struct DirectClaim {
    /// The claiming worker.
    pub worker: WorkerId,
    /// The duration of each lease.
    pub lease: Duration,
    /// The runs to lease, unless the worker already holds them. The worker must have their definitions.
    pub runs: Vec<RunId>,
    /// The most new leases.
    pub capacity: usize,
    /// The runs of a limited tenant are left to ordinary claims, which count the tenant's leases.
    pub limits: TenantLimits,
    /// The saga versions whose runs must not be claimed.
    pub paused: Vec<PausedRow>,
}

impl DirectClaim {
    pub(crate) fn may_take(&self, row: &RunRow, now: Timestamp) -> bool {
        row.worker.is_none()
            && row.due.is_some_and(|due| due <= now)
            && row.quarantined.is_none()
            && self.limits.of(&row.tenant).is_none()
            && !self.paused.iter().any(|paused| paused.covers(&row.definition))
    }
}

/// What a write added to a run that the worker of its [`DirectClaim`] holds after the commit.
#[derive(Debug, Clone)]
pub struct Delivery {
    /// The ID of the run.
    pub run: RunId,
    /// The new lease, or `None` if the worker already held the run. Its row does not count unconsumed signals.
    pub claimed: Option<Claimed>,
    /// The journal, if the write created the run.
    pub journal: Vec<StoredEntry>,
    /// The new inbox items.
    pub items: Vec<InboxItem>,
}
