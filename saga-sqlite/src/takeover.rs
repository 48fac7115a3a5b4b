//! Ends the leases of dead workers early. A claim then treats their runs like any others whose lease has expired.
//!
//! A dead worker stays listed until its lease would have expired, and so keeps its share of each limit: the remote
//! service may still be working on its requests.
//!
//! Lock files are created, probed and cleaned up under SQLite's write lock, so no process sees one half made.

use crate::columns::Columns;
use crate::fault::Fault;
use crate::options::Location;
use crate::worker_lock::{self, Verdict, WorkerLock, path_of, probe, uuid_of};
use crate::{claim, file_system, mutation, operator_reads};
use rusqlite::{Connection, OptionalExtension, params};
use saga_model::decide::directive::Directive;
use saga_model::definition::StoredDefinition;
use saga_model::run::Timestamp;
use saga_store::backend::{Mutation, OpenAttempts};
use saga_store::{DefinitionRow, RunRow, WorkerId};
use std::collections::{HashMap, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use uuid::Uuid;

/// The minimum time between two probes, because a busy worker claims far more often than an idle one.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);

/// The most locks in one list. Each is a file descriptor, and an engine that is never stopped never releases its own.
const MAX_LOCKS: usize = 32;

/// The most journal entries that one takeover reads while it holds the write lock. Further runs keep their leases.
const MAX_ENTRIES: u64 = 1_000_000;

/// The locks of workers whose store was dropped while they were registered, as in a panic or an early return from
/// `main`. Threads that their steps started may still be running, so only the end of the process releases these locks.
static ABANDONED: Mutex<VecDeque<WorkerLock>> = Mutex::new(VecDeque::new());

/// The next worker that holds a run. It costs one index seek per worker, regardless of the number of runs.
const NEXT_HOLDER: &str = "SELECT worker FROM saga_runs INDEXED BY saga_runs_leased \
     WHERE worker IS NOT NULL AND worker > ?1 ORDER BY worker LIMIT 1";

const LEASED_RUNS: &str = "SELECT rowid FROM saga_runs INDEXED BY saga_runs_leased WHERE worker = ?1 AND due > ?2";

const ENTRIES: &str = "SELECT kind, call, step FROM saga_journal WHERE run = ?1 ORDER BY sequence";

const FIRST_ENTRY: &str = "SELECT body FROM saga_journal WHERE run = ?1 AND sequence = 1";

/// Directives, such as a rewind, are stored as signals with the name `?2`.
const MAY_UNWIND: &str = "SELECT 1 FROM saga_inbox \
     WHERE run = ?1 AND taken IS NULL AND kind <> 'child' AND (kind <> 'signal' OR name = ?2)";

pub(crate) struct Takeover {
    /// `None` if the store has no file, or its locks cannot be trusted.
    database: Option<PathBuf>,
    /// The locks of the workers that registered through this store.
    locks: Mutex<VecDeque<WorkerLock>>,
    probed_at: Mutex<Option<Instant>>,
}

impl Takeover {
    pub(crate) fn new(location: &Location) -> Takeover {
        // Canonicalize the path, because processes may reach the database through different symbolic links.
        let database = location.path().and_then(|path| path.canonicalize().ok());
        // A file server may drop the lock of a client that is only disconnected.
        let database = database.filter(|database| !file_system::is_on_network(database));
        Takeover { database, locks: Mutex::default(), probed_at: Mutex::default() }
    }

    /// Takes or releases a worker's lock, if the mutation has registered or deregistered a worker.
    pub(crate) fn after(&self, connection: &Connection, mutation: &Mutation) -> Result<(), Fault> {
        let Some(database) = &self.database else { return Ok(()) };
        match mutation {
            Mutation::EnrollWorker { worker, .. } => self.acquire(database, worker),
            Mutation::ReleaseWorker(worker) => {
                guard(&self.locks).retain(|lock| Some(lock.worker) != uuid_of(&worker.0));
            }
            _ => return Ok(()),
        }
        remove_unused_files(connection, database)
    }

    fn acquire(&self, database: &Path, worker: &WorkerId) {
        // The first claim of a new worker always probes.
        *guard(&self.probed_at) = None;
        let Some(uuid) = uuid_of(&worker.0).filter(|uuid| !self.holds(*uuid)) else { return };
        match WorkerLock::acquire(database, uuid) {
            Ok(lock) => keep(&self.locks, lock),
            Err(error) => {
                // If another process registered the same ID, its death must not count as this worker's.
                drop(fs::remove_file(path_of(database, uuid)));
                tracing::warn!(%worker, %error, "cannot lock a file next to the database; after a crash, this worker's runs wait for their leases to expire");
            }
        }
    }

    fn holds(&self, worker: Uuid) -> bool {
        guard(&self.locks).iter().any(|lock| lock.worker == worker)
    }

    /// Makes the leases of dead workers end at `at`. Writes nothing unless it finds one.
    pub(crate) fn expire_dead_workers(&self, connection: &Connection, at: Timestamp) -> Result<(), Fault> {
        let Some(database) = self.database.as_ref().filter(|_| self.starts_probe()) else { return Ok(()) };
        for (worker, uuid) in holders(connection)?.into_iter().filter(|(_, uuid)| !self.holds(*uuid)) {
            let path = path_of(database, uuid);
            // Removing the file ensures that the worker's runs are examined only once. If the transaction then fails,
            // they wait for their leases.
            if probe(&path) == Verdict::Dead && fs::remove_file(&path).is_ok() {
                let (expired, waiting) = expire_leases(connection, &worker, at)?;
                tracing::info!(
                    worker,
                    expired,
                    waiting,
                    "a worker's process has ended; expiring its leases early where that is safe"
                );
            }
        }
        Ok(())
    }

    fn starts_probe(&self) -> bool {
        let mut probed_at = guard(&self.probed_at);
        let is_due = probed_at.is_none_or(|at| at.elapsed() >= PROBE_INTERVAL);
        if is_due {
            *probed_at = Some(Instant::now());
        }
        is_due
    }
}

impl Drop for Takeover {
    fn drop(&mut self) {
        // On Windows, an open file would keep the program from deleting the store's folder.
        if cfg!(unix) {
            guard(&self.locks).drain(..).for_each(|lock| keep(&ABANDONED, lock));
        }
    }
}

fn guard<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds a lock. If the list is full, the worker of its oldest lock is left with only its lease.
fn keep(locks: &Mutex<VecDeque<WorkerLock>>, lock: WorkerLock) {
    let mut locks = guard(locks);
    if locks.len() == MAX_LOCKS {
        locks.pop_front();
    }
    locks.push_back(lock);
}

/// Returns the workers that hold runs and may have a lock file.
fn holders(connection: &Connection) -> Result<Vec<(String, Uuid)>, Fault> {
    let (mut next, mut last, mut found) = (connection.prepare_cached(NEXT_HOLDER)?, String::new(), Vec::new());
    // A name that is not valid UTF-8 is decoded lossily. The comparison prevents an endless loop.
    while let Some(worker) = next.query_row([&last], |row| Ok(Columns::new(row).text_or_empty())).optional()?
        && worker > last
    {
        found.extend(uuid_of(&worker).map(|uuid| (worker.clone(), uuid)));
        last = worker;
    }
    Ok(found)
}

/// Removes the files that no process has locked and that no takeover needs.
fn remove_unused_files(connection: &Connection, database: &Path) -> Result<(), Fault> {
    let holders = holders(connection)?;
    for worker in worker_lock::list(database) {
        let path = path_of(database, worker);
        let is_unused = match probe(&path) {
            Verdict::Dead => holders.iter().all(|(_, holder)| *holder != worker),
            Verdict::Invalid => true,
            Verdict::MayBeAlive => false,
        };
        if is_unused {
            drop(fs::remove_file(path));
        }
    }
    Ok(())
}

/// Returns the number of leases that now end at `at`, and the number that are unchanged.
fn expire_leases(connection: &Connection, worker: &str, at: Timestamp) -> Result<(usize, usize), Fault> {
    let mut leased = connection.prepare_cached(LEASED_RUNS)?;
    let rows: Vec<i64> = leased.query_map(params![worker, at.0], |row| row.get(0))?.collect::<Result<_, _>>()?;
    let (mut definitions, mut budget, mut expired) = (HashMap::new(), MAX_ENTRIES, 0);
    for row in &rows {
        let Ok(run) = claim::summary(connection, *row)? else { continue };
        let Some(remaining) = budget.checked_sub(run.length) else { continue };
        budget = remaining;
        let definition =
            definitions.entry(run.definition.clone()).or_insert_with_key(|row| stored_definition(connection, row));
        let may_unwind =
            connection.prepare_cached(MAY_UNWIND)?.exists((run.run.to_string(), Directive::SIGNAL_NAME))?;
        if open_attempts(connection, &run)?.allow_takeover(run.claims, may_unwind, definition.as_ref()) {
            expired += mutation::execute(connection, "UPDATE saga_runs SET due = ?2 WHERE rowid = ?1", [*row, at.0])?;
        }
    }
    Ok((expired, rows.len() - expired))
}

/// Returns `None` if the description is missing or damaged, which must not fail a claim.
fn stored_definition(connection: &Connection, definition: &DefinitionRow) -> Option<StoredDefinition> {
    serde_json::from_str(&operator_reads::description(connection, definition).ok()??).ok()
}

fn open_attempts(connection: &Connection, run: &RunRow) -> Result<OpenAttempts, Fault> {
    let id = run.run.to_string();
    let first =
        connection.prepare_cached(FIRST_ENTRY)?.query_row([&id], |row| Ok(Columns::new(row).bytes())).optional()?;
    let mut attempts = OpenAttempts::new(&first.unwrap_or_default(), run.created, run.due.unwrap_or(Timestamp::LATEST));
    let mut statement = connection.prepare_cached(ENTRIES)?;
    let mut entries = statement.query([&id])?;
    while let Some(entry) = entries.next()? {
        let columns = &mut Columns::new(entry);
        let (kind, call, step) = (columns.text_or_empty(), columns.call(), columns.text_or_empty());
        attempts.add(&kind, call, &step);
    }
    Ok(attempts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_query_scans_a_table_or_sorts() {
        let connection = crate::schema::fresh();
        for sql in [NEXT_HOLDER, LEASED_RUNS, ENTRIES, FIRST_ENTRY, MAY_UNWIND] {
            let mut statement = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
            let mut rows = statement.raw_query();
            while let Some(row) = rows.next().unwrap() {
                let step: String = row.get(3).unwrap();
                assert!(step.starts_with("SEARCH"), "{sql}: {step}");
            }
        }
    }
}
