//! The servers of a store, and which of them is the primary. Somebody else elects it, such as Patroni: the store only follows.
//!
//! Decides that a single address is watched only after `replicated()`. Other databases that speak the protocol have no timelines.

mod choice;
mod primary;
mod report;
pub(crate) mod warnings;
mod watcher;

pub(crate) use primary::Primary;

use crate::connect::Server;
use crate::fault::Fault;
use saga_store::StoreError;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use watcher::{Current, Watcher};

/// Clones are the same.
#[derive(Clone)]
pub(crate) struct Servers {
    current: watch::Receiver<Current>,
    watcher: Option<Arc<Watcher>>,
    /// How long a server may take for an answer.
    pub(crate) within: Duration,
}

impl Servers {
    pub(crate) async fn open(
        servers: Vec<Arc<Server>>,
        replicated: bool,
        within: Duration,
    ) -> Result<Servers, StoreError> {
        if let ([server], false) = (&servers[..], replicated) {
            let (_, current) = watch::channel(Ok(Arc::new(Primary::new(server, None, within))));
            return Ok(Servers { current, watcher: None, within });
        }
        let (watcher, current) = Watcher::start(servers, replicated, within).await?;
        Ok(Servers { current, watcher: Some(watcher), within })
    }

    /// The primary. During a fail-over this waits for it as long as for an answer.
    ///
    /// # Errors
    /// Why there is none.
    pub(crate) async fn primary(&self) -> Result<Arc<Primary>, Fault> {
        let is_decided = |current: &Current| !matches!(current, Err(StoreError::Unavailable(_)));
        if !is_decided(&self.current.borrow()) {
            // The state afterwards tells.
            let _ = tokio::time::timeout(self.within, self.current.clone().wait_for(is_decided)).await.is_ok();
        }
        self.current.borrow().clone().map_err(Fault::Store)
    }

    /// What is wrong with the servers; `None` where nobody watches them.
    pub(crate) async fn warnings(&self) -> Result<Option<Vec<String>>, Fault> {
        let Some((watcher, choice)) = self.watcher.as_ref().zip(self.primary().await?.choice) else { return Ok(None) };
        Ok(Some(warnings::of_the_servers(&watcher.answers(), choice.place)))
    }
}
