//! The writer thread, which owns the write connection and commits jobs in batches.
//!
//! A failed job leaves no changes and does not affect the others in its batch. Results are sent only after the commit.

use crate::database::Database;
use crate::fault::{Fault, begin_write, retry_while_busy, store_error};
use crate::options::{Location, LockTimeouts};
use crate::wal::Wal;
use rusqlite::Connection;
use saga_store::StoreError;
use saga_store::group_commit::{CommitQueue, Committer, Grouping};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;

/// SQLite has one writer.
const GROUPING: Grouping = Grouping { largest: 128, second_from: None };

/// The order of a job within its batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    /// Lease renewals, which must not be delayed by other writes.
    High,
    /// All other jobs, in order of arrival.
    Normal,
}

/// Whether each unit of work gets a savepoint. A savepoint costs as much as the work itself, and work rarely fails
/// after changing rows, so a batch first runs without them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Savepoints {
    /// If work fails after changing rows, the transaction is rolled back and retried with savepoints.
    Off,
    On,
}

trait Job: Send {
    fn priority(&self) -> Priority;
    /// May be called again after the transaction was rolled back.
    fn work(&mut self, connection: &Connection, savepoints: Savepoints) -> Result<(), Fault>;
    fn reply(self: Box<Self>, durable: Result<(), StoreError>);
}

struct Task<T, F> {
    priority: Priority,
    work: F,
    value: Option<T>,
    reply: oneshot::Sender<Result<T, StoreError>>,
}

impl<T: Send, F: Fn(&Connection, Savepoints) -> Result<T, Fault> + Send> Job for Task<T, F> {
    fn priority(&self) -> Priority {
        self.priority
    }

    fn work(&mut self, connection: &Connection, savepoints: Savepoints) -> Result<(), Fault> {
        self.value = None;
        self.value = Some((self.work)(connection, savepoints)?);
        Ok(())
    }

    fn reply(self: Box<Self>, durable: Result<(), StoreError>) {
        let Task { value, reply, work, .. } = *self;
        // Drop the closure before replying: see `SqliteBackend::commit`.
        drop(work);
        // The caller may have stopped waiting.
        drop(reply.send(durable.and_then(|()| value.ok_or_else(thread_ended))));
    }
}

fn thread_ended() -> StoreError {
    StoreError::Unavailable("the store's writer thread has ended".to_owned())
}

/// A handle to the writer thread, which exits once all handles are dropped and all queued jobs are done.
#[derive(Clone)]
pub(crate) struct Writer {
    queue: Arc<CommitQueue<Box<dyn Job>>>,
    thread: Sender<Committer<Box<dyn Job>>>,
}

impl Writer {
    pub(crate) fn start(connection: Connection, database: Database) -> Result<Writer, StoreError> {
        let (thread, committers) = channel();
        std::thread::Builder::new()
            .name("saga-sqlite".to_owned())
            .spawn(move || {
                let log = Wal::new(&database.location);
                Thread { connection: Some(connection), database, log }.run(&committers);
            })
            .map_err(|error| StoreError::Unavailable(format!("cannot start the writer thread: {error}")))?;
        Ok(Writer { queue: CommitQueue::new(GROUPING), thread })
    }

    /// Runs `work` in a transaction, and returns after the commit. Once queued, it runs even if the future is dropped.
    pub(crate) async fn perform<T: Send + 'static>(
        &self,
        priority: Priority,
        work: impl Fn(&Connection, Savepoints) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (reply, result) = oneshot::channel();
        let task = Task { priority, work, value: None, reply };
        if let Some(committer) = self.queue.push(Box::new(task), 1) {
            self.thread.send(committer).map_err(|_| thread_ended())?;
        }
        result.await.map_err(|_| thread_ended())?
    }
}

struct Thread {
    /// `None` after a failure. The next batch reconnects.
    connection: Option<Connection>,
    database: Database,
    log: Wal,
}

impl Thread {
    fn run(mut self, committers: &Receiver<Committer<Box<dyn Job>>>) {
        let mut next = None;
        while let Some(committer) = next.or_else(|| committers.recv().ok()) {
            let mut batch: Vec<Box<dyn Job>> = committer.group();
            batch.sort_by_key(|job| job.priority());
            let mut failures = Vec::new();
            let durable = self.transact(&mut batch, &mut failures);
            for (index, job) in batch.into_iter().enumerate() {
                // The failure of the whole transaction takes precedence over that of a job.
                let result = match failures.iter().find(|(failed, _)| *failed == index) {
                    Some((_, error)) if durable.is_ok() => Err(error.clone()),
                    _ => durable.clone(),
                };
                job.reply(result);
            }
            match &self.connection {
                Some(connection) => self.log.truncate_if_large(connection, &self.database.timeouts),
                None => self.log.close(),
            }
            next = committer.again();
        }
    }

    /// Runs all jobs in one transaction. `failures` receives the index and error of each job that failed by itself.
    fn transact(
        &mut self,
        batch: &mut [Box<dyn Job>],
        failures: &mut Vec<(usize, StoreError)>,
    ) -> Result<(), StoreError> {
        let database = &self.database;
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => database.connect_for_writing()?,
        };
        // Check after the commit, so that no write to a file that was already gone is acknowledged.
        let outcome =
            commit_jobs(&connection, &database.timeouts, batch, failures).and_then(|()| database.check_file());
        if let Err(error) = &outcome {
            tracing::warn!(%error, "a commit of the SQLite store failed; the store acknowledges none of its writes");
        }
        let is_clean = connection.is_autocommit() || connection.execute_batch("ROLLBACK").is_ok();
        // After a failure the connection's state is unknown, so discard it, unless it holds an in-memory database.
        let is_reusable = outcome.is_ok() && is_clean;
        if is_reusable || matches!(database.location, Location::Memory) {
            self.connection = Some(connection);
        }
        outcome
    }
}

/// Runs the jobs and commits. If one fails after changing rows, rolls back and runs them all again with savepoints.
fn commit_jobs(
    connection: &Connection,
    timeouts: &LockTimeouts,
    batch: &mut [Box<dyn Job>],
    failures: &mut Vec<(usize, StoreError)>,
) -> Result<(), StoreError> {
    let mut savepoints = Savepoints::Off;
    loop {
        begin_write(connection, timeouts)?;
        match run_jobs(connection, batch, failures, savepoints) {
            Err(Fault::PartialWrite) if savepoints == Savepoints::Off => {
                connection.execute_batch("ROLLBACK").map_err(store_error)?;
                failures.clear();
                savepoints = Savepoints::On;
            }
            done => {
                done.map_err(Fault::into_store_error)?;
                retry_while_busy(timeouts, || connection.prepare_cached("COMMIT")?.execute([]))?;
                return Ok(());
            }
        }
    }
}

fn run_jobs(
    connection: &Connection,
    batch: &mut [Box<dyn Job>],
    failures: &mut Vec<(usize, StoreError)>,
    savepoints: Savepoints,
) -> Result<(), Fault> {
    for (index, job) in batch.iter_mut().enumerate() {
        if let Err(fault) = atomically(connection, savepoints, || job.work(connection, savepoints))? {
            failures.push((index, fault.into_store_error()));
        }
    }
    Ok(())
}

/// Runs `work` so that it leaves no changes if it fails. The outer error means that the whole transaction is lost or
/// must be rolled back.
pub(crate) fn atomically<T>(
    connection: &Connection,
    savepoints: Savepoints,
    work: impl FnOnce() -> Result<T, Fault>,
) -> Result<Result<T, Fault>, Fault> {
    if savepoints == Savepoints::Off {
        let before = connection.total_changes();
        return match work() {
            // Some errors, such as a full disk, roll the transaction back automatically.
            Err(fault) if connection.is_autocommit() => Err(fault),
            Err(_) if connection.total_changes() != before => Err(Fault::PartialWrite),
            outcome => Ok(outcome),
        };
    }
    connection.prepare_cached("SAVEPOINT alone")?.execute([])?;
    let outcome = work();
    let execute = |statement| connection.prepare_cached(statement)?.execute([]);
    if let Err(fault) = outcome {
        // If the transaction was rolled back automatically, report the original error and not the missing savepoint.
        let is_undone = execute("ROLLBACK TO alone").is_ok() && execute("RELEASE alone").is_ok();
        return if is_undone { Ok(Err(fault)) } else { Err(fault) };
    }
    execute("RELEASE alone")?;
    Ok(outcome)
}
