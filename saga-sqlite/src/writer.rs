//! The one connection that writes, on a thread of its own.
//!
//! Decides that a job which fails leaves no trace and spoils no other, and that answers are given only after the commit. Knows no saga.

use crate::connection::{Purpose, connect};
use crate::fault::{Fault, patiently, store};
use crate::options::{Patience, Place};
use crate::wal::Log;
use crate::watch::Watch;
use rusqlite::Connection;
use saga_store::StoreError;
use saga_store::group_commit::{CommitQueue, Grouping, Turn};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;

/// SQLite has one writer.
const GROUPING: Grouping = Grouping { largest: 128, second_from: None };

/// How soon a job is done among those that wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// Renewals: a lease must not be lost because others write.
    First,
    /// All others, in the order in which they arrived.
    Next,
}

/// How work that fails is kept from leaving a trace. A savepoint costs as much as the work that it guards, and hardly any work fails behind
/// a change: so savepoints are set only where that has happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guard {
    /// Nothing is set. A failure behind a change spoils the transaction: it is rolled back, and done again with savepoints.
    None,
    /// A savepoint around each piece of work.
    Savepoints,
}

/// Work within a transaction, and whom to tell when that is durable.
trait Job: Send {
    fn urgency(&self) -> Urgency;
    /// May be called again after the transaction was rolled back.
    fn work(&mut self, connection: &Connection, guard: Guard) -> Result<(), Fault>;
    fn answer(self: Box<Self>, durable: Result<(), StoreError>);
}

struct Task<T, F> {
    urgency: Urgency,
    work: F,
    value: Option<T>,
    answer: oneshot::Sender<Result<T, StoreError>>,
}

impl<T: Send, F: Fn(&Connection, Guard) -> Result<T, Fault> + Send> Job for Task<T, F> {
    fn urgency(&self) -> Urgency {
        self.urgency
    }

    fn work(&mut self, connection: &Connection, guard: Guard) -> Result<(), Fault> {
        self.value = None;
        self.value = Some((self.work)(connection, guard)?);
        Ok(())
    }

    fn answer(self: Box<Self>, durable: Result<(), StoreError>) {
        let Task { value, answer, work, .. } = *self;
        // Before the answer: see `SqliteBackend::commit`.
        drop(work);
        // Nobody may be waiting any more; the work is done all the same.
        drop(answer.send(durable.and_then(|()| value.ok_or_else(gone))));
    }
}

fn gone() -> StoreError {
    StoreError::Unavailable("the store's writer thread has ended".to_owned())
}

/// The way to the writer's thread. It ends when this is dropped and everything that was asked for is done.
#[derive(Clone)]
pub(crate) struct Writer {
    queue: Arc<CommitQueue<Box<dyn Job>>>,
    thread: Sender<Turn<Box<dyn Job>>>,
}

impl Writer {
    /// Starts the thread with a connection that is ready.
    pub(crate) fn start(
        connection: Connection,
        place: Place,
        watch: Watch,
        patience: Patience,
    ) -> Result<Writer, StoreError> {
        let (thread, turns) = channel();
        std::thread::Builder::new()
            .name("saga-sqlite".to_owned())
            .spawn(move || {
                let log = Log::of(&place);
                Thread { connection: Some(connection), place, watch, patience, log }.run(&turns);
            })
            .map_err(|error| StoreError::Unavailable(format!("cannot start the writer thread: {error}")))?;
        Ok(Writer { queue: CommitQueue::new(GROUPING), thread })
    }

    /// Does `work` in a transaction and answers when it is durable. It is done even if nobody waits for the answer.
    pub(crate) async fn perform<T: Send + 'static>(
        &self,
        urgency: Urgency,
        work: impl Fn(&Connection, Guard) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (answer, answered) = oneshot::channel();
        let task = Task { urgency, work, value: None, answer };
        if let Some(turn) = self.queue.push(Box::new(task), 1) {
            self.thread.send(turn).map_err(|_| gone())?;
        }
        answered.await.map_err(|_| gone())?
    }
}

struct Thread {
    /// `None` after a failure: it is opened again for the next jobs.
    connection: Option<Connection>,
    place: Place,
    watch: Watch,
    patience: Patience,
    log: Log,
}

impl Thread {
    fn run(mut self, turns: &Receiver<Turn<Box<dyn Job>>>) {
        let mut next = None;
        while let Some(turn) = next.or_else(|| turns.recv().ok()) {
            let mut batch: Vec<Box<dyn Job>> = turn.group();
            batch.sort_by_key(|job| job.urgency());
            let mut failures = Vec::new();
            let durable = self.transact(&mut batch, &mut failures);
            for (place, job) in batch.into_iter().enumerate() {
                let own = failures.iter().find(|(failed, _)| *failed == place).map(|(_, error)| error.clone());
                job.answer(durable.clone().and(own.map_or(Ok(()), Err)));
            }
            match &self.connection {
                Some(connection) => self.log.keep_short(connection, &self.patience),
                None => self.log.close(),
            }
            next = turn.again();
        }
    }

    /// Does all jobs and commits once. `failures`: those that failed alone.
    fn transact(
        &mut self,
        batch: &mut [Box<dyn Job>],
        failures: &mut Vec<(usize, StoreError)>,
    ) -> Result<(), StoreError> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => {
                self.watch.check()?;
                connect(&self.place, Purpose::Write, &self.patience)?
            }
        };
        // Looked at after the commit: what was durable before the file went is no longer ours to lose.
        let outcome = attempt(&connection, &self.patience, batch, failures).and_then(|()| self.watch.check());
        if let Err(error) = &outcome {
            tracing::warn!(%error, "a commit of the SQLite store failed; the store acknowledges none of its writes");
        }
        let clean = connection.is_autocommit() || connection.execute_batch("ROLLBACK").is_ok();
        // After a failure a connection is in doubt: a file is opened again, memory has nowhere else to go.
        if matches!(self.place, Place::Memory) || (outcome.is_ok() && clean) {
            self.connection = Some(connection);
        }
        outcome
    }
}

fn attempt(
    connection: &Connection,
    patience: &Patience,
    batch: &mut [Box<dyn Job>],
    failures: &mut Vec<(usize, StoreError)>,
) -> Result<(), StoreError> {
    let mut guard = Guard::None;
    loop {
        patiently(patience, || connection.prepare_cached("BEGIN IMMEDIATE")?.execute([]))?;
        match together(connection, batch, failures, guard) {
            Err(Fault::Spoiled) if guard == Guard::None => {
                connection
                    .prepare_cached("ROLLBACK")
                    .and_then(|mut undo| undo.execute([]))
                    .map_err(|error| store(&error))?;
                failures.clear();
                guard = Guard::Savepoints;
            }
            done => {
                done.map_err(Fault::store)?;
                patiently(patience, || connection.prepare_cached("COMMIT")?.execute([]))?;
                return Ok(());
            }
        }
    }
}

fn together(
    connection: &Connection,
    batch: &mut [Box<dyn Job>],
    failures: &mut Vec<(usize, StoreError)>,
    guard: Guard,
) -> Result<(), Fault> {
    for (place, job) in batch.iter_mut().enumerate() {
        if let Err(fault) = alone(connection, guard, || job.work(connection, guard))? {
            failures.push((place, fault.store()));
        }
    }
    Ok(())
}

/// Does `work` so that it leaves no trace if it fails. The outer error says that the transaction itself is lost, or spoiled.
pub(crate) fn alone<T>(
    connection: &Connection,
    guard: Guard,
    work: impl FnOnce() -> Result<T, Fault>,
) -> Result<Result<T, Fault>, Fault> {
    if guard == Guard::None {
        let before = connection.total_changes();
        return match work() {
            // A full disk, for one, ends the transaction by itself.
            Err(fault) if connection.is_autocommit() => Err(fault),
            Err(_) if connection.total_changes() != before => Err(Fault::Spoiled),
            outcome => Ok(outcome),
        };
    }
    connection.prepare_cached("SAVEPOINT alone")?.execute([])?;
    let outcome = work();
    let undo = |statement| connection.prepare_cached(statement)?.execute([]);
    if let Err(fault) = outcome {
        // A full disk, for one, ends the transaction by itself: then the fault is what is told, not that nothing is left.
        return if undo("ROLLBACK TO alone").and_then(|_| undo("RELEASE alone")).is_ok() {
            Ok(Err(fault))
        } else {
            Err(fault)
        };
    }
    undo("RELEASE alone")?;
    Ok(outcome)
}
