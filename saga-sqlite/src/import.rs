//! Exported runs, read back for viewing. Decides that a file has either imported runs or workers, and that the file itself enforces this.

use crate::SqliteStore;
use crate::columns::whole;
use crate::fault::Fault;
use crate::operator::describe;
use crate::work::answer;
use crate::write::{ADD_ENTRY, keep_review};
use crate::writer::{Urgency, alone};
use rusqlite::{Connection, OptionalExtension, params};
use saga_core::store::{ExportedRun, InboxItem, Refused, ReviewRow, StoreError, StoredEntry};

/// Triggers hold for every program that opens the file, also for one that knows nothing of imports.
const FOR_VIEWING: &str = "
    CREATE TRIGGER saga_viewing_has_no_workers BEFORE INSERT ON saga_workers
    BEGIN SELECT raise(ABORT, 'this file has imported runs, for viewing only: no worker can use it'); END;
    CREATE TRIGGER saga_viewing_starts_no_runs BEFORE INSERT ON saga_runs WHEN NEW.input_digest <> 'imported'
    BEGIN SELECT raise(ABORT, 'this file has imported runs, for viewing only: no run can start in it'); END;
    CREATE TRIGGER saga_viewing_moves_no_runs BEFORE UPDATE OF state, due, worker, length, inbox_last ON saga_runs
    BEGIN SELECT raise(ABORT, 'this run is imported, for viewing only: nothing can change it'); END;";

impl SqliteStore {
    /// Adds exported runs for viewing, all or none, and returns how many were new. A run that is there already is replaced only by a later copy of
    /// itself. A run whose key another run has gets the key `<key>#<its ID>`.
    ///
    /// From the first call on, the file is for viewing only: no engine starts on it, no run starts in it, and nothing changes its runs.
    /// A store that workers or clients have used refuses the import.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn import(&self, runs: Vec<ExportedRun>) -> Result<Result<usize, Refused>, StoreError> {
        self.write_guarded(Urgency::Next, move |connection, _, guard| {
            answer(alone(connection, guard, || import(connection, &runs))?)
        })
        .await
    }

    /// Returns why [`SqliteStore::import`] would refuse any run, if it would.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn import_refused(&self) -> Result<Option<String>, StoreError> {
        self.read(|connection| Ok((!is_for_viewing(connection)? && is_used(connection)?).then(|| USED.to_owned())))
            .await
    }
}

const USED: &str = "this is a store that workers or clients use: import into a new file";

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
    let mut new = 0;
    for run in runs {
        if let Some(machine) = &run.machine {
            describe(connection, &[(run.row.definition.clone(), machine.clone())])?;
        }
        if is_news(connection, run)? {
            connection.prepare_cached("DELETE FROM saga_runs WHERE run = ?1")?.execute([run.row.run.to_string()])?;
            add(connection, run)?;
            new += 1;
        }
    }
    Ok(new)
}

/// Whether the file lacks the run, or has an earlier copy. The reviews of a run may go on after its journal has ended.
fn is_news(connection: &Connection, run: &ExportedRun) -> Result<bool, Fault> {
    let sql = "SELECT length, (SELECT count(*) + count(settled_at) FROM saga_reviews v WHERE v.run = r.run)
               FROM saga_runs r WHERE run = ?1";
    let there: Option<(i64, i64)> =
        connection.prepare_cached(sql)?.query_row([run.row.run.to_string()], |row| row.try_into()).optional()?;
    let reviews = run.reviews.iter().map(|review| 1 + i64::from(review.settled.is_some())).sum();
    Ok(there.is_none_or(|there| there < (whole(run.row.length), reviews)))
}

fn add(connection: &Connection, exported: &ExportedRun) -> Result<(), Fault> {
    let (row, run) = (&exported.row, exported.row.run.to_string());
    // The key of a removed run is free, so archives may have it more than once.
    let mut taken = connection.prepare_cached("SELECT 1 FROM saga_runs WHERE tenant = ?1 AND key = ?2")?;
    let key = if taken.exists([&row.tenant, &row.key])? { format!("{}#{run}", row.key) } else { row.key.clone() };
    // Without a due time, no claim finds it.
    let sql = "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error,
                                      past_pivot, length, inbox_last, created, updated)
               VALUES (?1, ?2, ?3, ?4, ?5, ?6, 'imported', ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16)";
    connection.prepare_cached(sql)?.execute(params![
        run,
        row.tenant,
        key,
        row.definition.saga,
        row.definition.version,
        row.definition.fingerprint.to_string(),
        row.owner,
        row.state.name(),
        row.step,
        row.why,
        row.error,
        row.past_pivot,
        whole(row.length),
        whole(row.inbox_last),
        row.created.0,
        row.updated.0,
    ])?;
    let mut add_entry = connection.prepare_cached(ADD_ENTRY)?;
    for StoredEntry { sequence, at, kind, call, step, body } in &exported.journal {
        add_entry.execute(params![run, whole(*sequence), at.0, kind, call.map(|call| call.0), step, body])?;
    }
    let sql = "INSERT INTO saga_inbox (run, number, at, kind, body, by, note) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";
    for InboxItem { number, at, body, by, note } in &exported.unread {
        let kind = if body.starts_with(br#"{"signal":"#) { "signal" } else { "imported" };
        connection.prepare_cached(sql)?.execute(params![run, whole(*number), at.0, kind, body, by, note])?;
    }
    for review in &exported.reviews {
        // Nobody can decide it here.
        let actions = if review.settled.is_some() { review.actions.clone() } else { Vec::new() };
        keep_review(connection, &ReviewRow { actions, ..review.clone() }, None)?;
    }
    Ok(())
}
