//! The SQL for each [`Query`].
//!
//! [`page`] runs a statement and decodes its rows. It logs and skips a row that cannot be decoded, so that one damaged
//! row does not hide the others.

use crate::decode::to_i64;
use crate::fault::Fault;
use crate::operator_reads;
use crate::read::{self, ALL, for_each_run, page};
use crate::rows::{ENTRY, ITEM, NOTICE, REVIEW, RUN, SCHEDULE};
use rusqlite::{Connection, params};
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::{Query, Rows, TypedQuery, unsupported};
use saga_store::{DefinitionRow, Page};

/// Selects the schedules that are due by `?2`, and those that wait for a run which has ended or no longer exists. The
/// caller puts the columns in front.
const DUE_SCHEDULES: &str = "
    FROM (
        SELECT * FROM saga_schedules WHERE due <= ?2
        UNION ALL
        SELECT * FROM saga_schedules s INDEXED BY saga_schedules_waiting
        WHERE waits_for IS NOT NULL AND (due <= ?2) IS NOT TRUE AND NOT EXISTS (SELECT 1 FROM saga_runs r WHERE r.run = s.waits_for AND r.ended = 0))
    WHERE ?1 IS NULL OR saga IN (SELECT value FROM json_each(?1))
    ORDER BY due";

pub(crate) fn query(connection: &Connection, query: &Query, now: Timestamp) -> Result<Rows, Fault> {
    Ok(match query.typed() {
        TypedQuery::RunsById { runs, reply } => reply.with(read::runs(connection, runs)?),
        TypedQuery::RunByKey { tenant, key, reply } => reply.with(read::find(connection, tenant, key)?),
        TypedQuery::Runs { query, page: paging, reply } => reply.with(read::list(connection, query, *paging)?),
        TypedQuery::RunCounts { query, reply } => reply.with(read::count(connection, query)?),
        TypedQuery::OpenRuns { due_before, reply } => {
            // The index covers the query.
            let sql = "SELECT saga, version, fingerprint, state, count(*), count(*) FILTER (WHERE due < ?1)
                       FROM saga_runs INDEXED BY saga_runs_open WHERE ended = 0 GROUP BY saga, version, fingerprint, state";
            reply.with(page(connection, sql, [due_before.0], ALL)?)
        }
        TypedQuery::RecentOpenRuns { saga, from, few, reply } => {
            // If the saga has at most `few` open runs, read them all. Otherwise read the recent runs by age.
            let sql =
                "SELECT 1 FROM saga_runs INDEXED BY saga_runs_open WHERE saga = ?1 AND ended = 0 LIMIT 1 OFFSET ?2";
            let has_many = connection.prepare_cached(sql)?.exists(params![saga, few])?;
            let index = if has_many { "saga_runs_created" } else { "saga_runs_open" };
            let sql = format!(
                "SELECT {RUN} FROM saga_runs r INDEXED BY {index} WHERE r.saga = ?1 AND r.ended = 0 AND r.created >= ?2"
            );
            reply.with(page(connection, &sql, params![saga, from.0], ALL)?)
        }
        TypedQuery::EndedRuns { runs, reply } => {
            let sql = "SELECT ?1 WHERE NOT EXISTS (SELECT 1 FROM saga_runs WHERE run = ?1 AND ended = 0)";
            reply.with(for_each_run(connection, sql, runs)?)
        }
        TypedQuery::RunIds { range, reply } => {
            let bounds = [range.start(), range.end()].map(RunId::to_string);
            reply.with(page(connection, "SELECT run FROM saga_runs WHERE run BETWEEN ?1 AND ?2", bounds, ALL)?)
        }
        TypedQuery::RunKeys { ranges, reply } => {
            // The alias lets a run with a damaged key be found too.
            let sql = "SELECT run, tenant, key AS any_key, ended = 0 FROM saga_runs WHERE tenant = ?1 AND key BETWEEN ?2 AND ?3";
            let mut found = Vec::new();
            for (tenant, keys) in ranges {
                found.extend(page(connection, sql, [tenant, keys.start(), keys.end()], ALL)?);
            }
            reply.with(found)
        }
        TypedQuery::OldRuns { before, after: (created, run), limit, reply } => {
            let sql = format!(
                "SELECT {RUN} FROM saga_runs r INDEXED BY saga_runs_created
                 WHERE (r.created, r.run) > (?2, ?3) AND r.created < ?1 AND r.updated < ?1 AND r.ended = 1
                 ORDER BY r.created, r.run"
            );
            reply.with(page(connection, &sql, params![before.0, created.0, run.to_string()], Page::first(*limit))?)
        }
        TypedQuery::Quarantined { page: paging, reply } => reply.with(read::quarantined(connection, *paging)?),
        TypedQuery::OtherFingerprints { definitions, reply } => {
            let mut statement = connection.prepare_cached(
                "SELECT count(*) FROM saga_runs INDEXED BY saga_runs_open
                 WHERE saga = ?1 AND version = ?2 AND fingerprint <> ?3 AND ended = 0",
            )?;
            let mut counts = Vec::new();
            for DefinitionRow { saga, version, fingerprint } in definitions {
                let count: i64 =
                    statement.query_row(params![saga, version, fingerprint.to_string()], |row| row.get(0))?;
                counts.push(count.unsigned_abs());
            }
            reply.with(counts)
        }
        TypedQuery::Journal { run, after, limit, reply } => {
            reply.with(read::journal(connection, *run, *after, *limit)?)
        }
        TypedQuery::Journals { runs, limit, reply } => {
            let mut journals = Vec::new();
            for run in runs {
                journals.push(read::journal(connection, *run, 0, *limit)?);
            }
            reply.with(journals)
        }
        TypedQuery::LastEntries { runs, reply } => {
            let sql = format!(
                "SELECT r.run, {ENTRY}, r.error
                 FROM saga_runs r JOIN saga_journal e ON e.run = r.run AND e.sequence = r.length WHERE r.run = ?1"
            );
            reply.with(for_each_run(connection, &sql, runs)?)
        }
        TypedQuery::EntriesOfKind { runs, kind, reply } => {
            let sql = format!("SELECT {ENTRY} FROM saga_journal e WHERE run = ?1 AND kind = ?2");
            let mut found = Vec::new();
            for run in runs {
                let entries = page(connection, &sql, params![run.to_string(), kind], ALL)?;
                found.extend(entries.into_iter().map(|entry| (*run, entry)));
            }
            reply.with(found)
        }
        TypedQuery::BlobUses { reply, .. } => {
            let sql = format!(
                "SELECT {ENTRY} FROM saga_journal e INDEXED BY saga_journal_uses_blobs
                 WHERE kind = 'uses_blobs' AND EXISTS (SELECT 1 FROM saga_runs r WHERE r.run = e.run AND r.ended = 0)"
            );
            reply.with(page(connection, &sql, [], ALL)?)
        }
        TypedQuery::Inbox { run, after, limit, reply } => {
            let sql = format!(
                "SELECT {ITEM} FROM saga_inbox WHERE run = ?1 AND number > ?2 AND taken IS NULL ORDER BY number"
            );
            reply.with(page(connection, &sql, params![run.to_string(), to_i64(*after)], Page::first(*limit))?)
        }
        TypedQuery::DeduplicatedItem { run, id, reply } => reply.with(read::item_with_id(connection, *run, id)?),
        TypedQuery::RememberedItems { runs, reply } => {
            let sql = "SELECT run, taken FROM saga_inbox WHERE run = ?1 AND turn_of IS NOT NULL AND taken IS NOT NULL";
            reply.with(for_each_run(connection, sql, runs)?)
        }
        TypedQuery::Reviews { only_open, page: paging, reply } => {
            let open = if *only_open { "WHERE settled_at IS NULL" } else { "" };
            let sql = format!("SELECT {REVIEW} FROM saga_reviews v {open} ORDER BY opened, run, review");
            reply.with(page(connection, &sql, [], *paging)?)
        }
        TypedQuery::ListedReviews { query, page: paging, reply } => {
            reply.with(operator_reads::reviews(connection, query, *paging)?)
        }
        TypedQuery::OpenReviews { runs, reply } => {
            let sql = format!("SELECT {REVIEW}, {NOTICE} FROM saga_reviews v WHERE run = ?1 AND settled_at IS NULL");
            reply.with(for_each_run(connection, &sql, runs)?)
        }
        TypedQuery::HasDueNotices { reply } => {
            let sql = "SELECT 1 FROM saga_reviews WHERE notify_at <= ?1 LIMIT 1";
            reply.with([connection.prepare_cached(sql)?.exists([now.0])?])
        }
        TypedQuery::Workers { grace, reply } => reply.merged(read::workers(connection, now.minus(*grace))?),
        TypedQuery::Description { definition, reply } => {
            reply.with(operator_reads::description(connection, definition)?)
        }
        TypedQuery::Descriptions { reply } => reply.with(operator_reads::descriptions(connection)?),
        TypedQuery::Pauses { reply } => reply.with(operator_reads::pauses(connection)?),
        TypedQuery::Batches { id, page, reply } => reply.with(operator_reads::batches(connection, *id, *page)?),
        TypedQuery::Audit { filter, after, limit, reply } => {
            reply.with(operator_reads::audit(connection, filter, *after, *limit)?)
        }
        TypedQuery::UndeliveredMessages { page: paging, reply } => {
            let sql = format!("{} ORDER BY at IS NULL, at, written, id", operator_reads::UNDELIVERED);
            reply.with(page(connection, &sql, [], *paging)?)
        }
        TypedQuery::UndeliveredMessage { id, reply } => {
            let sql = format!("{} WHERE id = ?1", operator_reads::UNDELIVERED);
            reply.with(page(connection, &sql, [id.to_string()], ALL)?)
        }
        TypedQuery::MessageContents { messages, max_bytes, reply } => {
            reply.with(operator_reads::message_contents(connection, messages, *max_bytes)?)
        }
        TypedQuery::Schedules { from, limit, reply } => {
            let sql = &format!("SELECT {SCHEDULE} FROM saga_schedules WHERE name >= ?1 ORDER BY name");
            reply.with(page(connection, sql, [from], Page::first(*limit))?)
        }
        TypedQuery::DueSchedules { sagas, at, limit, reply } => {
            let sagas = sagas.clone().map(|sagas| serde_json::Value::from(sagas).to_string());
            let sql = format!("SELECT {SCHEDULE} {DUE_SCHEDULES}");
            reply.with(page(connection, &sql, params![sagas, at.0], Page::first(*limit))?)
        }
        TypedQuery::Registers { from, limit, reply } => {
            let sql = "SELECT name, value FROM saga_registers WHERE name >= ?1 ORDER BY name";
            reply.with(page(connection, sql, [from], Page::first(*limit))?)
        }
        TypedQuery::Health { reply } => reply.with([read::health(connection, now)?]),
        other => return Err(unsupported(&other).into()),
    })
}
