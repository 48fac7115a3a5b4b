//! Reads: journals, inboxes, lists and numbers. Decides which index each list walks, so that none of them reads history.

use crate::columns::{Columns, Unreadable, whole};
use crate::fault::Fault;
use crate::filter::Wanted;
use crate::rows::{self, ENTRY, ITEM, REVIEW, RUN, RUN_COLUMNS};
use rusqlite::{Connection, OptionalExtension, Params, Row, params, params_from_iter};
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::store::rules::{OPERATORS, QUARANTINE_REVIEW};
use saga_core::store::{
    ClaimFigures, DefinitionRow, Health, InboxItem, Page, Quarantined, ReviewRow, RunFilter, RunIdPattern, RunRow,
    StoredEntry, WorkerId, WorkerRow, rules,
};
use saga_core::{RunId, Timestamp};
use std::time::Duration;

/// The rows that can be read, a page of them; the others are skipped and logged.
pub(crate) fn page<T>(
    connection: &Connection,
    sql: &str,
    of: impl Params,
    page: Page,
    read: impl Fn(&Row<'_>) -> Result<T, Unreadable>,
) -> Result<Vec<T>, Fault> {
    let (mut skip, limit) = (page.skip, rules::page(page.limit));
    let mut found = Vec::new();
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query(of)?;
    while found.len() < limit {
        let Some(row) = rows.next()? else { break };
        match read(row) {
            Ok(_) if skip > 0 => skip -= 1,
            Ok(value) => found.push(value),
            Err(cause) => tracing::warn!(cause, "cannot read a row; the list leaves it out"),
        }
    }
    Ok(found)
}

pub(crate) fn journal(connection: &Connection, run: RunId, after: u64, limit: u32) -> Result<Vec<StoredEntry>, Fault> {
    let sql = format!("SELECT {ENTRY} FROM saga_journal WHERE run = ?1 AND sequence > ?2 ORDER BY sequence");
    page(connection, &sql, params![run.to_string(), whole(after)], Page::first(limit), rows::entry)
}

pub(crate) fn inbox(connection: &Connection, run: RunId, after: u64, limit: u32) -> Result<Vec<InboxItem>, Fault> {
    let sql = format!("SELECT {ITEM} FROM saga_inbox WHERE run = ?1 AND number > ?2 AND taken IS NULL ORDER BY number");
    page(connection, &sql, params![run.to_string(), whole(after)], Page::first(limit), rows::item)
}

pub(crate) fn run(connection: &Connection, run: RunId) -> Result<Option<RunRow>, Fault> {
    one(connection, "r.run = ?1", [run.to_string()])
}

/// Those that have ended, or are not there.
pub(crate) fn ended(connection: &Connection, runs: &[RunId]) -> Result<Vec<RunId>, Fault> {
    let mut open = connection.prepare_cached("SELECT 1 FROM saga_runs WHERE run = ?1 AND ended = 0")?;
    let mut ended = Vec::new();
    for run in runs {
        if !open.exists([run.to_string()])? {
            ended.push(*run);
        }
    }
    Ok(ended)
}

pub(crate) fn runs_matching(connection: &Connection, pattern: RunIdPattern) -> Result<Vec<RunId>, Fault> {
    let mut statement = connection.prepare_cached("SELECT run FROM saga_runs WHERE run BETWEEN ?1 AND ?2")?;
    let (first, last) = pattern.range().into_inner();
    let mut rows = statement.query([first.to_string(), last.to_string()])?;
    let mut runs = Vec::new();
    while let Some(row) = rows.next()? {
        // A row whose ID cannot be read must not hide the others.
        let run = row.get::<_, String>(0).ok().and_then(|id| id.parse().ok());
        runs.extend(run.filter(|run| pattern.matches(*run)));
    }
    Ok(runs)
}

pub(crate) fn find(connection: &Connection, tenant: &str, key: &str) -> Result<Option<RunRow>, Fault> {
    one(connection, "r.tenant = ?1 AND r.key = ?2", [tenant, key])
}

fn one(connection: &Connection, which: &str, of: impl Params) -> Result<Option<RunRow>, Fault> {
    let mut statement = connection.prepare_cached(&format!("SELECT {RUN} FROM saga_runs r WHERE {which}"))?;
    match statement.query_row(of, |row| Ok(rows::run(row))).optional()? {
        Some(Err(cause)) => {
            tracing::warn!(cause, "cannot read a run's row");
            Ok(None)
        }
        found => Ok(found.transpose().unwrap_or_default()),
    }
}

pub(crate) fn list(connection: &Connection, filter: &RunFilter, part: Page) -> Result<Vec<RunRow>, Fault> {
    let Wanted { index, sql, values } = Wanted::by(filter);
    let sql = format!("SELECT {RUN} FROM saga_runs r {index} WHERE {sql} ORDER BY r.created DESC, r.run DESC");
    page(connection, &sql, params_from_iter(values), part, rows::run)
}

pub(crate) fn reviews(connection: &Connection, only_open: bool, part: Page) -> Result<Vec<ReviewRow>, Fault> {
    let open = if only_open { "WHERE settled_at IS NULL" } else { "" };
    let sql = format!("SELECT {REVIEW} FROM saga_reviews {open} ORDER BY opened, run, review");
    page(connection, &sql, [], part, rows::review)
}

/// Runs that were quarantined, and those whose row cannot be read; both from indexes that have no other rows.
pub(crate) fn quarantined(connection: &Connection, part: Page) -> Result<Vec<Quarantined>, Fault> {
    let sql = format!(
        "SELECT {RUN}, r.quarantined_as, r.run, v.owner, v.opened
         FROM saga_runs r LEFT JOIN saga_reviews v ON v.run = r.run AND v.review = {QUARANTINE_REVIEW} AND v.settled_at IS NULL
         WHERE r.rowid IN (SELECT rowid FROM saga_runs WHERE quarantined IS NOT NULL
                           UNION SELECT row FROM saga_unreadable)
         ORDER BY r.run"
    );
    page(connection, &sql, [], part, |row| {
        let readable = rows::run(row);
        let mut more = Columns::from(row, RUN_COLUMNS);
        let reason = more.reason().unwrap_or(Reason::JournalBroken);
        let run = more.words().unwrap_or_default();
        let owner = more.words().unwrap_or_else(|| OPERATORS.to_owned());
        let since = more.maybe_instant().unwrap_or_default();
        let (fence, cause) = match readable {
            Ok(head) => (Some(head.fence).filter(|fence| *fence > 0), head.quarantined.unwrap_or_default()),
            Err(cause) => (None, format!("the run's row cannot be read: {cause}")),
        };
        Ok(Quarantined { run, fence, owner, reason, cause, since })
    })
}

pub(crate) fn workers(connection: &Connection, now: Timestamp) -> Result<Vec<WorkerRow>, Fault> {
    let sql = "SELECT w.worker, w.until, w.taken_over, w.waited, d.saga, d.version, d.fingerprint
               FROM saga_workers w LEFT JOIN saga_worker_definitions d ON d.worker = w.worker
               WHERE w.until > ?1 ORDER BY w.worker, d.saga, d.version, d.fingerprint";
    let mut live: Vec<WorkerRow> = Vec::new();
    let mut statement = connection.prepare_cached(sql)?;
    let mut found = statement.query([now.0])?;
    while let Some(row) = found.next()? {
        let from = &mut Columns::of(row);
        let (worker, until) = (WorkerId(from.words().unwrap_or_default()), from.instant().unwrap_or(Timestamp::LATEST));
        let (taken_over, waited) = (from.number().unwrap_or_default(), from.number().unwrap_or_default());
        if live.last().is_none_or(|last| last.worker != worker) {
            let claims = ClaimFigures { taken_over, waited: Duration::from_micros(waited) };
            live.push(WorkerRow { worker, until, definitions: Vec::new(), claims });
        }
        let definition = (from.text(), from.small(), from.fingerprint());
        if let (Some(last), (Ok(saga), Ok(version), Ok(fingerprint))) = (live.last_mut(), definition) {
            last.definitions.push(DefinitionRow { saga, version, fingerprint });
        }
    }
    Ok(live)
}

pub(crate) fn health(connection: &Connection, now: Timestamp) -> Result<Health, Fault> {
    let count = |sql: &str, of: &[&dyn rusqlite::ToSql]| -> Result<u64, Fault> {
        let counted: i64 = connection.prepare_cached(sql)?.query_row(of, |row| row.get(0))?;
        Ok(counted.unsigned_abs())
    };
    let mut runs = Vec::with_capacity(State::ALL.len());
    for state in State::ALL {
        let (index, part) =
            if state.is_terminal() { ("saga_runs_ended", "ended = 1") } else { ("saga_runs_open", "ended = 0") };
        let sql = format!("SELECT count(*) FROM saga_runs INDEXED BY {index} WHERE {part} AND state = ?1");
        runs.push((state, count(&sql, &[&state.name()])?));
    }
    Ok(Health {
        runs,
        due: count("SELECT count(*) FROM saga_runs INDEXED BY saga_runs_turns WHERE due <= ?1", &[&now.0])?,
        open_reviews: count("SELECT count(*) FROM saga_reviews WHERE settled_at IS NULL", &[])?,
        quarantined: count(
            "SELECT count(*) FROM (SELECT rowid FROM saga_runs WHERE quarantined IS NOT NULL
                                   UNION SELECT row FROM saga_unreadable)",
            &[],
        )?,
        workers: count("SELECT count(*) FROM saga_workers WHERE until > ?1", &[&now.0])?,
        without_worker: count(
            "SELECT count(*) FROM saga_runs r INDEXED BY saga_runs_open
             WHERE r.ended = 0 AND NOT EXISTS (
                 SELECT 1 FROM saga_worker_definitions d JOIN saga_workers w ON w.worker = d.worker
                 WHERE d.saga = r.saga AND d.version = r.version AND d.fingerprint = r.fingerprint AND w.until > ?1)",
            &[&now.0],
        )?,
    })
}
