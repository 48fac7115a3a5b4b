//! The connections that write to runs. There are two: while one waits for the server's disk, the server works for the other.
//!
//! Decides what travels in one commit: everything that arrived while nobody was free to write it. Knows no saga. What the database will not have is
//! found by halving what was to be written, and refused alone; answers are given only after the commit.

use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::{DedicatedConnection, work};
use crate::fast_path::{self, Doubts};
use crate::fault::Fault;
use crate::grants;
use crate::load::load;
use crate::statements::Statements;
use crate::sweep;
use crate::unit::{Answer, Answers, Outcome, Unit};
use crate::write_back::write_back;
use saga_core::store::working::{LoadedRun, Touched};
use saga_core::store::{Clock, Refused, StoreError, Write, Written};
use saga_core::{RunId, Timestamp};
use sqlx::{Connection, PgConnection};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The most writes in one commit: one write's answer does not wait for too many others.
const MOST_WRITES: usize = 1_024;

/// A second connection that cannot be had is asked for again after this time.
const REFUSED: Duration = Duration::from_secs(5);

struct Job {
    units: Vec<Unit>,
    answer: oneshot::Sender<Result<Answers, StoreError>>,
}

/// The way to the writer's task. It ends when this is dropped and everything that was asked for is done.
#[derive(Clone)]
pub(crate) struct Writer(UnboundedSender<Job>);

impl Writer {
    pub(crate) fn start(
        dedicated: DedicatedConnection,
        statements: Arc<Statements>,
        clock: Option<Arc<dyn Clock>>,
        cursor: ClaimCursor,
        unfit: Arc<AtomicBool>,
    ) -> Writer {
        let (sender, jobs) = unbounded_channel();
        let doubts = Arc::default();
        let task = |dedicated| {
            let (statements, clock, cursor) = (Arc::clone(&statements), clock.clone(), cursor.clone());
            Task { dedicated, statements, clock, cursor, doubts: Arc::clone(&doubts), unfit: Arc::clone(&unfit) }
        };
        tokio::spawn(serve(vec![task(dedicated.another()), task(dedicated)], jobs));
        Writer(sender)
    }

    /// Answers when it is durable. It is done even if nobody waits for the answer.
    pub(crate) async fn perform(&self, units: Vec<Unit>) -> Result<Answers, StoreError> {
        let (answer, answered) = oneshot::channel();
        self.0.send(Job { units, answer }).map_err(|_| gone())?;
        answered.await.map_err(|_| gone())?
    }
}

fn gone() -> StoreError {
    StoreError::Unavailable("the store's writer has ended with its async runtime".to_owned())
}

/// Gives what arrives to whoever is free, rather to the one that was last used: the second is there for when the first is busy. Ends when nothing
/// more can come and everything is done.
///
/// The second takes work only when it is connected, and is connected when work waits for it: a server that takes no more connections, or does not
/// answer, must not fail what the first can do.
async fn serve(mut free: Vec<Task>, mut jobs: UnboundedReceiver<Job>) {
    let (mut busy, mut connecting) = (JoinSet::new(), JoinSet::new());
    let (mut waiting, mut more) = (VecDeque::new(), true);
    let mut try_again = Instant::now();
    loop {
        while let Ok(job) = jobs.try_recv() {
            waiting.push_back(job);
        }
        let ready = free.iter().rposition(|task| task.dedicated.is_ready());
        let next = if busy.is_empty() { ready.or(free.len().checked_sub(1)) } else { ready };
        let is_stuck = !waiting.is_empty() && !free.is_empty() && next.is_none();
        if let Some(next) = next.filter(|_| !waiting.is_empty()) {
            busy.spawn(free.remove(next).commit_all(gathered(&mut waiting)));
            continue;
        }
        if is_stuck && try_again <= Instant::now() {
            connecting.spawn(free.remove(0).connected());
            continue;
        }
        if !more && waiting.is_empty() && busy.is_empty() {
            break;
        }
        // Where one panicked, whoever asks from now on is told that there is no writer.
        tokio::select! {
            job = jobs.recv(), if more => {
                more = job.is_some();
                waiting.extend(job);
            }
            Some(done) = busy.join_next() => {
                let Ok((task, answers)) = done else { break };
                free.push(task);
                answer(answers);
            }
            Some(task) = connecting.join_next() => {
                let Ok(task) = task else { break };
                if !task.dedicated.is_ready() {
                    try_again = Instant::now() + REFUSED;
                }
                free.insert(0, task);
            }
            () = tokio::time::sleep_until(try_again), if is_stuck => {}
        }
    }
    drop((jobs, waiting));
    while let Some(done) = busy.join_next().await {
        done.into_iter().for_each(|(_, answers)| answer(answers));
    }
}

type Answered = (oneshot::Sender<Result<Answers, StoreError>>, Result<Answers, StoreError>);

fn answer(all: Vec<Answered>) {
    for (asked, answers) in all {
        // Nobody may be waiting any more; the work is done all the same.
        drop(asked.send(answers));
    }
}

/// What waits, as far as one commit takes it.
fn gathered(waiting: &mut VecDeque<Job>) -> Vec<Job> {
    let (mut count, mut batch) = (0, Vec::new());
    while count < MOST_WRITES
        && let Some(job) = waiting.pop_front()
    {
        count += job.units.len();
        batch.push(job);
    }
    batch
}

struct Task {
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

impl Task {
    async fn connected(mut self) -> Task {
        if let Err(fault) = self.dedicated.perform(work!(connection, [] ping(connection))).await {
            tracing::debug!(error = %fault.store(), "there is no second connection for writes: the first one does them all");
        }
        self
    }

    /// Answers only when this can be given the next batch: whoever is answered may ask again at once.
    async fn commit_all(mut self, batch: Vec<Job>) -> (Task, Vec<Answered>) {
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
        let answered = answered.collect();
        (self, answered)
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
            if let (Unit::Write(write), Some(Ok(_))) = (unit, answer) {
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
        let (done, failure) = self.in_order(&rest).await;
        for (place, answer) in places.into_iter().zip(done) {
            answers[place] = Some(answer);
        }
        (answers, failure)
    }

    async fn in_order(&mut self, units: &[Unit]) -> (Answers, Option<StoreError>) {
        let mut open = if units.is_empty() { Vec::new() } else { vec![units] };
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
        let work = work!(connection, [statements, clock, all, doubts] batch(connection, &statements, clock.as_deref(), &all, &doubts));
        let Done { answers, due } = self.dedicated.transact(work).await?;
        self.unfit.store(false, Ordering::Release);
        self.cursor.is_due(due);
        for unit in units {
            if let Unit::Write(write) = unit {
                self.doubts().settle(write);
            }
        }
        Ok(answers)
    }

    /// The answers to what could be done in one statement.
    async fn plainly(&mut self, units: &[Unit]) -> Vec<Option<Answer>> {
        let mut answers = vec![None; units.len()];
        let write = |place: usize| match &units[place] {
            Unit::Write(write) if !self.doubts().has(write) => Some((place, Arc::clone(write))),
            _ => None,
        };
        let (places, writes): (Vec<usize>, Vec<Arc<Write>>) =
            fast_path::places(units).into_iter().filter_map(write).unzip();
        // What cannot be sent is not in doubt.
        if places.is_empty() || self.dedicated.connection().await.is_err() {
            return answers;
        }
        let (statements, all) = (Arc::clone(&self.statements), Arc::<[Arc<Write>]>::from(writes));
        let now = self.clock.as_deref().map(Clock::reading);
        let sent = Arc::clone(&all);
        let work = work!(connection, [statements, all] fast_path::write(connection, &statements, &all, now));
        match self.dedicated.perform_once(work).await {
            Ok(written) => {
                for (place, write) in places.into_iter().zip(&*sent) {
                    answers[place] = match &**write {
                        Write::Create(new) => {
                            written.get(&new.run).map(|at| Ok(Outcome::Written(Written::Created { at: *at })))
                        }
                        Write::Append(append) => written.get(&append.run).map(|at| appended(*at)),
                        Write::Post(_) => None,
                    };
                }
            }
            Err(fault) if fault.is_lost() => sent.iter().for_each(|write| self.doubts().add(write)),
            // Who is at fault is found in the ordinary way.
            Err(_) => {}
        }
        answers
    }
}

fn appended(at: Timestamp) -> Result<Outcome, Refused> {
    Ok(Outcome::Written(Written::Appended { at, told: Vec::new() }))
}

/// What a transaction does that is not committed yet.
pub(crate) struct Done {
    pub(crate) answers: Answers,
    /// Since when runs are due that nobody has, and that it wrote to: the first.
    pub(crate) due: Option<Timestamp>,
}

pub(crate) async fn batch(
    connection: &mut PgConnection,
    statements: &Statements,
    clock: Option<&dyn Clock>,
    units: &[Unit],
    doubts: &Doubts,
) -> Result<Done, Fault> {
    let mut touched = Touched::default();
    for unit in units {
        fast_path::touch(&mut touched, unit);
    }
    let (mut set, now) = load(&mut *connection, statements, &touched, clock.map(Clock::reading)).await?;
    let asked: Vec<(RunId, Duration)> = units.iter().filter_map(Unit::missing).collect();
    let mut missing = sweep::still_missing(&mut *connection, statements, &asked, now).await?.into_iter();
    let mut answers = Answers::with_capacity(units.len());
    for unit in units {
        answers.push(match unit {
            Unit::Write(write) => set.write((**write).clone(), now).map(Outcome::Written),
            Unit::Aside(aside, retry_in) => set.quarantine(aside, *retry_in, now).map(|()| Outcome::Aside(true)),
            Unit::Missing(run, grace) => {
                // Two that looked at the same time ask about it: the first has it.
                let still = missing.next().unwrap_or(false);
                Ok(Outcome::Aside(still && set.definition_missing(*run, *grace, now)))
            }
        });
    }
    let changes = set.changes();
    let is_due = |run: &LoadedRun| run.row.due.filter(|due| run.row.worker.is_none() && *due <= now);
    let due = changes.created.iter().chain(&changes.changed).filter_map(is_due).min();
    write_back(&mut *connection, statements, changes).await?;
    for (unit, answer) in units.iter().zip(&mut answers) {
        if let Unit::Write(write) = unit
            && doubts.has(write)
            && let Some(done) = fast_path::done_before(&mut *connection, statements, write, answer).await?
        {
            *answer = Ok(Outcome::Written(done));
        }
    }
    Ok(Done { answers, due })
}
