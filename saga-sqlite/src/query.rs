//! The SQL for each [`Query`].

use crate::columns::{Columns, Unreadable, to_i64};
use crate::fault::Fault;
use crate::operator_reads;
use crate::read::{self, ALL, for_each_run, page};
use crate::rows::{self, ENTRY, ITEM, REVIEW, RUN};
use rusqlite::{Connection, params};
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::{Query, Rows, unsupported};
use saga_store::{DefinitionRow, OpenRuns, Page, ScheduleRow};

const DUE_SCHEDULES: &str = "
    SELECT * FROM (
        SELECT * FROM saga_schedules WHERE due <= ?2
        UNION ALL
        SELECT * FROM saga_schedules s INDEXED BY saga_schedules_waiting
        WHERE waits_for IS NOT NULL AND (due <= ?2) IS NOT TRUE AND NOT EXISTS (SELECT 1 FROM saga_runs r WHERE r.run = s.waits_for AND r.ended = 0))
    WHERE ?1 IS NULL OR saga IN (SELECT value FROM json_each(?1))
    ORDER BY due";

pub(crate) fn query(connection: &Connection, query: &Query, now: Timestamp) -> Result<Rows, Fault> {
    let run_id = |columns: &mut Columns<'_>| columns.run();
    Ok(match query {
        Query::RunsById(runs) => read::runs(connection, runs)?.into(),
        Query::RunByKey { tenant, key } => read::find(connection, tenant, key)?.into_iter().collect(),
        Query::Runs(query, paging) => read::list(connection, query, *paging)?.into(),
        Query::RunCounts(query) => read::count(connection, query)?.into(),
        Query::OpenRuns { due_before } => {
            // The index covers the query.
            let sql = "SELECT saga, version, fingerprint, state, count(*), count(*) FILTER (WHERE due < ?1)
                       FROM saga_runs INDEXED BY saga_runs_open WHERE ended = 0 GROUP BY saga, version, fingerprint, state";
            let group = |columns: &mut Columns<'_>| {
                Ok(OpenRuns::new(columns.definition()?, columns.state()?, columns.number()?, columns.number()?))
            };
            page(connection, sql, [due_before.0], ALL, group)?.into()
        }
        Query::RecentOpenRuns { saga, from, few } => {
            let sql =
                "SELECT 1 FROM saga_runs INDEXED BY saga_runs_open WHERE saga = ?1 AND ended = 0 LIMIT 1 OFFSET ?2";
            let has_many = connection.prepare_cached(sql)?.exists(params![saga, few])?;
            let index = if has_many { "saga_runs_created" } else { "saga_runs_open" };
            let sql = format!(
                "SELECT {RUN} FROM saga_runs r INDEXED BY {index} WHERE r.saga = ?1 AND r.ended = 0 AND r.created >= ?2"
            );
            page(connection, &sql, params![saga, from.0], ALL, rows::run)?.into()
        }
        Query::EndedRuns(runs) => {
            let sql = "SELECT ?1 WHERE NOT EXISTS (SELECT 1 FROM saga_runs WHERE run = ?1 AND ended = 0)";
            for_each_run(connection, sql, runs, run_id)?.into()
        }
        Query::RunIds(range) => {
            let bounds = [range.start(), range.end()].map(RunId::to_string);
            page(connection, "SELECT run FROM saga_runs WHERE run BETWEEN ?1 AND ?2", bounds, ALL, run_id)?.into()
        }
        Query::RunKeys(ranges) => {
            let sql = "SELECT run, tenant, key, ended = 0 FROM saga_runs WHERE tenant = ?1 AND key BETWEEN ?2 AND ?3";
            let read = |columns: &mut Columns<'_>| {
                Ok((columns.run()?, columns.text()?, columns.text_or_empty(), columns.flag()?))
            };
            let mut found = Vec::new();
            for (tenant, keys) in ranges {
                found.extend(page(connection, sql, [tenant, keys.start(), keys.end()], ALL, read)?);
            }
            found.into()
        }
        Query::OldRuns { before, after: (created, run), limit } => {
            let sql = format!(
                "SELECT {RUN} FROM saga_runs r INDEXED BY saga_runs_created
                 WHERE (r.created, r.run) > (?2, ?3) AND r.created < ?1 AND r.updated < ?1 AND r.ended = 1
                 ORDER BY r.created, r.run"
            );
            page(connection, &sql, params![before.0, created.0, run.to_string()], Page::first(*limit), rows::run)?
                .into()
        }
        Query::Quarantined(paging) => read::quarantined(connection, *paging)?.into(),
        Query::OtherFingerprints(definitions) => {
            let mut statement = connection.prepare_cached(
                "SELECT count(*) FROM saga_runs INDEXED BY saga_runs_open
                 WHERE saga = ?1 AND version = ?2 AND fingerprint <> ?3 AND ended = 0",
            )?;
            let count = |DefinitionRow { saga, version, fingerprint }: &DefinitionRow| {
                statement
                    .query_row(params![saga, version, fingerprint.to_string()], |row| row.get(0).map(i64::unsigned_abs))
            };
            definitions.iter().map(count).collect::<Result<_, _>>()?
        }
        Query::Journal { run, after, limit } => read::journal(connection, *run, *after, *limit)?.into(),
        Query::Journals { runs, limit } => {
            runs.iter().map(|run| read::journal(connection, *run, 0, *limit)).collect::<Result<_, _>>()?
        }
        Query::LastEntries(runs) => {
            let sql = "SELECT r.run, e.sequence, e.at, e.kind, e.call, e.step, e.body, r.error
                       FROM saga_runs r JOIN saga_journal e ON e.run = r.run AND e.sequence = r.length WHERE r.run = ?1";
            let read = |columns: &mut Columns<'_>| Ok((columns.run()?, rows::entry(columns)?, columns.lossy_text()));
            for_each_run(connection, sql, runs, read)?.into()
        }
        Query::EntriesOfKind { runs, kind } => {
            let sql = format!("SELECT {ENTRY} FROM saga_journal WHERE run = ?1 AND kind = ?2");
            let mut found = Vec::new();
            for run in runs {
                let entries = page(connection, &sql, params![run.to_string(), kind], ALL, rows::entry)?;
                found.extend(entries.into_iter().map(|entry| (*run, entry)));
            }
            found.into()
        }
        Query::BlobUses(_) => {
            let sql = format!(
                "SELECT {ENTRY} FROM saga_journal e INDEXED BY saga_journal_uses_blobs
                 WHERE kind = 'uses_blobs' AND EXISTS (SELECT 1 FROM saga_runs r WHERE r.run = e.run AND r.ended = 0)"
            );
            page(connection, &sql, [], ALL, rows::entry)?.into()
        }
        Query::Inbox { run, after, limit } => {
            let sql = format!(
                "SELECT {ITEM} FROM saga_inbox WHERE run = ?1 AND number > ?2 AND taken IS NULL ORDER BY number"
            );
            page(connection, &sql, params![run.to_string(), to_i64(*after)], Page::first(*limit), rows::item)?.into()
        }
        Query::DeduplicatedItem { run, id } => read::item_with_id(connection, *run, id)?.into(),
        Query::RememberedItems(runs) => {
            let sql = "SELECT run, taken FROM saga_inbox WHERE run = ?1 AND turn_of IS NOT NULL AND taken IS NOT NULL";
            for_each_run(connection, sql, runs, |columns| Ok((columns.run()?, columns.timestamp()?)))?.into()
        }
        Query::Reviews { only_open, page: paging } => {
            let open = if *only_open { "WHERE settled_at IS NULL" } else { "" };
            let sql = format!("SELECT {REVIEW} FROM saga_reviews {open} ORDER BY opened, run, review");
            page(connection, &sql, [], *paging, rows::review)?.into()
        }
        Query::ListedReviews(query, paging) => operator_reads::reviews(connection, query, *paging)?.into(),
        Query::OpenReviews(runs) => {
            let sql = format!("SELECT {REVIEW}, notify_tries FROM saga_reviews WHERE run = ?1 AND settled_at IS NULL");
            for_each_run(connection, &sql, runs, operator_reads::open_review)?.into()
        }
        Query::HasDueNotices => {
            let sql = "SELECT 1 FROM saga_reviews WHERE notify_at <= ?1 LIMIT 1";
            vec![connection.prepare_cached(sql)?.exists([now.0])?].into()
        }
        Query::Workers { grace } => read::workers(connection, now.minus(*grace))?,
        Query::Description(definition) => operator_reads::description(connection, definition)?.into_iter().collect(),
        Query::Descriptions => operator_reads::descriptions(connection)?.into(),
        Query::Pauses => operator_reads::pauses(connection)?.into(),
        Query::Batches { id, page } => operator_reads::batches(connection, *id, *page)?.into(),
        Query::Audit { filter, after, limit } => operator_reads::audit(connection, filter, *after, *limit)?.into(),
        Query::UndeliveredMessages(paging) => {
            let sql = format!("{} ORDER BY at IS NULL, at, written, id", operator_reads::UNDELIVERED);
            page(connection, &sql, [], *paging, |columns| Ok(operator_reads::undelivered(columns)?.0))?.into()
        }
        Query::UndeliveredMessage(id) => {
            let sql = format!("{} WHERE id = ?1", operator_reads::UNDELIVERED);
            page(connection, &sql, [id.to_string()], ALL, |columns| Ok(operator_reads::undelivered(columns)?.0))?.into()
        }
        Query::MessageContents { messages, max_bytes } => {
            operator_reads::message_contents(connection, messages, *max_bytes)?.into()
        }
        Query::Schedules { from, limit } => {
            let sql = "SELECT * FROM saga_schedules WHERE name >= ?1 ORDER BY name";
            page(connection, sql, [from], Page::first(*limit), schedule)?.into()
        }
        Query::DueSchedules { sagas, at, limit } => {
            let sagas = sagas.clone().map(|sagas| serde_json::Value::from(sagas).to_string());
            page(connection, DUE_SCHEDULES, params![sagas, at.0], Page::first(*limit), schedule)?.into()
        }
        Query::Registers { from, limit } => {
            let sql = "SELECT name, value FROM saga_registers WHERE name >= ?1 ORDER BY name";
            page(connection, sql, [from], Page::first(*limit), |columns| Ok((columns.text()?, columns.text()?)))?.into()
        }
        Query::Health => vec![read::health(connection, now)?].into(),
        other => return Err(unsupported(other).into()),
    })
}

fn schedule(columns: &mut Columns<'_>) -> Result<ScheduleRow, Unreadable> {
    Ok(ScheduleRow {
        name: columns.text()?,
        saga: columns.text()?,
        due: columns.optional_timestamp()?,
        waits_for: columns.lossy_text().and_then(|run| run.parse().ok()),
        plan: columns.text()?,
    })
}
