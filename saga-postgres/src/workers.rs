//! Workers: enrollment and lease renewal. Claims are in [`crate::claim`].

use crate::escape::escape;
use crate::fault::Fault;
use crate::rows::Columns;
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use saga_model::run::Timestamp;
use saga_store::{DefinitionRow, Lease, WorkerId};
use sqlx::PgConnection;
use sqlx::Row;
use sqlx::postgres::types::PgInterval;
use std::time::Duration;

/// Converts a duration to an interval, exact to the microsecond.
pub(crate) fn interval(duration: Duration) -> PgInterval {
    let longest = Timestamp::LATEST.0;
    PgInterval { months: 0, days: 0, microseconds: i64::try_from(duration.as_micros()).unwrap_or(longest).min(longest) }
}

/// Sorts definitions and removes duplicates.
pub(crate) fn distinct(definitions: &[DefinitionRow]) -> Vec<&DefinitionRow> {
    let mut definitions: Vec<&DefinitionRow> = definitions.iter().collect();
    definitions.sort_by_key(|definition| (&definition.saga, definition.version, definition.fingerprint.0));
    definitions.dedup();
    definitions
}

pub(crate) fn columns(definitions: &[&DefinitionRow]) -> (Vec<String>, Vec<i64>, Vec<String>) {
    let sagas = definitions.iter().map(|definition| escape(&definition.saga).into_owned()).collect();
    let versions = definitions.iter().map(|definition| i64::from(definition.version)).collect();
    (sagas, versions, definitions.iter().map(|definition| definition.fingerprint.to_string()).collect())
}

const RENEW_WORKER: &str = "
    UPDATE {schema}.saga_workers SET until = least(coalesce($2::timestamptz, clock_timestamp()) + $3, $4)
    WHERE worker = $1 AND NOT gone";

/// Locks in the same order as the writer. The condition on the worker is not repeated for `r`, because the planner
/// would then search all of the worker's runs for each one.
const RENEW_RUNS: &str = "
    WITH held AS MATERIALIZED (SELECT run FROM {schema}.saga_runs WHERE worker = $1 ORDER BY run FOR UPDATE)
    UPDATE {schema}.saga_runs r SET due = least(coalesce($2::timestamptz, clock_timestamp()) + $3, $4)
    FROM held WHERE r.run = held.run RETURNING r.run, r.fence, r.inbox_last";

pub(crate) async fn renew(
    connection: &mut PgConnection,
    statements: &Statements,
    worker: &WorkerId,
    lease: Duration,
    clock: Option<Timestamp>,
) -> Result<Vec<Lease>, Fault> {
    let mut held = Vec::new();
    for (statement, leases) in [(statements.get(RENEW_WORKER), false), (statements.get(RENEW_RUNS), true)] {
        let query = sqlx::query(statement)
            .bind(escape(&worker.0))
            .bind(clock.map(Timestamptz))
            .bind(interval(lease))
            .bind(Timestamptz(Timestamp::LATEST));
        let found = query.fetch_all(&mut *connection).await?;
        for row in found.iter().filter(|_| leases) {
            let from = &mut Columns::of(row);
            held.push(Lease { run: from.run()?, fence: from.number()?, inbox_last: from.number()? });
        }
    }
    held.sort_by_key(|lease| lease.run);
    Ok(held)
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

pub(crate) async fn enroll(
    connection: &mut PgConnection,
    statements: &Statements,
    worker: &WorkerId,
    definitions: &[DefinitionRow],
    (lease, retention): (Duration, Duration),
    clock: Option<Timestamp>,
) -> Result<(), Fault> {
    let worker = escape(&worker.0);
    let (sagas, versions, fingerprints) = columns(&Vec::from_iter(definitions));
    let forget = sqlx::query(statements.get(FORGET_WORKERS)).bind(clock.map(Timestamptz)).bind(interval(retention));
    forget.execute(&mut *connection).await?;
    let enroll = sqlx::query(statements.get(ENROLL))
        .bind(&worker)
        .bind(clock.map(Timestamptz))
        .bind(interval(lease))
        .bind(Timestamptz(Timestamp::LATEST));
    enroll.execute(&mut *connection).await?;
    sqlx::query(statements.get(FORGET_DEFINITIONS)).bind(&worker).execute(&mut *connection).await?;
    let add =
        sqlx::query(statements.get(ADD_DEFINITIONS)).bind(&worker).bind(&sagas).bind(&versions).bind(&fingerprints);
    add.execute(connection).await?;
    Ok(())
}

const LEAVE: &str = "
    UPDATE {schema}.saga_workers SET until = least(until, coalesce($2::timestamptz, clock_timestamp())), gone = true
    WHERE worker = $1";

const LEAVE_RUNS: &str = "
    WITH held AS MATERIALIZED (SELECT run FROM {schema}.saga_runs WHERE worker = $1 ORDER BY run FOR UPDATE)
    UPDATE {schema}.saga_runs r SET worker = NULL, due = coalesce($2::timestamptz, clock_timestamp())
    FROM held WHERE r.run = held.run";

pub(crate) async fn leave(
    connection: &mut PgConnection,
    statements: &Statements,
    worker: &WorkerId,
    clock: Option<Timestamp>,
) -> Result<(), Fault> {
    for statement in [statements.get(LEAVE), statements.get(LEAVE_RUNS)] {
        sqlx::query(statement).bind(escape(&worker.0)).bind(clock.map(Timestamptz)).execute(&mut *connection).await?;
    }
    Ok(())
}

/// Returns the time on the server's clock.
pub(crate) async fn now(connection: &mut PgConnection) -> Result<Timestamp, Fault> {
    let row = sqlx::query("SELECT clock_timestamp()").fetch_one(connection).await?;
    Ok(row.try_get::<Timestamptz, _>(0)?.0)
}
