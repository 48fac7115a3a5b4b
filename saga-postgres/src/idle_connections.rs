//! Closes the connections that a store has not used for a while. They open again on demand.

use crate::dedicated_connection::DedicatedConnection;
use crate::servers::Servers;
use crate::writer::Writer;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Mutex;

pub(crate) struct IdleConnections {
    pub(crate) dedicated: Vec<Arc<Mutex<DedicatedConnection>>>,
    pub(crate) writer: Writer,
    pub(crate) servers: Servers,
    /// Whether the last renewal had leases. A worker with a step in flight keeps its connections, because the server
    /// might refuse a new one for the step's outcome.
    pub(crate) has_leases: AtomicBool,
    /// Whether a worker uses the store. It keeps one connection for writes, so that it can release the runs it claims.
    pub(crate) has_worker: AtomicBool,
}

impl IdleConnections {
    /// Closes idle connections until the last handle is dropped.
    pub(crate) fn close_after(self, timeout: Duration) -> Arc<IdleConnections> {
        let connections = Arc::new(self);
        tokio::spawn(watch(Arc::downgrade(&connections), timeout));
        connections
    }
}

async fn watch(connections: Weak<IdleConnections>, timeout: Duration) {
    loop {
        tokio::time::sleep(timeout / 3).await;
        let Some(connections) = connections.upgrade() else { return };
        if connections.has_leases.load(Ordering::Relaxed) {
            continue;
        }
        let dedicated =
            connections.dedicated.iter().filter_map(|dedicated| dedicated.try_lock().ok()?.take_if_idle(timeout));
        let writers = connections.writer.take_idle(timeout, connections.has_worker.load(Ordering::Relaxed));
        for connection in Vec::from_iter(dedicated.chain(writers)) {
            connections.servers.close_gracefully(connection);
        }
        connections.servers.shrink_own_pool();
    }
}
