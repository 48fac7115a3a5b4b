//! Group commit: batches the writes of all runs, so that they share the store's wait for the disk.
//!
//! In a *direct claim*, a worker leases the runs that a write starts or sends a message to in that write's own commit,
//! instead of finding them at its next poll.

use crate::logging::RecentWarnings;
use saga_store::backend::{Operation, Outcome};
use saga_store::group_commit::{CommitQueue, Committer, Grouping};
use saga_store::metrics;
use saga_store::{Delivery, DirectClaim, Extras, Refused, RegisterChange, Store, StoreError, Write, Written};
use std::sync::{Arc, OnceLock, Weak};
use std::task::Poll;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// The number of queued writes that justifies the fixed cost of a second, concurrent commit.
const SECOND_COMMIT_FROM: usize = 64;

/// Larger groups would add latency without adding throughput.
const GROUPING: Grouping = Grouping { largest: 512, second_from: Some(SECOND_COMMIT_FROM) };

/// The most times that the writer yields to other tasks between two commits.
const MAX_YIELDS: usize = 4;

type WriteResult = Result<Result<Written, Refused>, StoreError>;

/// The result of a write.
pub(crate) struct Committed {
    pub(crate) result: Result<Written, Refused>,
    /// Whether this worker holds every run that the write started or sent a message to, and has woken their drivers.
    pub(crate) is_delivered: bool,
}

impl From<Result<Written, Refused>> for Committed {
    fn from(result: Result<Written, Refused>) -> Committed {
        Committed { result, is_delivered: false }
    }
}

/// A worker that claims runs in the commits that make them due.
pub(crate) trait Claimant: Send + Sync {
    fn claim_with(&self, write: &Write) -> Option<ClaimRequest>;
}

pub(crate) struct ClaimRequest {
    pub(crate) claim: DirectClaim,
    /// Called after the commit, even if the caller of the write no longer waits. Gets nothing if the write failed.
    pub(crate) receive: Receive,
}

type Receive = Box<dyn FnOnce(Vec<Delivery>) + Send>;

struct Reply {
    sender: oneshot::Sender<Result<Committed, StoreError>>,
    /// The receiver of a direct claim, and the number of runs that the write starts or sends a message to.
    claim: Option<(Receive, usize)>,
}

impl Reply {
    fn send(self, mut result: Result<Result<Outcome, Refused>, StoreError>) {
        let mut is_delivered = false;
        if let Some((receive, recipients)) = self.claim {
            let deliveries = match &mut result {
                Ok(Ok(Outcome::Delivered(_, deliveries))) => std::mem::take(deliveries),
                _ => Vec::new(),
            };
            is_delivered = deliveries.len() == recipients;
            receive(deliveries);
        }
        let committed =
            |result: Result<Outcome, _>| Committed { result: result.and_then(Outcome::into_written), is_delivered };
        // The caller may no longer be waiting.
        let _ = self.sender.send(result.map(committed));
    }
}

type Job = (Operation, Reply);

/// The write path that all runs of a worker or a client share.
#[derive(Clone)]
pub(crate) struct Writer {
    store: Arc<dyn Store>,
    queue: Arc<CommitQueue<Job>>,
    /// The runtime that commits run on. The task that submitted a write may be dropped before its commit ends.
    runtime: Handle,
    claimant: Arc<OnceLock<Weak<dyn Claimant>>>,
    warnings: Arc<RecentWarnings>,
}

impl Writer {
    /// Creates a writer whose commits run on the current runtime.
    pub(crate) fn start(store: Arc<dyn Store>) -> Writer {
        Writer {
            store,
            queue: CommitQueue::new(GROUPING),
            runtime: Handle::current(),
            claimant: Arc::default(),
            warnings: Arc::default(),
        }
    }

    /// Returns the runtime on which the engine or the client was created.
    pub(crate) fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Returns whether the store can commit [`Extras`].
    pub(crate) fn has_extras(&self) -> bool {
        self.store.operations().is_some()
    }

    /// Offers writes to `claimant` until it is dropped. Only the first call has an effect.
    pub(crate) fn offer_to(&self, claimant: &Arc<dyn Claimant>) {
        if self.has_extras() {
            self.claimant.get_or_init(|| Arc::downgrade(claimant));
        }
    }

    /// Enqueues a write immediately. The future completes when the write is durable or refused.
    ///
    /// Pass a `register` only if [`Writer::has_extras`] returns `true`.
    pub(crate) fn commit(
        &self,
        write: Write,
        register: Option<RegisterChange>,
    ) -> impl Future<Output = Result<Committed, StoreError>> + use<> {
        let recipients = match &write {
            Write::Create(_) => 0,
            Write::Append(append) => append.relatives.len(),
            Write::Post(_) => 1,
        };
        let claimant = if recipients > 0 { self.claimant.get().and_then(Weak::upgrade) } else { None };
        let request = claimant.and_then(|claimant| claimant.claim_with(&write));
        let (direct, claim) = match request {
            Some(ClaimRequest { claim, receive }) => (Some(claim), Some((receive, recipients))),
            None => (None, None),
        };
        let operation = Operation::with_extras(write, Extras { claim: direct, register });
        let (sender, result) = oneshot::channel();
        if let Some(committer) = self.queue.push((operation, Reply { sender, claim }), 1) {
            self.runtime.spawn(commit_all(Arc::clone(&self.store), Arc::clone(&self.warnings), committer));
        }
        async { result.await.map_err(|_| StoreError::Unavailable("the engine's writer has stopped".to_owned()))? }
    }

    /// Like [`Writer::commit`], for a caller that needs only the result.
    pub(crate) fn write(&self, write: Write) -> impl Future<Output = WriteResult> + use<> {
        let committed = self.commit(write, None);
        async { Ok(committed.await?.result) }
    }
}

/// Commits groups until the queue is empty.
async fn commit_all(store: Arc<dyn Store>, warnings: Arc<RecentWarnings>, first: Committer<Job>) {
    let mut next = Some(first);
    while let Some(committer) = next {
        let (writes, replies): (Vec<Operation>, Vec<Reply>) = committer.group();
        // A run that is alone has no others to wait for, so it skips `gather` below.
        let is_single = writes.len() == 1;
        if !writes.is_empty() {
            commit(&*store, &warnings, writes, replies).await;
        }
        if !is_single || committer.waiting() > 0 {
            gather(&committer).await;
        }
        next = committer.again();
    }
}

/// Yields so that the runs whose writes just completed can enqueue their next ones. Otherwise they would narrowly miss
/// the next commit, and the runs would split into two alternating groups that need twice as many commits.
async fn gather(committer: &Committer<Job>) {
    let mut before = None;
    for _ in 0..MAX_YIELDS {
        let waiting = committer.waiting();
        let has_stopped_growing = before == Some(waiting);
        if waiting >= SECOND_COMMIT_FROM || has_stopped_growing {
            break;
        }
        before = Some(waiting);
        yield_to_ready_tasks().await;
    }
}

/// Yields once. It avoids tokio's `yield_now`, because no other thread can steal a task that waits in that function. If
/// a step then blocked this thread, all commits would stall.
async fn yield_to_ready_tasks() {
    let mut has_yielded = false;
    let yielding = std::future::poll_fn(|context| {
        if has_yielded {
            return Poll::Ready(());
        }
        has_yielded = true;
        context.waker().wake_by_ref();
        Poll::Pending
    });
    yielding.await;
}

async fn commit(store: &dyn Store, warnings: &RecentWarnings, writes: Vec<Operation>, replies: Vec<Reply>) {
    metrics::counter!("saga_commits_total").increment(1);
    metrics::histogram!("saga_commit_writes").record(writes.len() as f64);
    let results = match store.operations() {
        Some(store) => store.commit_operations(writes).await,
        None => commit_writes(store, writes).await,
    };
    let mut results = results.map(Vec::into_iter);
    if let Err(error) = &results {
        warn_of_outage!(warnings, %error, writes = replies.len(), "a commit failed");
    }
    let missing_result = || StoreError::Unavailable("the commit failed before this write".to_owned());
    for reply in replies {
        reply.send(match &mut results {
            Ok(results) => results.next().ok_or_else(missing_result),
            Err(error) => Err(error.clone()),
        });
    }
}

/// Commits to a store that has no operations.
async fn commit_writes(
    store: &dyn Store,
    operations: Vec<Operation>,
) -> Result<Vec<Result<Outcome, Refused>>, StoreError> {
    let writes: Option<Vec<Write>> = operations.into_iter().map(Operation::into_write).collect();
    let writes = writes.ok_or_else(|| StoreError::Unavailable("the store no longer supports operations".to_owned()))?;
    Ok(store.commit(writes).await?.into_iter().map(|result| result.map(Outcome::Written)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_model::run::{RunId, Timestamp};
    use saga_store::{Clock, InboxKind, InboxPost, MemoryStore};
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::Duration;

    /// A clock that panics once.
    #[derive(Debug, Clone, Default)]
    struct PanickingClock(Arc<AtomicBool>);

    impl Clock for PanickingClock {
        fn now(&self) -> Timestamp {
            assert!(self.0.swap(true, Ordering::SeqCst), "the clock is broken");
            Timestamp(1)
        }
    }

    /// Returns a post to a run that does not exist, which the store refuses.
    fn post() -> Write {
        let kind = InboxKind::Signal { name: "call".to_owned() };
        let by = "a test".to_owned();
        Write::Post(InboxPost { run: RunId::fresh(), kind, body: Vec::new(), by, note: String::new(), once: None })
    }

    fn job() -> Job {
        (post().into(), Reply { sender: oneshot::channel().0, claim: None })
    }

    async fn write(writer: &Writer) -> Result<Result<Written, Refused>, StoreError> {
        let result = tokio::time::timeout(Duration::from_secs(10), writer.write(post()));
        result.await.expect("the write timed out")
    }

    #[tokio::test]
    async fn writer_recovers_after_a_store_panic() {
        let writer = Writer::start(Arc::new(MemoryStore::with_clock(PanickingClock::default())));
        assert!(matches!(write(&writer).await, Err(StoreError::Unavailable(_))));
        let result = write(&writer).await;
        assert!(matches!(result, Ok(Err(Refused::NoSuchRun(_)))), "{result:?}");
    }

    #[tokio::test]
    async fn commit_gathers_only_the_writes_of_ready_tasks() {
        let queue = CommitQueue::new(GROUPING);
        let committer = queue.push(job(), 1).unwrap();
        for is_ready in [true, false, true] {
            let queue = Arc::clone(&queue);
            tokio::spawn(async move {
                if !is_ready {
                    std::future::pending::<()>().await;
                }
                assert!(queue.push(job(), 1).is_none());
            });
        }
        gather(&committer).await;
        assert_eq!(committer.waiting(), 3);
    }

    #[test]
    fn write_fails_after_the_runtime_is_dropped() {
        let runtime = || tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_time().build().unwrap();
        let writer = runtime().block_on(async { Writer::start(Arc::new(MemoryStore::new())) });
        runtime().block_on(async {
            for _ in 0..2 {
                assert!(matches!(write(&writer).await, Err(StoreError::Unavailable(_))));
            }
        });
    }
}
