//! Outage detection. While a shard is down, reads fail immediately instead of waiting for its store's long timeout.

use super::ShardedStore;
use saga_store::{OperatorStore, StoreError, StoreFuture};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The timeout of a probe. A read itself has no timeout, as long as the probes succeed.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

const PROBE_INTERVAL: Duration = Duration::from_secs(1);

async fn responds(store: &dyn OperatorStore) -> bool {
    timeout(PROBE_TIMEOUT, store.now()).await.is_ok_and(|now| now.is_ok())
}

impl ShardedStore {
    /// Reads from one shard, and aborts if the shard goes down. Not for writes: an aborted write's outcome is unknown.
    pub(super) async fn read<'a, T>(
        &'a self,
        shard: usize,
        request: impl FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T>,
    ) -> Result<T, StoreError> {
        if !self.is_down[shard].load(Ordering::Relaxed) {
            tokio::select! {
                result = self.on(shard, request) => return result,
                () = self.wait_for_outage(shard) => {}
            }
        }
        let message = "it does not answer: use `saga --shard NAME` to work on another shard".to_owned();
        Err(self.shard_error(shard, StoreError::Unavailable(message)))
    }

    /// Completes when a probe fails, and marks the shard as down. A background task then probes it until it recovers or
    /// the view is dropped.
    async fn wait_for_outage(&self, shard: usize) {
        let store = Arc::clone(&self.shards.values[shard]);
        loop {
            sleep(PROBE_INTERVAL).await;
            if !responds(&*store).await {
                break;
            }
        }
        if !self.is_down[shard].swap(true, Ordering::Relaxed) {
            let is_down = Arc::downgrade(&self.is_down);
            tokio::spawn(async move {
                while is_down.strong_count() > 0 && !responds(&*store).await {
                    sleep(PROBE_INTERVAL).await;
                }
                if let Some(is_down) = is_down.upgrade() {
                    is_down[shard].store(false, Ordering::Relaxed);
                }
            });
        }
    }
}
