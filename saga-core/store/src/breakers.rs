//! The registers of circuit breakers. Workers write a breaker's outage and queue, and operators its maintenance window.

use crate::operator_state::{OperatorState, register_name};
use crate::{RegisterStore, Store, StoreError, registers};
use saga_model::definition::Values;
use saga_model::outage::Outage;
use saga_model::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The prefix of the register that holds an [`Outage`]. A closed breaker has no such register.
pub const OUTAGE_PREFIX: &str = "breaker ";

/// The common prefix of the registers of all waiting runs.
pub const QUEUE_PREFIX: &str = "breaker-queue ";

/// The latest maintenance window of a breaker, whose name is its ID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Maintenance {
    /// The end of the window.
    pub until: Timestamp,
    /// The ID of the operator.
    pub by: String,
    /// The reason that the operator gave, unless an earlier version has stored the window.
    pub reason: Option<String>,
}

impl OperatorState for Maintenance {
    const KIND: &'static str = "breaker";
    const IS_ON_EVERY_SHARD: bool = true;
}

/// The stored state of one breaker.
#[derive(Debug)]
pub struct StoredBreaker {
    /// The outage, including one that a maintenance window has started and no worker has stored yet.
    pub outage: Option<Outage>,
    /// The latest maintenance window, which may be over.
    pub maintenance: Option<Maintenance>,
    register: String,
    text: Option<String>,
}

impl StoredBreaker {
    /// Reads a breaker. An unreadable outage counts as none, because the next failures open the breaker again.
    pub async fn read(store: &dyn RegisterStore, name: &str, now: Timestamp) -> Result<StoredBreaker, StoreError> {
        let register = format!("{OUTAGE_PREFIX}{name}");
        let (text, mut outage) = registers::read_json(store, &register).await?;
        let (_, maintenance) = registers::read_json(store, &register_name::<Maintenance>(name)).await?;
        if let Some(Maintenance { until, .. }) = &maintenance {
            Outage::maintain(&mut outage, *until, now);
        }
        Ok(StoredBreaker { outage, maintenance, register, text })
    }

    /// Stores the outage if it has changed. Returns `false` if another worker has changed it first.
    pub async fn save(&self, store: &dyn RegisterStore) -> Result<bool, StoreError> {
        let text = self.outage.as_ref().map(|outage| serde_json::json!(outage).to_string());
        Ok(text == self.text || store.swap_register(&self.register, self.text.clone(), text).await?)
    }
}

/// Returns the prefix of the registers of the runs that wait at a breaker. Its name has no spaces.
pub fn queue_prefix(breaker: &str) -> String {
    format!("{QUEUE_PREFIX}{breaker} ")
}

/// Returns the names of the breakers of the sagas that have a worker or open runs, or of all sagas if no worker runs.
pub async fn declared(store: &dyn Store) -> Result<BTreeSet<String>, StoreError> {
    let (workers, mut rows) = (store.workers().await?, store.descriptions().await?);
    rows.retain(|row| {
        row.open > 0 || workers.is_empty() || workers.iter().any(|worker| worker.definitions.contains(&row.definition))
    });
    Ok(rows.iter().filter_map(|row| Values::read(&row.machine)).flat_map(|values| values.breakers).collect())
}

/// Returns the names of the breakers that have a register with this prefix.
pub async fn with_registers(store: &dyn RegisterStore, prefix: &str) -> Result<Vec<String>, StoreError> {
    let (mut names, mut from) = (Vec::new(), prefix.to_owned());
    while let Some((register, _)) = store.registers_from(&from, 1).await?.pop()
        && let Some(name) = register.strip_prefix(prefix).and_then(|text| text.split(' ').next())
    {
        // `!` follows the space that ends the name, so this skips the other registers of the breaker.
        from = format!("{prefix}{name}!");
        names.push(name.to_owned());
    }
    Ok(names)
}

/// Returns whether a register belongs to a breaker.
pub fn is_register(name: &str) -> bool {
    [OUTAGE_PREFIX, QUEUE_PREFIX, &register_name::<Maintenance>("")].iter().any(|prefix| name.starts_with(prefix))
}
