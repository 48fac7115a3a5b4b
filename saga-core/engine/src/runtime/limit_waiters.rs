//! The stored queue of a limit: one register for each run that has released its lease to wait for a permit.

use super::limit_order::Rank;
use super::limit_queue::QueueId;
use super::queue_place::{QueuePlace, Section, StoredLane};
use saga_model::decide::directive::Directive;
use saga_model::run::{RunId, Timestamp};
use saga_store::registers::Family;
use saga_store::registers::families::{LIMIT_QUEUE, LIMIT_TENANT_QUEUE};
use serde::{Deserialize, Serialize};

/// The common prefix of the registers of all these queues, in both of their families.
pub(crate) const PREFIX: &str = LIMIT_QUEUE.prefix.trim_ascii_end();

/// A run's place in the stored queue of one limit.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Waiter {
    pub(crate) queue: QueueId,
    pub(crate) rank: Rank,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) tenant: String,
    pub(crate) since: Timestamp,
    pub(crate) run: RunId,
    /// The fence of the lease that the run releases. Once the run is leased again, the place is void.
    pub(crate) fence: u64,
    /// The last inbox item that the run has seen. With it, a run that was woken never reuses the name of its register.
    pub(crate) inbox_seen: u64,
}

/// Returns the prefixes of the registers of a limit's queues.
pub(crate) fn prefixes_of_limit(limit: &str) -> [String; 2] {
    [&LIMIT_QUEUE, &LIMIT_TENANT_QUEUE].map(|family| prefix_of_limit(family, limit))
}

/// Returns the prefixes of one queue's registers.
pub(crate) fn prefixes_of_queue(queue: &QueueId) -> [String; 2] {
    [&LIMIT_QUEUE, &LIMIT_TENANT_QUEUE].map(|family| prefix_of(family, queue))
}

/// The length keeps the result from being a prefix of another limit's.
fn prefix_of_limit(family: &Family, limit: &str) -> String {
    family.name(format_args!("{} {limit} ", limit.len()))
}

/// Returns the prefix of one queue's registers in a family.
pub(crate) fn prefix_of(family: &Family, QueueId { limit, key }: &QueueId) -> String {
    format!("{}{} ", prefix_of_limit(family, limit), key.as_deref().unwrap_or("-"))
}

fn prefix_of_rank(family: &Family, queue: &QueueId, rank: Rank) -> String {
    let rank_index = Rank::all().take_while(|earlier| *earlier < rank).count();
    format!("{}{rank_index} ", prefix_of(family, queue))
}

/// Returns the lane of one rank, from the tenant after the one that was served last.
pub(crate) fn lane(queue: &QueueId, rank: Rank, last_served: Option<Section>) -> StoredLane {
    StoredLane {
        without_tenant: prefix_of_rank(&LIMIT_QUEUE, queue, rank),
        with_tenant: prefix_of_rank(&LIMIT_TENANT_QUEUE, queue, rank),
        cursor: last_served.map(Section::end).unwrap_or_default(),
    }
}

impl QueuePlace for Waiter {
    fn family(&self) -> &'static Family {
        if self.tenant.is_empty() { &LIMIT_QUEUE } else { &LIMIT_TENANT_QUEUE }
    }

    fn name(&self) -> String {
        let Waiter { queue, rank, tenant, since, run, fence, inbox_seen } = self;
        let prefix = prefix_of_rank(self.family(), queue, *rank);
        format!("{prefix}{}{:020} {run} {fence} {inbox_seen}", Section::of(tenant), since.0)
    }

    fn wakeup_id(&self) -> String {
        format!("typed_sagas::permit {} {} {}", self.run, self.fence, self.inbox_seen)
    }

    fn dismissal(&self, _: Timestamp) -> Directive {
        Directive::PermitGranted
    }

    fn lease(&self) -> (RunId, u64) {
        (self.run, self.fence)
    }
}
