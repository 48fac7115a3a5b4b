//! The SQL for each [`Load`]. If a run's row cannot be decoded, the write is refused with the decoding error.

use crate::decode::decode;
use crate::fault::Fault;
use crate::operator_reads;
use crate::read::{self, ALL, for_each_run, page};
use crate::rows::{NOTICE, REVIEW, RUN};
use crate::write_back::execute;
use rusqlite::{Connection, OptionalExtension, Params, Row, params};
use saga_model::run::Timestamp;
use saga_store::backend::columns::FromColumns;
use saga_store::backend::{Load, OpenReview, Rows, TypedLoad, unsupported};
use saga_store::working::LoadedRun;
use saga_store::{Page, Refused, ReviewRow, rules};
use std::time::Duration;

const ITEM: &str = "SELECT ?1, number, at, kind, name AS signal, once, taken FROM saga_inbox";

/// Takes the run ID as bytes, because a damaged ID may not be valid UTF-8.
const POSTPONE_NOTICE: &str =
    "UPDATE saga_reviews SET notify_at = ?3, notify_tries = ?4 WHERE run = CAST(?1 AS TEXT) AND review = ?2";

/// Selects `?1` if the name of a register starts with it.
pub(crate) const USED_PREFIX: &str =
    "SELECT ?1 FROM (SELECT name FROM saga_registers WHERE name >= ?1 ORDER BY name LIMIT 1)
     WHERE substr(name, 1, length(?1)) = ?1";

pub(crate) fn load(connection: &Connection, load: &Load, now: Timestamp) -> Result<Rows, Fault> {
    Ok(match load.typed() {
        TypedLoad::Runs { runs, reply } => {
            let mut found = Vec::new();
            for id in runs {
                found.extend(run(connection, "r.run = ?1", [id.to_string()], || format!("the row of run {id}"))?);
            }
            reply.with(found)
        }
        TypedLoad::RunsByKey { keys, reply } => {
            let mut found = Vec::new();
            for (tenant, key) in keys {
                let subject = || format!("the key `{key}` belongs to a run whose row");
                found.extend(run(connection, "r.tenant = ?1 AND r.key = ?2", [tenant, key], subject)?);
            }
            reply.with(found)
        }
        TypedLoad::Items { pending, ids, reply } => {
            let sql = format!(
                "{ITEM} WHERE run = ?1 AND taken IS NULL
                 UNION ALL {ITEM} WHERE run = ?1 AND number = (SELECT cancel FROM saga_runs WHERE run = ?1)"
            );
            let mut found = for_each_run(connection, &sql, pending)?;
            for (run, id) in ids {
                let sql = read::WITH_ID.map(|condition| format!("{ITEM} WHERE {condition}")).join(" UNION ALL ");
                found.extend(page(connection, &sql, params![run.to_string(), id], ALL)?);
            }
            reply.with(found)
        }
        TypedLoad::JournalEnds { runs, reply } => {
            let sql = "SELECT ?1, coalesce(max(sequence), 0) FROM saga_journal WHERE run = ?1";
            reply.with(for_each_run(connection, sql, runs)?)
        }
        TypedLoad::Reviews { runs, reply } => {
            let sql = format!("SELECT {REVIEW}, {NOTICE} FROM saga_reviews v WHERE run = ?1");
            reply.with(for_each_run(connection, &sql, runs)?)
        }
        TypedLoad::UnlockedRuns { runs, reply } => reply.with(read::runs(connection, runs)?),
        TypedLoad::OpenReview { run, review, reply } => {
            let sql = format!(
                "SELECT {REVIEW}, {NOTICE} FROM saga_reviews v WHERE run = ?1 AND review = ?2 AND settled_at IS NULL"
            );
            reply.with(page(connection, &sql, params![run.to_string(), review], ALL)?)
        }
        TypedLoad::DueNotices { limit, backoff, reply } => reply.with(due_notices(connection, *limit, *backoff, now)?),
        TypedLoad::AuditEnd { reply } => {
            let mut statement =
                connection.prepare_cached("SELECT number, hash FROM saga_audit ORDER BY number DESC LIMIT 1")?;
            let last = |row: &Row<'_>| Ok((row.get::<_, i64>(0)?.unsigned_abs(), row.get::<_, String>(1)?));
            reply.with(statement.query_map([], last)?.collect::<Result<Vec<_>, _>>()?)
        }
        TypedLoad::UsedRegisterPrefixes { prefixes, reply } => {
            let mut used: Vec<String> = Vec::new();
            for prefix in prefixes {
                used.append(&mut page(connection, USED_PREFIX, [prefix], ALL)?);
            }
            reply.with(used)
        }
        TypedLoad::SchedulePlan { name, reply } => {
            let mut statement = connection.prepare_cached("SELECT plan FROM saga_schedules WHERE name = ?1")?;
            reply.with(statement.query_map([name], |row| row.get::<_, String>(0))?.collect::<Result<Vec<_>, _>>()?)
        }
        TypedLoad::UndeliveredMessage { id, reply } => {
            let sql = format!("{} WHERE id = ?1", operator_reads::UNDELIVERED);
            reply.with(page(connection, &sql, [id.to_string()], Page::first(1))?)
        }
        other => return Err(unsupported(&other).into()),
    })
}

/// Performs [`Load::DueNotices`]. The notice of a review that cannot be decoded is postponed, so that it does not stay
/// at the front of the queue.
fn due_notices(
    connection: &Connection,
    limit: u32,
    backoff: Duration,
    now: Timestamp,
) -> Result<Vec<OpenReview>, Fault> {
    let sql = format!(
        "SELECT {REVIEW}, {NOTICE} FROM saga_reviews v WHERE notify_at <= ?1 ORDER BY notify_at, run, review LIMIT ?2"
    );
    let read = |row: &Row<'_>| {
        let stored_key = (row.get_ref(0)?.as_bytes().unwrap_or_default().to_vec(), row.get::<_, i64>(1)?);
        let attempts: u32 = row.get(ReviewRow::WIDTH + 1)?;
        Ok((stored_key, attempts, decode(row, 0)))
    };
    let rows: Vec<_> = connection.prepare_cached(&sql)?.query_map((now.0, limit), read)?.collect::<Result<_, _>>()?;
    let mut reviews = Vec::new();
    for ((run, number), attempts, decoded) in rows {
        match decoded {
            Ok(review) => reviews.push(review),
            Err(cause) => {
                tracing::warn!(%cause, "cannot read a review: its owner gets no notice");
                let attempts = attempts.saturating_add(1);
                let due = rules::notify_again(now, backoff, attempts);
                execute(connection, POSTPONE_NOTICE, params![run, number, due.0, attempts])?;
            }
        }
    }
    Ok(reviews)
}

/// Loads one run. If its row cannot be decoded, returns a refusal whose message starts with `subject`.
fn run(
    connection: &Connection,
    condition: &str,
    values: impl Params,
    subject: impl FnOnce() -> String,
) -> Result<Option<LoadedRun>, Fault> {
    let sql = format!("SELECT {RUN} FROM saga_runs r WHERE {condition}");
    let found = connection.prepare_cached(&sql)?.query_row(values, |row| Ok(decode(row, 0))).optional()?;
    match found {
        None => Ok(None),
        Some(Ok(run)) => Ok(Some(run)),
        Some(Err(cause)) => Err(Refused::Rejected(format!("{} cannot be read: {cause}", subject())).into()),
    }
}

/// Returns those of these registers that exist.
pub(crate) fn registers(connection: &Connection, names: &[String]) -> Result<Vec<(String, String)>, Fault> {
    let mut select = connection.prepare_cached("SELECT value FROM saga_registers WHERE name = ?1")?;
    let mut found = Vec::new();
    for name in names {
        if let Some(row) = select.query([name])?.next()? {
            found.push((name.clone(), row.get(0)?));
        }
    }
    Ok(found)
}
