//! A durable ledger that simulates a remote service, and counts the requests and effects that reach it.
//!
//! Like a real service, it can deduplicate by key, and it rejects requests with a stale fence.

use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior, params};
use std::path::Path;
use std::time::Duration;

const SCHEMA: &str = "
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = FULL;
    CREATE TABLE IF NOT EXISTS effects (
        number INTEGER PRIMARY KEY, run TEXT NOT NULL, step TEXT NOT NULL, key TEXT NOT NULL, undone INTEGER NOT NULL
    ) STRICT;
    CREATE INDEX IF NOT EXISTS effects_key ON effects (key);
    CREATE INDEX IF NOT EXISTS effects_run ON effects (run, step);
    CREATE TABLE IF NOT EXISTS arrivals (
        number INTEGER PRIMARY KEY, run TEXT NOT NULL, step TEXT NOT NULL, phase TEXT NOT NULL
    ) STRICT;
    CREATE INDEX IF NOT EXISTS arrivals_run ON arrivals (run, step, phase);
    CREATE TABLE IF NOT EXISTS barred (key TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS epochs (run TEXT PRIMARY KEY, epoch INTEGER NOT NULL) STRICT, WITHOUT ROWID;
";

/// How the remote service handles a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remote {
    /// Requests with the same key have one effect.
    DropsDuplicates,
    /// Every request has a new effect.
    AppliesDuplicates,
    /// The request is counted, but has no effect.
    ReadOnly,
}

/// A request to the ledger.
#[derive(Debug, Clone)]
pub struct Request {
    /// The ID of the calling run.
    pub run: String,
    /// The name of the calling step.
    pub step: &'static str,
    /// The key that identifies the effect.
    pub key: String,
    /// The epoch of the caller's fence.
    pub epoch: u64,
}

/// How an undo identifies its effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UndoTarget {
    /// By the request's key. If the effect does not exist yet, the ledger rejects any later request with that key.
    ByKey,
    /// By the number that the step returned.
    ByNumber(u64),
}

/// The ledger's response to a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// The effect exists and has this number.
    Effect(u64),
    /// The effect does not exist.
    None,
    /// The undo arrived first, so the effect was rejected.
    Barred,
    /// The caller's fence is stale: a later worker has taken over the run.
    Superseded,
}

/// The counts for one step of one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Count {
    /// The number of effects that were applied.
    pub applied: u64,
    /// The number of applied effects that were not undone.
    pub remaining: u64,
    /// The number of times that the step was sent.
    pub sent: u64,
    /// The number of times that its undo was sent.
    pub undos: u64,
}

/// A connection to the ledger's SQLite file.
#[derive(Debug)]
pub struct Ledger(Connection);

impl Ledger {
    /// Opens the ledger, creating it if necessary.
    ///
    /// # Errors
    /// Returns an error if SQLite fails.
    pub fn open(path: &Path) -> rusqlite::Result<Ledger> {
        let connection = Connection::open(path)?;
        connection.busy_timeout(Duration::from_secs(20))?;
        connection.execute_batch(SCHEMA)?;
        Ok(Ledger(connection))
    }

    /// Starts a transaction, and records the request if its fence is current. Returns the transaction, and whether the
    /// fence is current.
    fn receive(&mut self, request: &Request, phase: &str) -> rusqlite::Result<(Transaction<'_>, bool)> {
        let transaction = self.0.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let epoch = i64::try_from(request.epoch).unwrap_or(i64::MAX);
        let known: Option<i64> = transaction
            .query_row("SELECT epoch FROM epochs WHERE run = ?1", [&request.run], |row| row.get(0))
            .optional()?;
        let current = known.is_none_or(|known| known <= epoch);
        if current {
            transaction.execute("INSERT OR REPLACE INTO epochs VALUES (?1, ?2)", params![request.run, epoch])?;
            transaction.execute(
                "INSERT INTO arrivals (run, step, phase) VALUES (?1, ?2, ?3)",
                params![request.run, request.step, phase],
            )?;
        }
        Ok((transaction, current))
    }

    /// Applies the effect of a step.
    ///
    /// # Errors
    /// Returns an error if SQLite fails. In that case nothing was applied.
    pub fn apply(&mut self, request: &Request, remote: Remote) -> rusqlite::Result<Response> {
        let (transaction, current) = self.receive(request, "forward")?;
        if !current {
            return Ok(Response::Superseded);
        }
        let barred =
            transaction.query_row("SELECT 1 FROM barred WHERE key = ?1", [&request.key], |_| Ok(())).optional()?;
        let known = find(&transaction, request)?;
        let response = match (remote, known, barred) {
            (Remote::ReadOnly, ..) => Response::Effect(0),
            (_, _, Some(())) => Response::Barred,
            (Remote::DropsDuplicates, Some(number), None) => Response::Effect(number),
            _ => {
                transaction.execute(
                    "INSERT INTO effects (run, step, key, undone) VALUES (?1, ?2, ?3, 0)",
                    params![request.run, request.step, request.key],
                )?;
                Response::Effect(transaction.last_insert_rowid().unsigned_abs())
            }
        };
        transaction.commit()?;
        Ok(response)
    }

    /// Undoes the effect of a step. Idempotent.
    ///
    /// # Errors
    /// Returns an error if SQLite fails. In that case nothing was undone.
    pub fn undo(&mut self, request: &Request, target: UndoTarget) -> rusqlite::Result<Response> {
        let (transaction, current) = self.receive(request, "undo")?;
        if !current {
            return Ok(Response::Superseded);
        }
        let found = match target {
            UndoTarget::ByNumber(number) => Some(number),
            UndoTarget::ByKey => find(&transaction, request)?,
        };
        match found {
            Some(number) => {
                let number = i64::try_from(number).unwrap_or(i64::MAX);
                transaction.execute("UPDATE effects SET undone = 1 WHERE number = ?1", [number])?;
            }
            None => {
                transaction.execute("INSERT OR IGNORE INTO barred VALUES (?1)", [&request.key])?;
            }
        }
        transaction.commit()?;
        Ok(found.map_or(Response::None, Response::Effect))
    }

    /// Looks up the effect of a step.
    ///
    /// # Errors
    /// Returns an error if SQLite fails.
    pub fn look_up(&mut self, request: &Request) -> rusqlite::Result<Response> {
        // A lookup also advances the fence. Otherwise a stale worker could still apply the effect after the lookup.
        let (transaction, current) = self.receive(request, "check")?;
        let found = find(&transaction, request)?;
        transaction.commit()?;
        Ok(if current { found.map_or(Response::None, Response::Effect) } else { Response::Superseded })
    }

    /// Returns the counts for one step of one run.
    ///
    /// # Errors
    /// Returns an error if SQLite fails.
    pub fn count(&self, run: &str, step: &str) -> rusqlite::Result<Count> {
        let number = |sql: &str| -> rusqlite::Result<u64> {
            self.0.query_row(sql, [run, step], |row| row.get::<_, i64>(0)).map(i64::unsigned_abs)
        };
        Ok(Count {
            applied: number("SELECT count(*) FROM effects WHERE run = ?1 AND step = ?2")?,
            remaining: number("SELECT count(*) FROM effects WHERE run = ?1 AND step = ?2 AND undone = 0")?,
            sent: number("SELECT count(*) FROM arrivals WHERE run = ?1 AND step = ?2 AND phase = 'forward'")?,
            undos: number("SELECT count(*) FROM arrivals WHERE run = ?1 AND step = ?2 AND phase = 'undo'")?,
        })
    }
}

fn find(transaction: &Transaction<'_>, request: &Request) -> rusqlite::Result<Option<u64>> {
    transaction
        .query_row("SELECT number FROM effects WHERE key = ?1", [&request.key], |row| row.get::<_, i64>(0))
        .optional()
        .map(|number| number.map(i64::unsigned_abs))
}
