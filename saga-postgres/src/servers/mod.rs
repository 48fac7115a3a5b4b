//! Tracks which of the store's servers is the primary. An external tool such as Patroni elects it; the store only
//! follows.
//!
//! A single host is watched only with `replicated()`. Watching reads the server's timeline, which other databases that
//! speak the PostgreSQL protocol do not have.

mod choice;
pub(crate) mod identity;
mod primary;
mod report;
pub(crate) mod warnings;
mod watcher;

pub(crate) use primary::Primary;

use crate::connect::Server;
use crate::fault::Fault;
use saga_store::StoreError;
use sqlx::{Connection, PgConnection};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use watcher::{Current, Watcher};

/// The servers of a store. Clones share their state.
#[derive(Clone)]
pub(crate) struct Servers {
    current: watch::Receiver<Current>,
    watcher: Option<Arc<Watcher>>,
    /// The timeout for one response.
    pub(crate) timeout: Duration,
    /// See [`PgOptions::pool_only`](crate::PgOptions::pool_only).
    pub(crate) is_pool_only: bool,
}

impl Servers {
    pub(crate) async fn open(
        servers: Vec<Arc<Server>>,
        replicated: bool,
        timeout: Duration,
    ) -> Result<Servers, StoreError> {
        if !replicated && let [server] = &servers[..] {
            let (_, current) = watch::channel(Ok(Arc::new(Primary::new(server, None, timeout))));
            return Ok(Servers { current, watcher: None, timeout, is_pool_only: false });
        }
        let (watcher, current) = Watcher::start(servers, replicated, timeout).await?;
        Ok(Servers { current, watcher: Some(watcher), timeout, is_pool_only: false })
    }

    /// Returns the primary, or an error if no server is safe to use. During a failover, waits up to the response
    /// timeout for a new primary.
    pub(crate) async fn primary(&self) -> Result<Arc<Primary>, Fault> {
        let is_decided = |current: &Current| !matches!(current, Err(StoreError::Unavailable(_)));
        if !is_decided(&self.current.borrow()) {
            // The result does not matter: the state is read again below.
            let _ = tokio::time::timeout(self.timeout, self.current.clone().wait_for(is_decided)).await.is_ok();
        }
        self.current.borrow().clone().map_err(Fault::Store)
    }

    /// Closes a connection in the background. Dropping it instead would make the server log an error.
    pub(crate) fn close_gracefully(&self, connection: PgConnection) {
        tokio::spawn(tokio::time::timeout(self.timeout, connection.close()));
    }

    /// Closes one connection of the store's own pool if several are idle. The pool uses its connections in turn, so
    /// polling keeps all of them from reaching its idle timeout.
    pub(crate) fn shrink_own_pool(&self) {
        let Ok(primary) = self.current.borrow().clone() else { return };
        let has_spare = primary.has_own_pool && primary.pool.num_idle() > 1;
        if has_spare && let Some(spare) = primary.pool.try_acquire() {
            self.close_gracefully(spare.detach());
        }
    }

    /// Returns warnings about the servers, or `None` if they are not watched.
    pub(crate) async fn warnings(&self) -> Result<Option<Vec<String>>, Fault> {
        let choice = self.primary().await?.choice;
        let (Some(watcher), Some(choice)) = (&self.watcher, choice) else { return Ok(None) };
        Ok(Some(warnings::for_servers(&watcher.answers(), choice.index)))
    }
}
