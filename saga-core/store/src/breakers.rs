//! The registers of circuit breakers. Workers write a breaker's outage and queue, and operators its maintenance window.

use crate::operator_state::OperatorState;
use crate::registers::Stored;
use crate::registers::families::{BREAKER, BREAKER_QUEUE, MAINTENANCE};
use crate::{RegisterStore, Store, StoreError};
use saga_model::definition::Values;
use saga_model::outage::Outage;
use saga_model::run::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The prefix of the register that holds an [`Outage`]. A closed breaker has no such register.
pub const OUTAGE_PREFIX: &str = BREAKER.prefix;

/// The common prefix of the registers of all waiting runs.
pub const QUEUE_PREFIX: &str = BREAKER_QUEUE.prefix;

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
    name: String,
    text: Option<String>,
}

impl StoredBreaker {
    /// Reads a breaker. An unreadable outage counts as none, because the next failures open the breaker again.
    pub async fn read(store: &dyn RegisterStore, name: &str, now: Timestamp) -> Result<StoredBreaker, StoreError> {
        let Stored { text, value: mut outage } = BREAKER.register(store, name).read().await?;
        let maintenance = MAINTENANCE.register(store, name).read().await?.value;
        if let Some(Maintenance { until, .. }) = &maintenance {
            Outage::maintain(&mut outage, *until, now);
        }
        Ok(StoredBreaker { outage, maintenance, name: name.to_owned(), text })
    }

    /// Stores the outage if it has changed. Returns `false` if another worker has changed it first.
    pub async fn save(&self, store: &dyn RegisterStore) -> Result<bool, StoreError> {
        let register = BREAKER.register(store, &self.name);
        let text = self.outage.as_ref().map(|outage| register.encode(outage)).transpose()?;
        Ok(text == self.text || register.swap_text(self.text.clone(), text).await?)
    }
}

/// Returns the prefix of the registers of the runs that wait at a breaker. Its name has no spaces.
pub fn queue_prefix(breaker: &str) -> String {
    format!("{QUEUE_PREFIX}{breaker} ")
}

/// Returns the names of the breakers of the sagas that have a worker or open runs, or of all sagas if no worker runs.
pub async fn declared(store: &dyn Store) -> Result<BTreeSet<String>, StoreError> {
    let workers = store.workers().await?;
    let mut rows = store.descriptions().await?;
    rows.retain(|row| {
        let has_worker = || workers.iter().any(|worker| worker.definitions.contains(&row.definition));
        row.open > 0 || workers.is_empty() || has_worker()
    });
    Ok(rows.iter().filter_map(|row| Values::read(&row.machine)).flat_map(|values| values.breakers).collect())
}

/// Returns the names of the breakers that have a register with this prefix.
pub async fn with_registers(store: &dyn RegisterStore, prefix: &str) -> Result<Vec<String>, StoreError> {
    let mut names = Vec::new();
    let mut from = prefix.to_owned();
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
    [BREAKER, BREAKER_QUEUE, MAINTENANCE].iter().any(|family| name.starts_with(family.prefix))
}
