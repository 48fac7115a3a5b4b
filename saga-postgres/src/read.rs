//! Reads of journals, runs and workers. A row that cannot be decoded is left out of a list and logged.

use crate::fault::Fault;
use crate::rows::{self, Columns, ENTRY, ENTRY_COLUMNS, bigint, ids};
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use saga_model::decide::State;
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::{ClaimFigures, Health, Page, Quarantined, StoredEntry, WorkerId, WorkerRow, rules};
use sqlx::postgres::PgRow;
use sqlx::{PgConnection, Row};
use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

/// Decodes rows, and logs and skips those that fail.
pub(crate) fn decode_all<T>(found: &[PgRow], read: impl Fn(&PgRow) -> Result<T, sqlx::Error>) -> Vec<T> {
    let readable = |row| match read(row) {
        Ok(value) => Some(value),
        Err(cause) => {
            tracing::warn!(%cause, "skipping a row that cannot be decoded");
            None
        }
    };
    found.iter().filter_map(readable).collect()
}

static JOURNAL: LazyLock<String> = LazyLock::new(|| {
    format!("SELECT {ENTRY} FROM {{schema}}.saga_journal WHERE run = $1 AND sequence > $2 ORDER BY sequence LIMIT $3")
});

pub(crate) async fn journal(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    after: u64,
    limit: u32,
) -> Result<Vec<StoredEntry>, Fault> {
    let query = sqlx::query(statements.get(&JOURNAL)).bind(run.0).bind(bigint(after)).bind(i64::from(limit));
    Ok(decode_all(&query.fetch_all(connection).await?, rows::entry))
}

static JOURNALS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {ENTRY}, run FROM {{schema}}.saga_journal WHERE run = ANY($1) AND sequence <= $2 ORDER BY run, sequence"
    )
});

pub(crate) async fn journals(
    connection: &mut PgConnection,
    statements: &Statements,
    runs: &[RunId],
    limit: u32,
) -> Result<Vec<Vec<StoredEntry>>, Fault> {
    let query = sqlx::query(statements.get(&JOURNALS)).bind(ids(runs)).bind(i64::from(limit));
    let entry = |row: &PgRow| Ok((Columns::from(row, ENTRY_COLUMNS).run()?, rows::entry(row)?));
    let mut journals: HashMap<RunId, Vec<StoredEntry>> = HashMap::new();
    for (run, entry) in decode_all(&query.fetch_all(connection).await?, entry) {
        journals.entry(run).or_default().push(entry);
    }
    Ok(runs.iter().map(|run| journals.remove(run).unwrap_or_default()).collect())
}

const QUARANTINED: &str = "
    SELECT r.run, r.fence, r.quarantined_as, r.quarantined, v.owner, v.opened
    FROM {schema}.saga_runs r
    LEFT JOIN {schema}.saga_reviews v ON v.run = r.run AND v.review = 0 AND v.settled_at IS NULL
    WHERE r.quarantined IS NOT NULL ORDER BY r.run OFFSET $1 LIMIT $2";

pub(crate) async fn quarantined(
    connection: &mut PgConnection,
    statements: &Statements,
    page: Page,
) -> Result<Vec<Quarantined>, Fault> {
    let query = sqlx::query(statements.get(QUARANTINED)).bind(bigint(page.skip)).bind(i64::from(page.limit));
    Ok(decode_all(&query.fetch_all(connection).await?, |row| {
        let from = &mut Columns::of(row);
        let (run, fence) = (from.run()?.to_string(), Some(from.number()?).filter(|fence| *fence > 0));
        let reason = from.maybe_reason()?.unwrap_or(Reason::JournalBroken);
        let cause = from.maybe_text()?.unwrap_or_default();
        let owner = from.maybe_text()?.unwrap_or_else(|| rules::OPERATORS.to_owned());
        Ok(Quarantined { run, fence, owner, reason, cause, since: from.maybe_timestamp()? })
    }))
}

const WORKERS: &str = "
    SELECT w.worker, w.until, w.taken_over, (extract(epoch FROM w.waited) * 1000000)::bigint,
           d.saga IS NOT NULL, coalesce(d.saga, ''), coalesce(d.version, 0), coalesce(d.fingerprint, '0')
    FROM {schema}.saga_workers w LEFT JOIN {schema}.saga_worker_definitions d ON d.worker = w.worker
    WHERE w.until > coalesce($1::timestamptz, clock_timestamp()) - $2 ORDER BY w.worker, d.saga, d.version, d.fingerprint";

pub(crate) async fn workers(
    connection: &mut PgConnection,
    statements: &Statements,
    clock: Option<Timestamp>,
    grace: Duration,
) -> Result<Vec<WorkerRow>, Fault> {
    let mut live: Vec<WorkerRow> = Vec::new();
    let query = sqlx::query(statements.get(WORKERS)).bind(clock.map(Timestamptz)).bind(interval(grace));
    for row in &query.fetch_all(connection).await? {
        let from = &mut Columns::of(row);
        let (worker, until) = (WorkerId(from.text()?), from.timestamp()?);
        let claims = ClaimFigures { taken_over: from.number()?, waited: Duration::from_micros(from.number()?) };
        if live.last().is_none_or(|last| last.worker != worker) {
            live.push(WorkerRow { worker, until, definitions: Vec::new(), claims });
        }
        if from.next()?
            && let Some(last) = live.last_mut()
        {
            last.definitions.push(from.definition()?);
        }
    }
    Ok(live)
}

const STATES: &str = "SELECT state, count(*) FROM {schema}.saga_runs GROUP BY state";

const HEALTH: &str = "
    WITH clock AS MATERIALIZED (SELECT coalesce($1::timestamptz, clock_timestamp()) AS at)
    SELECT (SELECT count(*) FROM {schema}.saga_runs, clock WHERE due <= clock.at),
           (SELECT count(*) FROM {schema}.saga_reviews WHERE settled_at IS NULL),
           (SELECT count(*) FROM {schema}.saga_runs WHERE quarantined IS NOT NULL),
           (SELECT count(*) FROM {schema}.saga_workers, clock WHERE until > clock.at),
           (SELECT count(*) FROM {schema}.saga_runs r, clock WHERE NOT r.ended AND NOT EXISTS (
                SELECT 1 FROM {schema}.saga_worker_definitions d JOIN {schema}.saga_workers w ON w.worker = d.worker
                WHERE d.saga = r.saga AND d.version = r.version AND d.fingerprint = r.fingerprint AND w.until > clock.at))";

pub(crate) async fn health(
    connection: &mut PgConnection,
    statements: &Statements,
    clock: Option<Timestamp>,
) -> Result<Health, Fault> {
    let mut counted: HashMap<String, u64> = HashMap::new();
    for row in &sqlx::query(statements.get(STATES)).fetch_all(&mut *connection).await? {
        let from = &mut Columns::of(row);
        counted.insert(from.next()?, from.number()?);
    }
    let row = sqlx::query(statements.get(HEALTH)).bind(clock.map(Timestamptz)).fetch_one(connection).await?;
    let number = |index| -> Result<u64, sqlx::Error> { Ok(row.try_get::<i64, _>(index)?.unsigned_abs()) };
    Ok(Health {
        runs: State::ALL.map(|state| (state, counted.get(state.name()).copied().unwrap_or(0))).to_vec(),
        due: number(0)?,
        open_reviews: number(1)?,
        quarantined: number(2)?,
        workers: number(3)?,
        without_worker: number(4)?,
    })
}
