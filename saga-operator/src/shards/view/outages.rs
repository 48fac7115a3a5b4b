//! Notices that a shard does not answer. Decides that reads of it then fail at once until it is back: a store by itself waits long for its server.

use super::ShardedStore;
use saga_store::{OperatorStore, StoreError, StoreFuture};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// A read may take any time, as long as its shard tells the time within this.
const PATIENCE: Duration = Duration::from_secs(3);

/// The time between two such questions.
const PAUSE: Duration = Duration::from_secs(1);

async fn answers(store: &dyn OperatorStore) -> bool {
    timeout(PATIENCE, store.now()).await.is_ok_and(|now| now.is_ok())
}

impl ShardedStore {
    /// Reads from one shard. Not for writes: nobody would know what became of them.
    pub(super) async fn read<'a, T>(
        &'a self,
        place: usize,
        ask: impl FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T>,
    ) -> Result<T, StoreError> {
        if !self.away[place].load(Ordering::Relaxed) {
            tokio::select! {
                answer = self.on(place, ask) => return answer,
                () = self.gone(place) => {}
            }
        }
        let words = "it does not answer. `saga --shard NAME` works on another one alone".to_owned();
        Err(self.named(place, StoreError::Unavailable(words)))
    }

    /// Ends when the shard no longer answers. A task then waits for its return, for as long as the view lives.
    async fn gone(&self, place: usize) {
        let store = Arc::clone(&self.shards.parts[place]);
        loop {
            sleep(PAUSE).await;
            if !answers(&*store).await {
                break;
            }
        }
        if !self.away[place].swap(true, Ordering::Relaxed) {
            let away = Arc::downgrade(&self.away);
            tokio::spawn(async move {
                while away.strong_count() > 0 && !answers(&*store).await {
                    sleep(PAUSE).await;
                }
                away.upgrade().inspect(|away| away[place].store(false, Ordering::Relaxed));
            });
        }
    }
}
