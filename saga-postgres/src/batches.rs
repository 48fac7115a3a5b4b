//! Combines concurrent requests of one kind into one statement, so that they share a round trip.
//!
//! A run with an `exclusive` key reads and writes several registers in sequence. Each batch takes the requests that
//! arrived during the previous one, so a single request is not delayed.

use saga_store::StoreError;
use saga_store::group_commit::{CommitQueue, Committer, Grouping};
use std::sync::Arc;
use tokio::sync::oneshot;

/// The weight of a request is the number of rows that it can read or write.
const GROUPING: Grouping = Grouping { largest: 2_000, second_from: None };

/// A request of type `Q`, and the channel for its answer of type `A`.
type Job<Q, A> = (Q, oneshot::Sender<Result<A, StoreError>>);

/// The waiting requests of one kind. Clones share them.
pub(crate) struct Batches<Q, A>(Arc<CommitQueue<Job<Q, A>>>);

impl<Q, A> Default for Batches<Q, A> {
    fn default() -> Self {
        Batches(CommitQueue::new(GROUPING))
    }
}

impl<Q, A> Clone for Batches<Q, A> {
    fn clone(&self) -> Self {
        Batches(Arc::clone(&self.0))
    }
}

impl<Q: Send + 'static, A: Send + 'static> Batches<Q, A> {
    /// Answers one request. `run` returns the answers to a batch in order, and is called in a task of its own.
    pub(crate) async fn submit<F>(
        &self,
        request: Q,
        weight: usize,
        run: impl Fn(Vec<Q>) -> F + Send + 'static,
    ) -> Result<A, StoreError>
    where
        F: Future<Output = Result<Vec<A>, StoreError>> + Send + 'static,
    {
        let (sender, answer) = oneshot::channel();
        if let Some(committer) = self.0.push((request, sender), weight.max(1)) {
            tokio::spawn(run_all(committer, run));
        }
        answer.await.map_err(|_| StoreError::Unavailable("the async runtime has shut down".to_owned()))?
    }
}

/// Runs one batch after another until no request is waiting. Skips the requests whose callers have stopped waiting.
async fn run_all<Q, A, F>(first: Committer<Job<Q, A>>, run: impl Fn(Vec<Q>) -> F)
where
    F: Future<Output = Result<Vec<A>, StoreError>>,
{
    let mut next = Some(first);
    while let Some(committer) = next {
        let jobs: Vec<Job<Q, A>> = committer.group();
        let (requests, senders): (Vec<Q>, Vec<_>) = jobs.into_iter().filter(|(_, sender)| !sender.is_closed()).unzip();
        let answers = if requests.is_empty() { Ok(Vec::new()) } else { run(requests).await };
        // A caller may have stopped waiting.
        match answers {
            Ok(answers) => {
                for (sender, answer) in senders.into_iter().zip(answers) {
                    drop(sender.send(Ok(answer)));
                }
            }
            Err(error) => {
                for sender in senders {
                    drop(sender.send(Err(error.clone())));
                }
            }
        }
        next = committer.again();
    }
}
