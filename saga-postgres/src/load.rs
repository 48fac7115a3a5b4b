//! The SQL for each [`Load`].

use crate::decode::decode;
use crate::escape::escape;
use crate::fault::Fault;
use crate::operators::UNDELIVERED;
use crate::rows::{LENGTH, REVIEW, RUN, UNCONSUMED, USED_PREFIX, ids};
use crate::select::{Select, lenient, strict};
use crate::statements::{Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::write_back::column;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::columns::FromColumns;
use saga_store::backend::{Load, OpenReview, TypedLoad, unsupported};
use saga_store::rules;
use saga_store::working::LoadedRun;
use sqlx::postgres::PgRow;
use sqlx::{PgConnection, Row};
use std::time::Duration;
use uuid::Uuid;

/// Selects inbox items. For the runs `$1`: the unconsumed items, and the request to cancel. For the pairs of a run `$2`
/// and a deduplication ID `$3`: the item with that ID, in the run itself or in an earlier turn of its endless saga.
const ITEMS: &str = "
    SELECT run, number, at, kind, name, once, taken FROM {schema}.saga_inbox WHERE run = ANY($1) AND taken IS NULL
    UNION
    SELECT i.run, i.number, i.at, i.kind, i.name, i.once, i.taken FROM {schema}.saga_inbox i
    JOIN {schema}.saga_runs r ON r.run = i.run AND r.cancel = i.number WHERE i.run = ANY($1)
    UNION
    SELECT i.run, i.number, i.at, i.kind, i.name, i.once, i.taken FROM {schema}.saga_inbox i
    JOIN unnest($2::uuid[], $3::text[]) o (run, once) ON o.run = i.run AND o.once = i.once
    UNION
    SELECT o.run, i.number, i.at, i.kind, i.name, i.once, i.taken FROM unnest($2::uuid[], $3::text[]) o (run, once)
    JOIN {schema}.saga_inbox i ON i.once = o.once AND i.turn_of = (SELECT r.tenant || chr(10) || r.key FROM {schema}.saga_runs r WHERE r.run = o.run)
    ORDER BY run, number";

/// Performs [`Load::Runs`], and reads the time in the same statement.
pub(crate) async fn runs(
    connection: &mut PgConnection,
    statements: &Statements,
    runs: &[RunId],
    clock: Option<Timestamp>,
) -> Result<(Vec<LoadedRun>, Timestamp), Fault> {
    let select = sql!(
        statements,
        "SELECT t.at, r.*, {LENGTH} FROM (SELECT coalesce($2::timestamptz, clock_timestamp()) AS at) t LEFT JOIN (
             SELECT {RUN} FROM {{schema}}.saga_runs r
             WHERE r.run = ANY($1) ORDER BY r.run FOR UPDATE) r ON true"
    );
    let mut found = Vec::new();
    let mut now = Timestamp(0);
    // If no run exists, the `LEFT JOIN` still returns one row, which has only the time.
    for row in &select.bind(ids(runs)).bind(clock.map(Timestamptz)).fetch_all(connection).await? {
        let run: Option<RunId>;
        (now, run) = decode(row, 0)?;
        if run.is_some() {
            found.push(run_with_length(row, 1)?);
        }
    }
    Ok((found, now))
}

const POSTPONE_NOTICE: &str =
    "UPDATE {schema}.saga_reviews SET notify_at = $3, notify_tries = $4 WHERE run = $1 AND review = $2";

/// Performs [`Load::DueNotices`].
///
/// The notice of a review that cannot be decoded is postponed, so that it does not stay at the front of the queue. Its
/// number is read as an `i64`, because it can be out of range if a user has dropped the column's constraint.
pub(crate) async fn due_notices(
    connection: &mut PgConnection,
    statements: &Statements,
    limit: u32,
    backoff: Duration,
    now: Timestamp,
) -> Result<Vec<OpenReview>, Fault> {
    let select = sql!(
        statements,
        "SELECT {REVIEW}, notify_at, notify_tries FROM {{schema}}.saga_reviews v WHERE notify_at <= $1
         ORDER BY notify_at, run, review LIMIT $2 FOR UPDATE SKIP LOCKED"
    );
    let mut reviews = Vec::new();
    for row in &select.bind(Timestamptz(now)).bind(i64::from(limit)).fetch_all(&mut *connection).await? {
        match decode(row, 0) {
            Ok(review) => reviews.push(review),
            Err(cause) => {
                tracing::warn!(%cause, "cannot read a review: its owner gets no notice");
                let run: Uuid = row.try_get("run")?;
                let number: i64 = row.try_get("review")?;
                let attempts = decode::<u32>(row, OpenReview::WIDTH - 1).unwrap_or_default().saturating_add(1);
                let due = Timestamptz(rules::notify_again(now, backoff, attempts));
                let update = statements.query(POSTPONE_NOTICE).bind(run).bind(number);
                update.bind(due).bind(i64::from(attempts)).execute(&mut *connection).await?;
            }
        }
    }
    Ok(reviews)
}

/// Returns the statement for any other [`Load`].
pub(crate) fn select(statements: &Statements, load: &Load) -> Result<Select, Fault> {
    Ok(match load.typed() {
        TypedLoad::RunsByKey { keys, reply } => {
            let select = sql!(
                statements,
                "SELECT {RUN} FROM unnest($1::text[], $2::text[]) k (tenant, key)
                 JOIN {{schema}}.saga_runs r ON r.tenant = k.tenant AND r.key = k.key"
            );
            strict(
                reply,
                select.bind(column(keys, |(tenant, _)| escape(tenant))).bind(column(keys, |(_, key)| escape(key))),
            )
        }
        TypedLoad::Items { pending, ids: wanted, reply } => {
            let select = statements.query(ITEMS).bind(ids(pending));
            strict(reply, select.bind(column(wanted, |(run, _)| run.0)).bind(column(wanted, |(_, id)| escape(id))))
        }
        TypedLoad::JournalEnds { runs, reply } => {
            let text = "SELECT run, max(sequence) FROM {schema}.saga_journal WHERE run = ANY($1) GROUP BY run";
            strict(reply, statements.query(text).bind(ids(runs)))
        }
        TypedLoad::Reviews { runs, reply } => {
            let select = sql!(
                statements,
                "SELECT {REVIEW}, notify_at, notify_tries FROM {{schema}}.saga_reviews v WHERE run = ANY($1)"
            );
            strict(reply, select.bind(ids(runs)))
        }
        TypedLoad::UnlockedRuns { runs, reply } => {
            let select = sql!(
                statements,
                "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE r.run = ANY($1) FOR UPDATE OF r SKIP LOCKED"
            );
            lenient(reply, select.bind(ids(runs)))
        }
        TypedLoad::OpenReview { run, review, reply } => {
            let select = sql!(
                statements,
                "SELECT {REVIEW}, notify_at, notify_tries FROM {{schema}}.saga_reviews v WHERE run = $1 AND review = $2 AND settled_at IS NULL FOR UPDATE"
            );
            strict(reply, select.bind(run.0).bind(i64::from(*review)))
        }
        // The table has one row, which has the number 0 and an empty hash before the first record.
        TypedLoad::AuditEnd { reply } => {
            let select = statements.query("SELECT number, hash FROM {schema}.saga_audit_end FOR UPDATE");
            strict(reply, select)
        }
        TypedLoad::UsedRegisterPrefixes { prefixes, reply } => {
            let select = sql!(statements, "SELECT w.name FROM unnest($1::text[]) w (name), {USED_PREFIX}");
            strict(reply, select.bind(column(prefixes, |prefix| escape(prefix))))
        }
        TypedLoad::SchedulePlan { name, reply } => {
            let select = statements.query("SELECT plan FROM {schema}.saga_schedules WHERE name = $1 FOR UPDATE");
            strict(reply, select.bind(escape(name)))
        }
        TypedLoad::UndeliveredMessage { id, reply } => {
            let select = sql!(
                statements,
                "WITH dead AS ({} AND id = $1 FOR UPDATE), failing AS ({} AND id = $1 FOR UPDATE) TABLE dead UNION ALL TABLE failing",
                UNDELIVERED[0],
                UNDELIVERED[1]
            );
            strict(reply, select.bind(*id))
        }
        other => return Err(unsupported(&other).into()),
    })
}

/// Decodes a run that starts at the column `first` and is followed by its [`LENGTH`].
pub(crate) fn run_with_length(row: &PgRow, first: usize) -> Result<LoadedRun, sqlx::Error> {
    let (mut loaded, length): (LoadedRun, u64) = decode(row, first)?;
    loaded.row.length = length;
    Ok(loaded)
}
