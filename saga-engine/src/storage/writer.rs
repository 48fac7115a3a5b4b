//! Decides how the writes of all runs reach the store: in groups, so that they share its wait for the disk. Knows no run.

use saga_store::group_commit::{CommitQueue, Grouping, Turn};
use saga_store::{Refused, Store, StoreError, Write, Written};
use std::sync::Arc;
use std::task::Poll;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// So many writes are worth a commit of their own, also beside one that is under way. Each commit has a cost, however little it writes.
const MANY: usize = 64;

/// Beyond the largest group, latency grows and nothing is gained.
const GROUPING: Grouping = Grouping { largest: 512, second_from: Some(MANY) };

/// How often a commit lets other tasks go first, at most.
const MOST_YIELDS: usize = 4;

type Answer = Result<Result<Written, Refused>, StoreError>;

/// A write, and whom to tell what became of it.
type Job = (Write, oneshot::Sender<Answer>);

/// The way to the store for all runs of a worker or a client.
#[derive(Clone)]
pub(crate) struct Writer {
    store: Arc<dyn Store>,
    queue: Arc<CommitQueue<Job>>,
    /// Where it was made: whoever writes may be gone before the commit is over.
    runtime: Handle,
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Writer").finish_non_exhaustive()
    }
}

impl Writer {
    /// A writer whose commits run in the runtime that calls this.
    pub(crate) fn start(store: Arc<dyn Store>) -> Writer {
        Writer { store, queue: CommitQueue::new(GROUPING), runtime: Handle::current() }
    }

    /// Hands a write over at once. The future ends when the write is durable or refused.
    pub(crate) fn write(&self, write: Write) -> impl Future<Output = Answer> + use<> {
        let (reply, answer) = oneshot::channel();
        if let Some(turn) = self.queue.push((write, reply), 1) {
            self.runtime.spawn(commit_all(Arc::clone(&self.store), turn));
        }
        async { answer.await.map_err(|_| StoreError::Unavailable("the engine's writer has stopped".to_owned()))? }
    }
}

/// Commits what waits, and then whatever has arrived.
async fn commit_all(store: Arc<dyn Store>, first: Turn<Job>) {
    let mut next = Some(first);
    while let Some(turn) = next {
        let (writes, replies): (Vec<Write>, Vec<_>) = turn.group();
        let is_alone = writes.len() == 1;
        if !writes.is_empty() {
            commit(&*store, writes, replies).await;
        }
        if !is_alone || turn.waiting() > 0 {
            gather(&turn).await;
        }
        next = turn.again();
    }
}

/// Lets the runs that were just answered hand in their next writes, as far as they need not wait for anything. Otherwise they would miss the next
/// commit by a moment, and two halves of all runs would take turns at twice as many commits.
async fn gather(turn: &Turn<Job>) {
    let mut before = None;
    for _ in 0..MOST_YIELDS {
        let waiting = turn.waiting();
        if waiting >= MANY || before.replace(waiting) == Some(waiting) {
            break;
        }
        behind_ready_tasks().await;
    }
}

/// Not tokio's `yield_now`: no other thread can take over a task that waits there, so a step that blocks this thread would hold up all commits.
async fn behind_ready_tasks() {
    let mut has_yielded = false;
    let yielding = std::future::poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    });
    yielding.await;
}

async fn commit(store: &dyn Store, writes: Vec<Write>, replies: Vec<oneshot::Sender<Answer>>) {
    metrics::counter!("saga_commits_total").increment(1);
    metrics::histogram!("saga_commit_writes").record(writes.len() as f64);
    let mut answers = store.commit(writes).await.map(Vec::into_iter);
    if let Err(error) = &answers {
        tracing::warn!(%error, writes = replies.len(), "a commit failed");
    }
    let cut_off = || StoreError::Unavailable("it failed before this write".to_owned());
    for reply in replies {
        // Whoever asked may be gone: then nobody needs the answer.
        let _ = reply.send(match &mut answers {
            Ok(answers) => answers.next().ok_or_else(cut_off),
            Err(error) => Err(error.clone()),
        });
    }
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
    struct Broken(Arc<AtomicBool>);

    impl Clock for Broken {
        fn now(&self) -> Timestamp {
            assert!(self.0.swap(true, Ordering::SeqCst), "the clock is broken");
            Timestamp(1)
        }
    }

    /// To a run that there is not: the answer is a refusal.
    fn post() -> Write {
        let (kind, by) = (InboxKind::Signal { name: "call".to_owned() }, "a test".to_owned());
        Write::Post(InboxPost { run: RunId::fresh(), kind, body: Vec::new(), by, note: String::new(), once: None })
    }

    async fn write(writer: &Writer) -> Result<Result<Written, Refused>, StoreError> {
        let answer = tokio::time::timeout(Duration::from_secs(10), writer.write(post()));
        answer.await.expect("nobody waits for ever")
    }

    #[tokio::test]
    async fn after_a_store_that_panicked_the_next_write_is_made() {
        let writer = Writer::start(Arc::new(MemoryStore::with_clock(Broken::default())));
        assert!(matches!(write(&writer).await, Err(StoreError::Unavailable(_))));
        let answer = write(&writer).await;
        assert!(matches!(answer, Ok(Err(Refused::NoSuchRun(_)))), "{answer:?}");
    }

    #[tokio::test]
    async fn a_commit_takes_the_writes_of_ready_tasks_and_waits_for_no_others() {
        let queue = CommitQueue::new(GROUPING);
        let turn = queue.push((post(), oneshot::channel().0), 1).unwrap();
        for is_ready in [true, false, true] {
            let queue = Arc::clone(&queue);
            tokio::spawn(async move {
                if !is_ready {
                    std::future::pending::<()>().await;
                }
                assert!(queue.push((post(), oneshot::channel().0), 1).is_none());
            });
        }
        gather(&turn).await;
        assert_eq!(turn.waiting(), 3);
    }

    #[test]
    fn whoever_writes_after_the_writers_runtime_is_gone_is_told_so() {
        let runtime = || tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_time().build().unwrap();
        let writer = runtime().block_on(async { Writer::start(Arc::new(MemoryStore::new())) });
        runtime().block_on(async {
            for _ in 0..2 {
                assert!(matches!(write(&writer).await, Err(StoreError::Unavailable(_))));
            }
        });
    }
}
