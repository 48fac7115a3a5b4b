//! The server on which workers last saw the store. A change may come with lost commits, but does not prove them.

use crate::operator_state::{OperatorState, register_name};
use crate::{RegisterStore, Store, StoreError, registers};
use saga_model::run::Timestamp;
use serde::{Deserialize, Serialize};

/// The ID of the only [`KnownServer`] among the operator states.
pub const ID: &str = "latest";

/// The store's server. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownServer {
    /// The result of [`Store::server_identity`].
    pub identity: String,
    /// The earliest change that neither a recovery nor an operator has dealt with.
    pub change: Option<ServerChange>,
}

/// A move of the store to another server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerChange {
    /// The identity of the earlier server.
    pub from: String,
    /// The time at which the change was noticed.
    pub at: Timestamp,
}

impl OperatorState for KnownServer {
    const KIND: &'static str = "server";
}

impl KnownServer {
    async fn moved_to(mut self, identity: String, store: &dyn Store) -> Result<KnownServer, StoreError> {
        if self.change.is_none() && self.identity != identity {
            self.change = Some(ServerChange { from: self.identity, at: store.now().await? });
        }
        Ok(KnownServer { identity, change: self.change })
    }

    /// Adds a change that no worker has recorded yet.
    pub async fn refreshed(self, store: &dyn Store) -> Result<KnownServer, StoreError> {
        match store.server_identity().await? {
            Some(identity) => self.moved_to(identity, store).await,
            None => Ok(self),
        }
    }
}

/// Returns the recorded server.
pub async fn read(registers: &dyn RegisterStore) -> Result<Option<KnownServer>, StoreError> {
    Ok(registers::read_json(registers, &register_name::<KnownServer>(ID)).await?.1)
}

/// Records the current server and any change. Returns `None` if the store does not identify its server.
pub async fn record(store: &dyn Store) -> Result<Option<KnownServer>, StoreError> {
    write(store, true).await
}

/// Records the current server without a change. Call it after the start of a recovery, which covers that change.
pub async fn accept(store: &dyn Store) -> Result<(), StoreError> {
    write(store, false).await.map(drop)
}

async fn write(store: &dyn Store, keeps_changes: bool) -> Result<Option<KnownServer>, StoreError> {
    let name = register_name::<KnownServer>(ID);
    loop {
        let Some((identity, registers)) = store.server_identity().await?.zip(store.registers()) else {
            return Ok(None);
        };
        let (text, known) = registers::read_json::<Option<KnownServer>>(registers, &name).await?;
        let current = match known.clone().filter(|_| keeps_changes) {
            Some(known) => known.moved_to(identity, store).await?,
            None => KnownServer { identity, change: None },
        };
        if known.as_ref() == Some(&current)
            || registers.swap_register(&name, text, Some(serde_json::json!(current).to_string())).await?
        {
            return Ok(Some(current));
        }
    }
}
