//! Writes that need not load what they touch: a run that begins, and a run that goes on or ends.
//!
//! Decides which they are. A statement has the facts that matter as its condition, and does nothing where one of them is another.

use super::write_back;
use crate::columns::whole;
use crate::fault::{Fault, exactly_one};
use rusqlite::{CachedStatement, Connection, ToSql, params};
use saga_core::Timestamp;
use saga_core::store::{Append, LeaseAction, NewEntry, NewRun, Write, Written, rules};

/// The fast path of one batch. It keeps its statements, so that none is looked up by its text for each write.
pub(super) struct FastPath<'c> {
    connection: &'c Connection,
    prepared: [Option<CachedStatement<'c>>; 4],
}

#[derive(Clone, Copy)]
enum Sql {
    Begins,
    GoesOn,
    Ends,
    AddEntry,
}

impl<'c> FastPath<'c> {
    pub(super) fn on(connection: &'c Connection) -> Self {
        FastPath { connection, prepared: Default::default() }
    }

    /// What became of the write; `None` if nothing was written, and everything has to be looked at.
    pub(super) fn write(&mut self, write: &Write, now: Timestamp) -> Result<Option<Written>, Fault> {
        match write {
            Write::Create(new) => create(self, new, now),
            Write::Append(append) => go_on(self, append, now),
            Write::Post(_) => Ok(None),
        }
    }

    fn execute(&mut self, sql: Sql, values: &[&dyn ToSql]) -> rusqlite::Result<usize> {
        let text = match sql {
            Sql::Begins => BEGINS,
            Sql::GoesOn => GOES_ON,
            Sql::Ends => ENDS,
            Sql::AddEntry => write_back::ADD_ENTRY,
        };
        match &mut self.prepared[sql as usize] {
            Some(statement) => statement.execute(values),
            none => none.insert(self.connection.prepare_cached(text)?).execute(values),
        }
    }
}

/// Of a run that its worker keeps.
const BEGINS: &str = "
    INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
                           length, worker, due, fence, claims, created, updated)
    VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, 1, 1, ?17, ?17)
    ON CONFLICT DO NOTHING";

/// Begins a run for the worker that starts it, unless its identity or its key is taken.
fn create(path: &mut FastPath<'_>, new: &NewRun, now: Timestamp) -> Result<Option<Written>, Fault> {
    let NewRun { definition, head, entries, .. } = new;
    let Some((worker, lease)) = new.claim.as_ref().filter(|_| !head.state.is_terminal()) else { return Ok(None) };
    let (run, at) = (new.run.to_string(), rules::stamp(now, Timestamp(0)));
    let created = path.execute(
        Sql::Begins,
        params![
            run,
            new.tenant,
            new.key,
            definition.saga,
            definition.version,
            definition.fingerprint.to_string(),
            new.input_digest,
            new.owner,
            head.state.name(),
            head.step,
            head.why,
            head.error,
            head.past_pivot,
            whole(entries.len() as u64),
            worker.0,
            now.plus(*lease).0,
            at.0,
        ],
    )?;
    if created == 0 {
        return Ok(None);
    }
    add_entries(path, &run, 0, entries, at)?;
    Ok(Some(Written::Created { at }))
}

/// Of a run whose state and lease stay as they are. What an index names is left alone: SQLite writes to an index whenever a column of it is set, be
/// it to the same value.
const GOES_ON: &str = "
    UPDATE saga_runs SET step = ?5, why = ?6, error = ?7, past_pivot = ?8, length = length + ?9, updated = ?10, claims = 0
    WHERE run = ?1 AND fence = ?2 AND length = ?3 AND state = ?4 AND worker IS NOT NULL AND quarantined IS NULL
        AND updated <= ?10 AND inbox_last <= ?11";

/// Of a run that is over. Comparisons, not `IN`: SQLite would build a table of the list each time.
const ENDS: &str = "
    UPDATE saga_runs SET state = ?4, step = ?5, why = ?6, error = ?7, past_pivot = ?8, length = length + ?9, updated = ?10, claims = 0,
                         worker = NULL, due = NULL
    WHERE run = ?1 AND fence = ?2 AND length = ?3 AND (state = 'running' OR state = 'waiting' OR state = 'unwinding' OR state = 'review')
        AND worker IS NOT NULL AND quarantined IS NULL
        AND updated <= ?10 AND inbox_last <= ?11";

/// Most appends: a step is done, and the next begins, or it was the last.
fn go_on(path: &mut FastPath<'_>, append: &Append, now: Timestamp) -> Result<Option<Written>, Fault> {
    let Append { head, entries, .. } = append;
    let only_entries = append.inbox_taken.is_empty() && append.reviews.is_empty() && append.relatives.is_empty();
    let update = match append.then {
        _ if entries.is_empty() || !only_entries => return Ok(None),
        _ if head.state.is_terminal() => Sql::Ends,
        LeaseAction::Keep => Sql::GoesOn,
        LeaseAction::Release(_) => return Ok(None),
    };
    let (run, at) = (append.run.to_string(), now.min(Timestamp::LATEST));
    let changed = path.execute(
        update,
        params![
            run,
            whole(append.fence),
            whole(append.length),
            head.state.name(),
            head.step,
            head.why,
            head.error,
            head.past_pivot,
            whole(entries.len() as u64),
            at.0,
            whole(append.inbox_seen.unwrap_or(u64::MAX)),
        ],
    )?;
    if changed == 0 {
        return Ok(None);
    }
    add_entries(path, &run, append.length, entries, at)?;
    Ok(Some(Written::Appended { at, told: Vec::new() }))
}

/// Writes entries behind the first `length` ones.
fn add_entries(
    path: &mut FastPath<'_>,
    run: &str,
    length: u64,
    entries: &[NewEntry],
    at: Timestamp,
) -> Result<(), Fault> {
    for (sequence, entry) in (length + 1..).zip(entries) {
        let call = entry.call.map(|call| call.0);
        let NewEntry { kind, step, body, .. } = entry;
        exactly_one(path.execute(Sql::AddEntry, params![run, whole(sequence), at.0, kind, call, step, body])?)?;
    }
    Ok(())
}
