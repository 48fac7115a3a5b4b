//! Imports exported runs for viewing. A file has either imported runs or workers, never both.

use crate::SqliteStore;
use crate::decode::to_i64;
use crate::fault::{Fault, split_refusal};
use crate::mutation::put_description;
use crate::write_back::write_back;
use crate::writer::{Priority, atomically};
use rusqlite::{Connection, OptionalExtension, params};
use saga_store::{ExportedRun, InboxItem, Refused, StoreError};

/// Makes the file view-only. Triggers apply to every program, including versions that do not know about imports.
const FOR_VIEWING: &str = "
    CREATE TRIGGER saga_viewing_has_no_workers BEFORE INSERT ON saga_workers
    BEGIN SELECT raise(ABORT, 'this file has imported runs, for viewing only: no worker can use it'); END;
    CREATE TRIGGER saga_viewing_starts_no_runs BEFORE INSERT ON saga_runs WHEN NEW.input_digest <> 'imported'
    BEGIN SELECT raise(ABORT, 'this file has imported runs, for viewing only: no run can start in it'); END;
    CREATE TRIGGER saga_viewing_moves_no_runs BEFORE UPDATE OF state, due, worker, length, inbox_last ON saga_runs
    BEGIN SELECT raise(ABORT, 'this run is imported, for viewing only: nothing can change it'); END;";

impl SqliteStore {
    /// Atomically imports exported runs for viewing, and returns how many were added or updated. An existing run is
    /// replaced only by a later copy of itself. A run whose key is taken gets the key `<key>#<its ID>`.
    ///
    /// After the first call, the file is for viewing only: no engine or run can start in it, and its runs cannot
    /// change. A store that workers or clients have used refuses the import.
    pub async fn import(&self, runs: Vec<ExportedRun>) -> Result<Result<usize, Refused>, StoreError> {
        self.backend()
            .write_in_parts(Priority::Normal, move |connection, _, savepoints| {
                split_refusal(atomically(connection, savepoints, || import(connection, &runs))?)
            })
            .await
    }

    /// Returns `None` if [`SqliteStore::import`] can use this store, or else the reason why it cannot.
    pub async fn import_refused(&self) -> Result<Option<String>, StoreError> {
        self.backend()
            .read(|connection| {
                let is_refused = !is_for_viewing(connection)? && is_used(connection)?;
                Ok(if is_refused { Some(USED.to_owned()) } else { None })
            })
            .await
    }
}

const USED: &str = "workers or clients use this store: import into a new file";

fn is_for_viewing(connection: &Connection) -> Result<bool, Fault> {
    Ok(connection.prepare_cached("SELECT 1 FROM sqlite_schema WHERE name = 'saga_viewing_moves_no_runs'")?.exists([])?)
}

fn is_used(connection: &Connection) -> Result<bool, Fault> {
    let sql = "SELECT 1 FROM saga_runs UNION ALL SELECT 1 FROM saga_workers
               UNION ALL SELECT 1 FROM saga_definitions UNION ALL SELECT 1 FROM saga_schedules";
    Ok(connection.prepare(sql)?.exists([])?)
}

fn import(connection: &Connection, runs: &[ExportedRun]) -> Result<usize, Fault> {
    if !is_for_viewing(connection)? {
        if is_used(connection)? {
            return Err(Refused::Rejected(USED.to_owned()).into());
        }
        connection.execute_batch(FOR_VIEWING)?;
    }
    let mut imported = 0;
    for run in runs {
        if let Some(description) = &run.machine {
            put_description(connection, &run.row.definition, description)?;
        }
        if is_newer(connection, run)? {
            connection.prepare_cached("DELETE FROM saga_runs WHERE run = ?1")?.execute([run.row.run.to_string()])?;
            add(connection, run)?;
            imported += 1;
        }
    }
    Ok(imported)
}

/// Returns whether `run` is missing from the file, or is newer than the stored copy.
fn is_newer(connection: &Connection, run: &ExportedRun) -> Result<bool, Fault> {
    let sql = "SELECT length, count(review), count(settled_at) FROM saga_runs LEFT JOIN saga_reviews USING (run)
               WHERE run = ?1 GROUP BY run";
    let stored: Option<(i64, i64, i64)> =
        connection.prepare_cached(sql)?.query_row([run.row.run.to_string()], |row| row.try_into()).optional()?;
    let Some((length, opened, settled)) = stored else { return Ok(true) };
    Ok(run.is_newer_than(length.unsigned_abs(), opened.unsigned_abs(), settled.unsigned_abs()))
}

fn add(connection: &Connection, exported: &ExportedRun) -> Result<(), Fault> {
    let row = &exported.row;
    let run = exported.row.run.to_string();
    let mut find_key = connection.prepare_cached("SELECT 1 FROM saga_runs WHERE tenant = ?1 AND key = ?2")?;
    let is_key_taken = find_key.exists([&row.tenant, &row.key])?;
    write_back(connection, exported.for_viewing("imported", is_key_taken))?;
    let sql = "INSERT INTO saga_inbox (run, number, at, kind, body, by, note) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";
    for InboxItem { number, at, body, by, note } in &exported.unread {
        let kind = if body.starts_with(br#"{"signal":"#) { "signal" } else { "imported" };
        connection.prepare_cached(sql)?.execute(params![run, to_i64(*number), at.0, kind, body, by, note])?;
    }
    Ok(())
}
