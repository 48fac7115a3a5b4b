//! Counts the commits and statements of this process's SQLite stores, with SQLite's own callbacks.

use rusqlite::Connection;
use rusqlite::hooks::Wal;
use rusqlite::trace::{TraceEvent, TraceEventCodes};
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicU64, Ordering};

/// The default of `PRAGMA wal_autocheckpoint`.
const CHECKPOINT_PAGES: i32 = 1_000;

static COMMITS: AtomicU64 = AtomicU64::new(0);
static STATEMENTS: AtomicU64 = AtomicU64::new(0);

/// The totals of one process.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct SqliteCounts {
    /// Transactions that wrote to the log.
    pub(crate) commits: u64,
    /// Executed statements, including `BEGIN` and `COMMIT` but not those of triggers.
    pub(crate) statements: u64,
}

impl SqliteCounts {
    pub(crate) fn now() -> SqliteCounts {
        SqliteCounts { commits: COMMITS.load(Ordering::Relaxed), statements: STATEMENTS.load(Ordering::Relaxed) }
    }
}

/// Connections that are opened while this value exists are counted. Others have no callbacks, so timings do not pay for
/// the counting.
pub(crate) struct Counting(());

impl Counting {
    pub(crate) fn start() -> Counting {
        saga_sqlite::instrument_connections(Some(instrument));
        Counting(())
    }
}

impl Drop for Counting {
    fn drop(&mut self) {
        saga_sqlite::instrument_connections(None);
    }
}

fn instrument(connection: &mut Connection) -> rusqlite::Result<()> {
    let on_statement = |event: TraceEvent<'_>| {
        // SQLite reports the work of a trigger as a comment.
        if matches!(event, TraceEvent::Stmt(statement, text) if statement.sql() == text) {
            STATEMENTS.fetch_add(1, Ordering::Relaxed);
        }
    };
    connection.trace_v2(TraceEventCodes::SQLITE_TRACE_STMT, Some(on_statement))?;
    // Unlike the commit hook, this one skips transactions that changed nothing. It replaces automatic checkpoints.
    connection.wal_hook(Some(|log: &mut Wal, pages| {
        COMMITS.fetch_add(1, Ordering::Relaxed);
        if pages >= CHECKPOINT_PAGES {
            // As with an automatic checkpoint, a failure must not fail the commit. The next commit tries again.
            drop(log.checkpoint());
        }
        Ok(())
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_neither_triggers_nor_empty_transactions() {
        let folder = tempfile::tempdir().unwrap();
        let mut connection = Connection::open(folder.path().join("test.db")).unwrap();
        let schema = "PRAGMA journal_mode = WAL; CREATE TABLE a (n); CREATE TABLE b (n);
                      CREATE TRIGGER copy AFTER INSERT ON a BEGIN INSERT INTO b VALUES (new.n); END";
        connection.execute_batch(schema).unwrap();
        instrument(&mut connection).unwrap();
        connection.execute_batch("BEGIN; INSERT INTO a VALUES (1), (2); COMMIT; BEGIN IMMEDIATE; COMMIT").unwrap();
        let counts = SqliteCounts::now();
        assert_eq!((counts.commits, counts.statements), (1, 5));
    }
}
