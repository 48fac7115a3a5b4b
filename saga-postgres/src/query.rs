//! The SQL for each [`Query`].
//!
//! `strict` fails if a row cannot be decoded. `lenient` logs and skips such a row, so that one damaged row does not
//! hide the others. `column` turns a list into an array parameter.

use crate::decode::{all, decodable};
use crate::escape::escape;
use crate::fault::Fault;
use crate::filter::{ANY_STATE, ENDED, Filtered, OPEN};
use crate::operators::{self, UNDELIVERED};
use crate::read;
use crate::rows::{ENTRY, ITEM, REVIEW, RUN, UNCONSUMED, bigint, bind_page, ids};
use crate::select::{Select, lenient, strict};
use crate::statements::{Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::workers::{bind_definitions, interval};
use crate::write_back::column;
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::{Query, Rows, TypedQuery, unsupported};
use sqlx::PgConnection;
use std::sync::LazyLock;

static LIST: LazyLock<Filtered> = LazyLock::new(|| {
    Filtered::around(|condition| {
        format!(
            "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE ({ANY_STATE} OR {OPEN} OR {ENDED}) AND {condition}
             ORDER BY r.created DESC, r.run DESC OFFSET $24 LIMIT $25"
        )
    })
});

static COUNT: LazyLock<Filtered> = LazyLock::new(|| {
    Filtered::around(|condition| {
        let count = |part| {
            format!("SELECT r.state, count(*) FROM {{schema}}.saga_runs r WHERE {part} AND {condition} GROUP BY 1")
        };
        [OPEN, ENDED].map(count).join(" UNION ALL ")
    })
});

/// Like [`COUNT`], but stops at `$24` runs in each terminal state.
static BOUNDED_COUNT: LazyLock<Filtered> = LazyLock::new(|| {
    Filtered::around(|condition| {
        let open =
            format!("SELECT r.state, count(*) FROM {{schema}}.saga_runs r WHERE {OPEN} AND {condition} GROUP BY 1");
        let ended = State::ALL.into_iter().filter(|state| state.is_terminal()).map(State::name).map(|state| {
            format!(
                "SELECT '{state}', count(*) FROM (
                     SELECT FROM {{schema}}.saga_runs r WHERE r.state = '{state}' AND {ENDED} AND {condition} LIMIT $24) r
                 HAVING count(*) > 0"
            )
        });
        Vec::from_iter([open].into_iter().chain(ended)).join(" UNION ALL ")
    })
});

/// Selects up to `$3` *orphans*: runs that have been due for the grace period `$2`, and whose definition no worker has
/// had during that period.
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

/// Selects the schedules that are due by `$2`, and those that wait for a run which has ended or no longer exists.
const DUE_SCHEDULES: &str = "
    SELECT * FROM (
        SELECT * FROM {schema}.saga_schedules WHERE due <= $2
        UNION ALL
        SELECT * FROM {schema}.saga_schedules s
        WHERE waits_for IS NOT NULL AND (due <= $2) IS NOT TRUE AND (SELECT r.ended FROM {schema}.saga_runs r WHERE r.run = s.waits_for) IS NOT FALSE) s
    WHERE $1::text[] IS NULL OR saga = ANY($1)
    ORDER BY due NULLS FIRST LIMIT $3";

pub(crate) async fn query(
    connection: &mut PgConnection,
    statements: &Statements,
    query: &Query,
    clock: Option<Timestamp>,
) -> Result<Rows, Fault> {
    match query.typed() {
        TypedQuery::Health { reply } => Ok(reply.with([read::health(connection, statements, clock).await?])),
        TypedQuery::Orphans { grace, limit, reply } => {
            let select = statements.query(ORPHANS).bind(clock.map(Timestamptz)).bind(interval(*grace));
            Ok(reply.with(all(&select.bind(i64::from(*limit)).fetch_all(connection).await?)?))
        }
        query => select(statements, query, clock.map(Timestamptz))?.fetch(connection).await,
    }
}

/// Returns the statement for a query that needs only one, with its decoder.
///
/// Lookups of runs are not `persistent`: a plan cached while the table was small would keep scanning all of it.
fn select(statements: &Statements, query: TypedQuery<'_>, clock: Option<Timestamptz>) -> Result<Select, Fault> {
    Ok(match query {
        TypedQuery::RunsById { runs, reply } => {
            let select =
                sql!(statements, "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE r.run = ANY($1)");
            lenient(reply, select.persistent(false).bind(ids(runs)))
        }
        TypedQuery::RunByKey { tenant, key, reply } => {
            let select = sql!(
                statements,
                "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r WHERE r.tenant = $1 AND r.key = $2"
            );
            lenient(reply, select.persistent(false).bind(escape(tenant)).bind(escape(key)))
        }
        TypedQuery::Runs { query, page, reply } => lenient(reply, bind_page(LIST.query(statements, query), *page)),
        TypedQuery::RunCounts { query, reply } => match query.count_ended_up_to {
            Some(most) => lenient(reply, BOUNDED_COUNT.query(statements, query).bind(bigint(most))),
            None => lenient(reply, COUNT.query(statements, query)),
        },
        TypedQuery::OpenRuns { due_before, reply } => {
            let text = "SELECT saga, version, fingerprint, state, count(*), count(*) FILTER (WHERE due < $1)
                        FROM {schema}.saga_runs WHERE NOT ended GROUP BY saga, version, fingerprint, state";
            lenient(reply, statements.query(text).persistent(false).bind(Timestamptz(*due_before)))
        }
        TypedQuery::RecentOpenRuns { saga, from, few, reply } => {
            // If the saga has at most `few` open runs, read them all. Otherwise read the recent runs by age.
            // `ORDER BY` and `IS TRUE` leave each scan with one usable index. Only one branch is executed.
            let select = sql!(
                statements,
                "WITH open AS MATERIALIZED (
                     SELECT * FROM {{schema}}.saga_runs WHERE saga = $1 AND NOT ended ORDER BY version, fingerprint LIMIT $3 + 1)
                 SELECT {RUN}, {UNCONSUMED} FROM open r WHERE (SELECT count(*) FROM open) <= $3 AND r.created >= $2
                 UNION ALL
                 SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r
                 WHERE (SELECT count(*) FROM open) > $3 AND r.created >= $2 AND (r.saga = $1 AND NOT r.ended) IS TRUE"
            );
            lenient(reply, select.bind(escape(saga)).bind(Timestamptz(*from)).bind(i64::from(*few)))
        }
        TypedQuery::EndedRuns { runs, reply } => {
            let text = "SELECT a.run FROM unnest($1::uuid[]) a (run) LEFT JOIN {schema}.saga_runs r ON r.run = a.run
                        WHERE r.run IS NULL OR r.ended";
            strict(reply, statements.query(text).bind(ids(runs)))
        }
        TypedQuery::RunIds { range, reply } => {
            let select = statements.query("SELECT run FROM {schema}.saga_runs WHERE run BETWEEN $1 AND $2");
            strict(reply, select.persistent(false).bind(range.start().0).bind(range.end().0))
        }
        TypedQuery::RunKeys { ranges, reply } => {
            // `OFFSET 0` forces one index lookup for each range.
            let text = "SELECT r.* FROM unnest($1::text[], $2::text[], $3::text[]) k (tenant, first, last), LATERAL (
                            SELECT run, tenant, key, NOT ended FROM {schema}.saga_runs
                            WHERE tenant = k.tenant AND key BETWEEN k.first AND k.last OFFSET 0) r";
            let select = statements
                .query(text)
                .bind(column(ranges, |(tenant, _)| escape(tenant)))
                .bind(column(ranges, |(_, keys)| escape(keys.start())))
                .bind(column(ranges, |(_, keys)| escape(keys.end())));
            strict(reply, select)
        }
        TypedQuery::OldRuns { before, after: (created, run), limit, reply } => {
            // `updated < $1` implies `created < $1`, but only `created` is indexed.
            let select = sql!(
                statements,
                "SELECT {RUN}, {UNCONSUMED} FROM {{schema}}.saga_runs r
                 WHERE r.ended AND r.created < $1 AND r.updated < $1 AND (r.created, r.run) > ($2, $3)
                 ORDER BY r.created, r.run LIMIT $4"
            );
            let select = select.bind(Timestamptz(*before)).bind(Timestamptz(*created)).bind(run.0);
            lenient(reply, select.bind(i64::from(*limit)))
        }
        TypedQuery::Quarantined { page, reply } => lenient(reply, read::quarantined(statements, *page)),
        TypedQuery::OtherFingerprints { definitions, reply } => {
            let text = "SELECT (SELECT count(*) FROM {schema}.saga_runs r
                                WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint <> d.fingerprint AND NOT r.ended)
                        FROM unnest($1::text[], $2::bigint[], $3::text[]) WITH ORDINALITY d (saga, version, fingerprint, place)
                        ORDER BY d.place";
            strict(reply, bind_definitions(statements.query(text), definitions))
        }
        TypedQuery::Journal { run, after, limit, reply } => {
            lenient(reply, read::journal(statements, *run, *after, *limit))
        }
        TypedQuery::Journals { runs, limit, reply } => {
            let select = read::journals(statements, runs, *limit);
            let runs = runs.to_vec();
            Select(select, Box::new(move |entries| Ok(reply.grouped(&runs, decodable(entries)))))
        }
        TypedQuery::LastEntries { runs, reply } => {
            let select = sql!(
                statements,
                "SELECT r.run, e.*, r.error FROM {{schema}}.saga_runs r, LATERAL (
                     SELECT {ENTRY} FROM {{schema}}.saga_journal WHERE run = r.run AND sequence = r.length OFFSET 0) e
                 WHERE r.run = ANY($1)"
            );
            lenient(reply, select.bind(ids(runs)))
        }
        TypedQuery::EntriesOfKind { runs, kind, reply } => {
            let select =
                sql!(statements, "SELECT run, {ENTRY} FROM {{schema}}.saga_journal WHERE run = ANY($1) AND kind = $2");
            strict(reply, select.bind(ids(runs)).bind(kind))
        }
        TypedQuery::BlobUses { owners, reply } => {
            // The GIN index holds each body's quoted strings, which include the IDs of the runs that own the blobs.
            let select = sql!(
                statements,
                "SELECT {ENTRY} FROM {{schema}}.saga_journal e
                 WHERE kind = 'uses_blobs' AND string_to_array(encode(body, 'escape'), '\"') && $1::text[]
                     AND (SELECT NOT r.ended FROM {{schema}}.saga_runs r WHERE r.run = e.run)"
            );
            strict(reply, select.bind(column(owners, RunId::to_string)))
        }
        TypedQuery::Inbox { run, after, limit, reply } => {
            let select = sql!(
                statements,
                "SELECT {ITEM} FROM {{schema}}.saga_inbox WHERE run = $1 AND number > $2 AND taken IS NULL ORDER BY number LIMIT $3"
            );
            lenient(reply, select.bind(run.0).bind(bigint(*after)).bind(i64::from(*limit)))
        }
        TypedQuery::DeduplicatedItem { run, id, reply } => {
            let select = sql!(
                statements,
                "SELECT run, {ITEM} FROM {{schema}}.saga_inbox WHERE run = $1 AND once = $2
                 UNION ALL
                 SELECT run, {ITEM} FROM {{schema}}.saga_inbox
                 WHERE turn_of = (SELECT r.tenant || chr(10) || r.key FROM {{schema}}.saga_runs r WHERE r.run = $1) AND once = $2"
            );
            strict(reply, select.bind(run.0).bind(escape(id)))
        }
        TypedQuery::RememberedItems { runs, reply } => {
            let text = "SELECT run, taken FROM {schema}.saga_inbox WHERE run = ANY($1) AND turn_of IS NOT NULL AND taken IS NOT NULL";
            strict(reply, statements.query(text).bind(ids(runs)))
        }
        TypedQuery::Reviews { only_open, page, reply } => {
            let select = sql!(
                statements,
                "SELECT {REVIEW} FROM {{schema}}.saga_reviews v WHERE settled_at IS NULL OR NOT $1
                 ORDER BY opened, run, review OFFSET $2 LIMIT $3"
            );
            lenient(reply, bind_page(select.bind(*only_open), *page))
        }
        TypedQuery::ListedReviews { query, page, reply } => {
            lenient(reply, operators::reviews(statements, query, *page))
        }
        TypedQuery::OpenReviews { runs, reply } => {
            let select = sql!(
                statements,
                "SELECT {REVIEW}, notify_at, notify_tries FROM {{schema}}.saga_reviews v WHERE run = ANY($1) AND settled_at IS NULL"
            );
            strict(reply, select.bind(ids(runs)))
        }
        TypedQuery::HasDueNotices { reply } => {
            let text = "SELECT coalesce(min(notify_at) <= coalesce($1, now()), false) FROM {schema}.saga_reviews";
            strict(reply, statements.query(text).bind(clock))
        }
        TypedQuery::Workers { grace, reply } => {
            Select(read::workers(statements, clock, *grace), Box::new(move |rows| Ok(reply.merged(all(rows)?))))
        }
        TypedQuery::Description { definition, reply } => lenient(reply, operators::description(statements, definition)),
        TypedQuery::Descriptions { reply } => lenient(reply, operators::descriptions(statements)),
        TypedQuery::Pauses { reply } => lenient(reply, operators::pauses(statements)),
        TypedQuery::Batches { id, page, reply } => lenient(reply, operators::batches(statements, *id, *page)),
        TypedQuery::Audit { filter, after, limit, reply } => {
            let select = operators::audit(statements, filter, *after, *limit);
            Select(select, Box::new(move |rows| Ok(reply.with(operators::audit_entries(rows)?))))
        }
        TypedQuery::UndeliveredMessages { page, reply } => {
            let select = sql!(
                statements,
                "{} ORDER BY at NULLS LAST, written, id OFFSET $1 LIMIT $2",
                UNDELIVERED.join(" UNION ALL ")
            );
            strict(reply, bind_page(select, *page))
        }
        TypedQuery::UndeliveredMessage { id, reply } => {
            let select = sql!(statements, "{} AND id = $1 UNION ALL {} AND id = $1", UNDELIVERED[0], UNDELIVERED[1]);
            strict(reply, select.bind(*id))
        }
        TypedQuery::MessageContents { messages, max_bytes, reply } => {
            lenient(reply, operators::message_contents(statements, messages, *max_bytes))
        }
        TypedQuery::Schedules { from, limit, reply } => {
            let text = "SELECT * FROM {schema}.saga_schedules WHERE name >= $1 ORDER BY name LIMIT $2";
            strict(reply, statements.query(text).bind(escape(from)).bind(i64::from(*limit)))
        }
        TypedQuery::DueSchedules { sagas, at, limit, reply } => {
            let sagas = sagas.as_ref().map(|sagas| column(sagas, |saga| escape(saga)));
            strict(reply, statements.query(DUE_SCHEDULES).bind(sagas).bind(Timestamptz(*at)).bind(i64::from(*limit)))
        }
        TypedQuery::Registers { from, limit, reply } => {
            let text = "SELECT name, value FROM {schema}.saga_registers WHERE name >= $1 ORDER BY name LIMIT $2";
            let select = statements.query(text).bind(escape(from)).bind(i64::from(*limit));
            strict(reply, select)
        }
        other => return Err(unsupported(&other).into()),
    })
}
