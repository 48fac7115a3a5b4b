//! The register with which a suspended run waits in the queue of a limit or a circuit breaker.
//!
//! A queue has *lanes*: the ranks of a limit, or the lanes of a breaker. A lane has a *section* for each tenant, in which
//! the places sort by the start of their wait. `worker/queues.rs` reads and wakes them.

use saga_model::decide::directive::Directive;
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::registers::families::LIMIT_QUEUE;
use saga_store::registers::{Family, Listed};
use saga_store::{RegisterStore, StoreError};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt;

/// The part of a lane that belongs to one tenant. It prints as its part of a name, and sorts in the same order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Section(Option<u64>);

impl Section {
    pub(crate) fn of(tenant: &str) -> Section {
        if tenant.is_empty() {
            return Section(None);
        }
        let digest = Payload::from_bytes(tenant.as_bytes().to_vec()).digest();
        Section(u64::from_str_radix(&digest[..16], 16).ok())
    }

    /// Returns the cursor just after this section: `:` sorts after the digits of a time, and before the next section.
    pub(crate) fn end(self) -> String {
        format!("{self}:")
    }
}

impl fmt::Display for Section {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(digest) => write!(f, "t{digest:016x} "),
            None => Ok(()),
        }
    }
}

/// Where the places of one lane are, and which tenant is next.
pub(crate) struct StoredLane {
    /// The prefix of the places without a tenant.
    pub(crate) without_tenant: String,
    /// The prefix of the other places, which their section follows.
    pub(crate) with_tenant: String,
    /// The start or the end of the section at which reading starts.
    pub(crate) cursor: String,
}

/// A run's place in a stored queue.
pub(crate) trait QueuePlace: Serialize + DeserializeOwned + Send + Sync {
    fn family(&self) -> &'static Family;

    /// Returns the name of its register.
    fn name(&self) -> String;

    /// Returns the run, and the fence of the lease that it releases. Once the run is leased again, the place is void.
    fn lease(&self) -> (RunId, u64);

    /// Returns the ID that deduplicates the messages of several workers that wake the run.
    fn wakeup_id(&self) -> String;

    /// Returns the message that makes the run decide again, when the queue has nothing to give it.
    fn dismissal(&self, now: Timestamp) -> Directive;

    fn value(&self) -> String {
        serde_json::json!(self).to_string()
    }

    async fn join(&self, registers: &dyn RegisterStore) -> Result<(), StoreError> {
        self.family().named(registers, self.name()).swap(None, Some(self)).await.map(drop)
    }

    /// Removes the register, and returns whether it still existed.
    async fn leave(&self, registers: &dyn RegisterStore) -> Result<bool, StoreError> {
        self.family().named::<Self>(registers, self.name()).delete(self.value()).await
    }

    /// Returns the places in these registers. Removes damaged ones: their runs join again at their last-resort check.
    async fn decode(registers: &dyn RegisterStore, entries: Vec<(String, String)>) -> Result<Vec<Self>, StoreError> {
        // `leave` computes the name and the text from the value, so it could never remove a place in which they differ.
        let is_valid = |place: &Listed<Self>| place.value.name() == place.name && place.value.value() == place.text;
        // All families of places treat damage alike.
        let places = LIMIT_QUEUE.decode_valid(registers, entries, is_valid).await?;
        Ok(places.into_iter().map(|place| place.value).collect())
    }
}
