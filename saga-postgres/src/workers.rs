//! Workers: enrollment and lease renewal. Claims are in [`crate::claim`].

use crate::decode::{all, decode};
use crate::escape::escape;
use crate::fault::Fault;
use crate::statements::{Statement, Statements};
use crate::timestamptz::Timestamptz;
use crate::write_back::column;
use saga_model::run::Timestamp;
use saga_store::{DefinitionRow, Lease, WorkerId};
use sqlx::PgConnection;
use sqlx::postgres::types::PgInterval;
use std::time::Duration;

/// Converts a duration to an interval, exact to the microsecond.
pub(crate) fn interval(duration: Duration) -> PgInterval {
    let longest = Timestamp::LATEST.0;
    PgInterval { months: 0, days: 0, microseconds: i64::try_from(duration.as_micros()).unwrap_or(longest).min(longest) }
}

/// Binds three arrays: the sagas, versions and fingerprints.
pub(crate) fn bind_definitions(statement: Statement, definitions: &[DefinitionRow]) -> Statement {
    statement
        .bind(column(definitions, |definition| escape(&definition.saga)))
        .bind(column(definitions, |definition| i64::from(definition.version)))
        .bind(column(definitions, |definition| definition.fingerprint.to_string()))
}

/// Binds the four parameters from which a statement computes the end of a worker's lease.
fn bind_lease(statement: Statement, worker: &WorkerId, clock: Option<Timestamp>, lease: Duration) -> Statement {
    let latest = Timestamptz(Timestamp::LATEST);
    statement.bind(escape(&worker.0)).bind(clock.map(Timestamptz)).bind(interval(lease)).bind(latest)
}

const RENEW_WORKER: &str = "
    UPDATE {schema}.saga_workers SET until = least(coalesce($2::timestamptz, clock_timestamp()) + $3, $4)
    WHERE worker = $1 AND NOT gone";

/// Locks rows in the same order as the writer. The `UPDATE` does not repeat the condition on `worker`, because the
/// planner would then search all of the worker's runs for each row.
const RENEW_RUNS: &str = "
    WITH held AS MATERIALIZED (SELECT run FROM {schema}.saga_runs WHERE worker = $1 ORDER BY run FOR UPDATE)
    UPDATE {schema}.saga_runs r SET due = least(coalesce($2::timestamptz, clock_timestamp()) + $3, $4)
    FROM held WHERE r.run = held.run RETURNING r.run, r.fence, r.inbox_last";

/// Extends the worker's own lease and those of its runs, and returns the latter.
pub(crate) async fn renew(
    connection: &mut PgConnection,
    statements: &Statements,
    worker: &WorkerId,
    lease: Duration,
    clock: Option<Timestamp>,
) -> Result<Vec<Lease>, Fault> {
    bind_lease(statements.query(RENEW_WORKER), worker, clock, lease).execute(&mut *connection).await?;
    Ok(all(&bind_lease(statements.query(RENEW_RUNS), worker, clock, lease).fetch_all(connection).await?)?)
}

const FORGET_WORKERS: &str = "
    DELETE FROM {schema}.saga_workers WHERE until < coalesce($1::timestamptz, clock_timestamp()) - $2";

const ENROLL: &str = "
    INSERT INTO {schema}.saga_workers (worker, until, gone)
    VALUES ($1, least(coalesce($2::timestamptz, clock_timestamp()) + $3, $4), false)
    ON CONFLICT (worker) DO UPDATE SET until = excluded.until, gone = false";

const FORGET_DEFINITIONS: &str = "DELETE FROM {schema}.saga_worker_definitions WHERE worker = $1";

const ADD_DEFINITIONS: &str = "
    INSERT INTO {schema}.saga_worker_definitions (worker, saga, version, fingerprint)
    SELECT $1, d.* FROM unnest($2::text[], $3::bigint[], $4::text[]) d";

/// Returns the statements that register a worker and replace its definitions. They first delete the workers whose
/// lease ended more than `retention` ago.
pub(crate) fn enroll(
    statements: &Statements,
    worker: &WorkerId,
    definitions: &[DefinitionRow],
    lease: Duration,
    retention: Duration,
    clock: Option<Timestamp>,
) -> Vec<Statement> {
    vec![
        statements.query(FORGET_WORKERS).bind(clock.map(Timestamptz)).bind(interval(retention)),
        bind_lease(statements.query(ENROLL), worker, clock, lease),
        statements.query(FORGET_DEFINITIONS).bind(escape(&worker.0)),
        bind_definitions(statements.query(ADD_DEFINITIONS).bind(escape(&worker.0)), definitions),
    ]
}

const LEAVE: &str = "
    UPDATE {schema}.saga_workers SET until = least(until, coalesce($2::timestamptz, clock_timestamp())), gone = true
    WHERE worker = $1";

const LEAVE_RUNS: &str = "
    WITH held AS MATERIALIZED (SELECT run FROM {schema}.saga_runs WHERE worker = $1 ORDER BY run FOR UPDATE)
    UPDATE {schema}.saga_runs r SET worker = NULL, due = coalesce($2::timestamptz, clock_timestamp())
    FROM held WHERE r.run = held.run";

/// Returns the statements that mark a worker as gone, and make its runs due for the others.
pub(crate) fn leave(statements: &Statements, worker: &WorkerId, clock: Option<Timestamp>) -> Vec<Statement> {
    [LEAVE, LEAVE_RUNS].map(|text| statements.query(text).bind(escape(&worker.0)).bind(clock.map(Timestamptz))).into()
}

/// Returns the time on the server's clock.
pub(crate) async fn now(connection: &mut PgConnection, statements: &Statements) -> Result<Timestamp, Fault> {
    Ok(decode(&statements.query("SELECT clock_timestamp()").fetch_one(connection).await?, 0)?)
}
