//! Claims: leases due runs to a worker.
//!
//! The cost of a claim does not depend on the number of ended runs. Concurrent claims get disjoint runs, and together
//! stay within each tenant's limit. The SQL implements the order of [`saga_store::in_turn`].

use crate::claim_cursor::{Position, Scan};
use crate::decode::decode;
use crate::escape::{escape, unescape};
use crate::fault::Fault;
use crate::rows::{LENGTH, RUN, UNCONSUMED, ids};
use crate::statements::{Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::workers::{bind_definitions, interval};
use crate::write_back::{INSERT_REVIEW, OR_REPLACE_REVIEW, bind_review};
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::columns::FromColumns;
use saga_store::working::LoadedRun;
use saga_store::{Claim, Claimed, RunRow, rules};
use sqlx::postgres::PgRow;
use sqlx::{Executor, PgConnection, Row};
use std::sync::LazyLock;
use std::time::Duration;
use uuid::Uuid;

/// Serializes claims that have tenant limits, so that each claim counts the leases that earlier claims took. The
/// timeout keeps a stalled worker from blocking the others.
const LOCK_CLAIMS: &str = "
    SET LOCAL idle_in_transaction_session_timeout = '2s';
    SELECT FROM {schema}.saga_turn FOR UPDATE";

/// Selects and leases due runs.
///
/// The CTE `front` reads one range of a partial index per definition. If more runs are due than requested, the
/// statement also skip-scans the tenants. It starts after the last tenant served, and stops when it has enough runs.
///
/// The statement computes each tenant's share, and then locks that many rows. Rows that are already locked are left for
/// the next claim.
static CLAIM: LazyLock<String> = LazyLock::new(|| {
    format!(
        "WITH RECURSIVE clock AS MATERIALIZED (SELECT coalesce($1::timestamptz, clock_timestamp()) AS at),
         d AS MATERIALIZED (SELECT * FROM unnest($2::text[], $3::bigint[], $4::text[]) d (saga, version, fingerprint)),
         limits AS MATERIALIZED (SELECT * FROM unnest($10::text[], $11::bigint[]) l (tenant, most)),
         held AS MATERIALIZED (
             SELECT r.tenant, count(*) AS runs FROM {{schema}}.saga_runs r, clock
             WHERE r.worker IS NOT NULL AND r.due > clock.at AND ($12 IS NOT NULL OR EXISTS (SELECT FROM limits))
             GROUP BY r.tenant),
         front AS MATERIALIZED (
             SELECT d.*, c.* FROM clock, d CROSS JOIN LATERAL (
                 SELECT r.tenant, r.due, r.run FROM {{schema}}.saga_runs r
                 WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND {DUE}
                 ORDER BY r.due, r.run LIMIT $5 + 1) c
             ORDER BY c.due, c.run LIMIT $5 + 1),
         later AS (
             SELECT d.*, n.tenant FROM d CROSS JOIN LATERAL (
                 SELECT r.tenant FROM {{schema}}.saga_runs r
                 WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.due IS NOT NULL
                   AND r.tenant > $9 ORDER BY r.tenant LIMIT 1) n
             WHERE (SELECT count(*) FROM front) > $5
             UNION ALL
             SELECT l.saga, l.version, l.fingerprint, n.tenant FROM later l CROSS JOIN LATERAL (
                 SELECT r.tenant FROM {{schema}}.saga_runs r
                 WHERE r.saga = l.saga AND r.version = l.version AND r.fingerprint = l.fingerprint AND r.due IS NOT NULL
                   AND r.tenant > l.tenant ORDER BY r.tenant LIMIT 1) n),
         earlier AS (
             SELECT d.*, n.tenant FROM d CROSS JOIN LATERAL (
                 SELECT r.tenant FROM {{schema}}.saga_runs r
                 WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.due IS NOT NULL
                 ORDER BY r.tenant LIMIT 1) n
             WHERE (SELECT count(*) FROM front) > $5 AND n.tenant <= $9
             UNION ALL
             SELECT e.saga, e.version, e.fingerprint, n.tenant FROM earlier e CROSS JOIN LATERAL (
                 SELECT r.tenant FROM {{schema}}.saga_runs r
                 WHERE r.saga = e.saga AND r.version = e.version AND r.fingerprint = e.fingerprint AND r.due IS NOT NULL
                   AND r.tenant > e.tenant ORDER BY r.tenant LIMIT 1) n
             WHERE n.tenant <= $9),
         turns AS MATERIALIZED (
             SELECT t.*, room.runs AS room FROM clock, (SELECT * FROM later UNION ALL SELECT * FROM earlier) t
             LEFT JOIN limits USING (tenant) LEFT JOIN held USING (tenant)
             CROSS JOIN LATERAL (SELECT {CAPACITY} AS runs) room
             CROSS JOIN LATERAL (
                 SELECT FROM {{schema}}.saga_runs r
                 WHERE r.saga = t.saga AND r.version = t.version AND r.fingerprint = t.fingerprint AND r.tenant = t.tenant
                   AND {DUE} LIMIT 1) any_due
             WHERE room.runs > 0
             LIMIT $5 * (SELECT count(*) FROM d)),
         waiting AS (
             SELECT f.saga, f.version, f.fingerprint, f.tenant, f.due, f.run, {CAPACITY} AS room
             FROM front f LEFT JOIN limits USING (tenant) LEFT JOIN held USING (tenant)
             WHERE (SELECT count(*) FROM front) <= $5
             UNION ALL
             SELECT t.saga, t.version, t.fingerprint, t.tenant, c.due, c.run, t.room FROM clock, turns t CROSS JOIN LATERAL (
                 SELECT r.due, r.run FROM {{schema}}.saga_runs r
                 WHERE r.saga = t.saga AND r.version = t.version AND r.fingerprint = t.fingerprint AND r.tenant = t.tenant
                   AND {DUE} ORDER BY r.due, r.run LIMIT t.room) c),
         ranked AS (
             SELECT w.*, row_number() OVER (PARTITION BY w.tenant ORDER BY w.due, w.run) AS rank FROM waiting w),
         shares AS MATERIALIZED (
             SELECT c.saga, c.version, c.fingerprint, c.tenant, count(*) AS runs FROM (
                 SELECT * FROM ranked r WHERE r.rank <= r.room ORDER BY r.rank, r.tenant <= $9, r.tenant LIMIT $5) c
             GROUP BY c.saga, c.version, c.fingerprint, c.tenant),
         due AS MATERIALIZED (
             SELECT c.* FROM clock, shares s CROSS JOIN LATERAL (
                 SELECT r.run, r.due, r.worker, r.fence, r.claims FROM {{schema}}.saga_runs r
                 WHERE r.saga = s.saga AND r.version = s.version AND r.fingerprint = s.fingerprint AND r.tenant = s.tenant
                   AND {DUE} ORDER BY r.due, r.run LIMIT s.runs FOR UPDATE SKIP LOCKED) c),
         taken AS (
             UPDATE {{schema}}.saga_runs r
             SET fence = r.fence + 1, claims = least(r.claims + 1, 4294967295), worker = $6,
                 due = least(clock.at + $7, $8), length = {LENGTH}
             FROM due, clock WHERE r.run = due.run
             RETURNING {RUN}, {UNCONSUMED}, due.due AS was_due, due.worker AS lost_by, due.fence AS was_fence, due.claims AS was_claims)
         SELECT taken.*, clock.at, l.due, l.run, statement_timestamp(), clock_timestamp() FROM clock LEFT JOIN LATERAL (
             SELECT f.due, f.run FROM front f WHERE f.run NOT IN (SELECT run FROM due) ORDER BY f.due, f.run LIMIT 1) l ON true
         LEFT JOIN taken ON true
         ORDER BY row_number() OVER (PARTITION BY taken.tenant ORDER BY taken.was_due, taken.run), taken.tenant <= $9, taken.tenant"
    )
});

/// The condition for a claimable run. It skips everything before the cursor `$13, $14` (see [`crate::claim_cursor`]),
/// this worker's own runs, and runs whose lease has not expired by `$15` (see [`crate::lease_clock`]).
const DUE: &str = "r.due <= clock.at AND (r.due, r.run) >= ($13, $14)
                   AND (r.worker IS NULL OR r.worker <> $6 AND r.due <= $15)";

/// The number of further runs that a tenant may get: see [`saga_store::TenantLimits::room`].
const CAPACITY: &str = "CASE WHEN tenant = '' OR coalesce(limits.most, $12::bigint) IS NULL THEN $5
                         ELSE greatest(least($5, coalesce(limits.most, $12::bigint) - coalesce(held.runs, 0)), 0) END";

/// Claims runs at or after `from`. Also returns the [`Scan`] for updating the cursor. With tenant limits, call it in a
/// transaction.
pub(crate) async fn claim(
    connection: &mut PgConnection,
    statements: &Statements,
    claim: &Claim,
    clock: Option<Timestamp>,
    lease_time: Timestamp,
    from: Option<Position>,
) -> Result<(Vec<Claimed>, Scan), Fault> {
    let (due, run) = from.unwrap_or((Timestamp(0), RunId(Uuid::nil())));
    let (tenants, limits): (Vec<_>, Vec<_>) =
        claim.limits.named().map(|(tenant, limits)| (escape(tenant), i64::from(limits))).unzip();
    if !claim.limits.is_none() {
        (&mut *connection).execute(statements.get(LOCK_CLAIMS)).await?;
    }
    let found = bind_definitions(statements.query(&CLAIM).bind(clock.map(Timestamptz)), &claim.definitions)
        .bind(i64::from(claim.limit))
        .bind(escape(&claim.worker.0))
        .bind(interval(claim.lease))
        .bind(Timestamptz(Timestamp::LATEST))
        .bind(escape(&claim.after))
        .bind(tenants)
        .bind(limits)
        .bind(claim.limits.of_each().map(i64::from))
        .bind(Timestamptz(due))
        .bind(run.0)
        .bind(Timestamptz(lease_time))
        .fetch_all(&mut *connection)
        .await?;
    let (mut claimed, mut scan) =
        (Vec::with_capacity(found.len()), Scan { at: Timestamp(0), left: None, took: Duration::ZERO });
    for row in &found {
        scan = decode_scan(row)?;
        let Some(run) = decode::<Option<RunId>>(row, 0)? else { continue };
        match decode_claimed(row, claim, scan.at) {
            Ok(run) => claimed.push(run),
            Err(cause) => quarantine(connection, statements, (run, row), &cause, scan.at).await?,
        }
    }
    Ok((claimed, scan))
}

/// Decodes the trailing columns, which describe the whole claim. They are present even if no run was claimed.
fn decode_scan(found: &PgRow) -> Result<Scan, sqlx::Error> {
    let (at, left, started, ended): (_, _, _, Timestamp) = decode(found, RunRow::WIDTH + 4)?;
    Ok(Scan { at, left, took: ended.since(started) })
}

/// The statement has already written the lease, which saves a round trip. Debug builds check it against the shared rule.
fn decode_claimed(found: &PgRow, claim: &Claim, at: Timestamp) -> Result<Claimed, sqlx::Error> {
    let (row, due, worker, fence, claims): (RunRow, _, _, _, _) = decode(found, 0)?;
    let written = (row.fence, row.claims, row.due);
    let granted = claim.grant(RunRow { due, worker, fence, claims, ..row }, at);
    debug_assert_eq!((granted.row.fence, granted.row.claims, granted.row.due), written);
    Ok(granted)
}

/// Quarantines each of these runs whose row cannot be decoded. Call it in a transaction.
pub(crate) async fn quarantine_undecodable(
    connection: &mut PgConnection,
    statements: &Statements,
    runs: &[RunId],
    clock: Option<Timestamp>,
) -> Result<(), Fault> {
    let select = sql!(
        statements,
        "SELECT coalesce($2::timestamptz, clock_timestamp()), {RUN} FROM {{schema}}.saga_runs r WHERE r.run = ANY($1)
         FOR UPDATE SKIP LOCKED"
    );
    let select = select.persistent(false).bind(ids(runs)).bind(clock.map(Timestamptz));
    for row in &select.fetch_all(&mut *connection).await? {
        if let Err(cause) = decode::<LoadedRun>(row, 1) {
            let (now, run) = decode(row, 0)?;
            quarantine(connection, statements, (run, row), &cause, now).await?;
        }
    }
    Ok(())
}

/// Quarantines a run whose row cannot be decoded, which can happen if a user has dropped a constraint. The same
/// statement opens the run's review, or updates an open one, because a claim may run outside a transaction.
async fn quarantine(
    connection: &mut PgConnection,
    statements: &Statements,
    (run, row): (RunId, &PgRow),
    cause: &sqlx::Error,
    now: Timestamp,
) -> Result<(), Fault> {
    tracing::error!(%run, %cause, "cannot read a run's row; the run is quarantined");
    let message = &rules::unreadable_row(cause);
    let [saga, owner] = ["saga", "owner"].map(|name| unescape(row.try_get(name).unwrap_or_default()));
    let statement = sql!(
        statements,
        "WITH quarantined AS (
             UPDATE {{schema}}.saga_runs SET quarantined = $20, quarantined_as = $6, worker = NULL, due = $21
             WHERE run = $1 RETURNING run),
         updated AS (
             UPDATE {{schema}}.saga_reviews v SET reason = $6, last = $8, actions = $10 FROM quarantined q
             WHERE v.run = q.run AND v.review = $3 AND v.settled_at IS NULL RETURNING v.run)
         {INSERT_REVIEW} FROM quarantined WHERE NOT EXISTS (SELECT FROM updated) {OR_REPLACE_REVIEW}"
    );
    bind_review(statement, &rules::unreadable_review(run, &saga, &owner, message, now), Some((now, 0)))
        .bind(escape(&rules::cause(message)))
        .bind(Timestamptz(now.plus(rules::UNREADABLE_RETRY)))
        .execute(connection)
        .await?;
    Ok(())
}
