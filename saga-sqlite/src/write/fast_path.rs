//! Writes that need not load what they touch: a run that begins, and a run that goes on or ends.
//!
//! Decides which they are. A statement has the facts that matter as its condition, and does nothing where one of them is another.

use super::write_back;
use crate::columns::whole;
use crate::fault::{Fault, exactly_one};
use rusqlite::{Connection, params};
use saga_core::Timestamp;
use saga_core::store::{Append, LeaseAction, NewEntry, NewRun, Write, Written, rules};

/// What became of the write; `None` if nothing was written, and everything has to be looked at.
pub(super) fn write(connection: &Connection, write: &Write, now: Timestamp) -> Result<Option<Written>, Fault> {
    match write {
        Write::Create(new) => create(connection, new, now),
        Write::Append(append) => go_on(connection, append, now),
        Write::Post(_) => Ok(None),
    }
}

/// Of a run that its worker keeps.
const BEGINS: &str = "
    INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
                           length, worker, due, fence, claims, created, updated)
    VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, 1, 1, ?17, ?17)
    ON CONFLICT DO NOTHING";

/// Begins a run for the worker that starts it, unless its identity or its key is taken.
fn create(connection: &Connection, new: &NewRun, now: Timestamp) -> Result<Option<Written>, Fault> {
    let NewRun { definition, head, entries, .. } = new;
    let Some((worker, lease)) = new.claim.as_ref().filter(|_| !head.state.is_terminal()) else { return Ok(None) };
    let (run, at) = (new.run.to_string(), rules::stamp(now, Timestamp(0)));
    let created = connection.prepare_cached(BEGINS)?.execute(params![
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
    ])?;
    if created == 0 {
        return Ok(None);
    }
    add_entries(connection, &run, 0, entries, at)?;
    Ok(Some(Written::Created { at }))
}

/// Of a run whose state and lease stay as they are. What an index names is left alone: SQLite writes to an index whenever a column of it is set, be
/// it to the same value.
const GOES_ON: &str = "
    UPDATE saga_runs SET step = ?5, why = ?6, error = ?7, past_pivot = ?8, length = length + ?9, updated = ?10, claims = 0
    WHERE run = ?1 AND fence = ?2 AND length = ?3 AND state = ?4 AND worker IS NOT NULL AND quarantined IS NULL
        AND updated <= ?10 AND inbox_last <= ?11";

/// Of a run that is over.
const ENDS: &str = "
    UPDATE saga_runs SET state = ?4, step = ?5, why = ?6, error = ?7, past_pivot = ?8, length = length + ?9, updated = ?10, claims = 0,
                         worker = NULL, due = NULL
    WHERE run = ?1 AND fence = ?2 AND length = ?3 AND state IN ('running', 'waiting', 'unwinding', 'review')
        AND worker IS NOT NULL AND quarantined IS NULL
        AND updated <= ?10 AND inbox_last <= ?11";

/// Most appends: a step is done, and the next begins, or it was the last.
fn go_on(connection: &Connection, append: &Append, now: Timestamp) -> Result<Option<Written>, Fault> {
    let Append { head, entries, .. } = append;
    let only_entries = append.inbox_taken.is_empty() && append.reviews.is_empty() && append.relatives.is_empty();
    let update = match append.then {
        _ if entries.is_empty() || !only_entries => return Ok(None),
        _ if head.state.is_terminal() => ENDS,
        LeaseAction::Keep => GOES_ON,
        LeaseAction::Release(_) => return Ok(None),
    };
    let (run, at) = (append.run.to_string(), now.min(Timestamp::LATEST));
    let changed = connection.prepare_cached(update)?.execute(params![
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
    ])?;
    if changed == 0 {
        return Ok(None);
    }
    add_entries(connection, &run, append.length, entries, at)?;
    Ok(Some(Written::Appended { at, told: Vec::new() }))
}

/// Writes entries behind the first `length` ones.
fn add_entries(
    connection: &Connection,
    run: &str,
    length: u64,
    entries: &[NewEntry],
    at: Timestamp,
) -> Result<(), Fault> {
    let mut statement = connection.prepare_cached(write_back::ADD_ENTRY)?;
    for (sequence, entry) in (length + 1..).zip(entries) {
        let call = entry.call.map(|call| call.0);
        let NewEntry { kind, step, body, .. } = entry;
        exactly_one(statement.execute(params![run, whole(sequence), at.0, kind, call, step, body])?)?;
    }
    Ok(())
}
