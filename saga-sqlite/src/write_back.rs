//! Writes the changes of a [working set](saga_store::working).

use crate::decode::to_i64;
use crate::fault::{Fault, exactly_one};
use rusqlite::{Connection, Params, ToSql, params, params_from_iter};
use saga_model::run::{Priority, RunId};
use saga_store::working::{Changes, LoadedRun, NewItem, ToTell};
use saga_store::{ReviewRow, StoredEntry};

pub(crate) fn execute(connection: &Connection, sql: &str, values: impl Params) -> Result<usize, Fault> {
    Ok(connection.prepare_cached(sql)?.execute(values)?)
}

pub(crate) fn write_back(connection: &Connection, changes: Changes) -> Result<(), Fault> {
    let priorities = changes.priorities();
    let Changes { created, changed, entries, items, taken, reviews } = changes;
    for run in &created {
        create(connection, run, priorities.get(&run.row.run).copied().unwrap_or_default())?;
    }
    for run in &changed {
        update(connection, run)?;
    }
    for (run, StoredEntry { sequence, at, kind, call, step, body }) in &entries {
        let values = params![run.to_string(), to_i64(*sequence), at.0, kind, call.map(|call| call.0), step, body];
        exactly_one(execute(connection, ADD_ENTRY, values)?)?;
    }
    for (run, item) in &items {
        add_item(connection, *run, item)?;
    }
    for (run, number, at) in taken {
        exactly_one(execute(connection, TAKE_ITEM, params![run.to_string(), to_i64(number), at.0])?)?;
    }
    for (review, notice) in &reviews {
        put_review(connection, review, *notice)?;
    }
    Ok(())
}

/// Passes the mutable columns to `then`, in the same order for inserts and updates.
fn with_columns<T>(run: &LoadedRun, then: impl FnOnce(&[&dyn ToSql]) -> T) -> T {
    let LoadedRun { row, cancel, aside: quarantine, .. } = run;
    then(params![
        row.run.to_string(),
        row.state.name(),
        row.step,
        row.why,
        row.error,
        row.past_pivot,
        cancel.map(to_i64),
        to_i64(row.length),
        to_i64(row.inbox_last),
        to_i64(row.fence),
        row.worker.as_ref().map(|worker| &worker.0),
        row.due.map(|due| due.0),
        row.claims,
        row.quarantined,
        quarantine.map(|reason| reason.name()),
        row.updated.0,
    ])
}

fn create(connection: &Connection, run: &LoadedRun, priority: Priority) -> Result<(), Fault> {
    let mut statement = connection.prepare_cached(
        "INSERT INTO saga_runs (run, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims,
                                quarantined, quarantined_as, updated, tenant, key, saga, version, fingerprint, input_digest, owner, created, priority)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21, ?22, ?23, ?24, ?25)",
    )?;
    let row = &run.row;
    let definition = &row.definition;
    let immutable = params![
        row.tenant,
        row.key,
        definition.saga,
        definition.version,
        definition.fingerprint.to_string(),
        run.input_digest,
        row.owner,
        row.created.0,
        priority.name(),
    ];
    exactly_one(with_columns(run, |columns| statement.execute(params_from_iter(columns.iter().chain(immutable))))?)
}

fn update(connection: &Connection, run: &LoadedRun) -> Result<(), Fault> {
    let mut statement = connection.prepare_cached(
        "UPDATE saga_runs SET state = ?2, step = ?3, why = ?4, error = ?5, past_pivot = ?6, cancel = ?7, length = ?8, inbox_last = ?9,
                fence = ?10, worker = ?11, due = ?12, claims = ?13, quarantined = ?14, quarantined_as = ?15, updated = ?16
         WHERE run = ?1",
    )?;
    exactly_one(with_columns(run, |columns| statement.execute(columns))?)
}

pub(crate) const ADD_ENTRY: &str =
    "INSERT INTO saga_journal (run, sequence, at, kind, call, step, body) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";

pub(crate) const TAKE_ITEM: &str = "UPDATE saga_inbox SET taken = ?3 WHERE run = ?1 AND number = ?2 AND taken IS NULL";

fn add_item(connection: &Connection, run: RunId, new: &NewItem) -> Result<(), Fault> {
    let NewItem { item, kind, once, taken } = new;
    let mut statement = connection.prepare_cached(
        "INSERT INTO saga_inbox (run, number, at, kind, name, review, body, by, note, once, taken)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11)",
    )?;
    exactly_one(statement.execute(params![
        run.to_string(),
        to_i64(item.number),
        item.at.0,
        kind.name(),
        kind.signal(),
        kind.review(),
        item.body,
        item.by,
        item.note,
        once,
        taken.map(|at| at.0),
    ])?)
}

pub(crate) fn put_review(connection: &Connection, review: &ReviewRow, notice: Option<ToTell>) -> Result<(), Fault> {
    let json = |value: serde_json::Result<String>| value.unwrap_or_else(|error| error.to_string());
    let mut statement = connection.prepare_cached(
        "REPLACE INTO saga_reviews (run, review, saga, call, step, reason, owner, last, first, actions, opened, requested_by,
                                    requested_at, decision, settled_by, settled_at, notify_at, notify_tries, level)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19)",
    )?;
    let (requested_by, requested_at) = review.requested.as_ref().map(|(by, at)| (by, at.0)).unzip();
    let settled = review.settled.as_ref();
    exactly_one(statement.execute(params![
        review.run.to_string(),
        review.review,
        review.saga,
        review.call.map(|call| call.0),
        review.step,
        review.reason.name(),
        review.owner,
        json(serde_json::to_string(&review.last)),
        review.first.as_ref().map(|first| json(serde_json::to_string(first))),
        json(serde_json::to_string(&review.actions)),
        review.opened.0,
        requested_by,
        requested_at,
        settled.map(|(decision, ..)| decision),
        settled.map(|(_, by, _)| by),
        settled.map(|(.., at)| at.0),
        notice.map(|(at, _)| at.0),
        notice.map_or(0, |(_, tries)| tries),
        review.level,
    ])?)
}
