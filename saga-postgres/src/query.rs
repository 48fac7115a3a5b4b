//! The SQL for each [`Query`].

use crate::escape::escape;
use crate::fault::Fault;
use crate::filter::Filtered;
use crate::operators::{self, UNDELIVERED};
use crate::read::{self, decode_all};
use crate::rows::{self, Columns, ENTRY, ITEM, REVIEW, RUN, UNCONSUMED, bigint, ids};
use crate::statements::{Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::workers::{columns, interval};
use crate::write_back::column;
use saga_model::run::{RunId, Timestamp};
use saga_store::ScheduleRow;
use saga_store::backend::{Query, Rows, unsupported};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::{PgConnection, Postgres, Row};
use std::sync::LazyLock;

static LIST: LazyLock<Filtered> = LazyLock::new(|| {
    Filtered::around(|condition| {
        format!(
            "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE {condition}
             ORDER BY r.created DESC, r.run DESC OFFSET $18 LIMIT $19"
        )
    })
});

static COUNT: LazyLock<Filtered> = LazyLock::new(|| {
    Filtered::around(|condition| {
        format!("SELECT r.state, count(*) FROM {{schema}}.saga_runs r WHERE {condition} GROUP BY r.state")
    })
});

const ORPHANS: &str = "
    WITH RECURSIVE clock AS MATERIALIZED (SELECT coalesce($1::timestamptz, clock_timestamp()) - $2 AS before),
    -- A skip scan: one index lookup for each definition, however many runs it has.
    definitions AS (
        (SELECT saga, version, fingerprint FROM {schema}.saga_runs WHERE due IS NOT NULL
         ORDER BY saga, version, fingerprint LIMIT 1)
        UNION ALL
        SELECT n.* FROM definitions d CROSS JOIN LATERAL (
            SELECT saga, version, fingerprint FROM {schema}.saga_runs
            WHERE due IS NOT NULL AND (saga, version, fingerprint) > (d.saga, d.version, d.fingerprint)
            ORDER BY saga, version, fingerprint LIMIT 1) n)
    SELECT c.run FROM clock, definitions d CROSS JOIN LATERAL (
        SELECT r.run, r.due FROM {schema}.saga_runs r
        WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.due <= clock.before
          AND r.quarantined IS NULL
        ORDER BY r.due, r.run LIMIT $3) c
    WHERE NOT EXISTS (
        SELECT 1 FROM {schema}.saga_worker_definitions k JOIN {schema}.saga_workers w ON w.worker = k.worker
        WHERE k.saga = d.saga AND k.version = d.version AND k.fingerprint = d.fingerprint AND w.until > clock.before)
    ORDER BY c.due, c.run LIMIT $3";

const DUE_SCHEDULES: &str = "
    SELECT * FROM (
        SELECT * FROM {schema}.saga_schedules WHERE due <= $2
        UNION ALL
        SELECT * FROM {schema}.saga_schedules s
        WHERE waits_for IS NOT NULL AND (due <= $2) IS NOT TRUE AND (SELECT r.ended FROM {schema}.saga_runs r WHERE r.run = s.waits_for) IS NOT FALSE) s
    WHERE $1::text[] IS NULL OR saga = ANY($1)
    ORDER BY due NULLS FIRST LIMIT $3";

/// Decodes all rows of a result.
pub(crate) type Decoder = Box<dyn FnOnce(&[PgRow]) -> Result<Rows, sqlx::Error> + Send>;

/// A statement with its parameters, and the decoder for its result.
pub(crate) type Select = (sqlx::query::Query<'static, Postgres, PgArguments>, Decoder);

/// Fails on a row that cannot be decoded.
pub(crate) fn strict<T: Send + 'static>(decode: fn(&PgRow) -> Result<T, sqlx::Error>) -> Decoder {
    Box::new(move |rows| rows.iter().map(decode).collect())
}

/// Logs and skips a row that cannot be decoded.
pub(crate) fn lenient<T: Send + 'static>(decode: fn(&PgRow) -> Result<T, sqlx::Error>) -> Decoder {
    Box::new(move |rows| Ok(decode_all(rows, decode).into()))
}

pub(crate) async fn query(
    connection: &mut PgConnection,
    statements: &Statements,
    query: &Query,
    clock: Option<Timestamp>,
) -> Result<Rows, Fault> {
    Ok(match query {
        Query::Journal { run, after, limit } => {
            read::journal(connection, statements, *run, *after, *limit).await?.into()
        }
        Query::Journals { runs, limit } => read::journals(connection, statements, runs, *limit).await?.into(),
        Query::Quarantined(page) => read::quarantined(connection, statements, *page).await?.into(),
        Query::Workers { grace } => read::workers(connection, statements, clock, *grace).await?.into(),
        Query::Health => vec![read::health(connection, statements, clock).await?].into(),
        Query::ListedReviews(filter, page) => operators::reviews(connection, statements, filter, *page).await?.into(),
        Query::Description(of) => operators::described(connection, statements, of).await?.into_iter().collect(),
        Query::Descriptions => operators::descriptions(connection, statements).await?.into(),
        Query::Pauses => operators::paused(connection, statements).await?.into(),
        Query::Batches { id, page } => operators::batches(connection, statements, *id, *page).await?.into(),
        Query::Audit { filter, after, limit } => {
            operators::audit(connection, statements, filter, *after, *limit).await?.into()
        }
        query => {
            let (statement, decode) = select(statements, query, clock.map(Timestamptz))?;
            decode(&statement.fetch_all(connection).await?)?
        }
    })
}

/// Lookups of runs are not `persistent`: a plan cached while the table was small would keep scanning all of it.
fn select(statements: &Statements, query: &Query, clock: Option<Timestamptz>) -> Result<Select, Fault> {
    let run_ids = || strict(|row| Columns::of(row).run());
    Ok(match query {
        Query::RunsById(runs) => {
            let select =
                sql!(statements, "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE r.run = ANY($1)");
            (select.persistent(false).bind(ids(runs)), lenient(rows::run_with_signals))
        }
        Query::RunByKey { tenant, key } => {
            let select = sql!(
                statements,
                "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE r.tenant = $1 AND r.key = $2"
            );
            (select.persistent(false).bind(escape(tenant)).bind(escape(key)), lenient(rows::run_with_signals))
        }
        Query::Runs(query, page) => (
            LIST.query(statements, query).bind(bigint(page.skip)).bind(i64::from(page.limit)),
            lenient(rows::run_with_signals),
        ),
        Query::RunCounts(query) => (
            COUNT.query(statements, query),
            lenient(|row| Ok((Columns::of(row).state()?, Columns::from(row, 1).number()?))),
        ),
        Query::EndedRuns(runs) => {
            let text = "SELECT a.run FROM unnest($1::uuid[]) a (run) LEFT JOIN {schema}.saga_runs r ON r.run = a.run
                        WHERE r.run IS NULL OR r.ended";
            (sqlx::query(statements.get(text)).bind(ids(runs)), run_ids())
        }
        Query::RunIds(range) => {
            let select = sqlx::query(statements.get("SELECT run FROM {schema}.saga_runs WHERE run BETWEEN $1 AND $2"));
            (select.persistent(false).bind(range.start().0).bind(range.end().0), run_ids())
        }
        Query::RunKeys(ranges) => {
            // `OFFSET 0` forces one index lookup for each range.
            let text = "SELECT r.* FROM unnest($1::text[], $2::text[], $3::text[]) k (tenant, first, last), LATERAL (
                            SELECT run, tenant, key FROM {schema}.saga_runs
                            WHERE tenant = k.tenant AND key BETWEEN k.first AND k.last OFFSET 0) r";
            let select = sqlx::query(statements.get(text))
                .bind(column(ranges, |(tenant, _)| escape(tenant)))
                .bind(column(ranges, |(_, keys)| escape(keys.start())))
                .bind(column(ranges, |(_, keys)| escape(keys.end())));
            let decode = |row: &PgRow| {
                let from = &mut Columns::of(row);
                Ok((from.run()?, from.text()?, from.text()?))
            };
            (select, strict(decode))
        }
        Query::OldRuns { before, after: (created, run), limit } => {
            // The condition on `created` is implied, but only that column is indexed.
            let select = sql!(
                statements,
                "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r
                 WHERE r.ended AND r.created < $1 AND r.updated < $1 AND (r.created, r.run) > ($2, $3)
                 ORDER BY r.created, r.run LIMIT $4"
            );
            (
                select.bind(Timestamptz(*before)).bind(Timestamptz(*created)).bind(run.0).bind(i64::from(*limit)),
                lenient(rows::run_with_signals),
            )
        }
        Query::Orphans { grace, limit } => {
            (sqlx::query(statements.get(ORPHANS)).bind(clock).bind(interval(*grace)).bind(i64::from(*limit)), run_ids())
        }
        Query::OtherFingerprints(definitions) => {
            let text = "SELECT (SELECT count(*) FROM {schema}.saga_runs r
                                WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint <> d.fingerprint AND NOT r.ended)
                        FROM unnest($1::text[], $2::bigint[], $3::text[]) WITH ORDINALITY d (saga, version, fingerprint, place)
                        ORDER BY d.place";
            let (sagas, versions, fingerprints) = columns(&Vec::from_iter(definitions));
            let select = sqlx::query(statements.get(text)).bind(sagas).bind(versions).bind(fingerprints);
            (select, strict(|row| Columns::of(row).number()))
        }
        Query::EntriesOfKind { runs, kind } => {
            let select =
                sql!(statements, "SELECT {ENTRY}, run FROM {{schema}}.saga_journal WHERE run = ANY($1) AND kind = $2");
            let decode = |row: &PgRow| Ok((Columns::from(row, rows::ENTRY_COLUMNS).run()?, rows::entry(row)?));
            (select.bind(ids(runs)).bind(*kind), strict(decode))
        }
        Query::BlobUses(owners) => {
            // The GIN index has the texts between the quotes of a body, which include the owners' IDs.
            let select = sql!(
                statements,
                "SELECT {ENTRY} FROM {{schema}}.saga_journal e
                 WHERE kind = 'uses_blobs' AND string_to_array(encode(body, 'escape'), '\"') && $1::text[]
                     AND (SELECT NOT r.ended FROM {{schema}}.saga_runs r WHERE r.run = e.run)"
            );
            (select.bind(column(owners, RunId::to_string)), strict(rows::entry))
        }
        Query::Inbox { run, after, limit } => {
            let select = sql!(
                statements,
                "SELECT {ITEM} FROM {{schema}}.saga_inbox WHERE run = $1 AND number > $2 AND taken IS NULL ORDER BY number LIMIT $3"
            );
            (select.bind(run.0).bind(bigint(*after)).bind(i64::from(*limit)), lenient(rows::item))
        }
        Query::DeduplicatedItem { run, id } => {
            let select = sql!(
                statements,
                "SELECT {ITEM}, run FROM {{schema}}.saga_inbox WHERE run = $1 AND once = $2
                 UNION ALL
                 SELECT {ITEM}, run FROM {{schema}}.saga_inbox
                 WHERE turn_of = (SELECT r.tenant || chr(10) || r.key FROM {{schema}}.saga_runs r WHERE r.run = $1) AND once = $2"
            );
            let decode = |row: &PgRow| Ok((Columns::from(row, rows::ITEM_COLUMNS).run()?, rows::item(row)?));
            (select.bind(run.0).bind(escape(id)), strict(decode))
        }
        Query::RememberedItems(runs) => {
            let text = "SELECT run, taken FROM {schema}.saga_inbox WHERE run = ANY($1) AND turn_of IS NOT NULL AND taken IS NOT NULL";
            let decode = |row: &PgRow| Ok((Columns::of(row).run()?, Columns::from(row, 1).timestamp()?));
            (sqlx::query(statements.get(text)).bind(ids(runs)), strict(decode))
        }
        Query::Reviews { only_open, page } => {
            let select = sql!(
                statements,
                "SELECT {REVIEW} FROM {{schema}}.saga_reviews WHERE settled_at IS NULL OR NOT $1
                 ORDER BY opened, run, review OFFSET $2 LIMIT $3"
            );
            (
                select.bind(*only_open).bind(bigint(page.skip)).bind(i64::from(page.limit)),
                lenient(|row| Ok(rows::review(row)?.0)),
            )
        }
        Query::OpenReviews(runs) => {
            let select = sql!(
                statements,
                "SELECT {REVIEW} FROM {{schema}}.saga_reviews WHERE run = ANY($1) AND settled_at IS NULL"
            );
            (select.bind(ids(runs)), strict(rows::open_review))
        }
        Query::HasDueNotices => {
            let text = "SELECT coalesce(min(notify_at) <= coalesce($1, now()), false) FROM {schema}.saga_reviews";
            (sqlx::query(statements.get(text)).bind(clock), strict(|row| row.try_get::<bool, _>(0)))
        }
        Query::UndeliveredMessages(page) => {
            let select = sql!(
                statements,
                "{} ORDER BY at NULLS LAST, written, id OFFSET $1 LIMIT $2",
                UNDELIVERED.join(" UNION ALL ")
            );
            (
                select.bind(bigint(page.skip)).bind(i64::from(page.limit)),
                strict(|row| Ok(operators::undelivered(row)?.0)),
            )
        }
        Query::Schedules { from, limit } => {
            let text = "SELECT * FROM {schema}.saga_schedules WHERE name >= $1 ORDER BY name LIMIT $2";
            (sqlx::query(statements.get(text)).bind(escape(from)).bind(i64::from(*limit)), strict(schedule))
        }
        Query::DueSchedules { sagas, at, limit } => {
            let select = sqlx::query(statements.get(DUE_SCHEDULES));
            (select.bind(sagas).bind(Timestamptz(*at)).bind(i64::from(*limit)), strict(schedule))
        }
        Query::Registers { from, limit } => {
            let text = "SELECT name, value FROM {schema}.saga_registers WHERE name >= $1 ORDER BY name LIMIT $2";
            let decode = |row: &PgRow| Ok((Columns::of(row).text()?, Columns::from(row, 1).text()?));
            (sqlx::query(statements.get(text)).bind(escape(from)).bind(i64::from(*limit)), strict(decode))
        }
        other => return Err(unsupported(other).into()),
    })
}

fn schedule(row: &PgRow) -> Result<ScheduleRow, sqlx::Error> {
    let from = &mut Columns::of(row);
    Ok(ScheduleRow {
        name: from.text()?,
        saga: from.text()?,
        due: from.maybe_timestamp()?,
        waits_for: from.next::<Option<_>>()?.map(RunId),
        plan: from.next()?,
    })
}
