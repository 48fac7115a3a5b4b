//! The circuit breakers that workers declare, and their states.

use crate::Operator;
use saga_engine::ClientError;
use saga_model::run::Timestamp;
use saga_store::Store;
use saga_store::breakers::{self, StoredBreaker};
use serde::Serialize;

/// The state of a circuit breaker. Later variants hold back more calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum BreakerState {
    /// Calls are sent as usual.
    Closed,
    /// The service has answered a probe, and traffic is rising.
    Recovering,
    /// Only probes are sent.
    Open,
    /// An operator has opened the breaker, and nothing is sent.
    Maintenance,
}

impl BreakerState {
    /// Returns the name of the state, such as `open`.
    pub fn name(self) -> &'static str {
        match self {
            BreakerState::Closed => "closed",
            BreakerState::Recovering => "recovering",
            BreakerState::Open => "open",
            BreakerState::Maintenance => "maintenance",
        }
    }
}

/// A circuit breaker. It has no data of any run, because all tenants share it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct BreakerView {
    /// The name of the breaker.
    pub name: String,
    /// Its state. With shards, this is the state that holds back the most calls.
    pub state: BreakerState,
    /// The time at which it opened, unless it is closed.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub since: Option<Timestamp>,
    /// The code of the failure that opened it.
    pub code: Option<String>,
    /// The time of the latest probe of an open breaker, if it has sent one.
    #[serde(skip)]
    pub last_probe: Option<Timestamp>,
    /// The end of the maintenance window that is in progress.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub maintenance_until: Option<Timestamp>,
    /// The operator who set that window.
    pub opened_by: Option<String>,
    /// The reason for that window. It can name any tenant, so it is hidden from a principal with limited access.
    pub reason: Option<String>,
}

impl Operator {
    /// Lists the circuit breakers by name.
    pub async fn breakers(&self) -> Result<Vec<BreakerView>, ClientError> {
        let client = self.client.unrestricted();
        let store: &dyn Store = &*client.store;
        let now = self.client.now().await?;
        let mut views = Vec::new();
        for shard in store.shards().into_iter().chain([store]) {
            let Some(registers) = shard.registers() else { continue };
            for name in breakers::declared(shard).await? {
                views.push(BreakerView::of(StoredBreaker::read(registers, &name, now).await?, name, now));
            }
        }
        // Each shard has its own copy of a breaker. Keep the one that holds back the most calls.
        views.sort_by(|one, other| one.name.cmp(&other.name).then(other.state.cmp(&one.state)));
        views.dedup_by(|later, first| later.name == first.name);
        if self.access().is_limited() {
            views.iter_mut().for_each(|view| view.reason = None);
        }
        Ok(views)
    }
}

impl BreakerView {
    fn of(StoredBreaker { outage, maintenance, .. }: StoredBreaker, name: String, now: Timestamp) -> BreakerView {
        let maintenance_until = outage.as_ref().and_then(|outage| outage.window(now));
        let state = match &outage {
            None => BreakerState::Closed,
            Some(_) if maintenance_until.is_some() => BreakerState::Maintenance,
            Some(outage) if outage.is_recovering => BreakerState::Recovering,
            Some(_) => BreakerState::Open,
        };
        let last_probe = match &outage {
            Some(outage) if state == BreakerState::Open && outage.is_current(outage.issued) => Some(outage.issued),
            _ => None,
        };
        let open_window = if maintenance_until.is_some() { maintenance } else { None };
        BreakerView {
            name,
            state,
            since: outage.as_ref().map(|outage| outage.since),
            code: outage.and_then(|outage| outage.trigger?.code),
            last_probe,
            maintenance_until,
            reason: open_window.as_ref().and_then(|window| window.reason.clone()),
            opened_by: open_window.map(|window| window.by),
        }
    }
}
