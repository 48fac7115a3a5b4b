//! Reads of runs, journals and workers. `INDEXED BY` keeps them from scanning ended runs needlessly.

use crate::decode::{decode, to_i64};
use crate::fault::Fault;
use crate::filter::RunCondition;
use crate::rows::{ENTRY, ITEM, RUN};
use rusqlite::{Connection, Params, params, params_from_iter};
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::columns::{Columns, FromColumns, InvalidColumn};
use saga_store::rules::{OPERATORS, QUARANTINE_REVIEW, unreadable_row};
use saga_store::{Health, InboxItem, Page, Quarantined, RunFilter, RunQuery, RunRow, StoredEntry, WorkerRow};

pub(crate) const ALL: Page = Page::first(u32::MAX);

/// Returns a page of the rows that can be decoded. The others are skipped and logged.
pub(crate) fn page<T: FromColumns>(
    connection: &Connection,
    sql: &str,
    values: impl Params,
    page: Page,
) -> Result<Vec<T>, Fault> {
    let mut skip = page.skip;
    let limit = page.limit as usize;
    let mut found = Vec::new();
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query(values)?;
    while found.len() < limit {
        let Some(row) = rows.next()? else { break };
        match decode(row, 0) {
            Ok(_) if skip > 0 => skip -= 1,
            Ok(value) => found.push(value),
            Err(cause) => tracing::warn!(%cause, "cannot read a row; the list leaves it out"),
        }
    }
    Ok(found)
}

pub(crate) fn journal(connection: &Connection, run: RunId, after: u64, limit: u32) -> Result<Vec<StoredEntry>, Fault> {
    let sql = format!("SELECT {ENTRY} FROM saga_journal e WHERE run = ?1 AND sequence > ?2 ORDER BY sequence");
    page(connection, &sql, params![run.to_string(), to_i64(after)], Page::first(limit))
}

/// Runs a statement once for each run, which is its only parameter.
pub(crate) fn for_each_run<T: FromColumns>(
    connection: &Connection,
    sql: &str,
    runs: &[RunId],
) -> Result<Vec<T>, Fault> {
    let mut found = Vec::new();
    for run in runs {
        found.append(&mut page(connection, sql, [run.to_string()], ALL)?);
    }
    Ok(found)
}

pub(crate) fn runs(connection: &Connection, runs: &[RunId]) -> Result<Vec<RunRow>, Fault> {
    for_each_run(connection, &format!("SELECT {RUN} FROM saga_runs r WHERE r.run = ?1"), runs)
}

pub(crate) fn find(connection: &Connection, tenant: &str, key: &str) -> Result<Option<RunRow>, Fault> {
    let sql = format!("SELECT {RUN} FROM saga_runs r WHERE r.tenant = ?1 AND r.key = ?2");
    Ok(page(connection, &sql, [tenant, key], ALL)?.pop())
}

/// The conditions for an inbox item with the deduplication ID `?2`: in the run `?1`, or in one of its earlier turns.
pub(crate) const WITH_ID: [&str; 2] = [
    "run = ?1 AND once = ?2",
    "turn_of = (SELECT tenant || char(10) || key FROM saga_runs WHERE run = ?1) AND once = ?2",
];

pub(crate) fn item_with_id(connection: &Connection, run: RunId, id: &str) -> Result<Vec<(RunId, InboxItem)>, Fault> {
    let sql =
        WITH_ID.map(|condition| format!("SELECT run, {ITEM} FROM saga_inbox WHERE {condition}")).join(" UNION ALL ");
    page(connection, &sql, params![run.to_string(), id], Page::first(1))
}

pub(crate) fn list(connection: &Connection, query: &RunQuery, paging: Page) -> Result<Vec<RunRow>, Fault> {
    let RunCondition { index, sql, values } = RunCondition::new(query);
    let sql = format!("SELECT {RUN} FROM saga_runs r {index} WHERE {sql} ORDER BY r.created DESC, r.run DESC");
    page(connection, &sql, params_from_iter(values), paging)
}

/// SQLite reads a negative `LIMIT` as none.
const NO_LIMIT: i64 = -1;

/// Counts the matching runs in each state.
pub(crate) fn count(connection: &Connection, query: &RunQuery) -> Result<Vec<(State, u64)>, Fault> {
    let RunCondition { index, sql: condition, values } = RunCondition::new(query);
    // A count needs no order, so the index by creation time helps only if the query has a start time.
    let reads_all_runs = index.ends_with("created") && query.filter.created_from.is_none();
    // A count that would read all runs can stop early in each ended state, if the caller has set a limit.
    let can_stop_early = reads_all_runs && query.count_ended_up_to.is_some();
    // If the query has no condition but the states, the indexes on the state answer it alone.
    let only_states = RunFilter { states: query.filter.states.clone(), ..RunFilter::default() };
    let is_covered = *query == RunQuery::from(only_states);

    let sql = if is_covered || can_stop_early {
        let ended_limit = query.count_ended_up_to.and_then(|most| i64::try_from(most).ok()).unwrap_or(NO_LIMIT);
        count_by_state_indexes(&condition, ended_limit)
    } else if reads_all_runs {
        count_statement("NOT INDEXED", "1", &condition, NO_LIMIT)
    } else {
        count_statement(index, "1", &condition, NO_LIMIT)
    };
    page(connection, &sql, params_from_iter(values), ALL)
}

/// Returns a statement that counts each ended state separately, up to `ended_limit`, and then all open runs.
fn count_by_state_indexes(condition: &str, ended_limit: i64) -> String {
    let mut counts = Vec::new();
    for state in State::ALL.into_iter().filter(|state| state.is_terminal()) {
        let part = format!("r.ended = 1 AND r.state = '{state}'");
        counts.push(count_statement("INDEXED BY saga_runs_ended", &part, condition, ended_limit));
    }
    counts.push(count_statement("INDEXED BY saga_runs_open", "r.ended = 0", condition, NO_LIMIT));
    counts.join(" UNION ALL ")
}

/// Returns a statement that counts, by state, up to `limit` readable runs that meet `condition`. `part` is the
/// condition that selects a part of `index`, or `1` for all of it.
fn count_statement(index: &str, part: &str, condition: &str, limit: i64) -> String {
    format!(
        "SELECT state, count(*) FROM (
                 SELECT r.state FROM saga_runs r {index}
                 WHERE {part} AND {condition} AND r.rowid NOT IN (SELECT row FROM saga_unreadable) LIMIT {limit}
             ) GROUP BY state"
    )
}

/// Lists quarantined runs and runs with unreadable rows. Both come from partial indexes.
pub(crate) fn quarantined(connection: &Connection, paging: Page) -> Result<Vec<Quarantined>, Fault> {
    let sql = format!(
        "SELECT {RUN}, r.run, r.quarantined_as, v.owner, v.opened
         FROM saga_runs r LEFT JOIN saga_reviews v ON v.run = r.run AND v.review = {QUARANTINE_REVIEW} AND v.settled_at IS NULL
         WHERE r.rowid IN (SELECT rowid FROM saga_runs WHERE quarantined IS NOT NULL
                           UNION SELECT row FROM saga_unreadable)
         ORDER BY r.run"
    );
    Ok(page(connection, &sql, [], paging)?.into_iter().map(|ListedRun(run)| run).collect())
}

/// A row of [`quarantined`]. Unlike other stores, SQLite also lists an unreadable row that no claim has found yet.
struct ListedRun(Quarantined);

impl FromColumns for ListedRun {
    const WIDTH: usize = RunRow::WIDTH + 4;

    fn read(from: &mut Columns<'_>) -> Result<ListedRun, InvalidColumn> {
        let (fence, cause) = match from.get::<RunRow>() {
            Ok(run) => (Some(run.fence).filter(|fence| *fence > 0), run.quarantined.unwrap_or_default()),
            Err(cause) => (None, unreadable_row(cause)),
        };
        let run = from.get()?;
        let reason = from.get().unwrap_or(Reason::JournalBroken);
        let owner = from.get().unwrap_or_else(|_| OPERATORS.to_owned());
        let since = from.get().ok();
        Ok(ListedRun(Quarantined { run, fence, owner, reason, cause, since }))
    }
}

/// Returns one row for each definition of each worker that was alive after `time`.
pub(crate) fn workers(connection: &Connection, time: Timestamp) -> Result<Vec<WorkerRow>, Fault> {
    let sql = "SELECT w.worker, w.until, w.taken_over, w.waited, d.saga, d.version, d.fingerprint
               FROM saga_workers w LEFT JOIN saga_worker_definitions d ON d.worker = w.worker
               WHERE w.until > ?1 ORDER BY w.worker, d.saga, d.version, d.fingerprint";
    page(connection, sql, [time.0], ALL)
}

pub(crate) fn health(connection: &Connection, now: Timestamp) -> Result<Health, Fault> {
    let count = |sql: &str, values: &[&dyn rusqlite::ToSql]| -> Result<u64, Fault> {
        let number: i64 = connection.prepare_cached(sql)?.query_row(values, |row| row.get(0))?;
        Ok(number.unsigned_abs())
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
