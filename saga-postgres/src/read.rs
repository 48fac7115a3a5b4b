//! Reads of journals, quarantined runs, workers and health counts.

use crate::decode::{decodable, decode};
use crate::fault::Fault;
use crate::rows::{ENTRY, bigint, bind_page, ids};
use crate::statements::{Statement, Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Health, Page};
use sqlx::PgConnection;
use std::time::Duration;

pub(crate) fn journal(statements: &Statements, run: RunId, after: u64, limit: u32) -> Statement {
    let select = sql!(
        statements,
        "SELECT {ENTRY} FROM {{schema}}.saga_journal WHERE run = $1 AND sequence > $2 ORDER BY sequence LIMIT $3"
    );
    select.bind(run.0).bind(bigint(after)).bind(i64::from(limit))
}

pub(crate) fn journals(statements: &Statements, runs: &[RunId], limit: u32) -> Statement {
    let select = sql!(
        statements,
        "SELECT run, {ENTRY} FROM {{schema}}.saga_journal WHERE run = ANY($1) AND sequence <= $2 ORDER BY run, sequence"
    );
    select.bind(ids(runs)).bind(i64::from(limit))
}

const QUARANTINED: &str = "
    SELECT r.run, r.fence, r.quarantined_as, r.quarantined, v.owner, v.opened
    FROM {schema}.saga_runs r
    LEFT JOIN {schema}.saga_reviews v ON v.run = r.run AND v.review = 0 AND v.settled_at IS NULL
    WHERE r.quarantined IS NOT NULL ORDER BY r.run OFFSET $1 LIMIT $2";

pub(crate) fn quarantined(statements: &Statements, page: Page) -> Statement {
    bind_page(statements.query(QUARANTINED), page)
}

const WORKERS: &str = "
    SELECT w.worker, w.until, w.taken_over, (extract(epoch FROM w.waited) * 1000000)::bigint, d.saga, d.version, d.fingerprint
    FROM {schema}.saga_workers w LEFT JOIN {schema}.saga_worker_definitions d ON d.worker = w.worker
    WHERE w.until > coalesce($1::timestamptz, clock_timestamp()) - $2 ORDER BY w.worker, d.saga, d.version, d.fingerprint";

pub(crate) fn workers(statements: &Statements, clock: Option<Timestamptz>, grace: Duration) -> Statement {
    statements.query(WORKERS).bind(clock).bind(interval(grace))
}

/// Each half has its own partial index.
const STATES: &str = "
    SELECT state, count(*) FROM {schema}.saga_runs WHERE NOT ended GROUP BY state
    UNION ALL
    SELECT state, count(*) FROM {schema}.saga_runs WHERE ended GROUP BY state";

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
    let runs = decodable(&statements.query(STATES).persistent(false).fetch_all(&mut *connection).await?);
    let row = statements.query(HEALTH).persistent(false).bind(clock.map(Timestamptz)).fetch_one(connection).await?;
    let (due, open_reviews, quarantined, workers, without_worker) = decode(&row, 0)?;
    Ok(Health { runs, due, open_reviews, quarantined, workers, without_worker })
}
