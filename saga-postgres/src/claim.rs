//! Claims: which of the runs that are due a worker gets.
//!
//! Decides how due runs are found without looking at history, that workers which claim at the same time get different ones, and that they
//! do not pass a tenant's limit together. In which order runs are taken is [`saga_store::in_turn`], said in SQL.

use crate::claim_cursor::{Place, Seen};
use crate::escape::kept;
use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{self, Columns, RUN, UNCONSUMED};
use crate::statements::Statements;
use crate::workers::{columns, distinct, span};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Claim, Claimed, DefinitionRow, WorkerId, rules};
use sqlx::postgres::PgRow;
use sqlx::{Executor, PgConnection};
use std::sync::LazyLock;
use std::time::Duration;
use uuid::Uuid;

/// Where limits are kept: claims go one after the other, and each sees what the one before it took. A worker that stands still in the
/// middle of it must not hold up the others.
const TURN: &str = "
    SET LOCAL idle_in_transaction_session_timeout = '2s';
    SELECT FROM {schema}.saga_turn FOR UPDATE";

/// Due runs: a range of a partial index for each definition, however many runs there are. Only where more are due than are asked for, the
/// tenants are gone through: one step in an index for each, beginning after the one that was served last, until there are enough.
///
/// First it is counted how many of each tenant are to be taken, then so many are locked. Whoever is being written to is left to the
/// next claim.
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
             CROSS JOIN LATERAL (SELECT {ROOM} AS runs) room
             CROSS JOIN LATERAL (
                 SELECT FROM {{schema}}.saga_runs r
                 WHERE r.saga = t.saga AND r.version = t.version AND r.fingerprint = t.fingerprint AND r.tenant = t.tenant
                   AND {DUE} LIMIT 1) any_due
             WHERE room.runs > 0
             LIMIT $5 * (SELECT count(*) FROM d)),
         waiting AS (
             SELECT f.saga, f.version, f.fingerprint, f.tenant, f.due, f.run, {ROOM} AS room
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
             SELECT c.run, c.due, c.worker FROM clock, shares s CROSS JOIN LATERAL (
                 SELECT r.run, r.due, r.worker FROM {{schema}}.saga_runs r
                 WHERE r.saga = s.saga AND r.version = s.version AND r.fingerprint = s.fingerprint AND r.tenant = s.tenant
                   AND {DUE} ORDER BY r.due, r.run LIMIT s.runs FOR UPDATE SKIP LOCKED) c),
         taken AS (
             UPDATE {{schema}}.saga_runs r
             SET fence = r.fence + 1, claims = least(r.claims + 1, 4294967295), worker = $6,
                 due = least(clock.at + $7, $8)
             FROM due, clock WHERE r.run = due.run RETURNING due.due AS was_due, {RUN}, {UNCONSUMED}, clock.at, due.worker AS lost_by)
         SELECT taken.*, clock.at, l.due, l.run, statement_timestamp(), clock_timestamp() FROM clock LEFT JOIN LATERAL (
             SELECT f.due, f.run FROM front f WHERE f.run NOT IN (SELECT run FROM due) ORDER BY f.due, f.run LIMIT 1) l ON true
         LEFT JOIN taken ON true
         ORDER BY row_number() OVER (PARTITION BY taken.tenant ORDER BY taken.was_due, taken.run), taken.tenant <= $9, taken.tenant"
    )
});

/// Nothing is looked at that is before `$13, $14`: see [`crate::claim_cursor`]. Nothing is taken that this worker has, or another one whose lease is not over by
/// `$15`: see [`crate::lease_clock`].
const DUE: &str = "r.due <= clock.at AND (r.due, r.run) >= ($13, $14)
                   AND (r.worker IS NULL OR r.worker <> $6 AND r.due <= $15)";

/// How many more runs of a tenant may be taken: see [`saga_store::TenantLimits::room`].
const ROOM: &str = "CASE WHEN tenant = '' OR coalesce(limits.most, $12::bigint) IS NULL THEN $5
                         ELSE greatest(least($5, coalesce(limits.most, $12::bigint) - coalesce(held.runs, 0)), 0) END";

/// Claims what is not before `from`. Where limits are kept, in a transaction. Also answers with what it saw.
pub(crate) async fn claim(
    connection: &mut PgConnection,
    statements: &Statements,
    claim: &Claim,
    clock: Option<Timestamp>,
    judged: Timestamp,
    from: Option<Place>,
) -> Result<(Vec<Claimed>, Seen), Fault> {
    let (due, run) = from.unwrap_or((Timestamp(0), RunId(Uuid::nil())));
    let definitions: Vec<&DefinitionRow> = distinct(&claim.definitions);
    let (sagas, versions, fingerprints) = columns(&definitions);
    let (tenants, most): (Vec<_>, Vec<_>) =
        claim.limits.named().map(|(tenant, most)| (kept(tenant), i64::from(most))).unzip();
    if !claim.limits.is_none() {
        (&mut *connection).execute(statements.get(TURN)).await?;
    }
    let found = sqlx::query(statements.get(&CLAIM))
        .bind(clock.map(Instant))
        .bind(sagas)
        .bind(versions)
        .bind(fingerprints)
        .bind(i64::from(claim.limit))
        .bind(kept(&claim.worker.0))
        .bind(span(claim.lease))
        .bind(Instant(Timestamp::LATEST))
        .bind(kept(&claim.after))
        .bind(tenants)
        .bind(most)
        .bind(claim.limits.of_each().map(i64::from))
        .bind(Instant(due))
        .bind(run.0)
        .bind(Instant(judged))
        .fetch_all(&mut *connection)
        .await?;
    let (mut claimed, mut seen) =
        (Vec::with_capacity(found.len()), Seen { at: Timestamp(0), left: None, took: Duration::ZERO });
    for row in &found {
        seen = saw(row)?;
        if Columns::from(row, 1).next::<Option<Uuid>>()?.is_none() {
            continue;
        }
        match taken(row) {
            Ok(run) => claimed.push(run),
            Err(cause) => {
                let run = Columns::from(row, 1).run()?;
                tracing::error!(%run, %cause, "cannot read a run's row; the run is quarantined");
                let words = rules::cause(&format!("the run's row cannot be read: {cause}"));
                let query = sqlx::query(statements.get(SET_UNREADABLE_ASIDE))
                    .bind(run.0)
                    .bind(kept(&words))
                    .bind(Reason::JournalBroken.name())
                    .bind(span(UNREADABLE_RETRY));
                query.execute(&mut *connection).await?;
            }
        }
    }
    Ok((claimed, seen))
}

/// What each row says of the whole, behind the run that was taken, if any was.
fn saw(found: &PgRow) -> Result<Seen, sqlx::Error> {
    let more = &mut Columns::from(found, 1 + rows::RUN_COLUMNS + 3);
    let (at, due, run) = (more.instant()?, more.maybe_instant()?, more.next::<Option<Uuid>>()?);
    let (began, ended) = (more.instant()?, more.instant()?);
    Ok(Seen { at, left: due.zip(run.map(RunId)), took: ended.since(began) })
}

fn taken(found: &PgRow) -> Result<Claimed, sqlx::Error> {
    let (head, _) = rows::run(&mut Columns::from(found, 1))?;
    let more = &mut Columns::from(found, 1 + rows::RUN_COLUMNS);
    let row = saga_store::RunRow { unconsumed_signals: more.number()?, ..head };
    let (at, lost_by) = (more.instant()?, more.words()?.map(WorkerId));
    Ok(Claimed { row, at, due: Columns::of(found).instant()?, lost_by })
}

/// How long a row that cannot be read is left alone before it is looked at again, in case somebody has repaired it.
const UNREADABLE_RETRY: Duration = Duration::from_secs(300);

/// The tables refuse most of what could not be read; constraints can be dropped.
const SET_UNREADABLE_ASIDE: &str = "
    UPDATE {schema}.saga_runs
    SET quarantined = $2, quarantined_as = $3, worker = NULL, due = clock_timestamp() + $4 WHERE run = $1";
