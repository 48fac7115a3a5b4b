//! Group commit on two connections: while one waits for the disk, the server executes the other's statements.
//!
//! A group with both kinds of writes sends its fast path on the other connection, if that is idle.
//!
//! If the database rejects a group, it is bisected, so that only the offending write is refused. Results are returned
//! only after the commit.
//!
//! The two kinds are *fast-path* writes, which take one statement, and all others, which load their runs in a
//! transaction. A *job* is the writes of one caller, and a *group* is the jobs that are committed together. A write is
//! *in doubt* if it may have committed although its caller will retry it.

use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::{DedicatedConnection, work};
use crate::fast_path::{self, InDoubtWrites};
use crate::fault::Fault;
use crate::grants;
use crate::kernel_transaction::Tx;
use crate::statements::Statements;
use crate::uncancellable::Uncancellable;
use saga_model::run::Timestamp;
use saga_store::backend::{FastWrite, Operation, Outcome, execute};
use saga_store::group_commit::{CommitQueue, Committer, Grouping};
use saga_store::{Clock, Refused, StoreError};
use sqlx::{Connection, PgConnection};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{OwnedMutexGuard, oneshot};

/// An operation, shared so that a retry need not copy it.
type SharedOperation = Arc<Operation>;
type WriteResult = Result<Outcome, Refused>;
type WriteResults = Vec<WriteResult>;

/// A group is full at 1,024 writes. A single waiting job is enough to use the second connection, because the first
/// connection may be blocked on a lock.
const GROUPING: Grouping = Grouping { largest: 1_024, second_from: Some(1) };

/// The delay before retrying a second connection that could not be opened.
const RECONNECT_DELAY: Duration = Duration::from_secs(5);

struct Job {
    operations: Vec<SharedOperation>,
    sender: oneshot::Sender<Result<WriteResults, StoreError>>,
}

/// A handle to the commit queue. The connections close when it is dropped and all queued writes are done.
#[derive(Clone)]
pub(crate) struct Writer {
    queue: Arc<CommitQueue<Job>>,
    connections: WriteConnections,
    runtime: Handle,
    /// Whether the last commit failed because of the schema or its privileges.
    pub(crate) schema_broken: Arc<AtomicBool>,
}

type WriteConnections = [Arc<tokio::sync::Mutex<WriteConnection>>; 2];

impl Writer {
    pub(crate) fn start(
        dedicated: DedicatedConnection,
        statements: &Arc<Statements>,
        clock: &Option<Arc<dyn Clock>>,
        cursor: &ClaimCursor,
    ) -> Writer {
        let in_doubt = Arc::new(Mutex::new(InDoubtWrites::default()));
        let schema_broken = Arc::new(AtomicBool::new(false));
        let connection = |dedicated| WriteConnection {
            dedicated,
            statements: Arc::clone(statements),
            clock: clock.clone(),
            cursor: cursor.clone(),
            in_doubt: Arc::clone(&in_doubt),
            schema_broken: Arc::clone(&schema_broken),
        };
        let second = dedicated.another();
        let connections = [dedicated, second].map(connection).map(tokio::sync::Mutex::new).map(Arc::new);
        Writer { queue: CommitQueue::new(GROUPING), connections, runtime: Handle::current(), schema_broken }
    }

    /// Removes and returns the connections that have been idle for `timeout`, except the first if `keeps_one` is set.
    pub(crate) fn take_idle(&self, timeout: Duration, keeps_one: bool) -> impl Iterator<Item = PgConnection> {
        self.connections
            .iter()
            .skip(usize::from(keeps_one))
            .filter_map(move |connection| connection.try_lock().ok()?.dedicated.take_if_idle(timeout))
    }

    /// Commits the operations, and returns once they are durable. The commit continues if the future is dropped.
    pub(crate) async fn perform(&self, operations: Vec<SharedOperation>) -> Result<WriteResults, StoreError> {
        let (sender, mut receiver) = oneshot::channel();
        let weight = operations.len();
        if let Some(committer) = self.queue.push(Job { operations, sender }, weight) {
            // Commit in the caller's task. With a spawned task, the runtime would move every commit to another thread.
            tokio::select! {
                biased;
                () = Uncancellable::new(serve(self.connections.clone(), committer), &self.runtime) => {}
                results = &mut receiver => return results.map_err(|_| writer_stopped())?,
            }
        }
        receiver.await.map_err(|_| writer_stopped())?
    }
}

fn writer_stopped() -> StoreError {
    StoreError::Unavailable("the store cannot write, because the async runtime that opened it has shut down".to_owned())
}

/// Commits the queued groups until the queue is empty.
async fn serve(connections: WriteConnections, first: Committer<Job>) {
    let mut next = Some(first);
    while let Some(committer) = next {
        let replies = lock_connection(&connections).await.commit_all(committer.group(), &connections).await;
        // Do this before replying: a caller may write again at once, and should find the first connection free.
        next = committer.again();
        for (sender, results) in replies {
            // The caller may have dropped its future.
            drop(sender.send(results));
        }
    }
}

/// Locks the first connection, or the second if the first is busy or disconnected.
///
/// The second connection takes work only once it is open. It connects in the background when work is waiting. A server
/// that refuses or ignores new connections therefore cannot fail a write that the first connection could commit.
async fn lock_connection([first, second]: &WriteConnections) -> OwnedMutexGuard<WriteConnection> {
    let connected = async {
        loop {
            let second = Arc::clone(second).lock_owned().await;
            if second.dedicated.is_ready() {
                return second;
            }
            tokio::spawn(connect(second));
        }
    };
    let free = tokio::select! {
        biased;
        first = Arc::clone(first).lock_owned() => first,
        second = connected => second,
    };
    if free.dedicated.is_ready() {
        return free;
    }
    try_lock_if_ready(second).unwrap_or(free)
}

/// Locks a connection if it is idle and open.
fn try_lock_if_ready(
    connection: &Arc<tokio::sync::Mutex<WriteConnection>>,
) -> Option<OwnedMutexGuard<WriteConnection>> {
    let connection = Arc::clone(connection).try_lock_owned().ok()?;
    if connection.dedicated.is_ready() { Some(connection) } else { None }
}

/// Locks a connection that is idle and open. If the second one is only not open yet, opens it for a later group.
fn idle_connection([first, second]: &WriteConnections) -> Option<OwnedMutexGuard<WriteConnection>> {
    let Ok(second) = Arc::clone(second).try_lock_owned() else {
        return try_lock_if_ready(first);
    };
    if second.dedicated.is_ready() {
        return Some(second);
    }
    tokio::spawn(connect(second));
    None
}

async fn connect(mut second: OwnedMutexGuard<WriteConnection>) {
    if let Err(fault) = second.dedicated.perform(work!(connection, [] connection.ping())).await {
        tracing::debug!(error = %fault.into_store_error(), "cannot open a second connection for writes; continuing with one");
        tokio::time::sleep(RECONNECT_DELAY).await;
    }
}

type Reply = (oneshot::Sender<Result<WriteResults, StoreError>>, Result<WriteResults, StoreError>);

struct WriteConnection {
    dedicated: DedicatedConnection,
    statements: Arc<Statements>,
    clock: Option<Arc<dyn Clock>>,
    cursor: ClaimCursor,
    /// Shared by both connections, because a write may be retried on the other one.
    in_doubt: Arc<Mutex<InDoubtWrites>>,
    schema_broken: Arc<AtomicBool>,
}

impl WriteConnection {
    /// Commits the operations of a group, and splits the results by job.
    async fn commit_all(&mut self, batch: Vec<Job>, connections: &WriteConnections) -> Vec<Reply> {
        let operations: Vec<SharedOperation> = batch.iter().flat_map(|job| job.operations.iter().cloned()).collect();
        let (results, failure) = self.commit_operations(&operations, connections).await;
        let mut results = results.into_iter();
        let mut replies = Vec::with_capacity(batch.len());
        for Job { operations, sender } in batch {
            let job_results: Vec<_> = results.by_ref().take(operations.len()).collect();
            let reply = match &failure {
                Some(error) if job_results.iter().any(Option::is_none) => {
                    self.partial_results(&operations, job_results, error)
                }
                _ => Ok(job_results.into_iter().flatten().collect()),
            };
            replies.push((sender, reply));
        }
        replies
    }

    fn in_doubt(&self) -> MutexGuard<'_, InDoubtWrites> {
        self.in_doubt.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Handles a job that failed partway. Acknowledges its writes up to the first one that has no result. The caller
    /// retries the remaining writes, so those that did commit are marked as in doubt.
    fn partial_results(
        &mut self,
        operations: &[SharedOperation],
        results: Vec<Option<WriteResult>>,
        error: &StoreError,
    ) -> Result<WriteResults, StoreError> {
        let first_unknown = results.iter().position(Option::is_none).unwrap_or(results.len());
        for (operation, result) in operations.iter().zip(&results).skip(first_unknown) {
            if let (Some(write), Some(Ok(_))) = (operation.as_write(), result) {
                self.in_doubt().add(write);
            }
        }
        let prefix: WriteResults = results.into_iter().take(first_unknown).flatten().collect();
        if prefix.is_empty() { Err(error.clone()) } else { Ok(prefix) }
    }

    /// Commits eligible writes on the fast path, and the rest in transactions. If the store fails, the operations
    /// without a result have an unknown outcome.
    async fn commit_operations(
        &mut self,
        operations: &[SharedOperation],
        connections: &WriteConnections,
    ) -> (Vec<Option<WriteResult>>, Option<StoreError>) {
        let fast = self.fast_path_indexes(operations);
        let is_mixed = !fast.is_empty() && fast.len() < operations.len();
        let other_connection = if is_mixed { idle_connection(connections) } else { None };
        let (mut results, mut failure): (Vec<_>, _) = match other_connection {
            // The two parts share no run, key or register, so their order does not matter.
            Some(mut other) => {
                let general = (0..operations.len()).filter(|index| fast.binary_search(index).is_err()).collect();
                let fast = &fast;
                let mut committed = vec![None; operations.len()];
                let (written, failure) = tokio::join!(
                    Box::pin(async move { other.try_fast_path(operations, fast).await }),
                    self.commit_part(operations, general, &mut committed)
                );
                (written.into_iter().zip(committed).map(|(fast, general)| fast.or(general)).collect(), failure)
            }
            None => (self.try_fast_path(operations, &fast).await, None),
        };
        // Commit the operations that have no result yet, including those that the fast path did not write.
        if failure.is_none() {
            let rest = (0..operations.len()).filter(|index| results[*index].is_none()).collect();
            failure = self.commit_part(operations, rest, &mut results).await;
        }
        (results, failure)
    }

    /// Commits the operations with these indexes in transactions, and fills in their results. Returns the store's error.
    async fn commit_part(
        &mut self,
        operations: &[SharedOperation],
        indexes: Vec<usize>,
        results: &mut [Option<WriteResult>],
    ) -> Option<StoreError> {
        if indexes.is_empty() {
            return None;
        }
        let part: Vec<SharedOperation> = indexes.iter().map(|index| operations[*index].clone()).collect();
        // Boxed: the future is large, and most commits do not need it.
        let (done, failure) = Box::pin(self.commit_bisecting(&part)).await;
        for (index, result) in indexes.into_iter().zip(done) {
            results[index] = Some(result);
        }
        failure
    }

    /// Commits the operations in order. Bisects a transaction that the database rejects.
    async fn commit_bisecting(&mut self, operations: &[SharedOperation]) -> (WriteResults, Option<StoreError>) {
        // A stack of parts. The second half of a rejected part is pushed first, so that the results stay in order.
        let mut remaining = vec![operations];
        let mut results = WriteResults::with_capacity(operations.len());
        while let Some(part) = remaining.pop() {
            let fault = match self.commit(part).await {
                Ok(done) => {
                    results.extend(done);
                    continue;
                }
                Err(fault) => fault,
            };
            match (fault.refusal(), part) {
                (Some(refused), [_]) => results.push(Err(refused)),
                (Some(_), _) => {
                    let (first, second) = part.split_at(part.len() / 2);
                    remaining.extend([second, first]);
                }
                (None, _) => {
                    let error = self.explain(fault).await;
                    tracing::debug!(%error, "a commit of the PostgreSQL store failed");
                    return (results, Some(error));
                }
            }
        }
        (results, None)
    }

    /// Converts a fault to an error, with advice if a table or a privilege is missing.
    async fn explain(&mut self, fault: Fault) -> StoreError {
        let statements = Arc::clone(&self.statements);
        self.schema_broken.store(fault.is_schema_error(), Ordering::Release);
        if fault.is_schema_error()
            && let Ok(Some(missing)) = self
                .dedicated
                .perform(work!(connection, [statements] grants::missing(connection, &statements, true)))
                .await
        {
            return StoreError::Unavailable(missing);
        }
        fault.into_store_error()
    }

    /// Commits the operations in one transaction. That resolves those which were in doubt.
    async fn commit(&mut self, operations: &[SharedOperation]) -> Result<WriteResults, Fault> {
        let statements = Arc::clone(&self.statements);
        let clock = self.clock.clone();
        let all: Arc<[SharedOperation]> = operations.into();
        let in_doubt = self.in_doubt().clone();
        let work = work!(connection, [statements, clock, all, in_doubt] execute_batch(connection, &statements, clock.as_deref().map(Clock::reading), &all, &in_doubt));
        let (results, due) = self.dedicated.transact(work).await?;
        self.schema_broken.store(false, Ordering::Release);
        self.cursor.mark_due(due);
        for write in operations.iter().filter_map(|operation| operation.as_write()) {
            self.in_doubt().settle(write);
        }
        Ok(results)
    }

    /// Returns the indexes of the operations that may take the fast path, in ascending order.
    fn fast_path_indexes(&self, operations: &[SharedOperation]) -> Vec<usize> {
        let is_certain =
            |index: &usize| operations[*index].as_write().is_some_and(|write| !self.in_doubt().contains(write));
        FastWrite::candidates(operations).into_iter().filter(is_certain).collect()
    }

    /// Tries the fast path for the operations with these indexes. The result is `None` for each one that it did not write.
    async fn try_fast_path(&mut self, operations: &[SharedOperation], indexes: &[usize]) -> Vec<Option<WriteResult>> {
        let mut results = vec![None; operations.len()];
        // Connect first: a write that was never sent is not in doubt.
        if indexes.is_empty() || self.dedicated.connection().await.is_err() {
            return results;
        }
        let all: Arc<[SharedOperation]> = indexes.iter().map(|index| Arc::clone(&operations[*index])).collect();
        let statements = Arc::clone(&self.statements);
        let now = self.clock.as_deref().map(Clock::reading);
        let sent = Arc::clone(&all);
        let work = work!(connection, [statements, all] fast_path::write(connection, &statements, &all, now));
        match self.dedicated.perform_once(work).await {
            Ok(written) => {
                self.cursor.mark_due(written.iter().flatten().filter_map(|(_, due)| *due).min());
                for (index, written) in indexes.iter().zip(written) {
                    results[*index] = written.map(|(outcome, _)| Ok(outcome));
                }
            }
            // The statement may have committed: its connection was lost, or the lookup of its commit has failed, which
            // shows as `Unavailable`.
            Err(fault) if fault.is_lost() || matches!(fault, Fault::Store(StoreError::Unavailable(_))) => {
                for write in sent.iter().filter_map(|operation| operation.as_write()) {
                    self.in_doubt().add(write);
                }
            }
            // The fallback to a transaction finds out which write is at fault.
            Err(_) => {}
        }
        results
    }
}

/// Executes operations in an open transaction. Also returns [`Tx::due`].
async fn execute_batch(
    connection: &mut PgConnection,
    statements: &Statements,
    clock: Option<Timestamp>,
    operations: &[SharedOperation],
    in_doubt: &InDoubtWrites,
) -> Result<(WriteResults, Option<Timestamp>), Fault> {
    let mut tx = Tx::new(connection, statements, clock);
    let mut results = execute(&mut tx, operations).await?;
    let due = tx.due;
    for (operation, result) in operations.iter().zip(&mut results) {
        if let Some(write) = operation.as_write()
            && in_doubt.contains(write)
            && let Some(done) = fast_path::earlier_result(&mut *connection, statements, write, result).await?
        {
            *result = Ok(Outcome::Written(done));
        }
    }
    Ok((results, due))
}
