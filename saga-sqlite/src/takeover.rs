//! Finds the runs of dead workers, which a claim may take before their leases end.
//!
//! A dead worker stays listed until its lease would have expired, and so keeps its share of each limit: the remote
//! service may still be working on its requests.
//!
//! Lock files are created, probed and cleaned up under SQLite's write lock, so no process sees one half made.
//!
//! To *probe* a worker is to test whether its lock file is still locked: see the module `worker_lock`.

use crate::decode::{decode, lossy};
use crate::fault::Fault;
use crate::file_system;
use crate::options::Location;
use crate::worker_lock::{self, Verdict, WorkerLock, path_of, probe, uuid_of};
use rusqlite::{Connection, OptionalExtension, params};
use saga_model::decide::EARLY_TAKEOVERS;
use saga_model::run::Timestamp;
use saga_store::backend::Mutation;
use saga_store::{Claim, WorkerId};
use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use uuid::Uuid;

/// The minimum time between two probes, because a busy worker claims far more often than an idle one.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);

/// The most locks in one list. Each is a file descriptor, and an engine that is never stopped never releases its own.
const MAX_LOCKS: usize = 32;

/// The locks of workers whose store was dropped while they were registered, as in a panic or an early return from
/// `main`. Threads that their steps started may still be running, so only the end of the process releases these locks.
static ABANDONED: Mutex<VecDeque<WorkerLock>> = Mutex::new(VecDeque::new());

/// The next worker that holds a run. It costs one index seek per worker, regardless of the number of runs.
const NEXT_HOLDER: &str = "SELECT worker FROM saga_runs INDEXED BY saga_runs_leased \
     WHERE worker IS NOT NULL AND worker > ?1 ORDER BY worker LIMIT 1";

const LEASED_RUNS: &str = "SELECT rowid, tenant, saga, version, fingerprint, claims FROM saga_runs \
     INDEXED BY saga_runs_leased WHERE worker = ?1 AND due > ?2";

/// A run that a dead worker holds.
pub(crate) struct DeadLease {
    pub(crate) row: i64,
    pub(crate) tenant: String,
}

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
        let database = database.filter(|database| file_system::has_reliable_locks(database));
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
        let Some(uuid) = uuid_of(&worker.0) else { return };
        if self.holds(uuid) {
            return;
        }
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

    /// Returns up to `claim.limit` runs of the claim's definitions that dead workers hold beyond `at`.
    pub(crate) fn dead_leases(
        &self,
        connection: &Connection,
        claim: &Claim,
        at: Timestamp,
    ) -> Result<Vec<DeadLease>, Fault> {
        let mut found = Vec::new();
        let Some(database) = &self.database else { return Ok(found) };
        if !self.starts_probe() {
            return Ok(found);
        }
        for (worker, uuid) in holders(connection)? {
            if self.holds(uuid) {
                continue;
            }
            let path = path_of(database, uuid);
            if probe(&path) != Verdict::Dead {
                continue;
            }
            let mut statement = connection.prepare_cached(LEASED_RUNS)?;
            let mut rows = statement.query(params![worker, at.0])?;
            let mut has_leases = false;
            while let Some(row) = rows.next()? {
                has_leases = true;
                if found.len() >= claim.limit as usize {
                    break;
                }
                // `claims` counts the claims since the run's last commit.
                if let Ok((definition, claims)) = decode::<(_, u32)>(row, 2)
                    && claim.definitions.contains(&definition)
                    && claims <= EARLY_TAKEOVERS
                {
                    found.push(DeadLease { row: row.get(0)?, tenant: lossy(row, 1) });
                }
            }
            if !has_leases {
                // The lock file proves the worker's death. Without a lease to take over, no claim needs that proof.
                drop(fs::remove_file(path));
            }
        }
        if !found.is_empty() {
            // The next claim continues with the remaining runs.
            *guard(&self.probed_at) = None;
        }
        Ok(found)
    }

    /// Returns whether a probe is due, and if so, records that it starts now.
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
    let mut next = connection.prepare_cached(NEXT_HOLDER)?;
    let mut last = String::new();
    let mut found = Vec::new();
    // A name that is not valid UTF-8 is decoded lossily. The comparison prevents an endless loop.
    while let Some(worker) = next.query_row([&last], |row| Ok(lossy(row, 0))).optional()?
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_query_scans_a_table_or_sorts() {
        let connection = crate::schema::fresh();
        for sql in [NEXT_HOLDER, LEASED_RUNS] {
            let mut statement = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
            let mut rows = statement.raw_query();
            while let Some(row) = rows.next().unwrap() {
                let step: String = row.get(3).unwrap();
                assert!(step.starts_with("SEARCH"), "{sql}: {step}");
            }
        }
    }
}
