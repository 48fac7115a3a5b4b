//! Who has which run: renewals, and workers that come and go. Claims are in [`crate::claim`].

use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{Columns, whole};
use crate::statements::Statements;
use crate::words::kept;
use saga_core::Timestamp;
use saga_core::store::{ClaimFigures, DefinitionRow, Lease, WorkerId, rules};
use sqlx::PgConnection;
use sqlx::Row;
use sqlx::postgres::types::PgInterval;
use std::collections::HashMap;
use std::time::Duration;

/// A span as the database adds it to an instant, exact to the microsecond.
pub(crate) fn span(span: Duration) -> PgInterval {
    let longest = Timestamp::LATEST.0;
    PgInterval { months: 0, days: 0, microseconds: i64::try_from(span.as_micros()).unwrap_or(longest).min(longest) }
}

/// Each definition once, in the order in which they are kept.
pub(crate) fn distinct(definitions: &[DefinitionRow]) -> Vec<&DefinitionRow> {
    let mut definitions: Vec<&DefinitionRow> = definitions.iter().collect();
    definitions.sort_by_key(|definition| (&definition.saga, definition.version, definition.fingerprint.0));
    definitions.dedup();
    definitions
}

pub(crate) fn columns(definitions: &[&DefinitionRow]) -> (Vec<String>, Vec<i64>, Vec<String>) {
    let sagas = definitions.iter().map(|definition| kept(&definition.saga).into_owned()).collect();
    let versions = definitions.iter().map(|definition| i64::from(definition.version)).collect();
    (sagas, versions, definitions.iter().map(|definition| definition.fingerprint.to_string()).collect())
}

const RENEW_WORKER: &str = "
    UPDATE {schema}.saga_workers SET until = least(coalesce($2::timestamptz, clock_timestamp()) + $3, $4)
    WHERE worker = $1 AND NOT gone";

/// Locked in the order in which the writer locks. What is locked is the worker's: said once more of `r`, each would be looked for among all that it has.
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
            .bind(kept(&worker.0))
            .bind(clock.map(Instant))
            .bind(span(lease))
            .bind(Instant(Timestamp::LATEST));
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

/// Open runs that follow another machine than a definition says under the same saga and version.
const OTHER_FINGERPRINTS: &str = "
    SELECT d.saga, d.version, d.fingerprint, count(r.run)
    FROM unnest($1::text[], $2::bigint[], $3::text[]) d (saga, version, fingerprint)
    LEFT JOIN {schema}.saga_runs r
        ON r.saga = d.saga AND r.version = d.version AND r.fingerprint <> d.fingerprint AND NOT r.ended
    GROUP BY d.saga, d.version, d.fingerprint";

pub(crate) async fn enroll(
    connection: &mut PgConnection,
    statements: &Statements,
    worker: &WorkerId,
    definitions: &[DefinitionRow],
    lease: Duration,
    clock: Option<Timestamp>,
) -> Result<Vec<u64>, Fault> {
    let worker = kept(&worker.0);
    let distinct = distinct(definitions);
    let (sagas, versions, fingerprints) = columns(&distinct);
    let forget = sqlx::query(statements.get(FORGET_WORKERS)).bind(clock.map(Instant)).bind(span(rules::FORGET_WORKERS));
    forget.execute(&mut *connection).await?;
    let enroll = sqlx::query(statements.get(ENROLL))
        .bind(&worker)
        .bind(clock.map(Instant))
        .bind(span(lease))
        .bind(Instant(Timestamp::LATEST));
    enroll.execute(&mut *connection).await?;
    sqlx::query(statements.get(FORGET_DEFINITIONS)).bind(&worker).execute(&mut *connection).await?;
    let add =
        sqlx::query(statements.get(ADD_DEFINITIONS)).bind(&worker).bind(&sagas).bind(&versions).bind(&fingerprints);
    add.execute(&mut *connection).await?;
    let counts = sqlx::query(statements.get(OTHER_FINGERPRINTS)).bind(sagas).bind(versions).bind(fingerprints);
    let mut others = HashMap::new();
    for row in &counts.fetch_all(connection).await? {
        let from = &mut Columns::of(row);
        others.insert(from.definition()?, from.number()?);
    }
    Ok(definitions.iter().map(|definition| others.get(definition).copied().unwrap_or(0)).collect())
}

const REPORT: &str = "UPDATE {schema}.saga_workers SET taken_over = $2, waited = $3 WHERE worker = $1";

pub(crate) async fn report(
    connection: &mut PgConnection,
    statements: &Statements,
    worker: &WorkerId,
    claims: ClaimFigures,
) -> Result<(), Fault> {
    let query = sqlx::query(statements.get(REPORT))
        .bind(kept(&worker.0))
        .bind(whole(claims.taken_over))
        .bind(span(claims.waited));
    query.execute(connection).await?;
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
        sqlx::query(statement).bind(kept(&worker.0)).bind(clock.map(Instant)).execute(&mut *connection).await?;
    }
    Ok(())
}

/// The time by the server's clock.
pub(crate) async fn now(connection: &mut PgConnection) -> Result<Timestamp, Fault> {
    let row = sqlx::query("SELECT clock_timestamp()").fetch_one(connection).await?;
    Ok(row.try_get::<Instant, _>(0)?.0)
}
