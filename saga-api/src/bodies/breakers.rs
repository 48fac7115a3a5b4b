//! Responses about circuit breakers.

use super::scalars::Time;
use saga_core::operator::BreakerView;
use schemars::JsonSchema;
use serde::Serialize;

/// The circuit breakers that workers declare.
#[derive(Serialize, JsonSchema)]
pub(crate) struct BreakerList {
    /// The breakers, by name.
    pub(crate) breakers: Vec<Breaker>,
}

/// A circuit breaker. All tenants share it.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Breaker {
    name: String,
    /// `closed`, `recovering`, `open` or `maintenance`. With shards, it is the state that holds back the most calls.
    state: &'static str,
    /// The time at which it opened, unless it is closed.
    since: Option<Time>,
    /// The code of the failure that opened it.
    code: Option<String>,
    /// The end of the maintenance window that is in progress.
    maintenance_until: Option<Time>,
    /// The operator who set that window.
    opened_by: Option<String>,
}

impl From<BreakerView> for Breaker {
    fn from(BreakerView { name, state, since, code, maintenance_until, opened_by, .. }: BreakerView) -> Breaker {
        let since = since.map(Time);
        let maintenance_until = maintenance_until.map(Time);
        Breaker { name, state: state.name(), since, code, maintenance_until, opened_by }
    }
}
