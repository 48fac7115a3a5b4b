//! The connections that write to runs. There are two: while one waits for the server's disk, the server works for the other.
//!
//! Decides which of them commits a group. Knows no saga. What the database will not have is
//! found by halving what was to be written, and refused alone; answers are given only after the commit.

use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::{DedicatedConnection, work};
use crate::fast_path::{self, Doubts};
use crate::fault::Fault;
use crate::grants;
use crate::statements::Statements;
use crate::tx::Tx;
use crate::uncancellable::Uncancellable;
use saga_model::run::Timestamp;
use saga_store::backend::{Operation, Outcome, execute, fast_path_candidates};
use saga_store::group_commit::{CommitQueue, Grouping, Turn};
use saga_store::{Clock, Refused, StoreError};
use sqlx::{Connection, PgConnection};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{OwnedMutexGuard, oneshot};

/// An operation, shared so that a retry need not copy it.
type Unit = Arc<Operation>;
type Answer = Result<Outcome, Refused>;
type Answers = Vec<Answer>;

/// A job weighs as much as it has writes. None waits for the first connection while the second is free: the first may be waiting for a lock.
const GROUPING: Grouping = Grouping { largest: 1_024, second_from: Some(1) };

/// A second connection that cannot be had is asked for again after this time.
const REFUSED: Duration = Duration::from_secs(5);

struct Job {
    units: Vec<Unit>,
    answer: oneshot::Sender<Result<Answers, StoreError>>,
}

/// The way to the connections. They are closed when this is dropped and everything that was asked for is done.
#[derive(Clone)]
pub(crate) struct Writer {
    queue: Arc<CommitQueue<Job>>,
    committers: Committers,
    runtime: Handle,
}

type Committers = [Arc<tokio::sync::Mutex<Committer>>; 2];

impl Writer {
    pub(crate) fn start(
        dedicated: DedicatedConnection,
        statements: Arc<Statements>,
        clock: Option<Arc<dyn Clock>>,
        cursor: ClaimCursor,
        unfit: Arc<AtomicBool>,
    ) -> Writer {
        let doubts = Arc::default();
        let committer = |dedicated| {
            let (statements, clock, cursor) = (Arc::clone(&statements), clock.clone(), cursor.clone());
            Committer { dedicated, statements, clock, cursor, doubts: Arc::clone(&doubts), unfit: Arc::clone(&unfit) }
        };
        let second = dedicated.another();
        let committers = [dedicated, second].map(committer).map(tokio::sync::Mutex::new).map(Arc::new);
        Writer { queue: CommitQueue::new(GROUPING), committers, runtime: Handle::current() }
    }

    /// Answers when it is durable. It is done even if nobody waits for the answer.
    pub(crate) async fn perform(&self, units: Vec<Unit>) -> Result<Answers, StoreError> {
        let (answer, mut answered) = oneshot::channel();
        let weight = units.len();
        if let Some(turn) = self.queue.push(Job { units, answer }, weight) {
            // In the caller's task: a task of its own would make the runtime move every commit to another thread.
            tokio::select! {
                biased;
                () = Uncancellable::new(serve(self.committers.clone(), turn), &self.runtime) => {}
                answers = &mut answered => return answers.map_err(|_| gone())?,
            }
        }
        answered.await.map_err(|_| gone())?
    }
}

fn gone() -> StoreError {
    StoreError::Unavailable("the store's writer has ended with its async runtime".to_owned())
}

/// Commits what waits, and then whatever has arrived.
async fn serve(committers: Committers, first: Turn<Job>) {
    let mut next = Some(first);
    while let Some(turn) = next {
        let answered = free(&committers).await.commit_all(turn.group()).await;
        // Before the answers: whoever gets one may ask again at once, and should find the first connection free.
        next = turn.again();
        for (asked, answers) in answered {
            // Nobody may be waiting any more; the work is done all the same.
            drop(asked.send(answers));
        }
    }
}

/// The first connection, or the second while the first is busy or has to connect.
///
/// The second takes work only when it is connected, and connects when work waits for it: a server that takes no more connections, or does not
/// answer, must not fail what the first can do.
async fn free([first, second]: &Committers) -> OwnedMutexGuard<Committer> {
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
    Arc::clone(second).try_lock_owned().ok().filter(|second| second.dedicated.is_ready()).unwrap_or(free)
}

async fn connect(mut second: OwnedMutexGuard<Committer>) {
    if let Err(fault) = second.dedicated.perform(work!(connection, [] ping(connection))).await {
        tracing::debug!(error = %fault.store(), "there is no second connection for writes: the first one does them all");
        tokio::time::sleep(REFUSED).await;
    }
}

type Answered = (oneshot::Sender<Result<Answers, StoreError>>, Result<Answers, StoreError>);

/// One of the two connections, and what it needs to commit.
struct Committer {
    dedicated: DedicatedConnection,
    statements: Arc<Statements>,
    clock: Option<Arc<dyn Clock>>,
    cursor: ClaimCursor,
    /// Of both: what one left in doubt may be asked for again of the other.
    doubts: Arc<Mutex<Doubts>>,
    /// Whether the schema kept the last commit from being written.
    unfit: Arc<AtomicBool>,
}

async fn ping(connection: &mut PgConnection) -> Result<(), Fault> {
    Ok(connection.ping().await?)
}

impl Committer {
    async fn commit_all(&mut self, batch: Vec<Job>) -> Vec<Answered> {
        let units: Vec<Unit> = batch.iter().flat_map(|job| job.units.iter().cloned()).collect();
        let (answers, failure) = self.all(&units).await;
        let mut answers = answers.into_iter();
        let answered = batch.into_iter().map(|Job { units, answer }| {
            let all: Vec<_> = answers.by_ref().take(units.len()).collect();
            let answers = match &failure {
                Some(error) if all.iter().any(Option::is_none) => self.cut_off(&units, all, error),
                _ => Ok(all.into_iter().flatten().collect()),
            };
            (answer, answers)
        });
        answered.collect()
    }

    fn doubts(&self) -> MutexGuard<'_, Doubts> {
        self.doubts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The store failed before all was done. What is durable is acknowledged, as far as it comes first; whoever asked for the rest asks again.
    fn cut_off(
        &mut self,
        units: &[Unit],
        answers: Vec<Option<Answer>>,
        error: &StoreError,
    ) -> Result<Answers, StoreError> {
        let first = answers.iter().position(Option::is_none).unwrap_or(answers.len());
        for (unit, answer) in units.iter().zip(&answers).skip(first) {
            if let (Some(write), Some(Ok(_))) = (unit.as_write(), answer) {
                self.doubts().add(write);
            }
        }
        let told: Answers = answers.into_iter().take(first).flatten().collect();
        if told.is_empty() { Err(error.clone()) } else { Ok(told) }
    }

    /// Does all of it: what is plain in one statement, the rest in one transaction, or in several where the database will not have something. Where
    /// the store fails in the middle, of the rest nothing is known.
    async fn all(&mut self, units: &[Unit]) -> (Vec<Option<Answer>>, Option<StoreError>) {
        let mut answers = self.plainly(units).await;
        let places: Vec<usize> = (0..units.len()).filter(|place| answers[*place].is_none()).collect();
        let rest: Vec<Unit> = places.iter().map(|place| units[*place].clone()).collect();
        if rest.is_empty() {
            return (answers, None);
        }
        // Boxed: most commits do not come here, and each would have room for it.
        let (done, failure) = Box::pin(self.in_order(&rest)).await;
        for (place, answer) in places.into_iter().zip(done) {
            answers[place] = Some(answer);
        }
        (answers, failure)
    }

    async fn in_order(&mut self, units: &[Unit]) -> (Answers, Option<StoreError>) {
        let mut open = vec![units];
        let mut answers = Answers::with_capacity(units.len());
        while let Some(part) = open.pop() {
            let fault = match self.commit(part).await {
                Ok(done) => {
                    answers.extend(done);
                    continue;
                }
                Err(fault) => fault,
            };
            match (fault.refusal(), part) {
                (Some(refused), [_]) => answers.push(Err(refused)),
                (Some(_), _) => {
                    let (first, second) = part.split_at(part.len() / 2);
                    open.extend([second, first]);
                }
                (None, _) => {
                    let error = self.told(fault).await;
                    tracing::warn!(%error, "a commit of the PostgreSQL store failed");
                    return (answers, Some(error));
                }
            }
        }
        (answers, None)
    }

    /// What is wrong, and where the schema is, what to do about it.
    async fn told(&mut self, fault: Fault) -> StoreError {
        let statements = Arc::clone(&self.statements);
        self.unfit.store(fault.is_of_the_schema(), Ordering::Release);
        if fault.is_of_the_schema()
            && let Ok(Some(missing)) = self
                .dedicated
                .perform(work!(connection, [statements] grants::missing(connection, &statements, true)))
                .await
        {
            return StoreError::Unavailable(missing);
        }
        fault.store()
    }

    async fn commit(&mut self, units: &[Unit]) -> Result<Answers, Fault> {
        let (statements, clock) = (Arc::clone(&self.statements), self.clock.clone());
        let (all, doubts): (Arc<[Unit]>, _) = (units.into(), self.doubts().clone());
        let work = work!(connection, [statements, clock, all, doubts] batch(connection, &statements, clock.as_deref().map(Clock::reading), &all, &doubts));
        let Done { answers, due } = self.dedicated.transact(work).await?;
        self.unfit.store(false, Ordering::Release);
        self.cursor.is_due(due);
        units.iter().filter_map(|unit| unit.as_write()).for_each(|write| self.doubts().settle(write));
        Ok(answers)
    }

    /// The answers to what could be done in one statement.
    async fn plainly(&mut self, units: &[Unit]) -> Vec<Option<Answer>> {
        let mut answers = vec![None; units.len()];
        let is_certain = |place: &usize| units[*place].as_write().is_some_and(|write| !self.doubts().has(write));
        let places: Vec<usize> = fast_path_candidates(units).into_iter().filter(is_certain).collect();
        // What cannot be sent is not in doubt.
        if places.is_empty() || self.dedicated.connection().await.is_err() {
            return answers;
        }
        let all: Arc<[Unit]> = places.iter().map(|place| Arc::clone(&units[*place])).collect();
        let statements = Arc::clone(&self.statements);
        let now = self.clock.as_deref().map(Clock::reading);
        let sent = Arc::clone(&all);
        let work = work!(connection, [statements, all] fast_path::write(connection, &statements, &all, now));
        match self.dedicated.perform_once(work).await {
            Ok(written) => {
                for (place, written) in places.into_iter().zip(written) {
                    answers[place] = written.map(|written| Ok(Outcome::Written(written)));
                }
            }
            Err(fault) if fault.is_lost() => {
                sent.iter().filter_map(|unit| unit.as_write()).for_each(|write| self.doubts().add(write));
            }
            // Who is at fault is found in the ordinary way.
            Err(_) => {}
        }
        answers
    }
}

/// The results of a transaction that is not committed yet.
struct Done {
    answers: Answers,
    /// See [`Tx::due`].
    due: Option<Timestamp>,
}

async fn batch(
    connection: &mut PgConnection,
    statements: &Statements,
    clock: Option<Timestamp>,
    units: &[Unit],
    doubts: &Doubts,
) -> Result<Done, Fault> {
    let mut tx = Tx::new(connection, statements, clock);
    let mut answers = execute(&mut tx, units).await?;
    let due = tx.due;
    for (unit, answer) in units.iter().zip(&mut answers) {
        if let Some(write) = unit.as_write()
            && doubts.has(write)
            && let Some(done) = fast_path::done_before(&mut *connection, statements, write, answer).await?
        {
            *answer = Ok(Outcome::Written(done));
        }
    }
    Ok(Done { answers, due })
}
