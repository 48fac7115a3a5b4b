//! Runs one request per shard, each in its own task.

use saga_store::{StoreError, StoreFuture};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::task::JoinSet;

/// A task that stores its shard's result, and returns the shard's index.
///
/// All requests share this type, because tokio's task code is compiled again for each type of future and of output.
/// With a type per request, that code is a fifth of this crate's machine code, and every user waits for it to compile.
type Task = Pin<Box<dyn Future<Output = usize> + Send>>;

/// The result of each shard that has responded, in table order.
type Results<T> = Vec<Option<Result<T, StoreError>>>;

/// The requests in flight. Dropping this aborts them.
pub(super) struct FanOut<T> {
    tasks: JoinSet<usize>,
    results: Arc<Mutex<Results<T>>>,
}

impl<T: Send + 'static> FanOut<T> {
    /// Starts the requests, which are in table order.
    pub(super) fn spawn(requests: Vec<StoreFuture<'static, T>>) -> FanOut<T> {
        let mut fan_out = FanOut { tasks: JoinSet::new(), results: Arc::default() };
        for (shard, request) in requests.into_iter().enumerate() {
            let results = Arc::clone(&fan_out.results);
            lock(&results).push(None);
            let task: Task = Box::pin(async move {
                let result = request.await;
                lock(&results)[shard] = Some(result);
                shard
            });
            fan_out.tasks.spawn(task);
        }
        fan_out
    }

    /// Returns the next response to arrive, with its shard, or `None` after the last. A panic becomes an error.
    pub(super) async fn next(&mut self) -> Option<Result<(usize, T), StoreError>> {
        match self.tasks.join_next().await? {
            Ok(shard) => {
                let result = lock(&self.results)[shard].take()?;
                Some(result.map(|response| (shard, response)))
            }
            Err(error) => Some(Err(StoreError::Unavailable(error.to_string()))),
        }
    }

    /// Waits for all shards, and returns their results in table order. A panic is propagated.
    pub(super) async fn join_all(self) -> Vec<Result<T, StoreError>> {
        self.tasks.join_all().await;
        std::mem::take(&mut *lock(&self.results)).into_iter().flatten().collect()
    }
}

fn lock<T>(results: &Mutex<T>) -> MutexGuard<'_, T> {
    results.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    /// Returns the requests of two shards. The first responds only after the second has failed.
    fn in_reverse_order() -> FanOut<&'static str> {
        let (finished, wait) = oneshot::channel();
        FanOut::spawn(vec![
            Box::pin(async move {
                wait.await.unwrap();
                Ok("first")
            }),
            Box::pin(async move {
                finished.send(()).unwrap();
                Err(StoreError::Unavailable("second".to_owned()))
            }),
        ])
    }

    #[tokio::test]
    async fn all_results_are_in_table_order() {
        let results = in_reverse_order().join_all().await;
        assert!(matches!(results[..], [Ok("first"), Err(_)]), "{results:?}");
    }

    #[tokio::test]
    async fn single_results_are_in_order_of_arrival() {
        let mut fan_out = in_reverse_order();
        assert!(matches!(fan_out.next().await, Some(Err(_))));
        assert!(matches!(fan_out.next().await, Some(Ok((0, "first")))));
        assert!(fan_out.next().await.is_none());
    }

    #[tokio::test]
    async fn a_panic_does_not_hide_the_response_of_another_shard() {
        let mut fan_out = FanOut::spawn(vec![Box::pin(async { panic!("a bug") }), Box::pin(async { Ok("second") })]);
        assert!(matches!(fan_out.next().await, Some(Err(StoreError::Unavailable(_)))));
        assert!(matches!(fan_out.next().await, Some(Ok((1, "second")))));
    }
}
