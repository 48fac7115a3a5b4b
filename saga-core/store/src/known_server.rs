//! The server on which workers last saw the store. A change may come with lost commits, but does not prove them.

use crate::operator_state::OperatorState;
use crate::registers::Stored;
use crate::registers::families::KNOWN_SERVER;
use crate::{RegisterStore, Store, StoreError};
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
    Ok(KNOWN_SERVER.single(registers).read().await?.value)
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
    loop {
        let Some(identity) = store.server_identity().await? else { return Ok(None) };
        let Some(registers) = store.registers() else { return Ok(None) };
        let register = KNOWN_SERVER.single::<KnownServer>(registers);
        let Stored { text, value: known } = register.read().await?;
        let current = match &known {
            Some(known) if keeps_changes => known.clone().moved_to(identity, store).await?,
            _ => KnownServer { identity, change: None },
        };
        if known.as_ref() == Some(&current) || register.swap(text, Some(&current)).await? {
            return Ok(Some(current));
        }
    }
}
