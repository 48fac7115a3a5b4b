//! Claims: leases due runs to a worker.
//!
//! Usually a claim has room for all due runs, and takes them in one statement. Otherwise a [`Backlog`] chooses them.
//! Concurrent claims get disjoint runs, and together stay within each tenant's limit.
//!
//! In the statements, a *range* is the due runs of one definition from a given position (a due time and a run ID).
//! `front` has the candidates or their bounds, `locked` the rows that could be locked, and `taken` the leased rows.

use crate::claim_cursor::{ClaimCursor, Scanned};
use crate::decode::{all, decode};
use crate::escape::{escape, unescape};
use crate::fault::Fault;
use crate::rows::{ENTRY, LENGTH, RUN, UNCONSUMED, ids};
use crate::statements::{Statement, Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use crate::write_back::{INSERT_REVIEW, OR_REPLACE_REVIEW, bind_review, column};
use saga_model::run::{Priority, RunId, Timestamp};
use saga_store::backend::backlog::{Backlog, DueRun, PRIORITY_SQL, Position, Queues, Scan, Share, Stage, Taken};
use saga_store::backend::columns::FromColumns;
use saga_store::working::LoadedRun;
use saga_store::{Claim, Claimed, ClaimedRuns, DefinitionRow, RunRow, StoredEntry, rules};
use sqlx::postgres::PgRow;
use sqlx::{Executor, PgConnection, Row};
use std::collections::HashMap;
use std::sync::LazyLock;
use uuid::Uuid;

/// Serializes claims that have tenant limits, so that each claim counts the leases that earlier claims took. The
/// timeout keeps a stalled worker from blocking the others.
const LOCK_CLAIMS: &str = "
    SET LOCAL idle_in_transaction_session_timeout = '2s';
    SELECT FROM {schema}.saga_turn FOR UPDATE";

const LEASED: &str = "
    SELECT tenant, count(*) FROM {schema}.saga_runs
    WHERE worker IS NOT NULL AND due > coalesce($1::timestamptz, statement_timestamp()) GROUP BY tenant";

/// The start of each statement: the time, and one row for each range of runs. See [`Claimer::bind_ranges`].
const RANGES: &str = "
    WITH clock AS MATERIALIZED (SELECT coalesce($1::timestamptz, clock_timestamp()) AS at),
    ranges AS (
        SELECT * FROM unnest($4::text[], $5::bigint[], $6::text[], $7::timestamptz[], $8::uuid[], $9::bigint[])
        WITH ORDINALITY d (saga, version, fingerprint, due, run, most, number))";

/// The condition for the runs of the range `d`.
const IN_RANGE: &str =
    "r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND (r.due, r.run) >= (d.due, d.run)";

/// The condition for a claimable run. It skips the runs of the worker `$2`, and runs whose lease has not expired by `$3`
/// (see [`crate::lease_clock`]).
const DUE: &str = "r.due <= clock.at AND (r.worker IS NULL OR r.worker <> $2 AND r.due <= $3)";

/// Leases the rows of `locked` for `$10`. It returns the columns for [`decode_claimed`], and the number of the range.
static LEASE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "UPDATE {{schema}}.saga_runs r
         SET fence = r.fence + 1, claims = least(r.claims + 1, 4294967295), worker = $2, length = {LENGTH},
             due = least(clock.at + $10, '9999-12-31T23:59:59.999999Z')
         FROM locked l, clock WHERE r.run = l.run
         RETURNING {RUN}, {UNCONSUMED}, l.due AS was_due, l.worker AS lost_by, l.fence AS was_fence,
                   l.claims AS was_claims, l.number"
    )
});

/// Leases all due runs, unless there are more than `$11`. Rows that are already locked are left for the next claim.
///
/// No worker has a run in memory before its first claim. Such a run therefore has one row for each of its first entries.
/// The bounds on their number and size keep the claim short.
static CLAIM_ALL: LazyLock<String> = LazyLock::new(|| {
    let lease = &*LEASE;
    format!(
        "{RANGES},
         front AS MATERIALIZED (
             SELECT c.*, d.number FROM clock, ranges d CROSS JOIN LATERAL (
                 SELECT r.due, r.run FROM {{schema}}.saga_runs r WHERE {IN_RANGE} AND {DUE}
                 ORDER BY r.due, r.run LIMIT d.most) c),
         locked AS MATERIALIZED (
             SELECT c.*, f.number FROM clock, front f CROSS JOIN LATERAL (
                 SELECT r.run, r.due, r.worker, r.fence, r.claims FROM {{schema}}.saga_runs r
                 WHERE r.run = f.run AND ({DUE}) IS TRUE FOR UPDATE SKIP LOCKED) c
             WHERE (SELECT count(*) FROM front) <= $11),
         taken AS ({lease})
         SELECT taken.*, clock.at, l.due, l.run, statement_timestamp(), clock_timestamp(), (SELECT count(*) FROM front) <= $11,
                e.*
         FROM clock
         LEFT JOIN (SELECT due, run FROM front WHERE run NOT IN (SELECT run FROM locked) ORDER BY due, run LIMIT 1) l ON true
         LEFT JOIN taken ON true
         LEFT JOIN LATERAL (
             SELECT {ENTRY} FROM {{schema}}.saga_journal
             WHERE taken.was_fence = 0 AND run = taken.run AND sequence <= 8 AND octet_length(body) <= 16384
             ORDER BY sequence OFFSET 0) e ON true"
    )
});

/// Returns one row for each range, with its runs as arrays, which are much cheaper to receive than rows.
static SCAN: LazyLock<String> = LazyLock::new(|| {
    let stage = Stage::SQL;
    format!(
        "{RANGES},
         front AS MATERIALIZED (
             SELECT d.number, c.* FROM clock, ranges d CROSS JOIN LATERAL (
                 SELECT array_agg(due) AS dues, array_agg(run) AS runs, array_agg(tenant) AS tenants, array_agg(stage) AS stages,
                        array_agg(priority) AS priorities
                 FROM (SELECT r.due, r.run, r.tenant, {stage} AS stage, {PRIORITY_SQL} AS priority FROM {{schema}}.saga_runs r
                       WHERE {IN_RANGE} AND {DUE} ORDER BY r.due, r.run LIMIT d.most) found) c)
         SELECT dues, runs, tenants, stages, priorities, clock.at, statement_timestamp(), clock_timestamp()
         FROM front, clock ORDER BY number"
    )
});

/// Leases the runs of each range that have its tenant, stage and priority, up to its last position: `$11` to `$15`.
static CLAIM_SHARES: LazyLock<String> = LazyLock::new(|| {
    let stage = Stage::SQL;
    let lease = &*LEASE;
    format!(
        "{RANGES},
         front AS MATERIALIZED (
             SELECT d.*, ($11::text[])[number] AS tenant, ($12::text[])[number] AS stage,
                    ($13::timestamptz[])[number] AS last_due, ($14::uuid[])[number] AS last_run,
                    ($15::text[])[number] AS priority FROM ranges d),
         locked AS MATERIALIZED (
             SELECT c.*, d.number FROM clock, front d CROSS JOIN LATERAL (
                 SELECT r.run, r.due, r.worker, r.fence, r.claims FROM {{schema}}.saga_runs r
                 WHERE {IN_RANGE} AND {DUE} AND r.tenant = d.tenant AND {stage} = d.stage AND {PRIORITY_SQL} = d.priority
                   AND (r.due, r.run) <= (d.last_due, d.last_run)
                 ORDER BY r.due, r.run LIMIT d.most FOR UPDATE SKIP LOCKED) c),
         taken AS ({lease})
         SELECT taken.*, clock.at FROM taken, clock"
    )
});

/// The index of the column with the number of a run's range. The time of the claim follows it.
const RANGE_COLUMN: usize = RunRow::WIDTH + 4;

/// The index of the first column of an entry in [`CLAIM_ALL`].
const ENTRY_COLUMN: usize = RANGE_COLUMN + 7;

/// The due runs of one definition, as one row of [`RANGES`].
struct Range<'a> {
    definition: &'a DefinitionRow,
    /// The position to start at, or `None` for the start of the queue.
    from: Option<Position>,
    /// The maximum number of runs.
    limit: u32,
}

/// The statements of one claim. With tenant limits, they must run in a transaction.
pub(crate) struct Claimer<'a> {
    pub(crate) connection: &'a mut PgConnection,
    pub(crate) statements: &'a Statements,
    pub(crate) cursor: &'a ClaimCursor,
    pub(crate) claim: &'a Claim,
    /// The reading of an injected clock.
    pub(crate) clock: Option<Timestamp>,
    pub(crate) lease_time: Timestamp,
}

impl Claimer<'_> {
    pub(crate) async fn run(mut self, backlog: &Backlog) -> Result<ClaimedRuns, Fault> {
        let claim = self.claim;
        let now = self.clock.unwrap_or(self.lease_time);
        // Try the single statement first. It takes all due runs or none, so it cannot apply limits or choose among
        // runs.
        if claim.limits.is_none()
            && !backlog.has_any(&claim.definitions)
            && let Some(claimed) = self.claim_all().await?
        {
            return Ok(claimed);
        }
        Ok(backlog.claim(&mut self, claim, now).await?.into())
    }

    /// Binds the parameters of [`RANGES`] and [`DUE`].
    fn bind_ranges(&self, text: &'static str, ranges: &[Range<'_>]) -> Statement {
        let first = column(ranges, |range| range.from.unwrap_or((Timestamp(0), RunId(Uuid::nil()))));
        self.statements
            .query(text)
            .bind(self.clock.map(Timestamptz))
            .bind(escape(&self.claim.worker.0))
            .bind(Timestamptz(self.lease_time))
            .bind(column(ranges, |range| escape(&range.definition.saga)))
            .bind(column(ranges, |range| i64::from(range.definition.version)))
            .bind(column(ranges, |range| range.definition.fingerprint.to_string()))
            .bind(column(&first, |(due, _)| Timestamptz(*due)))
            .bind(column(&first, |(_, run)| run.0))
            .bind(column(ranges, |range| i64::from(range.limit)))
    }

    /// Returns `None`, and leases nothing, if more runs are due than the claim can take.
    async fn claim_all(&mut self) -> Result<Option<ClaimedRuns>, Fault> {
        let Claim { definitions, limit, lease, .. } = self.claim;
        // Ask for one run more than the limit, to learn whether all due runs fit.
        let ranges = column(definitions, |definition| Range {
            definition,
            from: self.cursor.position(definition, self.clock),
            limit: limit.saturating_add(1),
        });
        let statement = self.bind_ranges(&CLAIM_ALL, &ranges).bind(interval(*lease)).bind(i64::from(*limit));
        let found = statement.fetch_all(&mut *self.connection).await?;
        // The trailing columns describe the whole claim. They are present even if no run was claimed.
        // `left` is the first due run that was not taken, and `fits` says whether the claim had room for all.
        let (at, left, started, ended, fits): (_, _, _, Timestamp, bool) =
            decode(found.first().ok_or(sqlx::Error::RowNotFound)?, RANGE_COLUMN + 1)?;
        for Range { definition, from, .. } in ranges {
            self.cursor.record(definition, from, Scanned { at, left, took: ended.since(started) });
        }
        let mut claimed = ClaimedRuns::default();
        for row in &found {
            let Some(run) = decode(row, 0)? else { continue };
            if !claimed.first_entries.contains_key(&run) {
                claimed.runs.extend(self.decode_or_quarantine(run, row, at).await?);
            }
            // If an entry is missing or unreadable, the worker reads the journal from there on.
            let entries = claimed.first_entries.entry(run).or_default();
            if let Ok(entry) = decode::<StoredEntry>(row, ENTRY_COLUMN)
                && entry.sequence == entries.len() as u64 + 1
            {
                entries.push(entry);
            }
        }
        Ok(if fits { Some(claimed) } else { None })
    }

    async fn decode_or_quarantine(&mut self, run: RunId, row: &PgRow, at: Timestamp) -> Result<Option<Claimed>, Fault> {
        match decode_claimed(row, self.claim, at) {
            Ok(claimed) => Ok(Some(claimed)),
            Err(cause) => {
                quarantine(self.connection, self.statements, run, row, &cause, at).await?;
                Ok(None)
            }
        }
    }
}

/// Tenants stay in their stored form, so that a share finds the runs of its scan. A valid name needs no escapes.
impl Queues for Claimer<'_> {
    type Error = Fault;

    async fn scan(&mut self, scans: &[Scan]) -> Result<Vec<Vec<DueRun>>, Fault> {
        let floor = |definition| self.cursor.position(definition, self.clock);
        let ranges = column(scans, |scan| Range {
            definition: &scan.definition,
            from: scan.from.or_else(|| floor(&scan.definition)),
            limit: scan.limit,
        });
        let rows = self.bind_ranges(&SCAN, &ranges).fetch_all(&mut *self.connection).await?;
        let mut found = Vec::new();
        for ((scan, Range { definition, from, .. }), row) in scans.iter().zip(ranges).zip(&rows) {
            let runs = decode_due(row)?;
            // Only a scan from the start of the queue finds the oldest due run, so only it may move the cursor.
            if scan.from.is_none() {
                let (at, started, ended): (_, _, Timestamp) = decode(row, 5)?;
                let left = runs.first().map(|run| run.position);
                self.cursor.record(definition, from, Scanned { at, left, took: ended.since(started) });
            }
            found.push(runs);
        }
        Ok(found)
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>, Fault> {
        (&mut *self.connection).execute(self.statements.get(LOCK_CLAIMS)).await?;
        let count = self.statements.query(LEASED).bind(self.clock.map(Timestamptz));
        Ok(all(&count.fetch_all(&mut *self.connection).await?)?.into_iter().collect())
    }

    async fn lease(&mut self, shares: &[Share]) -> Result<Vec<Vec<Taken>>, Fault> {
        let ranges = column(shares, |share| Range {
            definition: &share.definition,
            from: Some(share.first),
            limit: share.limit,
        });
        let statement = self
            .bind_ranges(&CLAIM_SHARES, &ranges)
            .bind(interval(self.claim.lease))
            .bind(column(shares, |share| share.tenant.as_str()))
            .bind(column(shares, |share| share.stage.name()))
            .bind(column(shares, |share| Timestamptz(share.last.0)))
            .bind(column(shares, |share| share.last.1.0))
            .bind(column(shares, |share| share.priority.name()));
        let mut taken: Vec<Vec<Taken>> = vec![Vec::new(); shares.len()];
        for row in &statement.fetch_all(&mut *self.connection).await? {
            let run = decode(row, 0)?;
            let due = decode(row, RunRow::WIDTH)?;
            let (range_number, at): (usize, _) = decode(row, RANGE_COLUMN)?;
            let claimed = self.decode_or_quarantine(run, row, at).await?;
            taken.get_mut(range_number - 1).ok_or(sqlx::Error::RowNotFound)?.push(((due, run), claimed));
        }
        for runs in &mut taken {
            runs.sort_by_key(|(position, _)| *position);
        }
        Ok(taken)
    }
}

/// Decodes the arrays of one row of [`SCAN`], which are null if the range is empty.
fn decode_due(row: &PgRow) -> Result<Vec<DueRun>, sqlx::Error> {
    let Some(dues) = row.try_get::<Option<Vec<Timestamptz>>, _>(0)? else { return Ok(Vec::new()) };
    let runs: Vec<Uuid> = row.try_get(1)?;
    let tenants: Vec<String> = row.try_get(2)?;
    let stages: Vec<String> = row.try_get(3)?;
    let priorities: Vec<String> = row.try_get(4)?;
    let positions = dues.into_iter().zip(runs).map(|(due, run)| (due.0, RunId(run)));
    let mut due_runs = Vec::new();
    for ((position, tenant), (stage, priority)) in positions.zip(tenants).zip(stages.into_iter().zip(priorities)) {
        if let Some(stage) = Stage::named(&stage)
            && let Some(priority) = Priority::named(&priority)
        {
            due_runs.push(DueRun::new(position, tenant, stage, priority));
        }
    }
    Ok(due_runs)
}

/// Decodes a row of [`LEASE`].
///
/// The statement has already written the lease, which saves a round trip. [`Claim::grant`] expects the run as it was
/// before, so this puts the former values back. Debug builds check that the rule computes what the SQL has written.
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
            quarantine(connection, statements, run, row, &cause, now).await?;
        }
    }
    Ok(())
}

/// Quarantines a run whose row cannot be decoded, which can happen if a user has dropped a constraint. The same
/// statement opens the run's review, or updates an open one, because a claim may run outside a transaction.
async fn quarantine(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    row: &PgRow,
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
