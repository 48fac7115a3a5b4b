//! The SQL for each [`Query`].
//!
//! [`strict`] fails if a row cannot be decoded. [`lenient`] logs and skips such a row, so that one damaged row does not
//! hide the others.

use super::filter::{self, any_definition, is_definition};
use super::messages::UNDELIVERED;
use super::select::{ENTRY, RUNS, Select, items_with_id, lenient, strict};
use super::workers;
use crate::connection::{Fault, Pipeline, Sql, all, decodable, list, sql};
use saga_core::decide::State;
use saga_core::store::backend::{Query, Rows, TypedQuery, unsupported};
use saga_core::store::{DefinitionRow, Health, Page, RunQuery, rules};
use saga_core::{RunId, Timestamp};
use std::collections::HashSet;

/// Reads only the open runs.
const OPEN: &str = "FROM saga_runs r FORCE INDEX (by_due) WHERE ended = 0";

/// Returns rows if the optional index `by_state` exists.
pub(crate) const STATE_INDEX: &str = "SHOW INDEX FROM saga_runs WHERE key_name = 'by_state'";

const ITEM: &str = "i.number, i.at, i.body, i.sent_by, i.note";

pub(super) async fn run(pipeline: &mut Pipeline<'_>, query: &Query, now: Timestamp) -> Result<Rows, Fault> {
    Ok(match query.typed() {
        TypedQuery::Workers { grace, reply } => reply.merged(workers::live_after(pipeline, now.minus(*grace)).await?),
        TypedQuery::Health { reply } => reply.with([health(pipeline, now).await?]),
        TypedQuery::RecentOpenRuns { saga, from, few, reply } => {
            // If the saga has at most `few` open runs, read them all. Otherwise read the recent runs by age.
            let more = pipeline.fetch(sql!("SELECT 1 {OPEN} AND saga = ? LIMIT 1 OFFSET ?", saga, few)).await?;
            let index = if more.is_empty() { "by_due" } else { "by_age" };
            let sql = sql!("{RUNS} FORCE INDEX ({index}) WHERE ended = 0 AND saga = ? AND created >= ?", saga, from);
            lenient(reply, sql).fetch(pipeline).await?
        }
        // Stop counting early only if the index `by_state` exists. Without it, each state would need its own scan of
        // the table.
        TypedQuery::RunCounts { query, reply }
            if let Some(most) = query.count_ended_up_to
                && !pipeline.fetch(sql!("{STATE_INDEX}")).await?.is_empty() =>
        {
            lenient(reply, bounded_counts(query, most)).fetch(pipeline).await?
        }
        _ => statements(query, now)?.fetch(pipeline).await?,
    })
}

/// Counts the runs in each state, and stops at `most` in a terminal one.
fn bounded_counts(query: &RunQuery, most: u64) -> Sql {
    let requested = if query.filter.states.is_empty() { &State::ALL[..] } else { &query.filter.states };
    let count = |state: State| {
        let mut query = query.clone();
        let limit = if state.is_terminal() { most } else { u64::MAX };
        query.filter.states = vec![state];
        let runs = sql!("SELECT r.state FROM saga_runs r ? LIMIT ?", filter::runs(&query), limit);
        sql!("(SELECT state, COUNT(*) FROM (?) r GROUP BY state)", runs)
    };
    Sql::join(State::ALL.into_iter().filter(|state| requested.contains(state)).map(count), " UNION ALL ", "")
}

/// Adds `LIMIT` and `OFFSET`. The offset is capped, because the server adds the two, and the sum must not overflow.
fn paged(sql: Sql, page: &Page) -> Sql {
    sql!("? LIMIT ? OFFSET ?", sql, page.limit, page.skip.min(u64::MAX / 4))
}

/// Returns the statements and the decoder of a query that needs no earlier result.
fn statements(query: &Query, now: Timestamp) -> Result<Select, Fault> {
    Ok(match query.typed() {
        TypedQuery::RunsById { runs, reply } => lenient(reply, sql!("{RUNS} WHERE run IN (?)", list(runs))),
        TypedQuery::RunByKey { tenant, key, reply } => {
            lenient(reply, sql!("{RUNS} WHERE tenant = ? AND run_key = ?", tenant, key))
        }
        TypedQuery::Runs { query, page, reply } => {
            lenient(reply, paged(sql!("{RUNS} ? ORDER BY r.created DESC, r.run DESC", filter::runs(query)), page))
        }
        TypedQuery::RunCounts { query, reply } => {
            let sql = sql!("SELECT r.state, COUNT(*) FROM saga_runs r ? GROUP BY r.state", filter::runs(query));
            lenient(reply, sql)
        }
        TypedQuery::OpenRuns { due_before, reply } => {
            const GROUP: &str = "saga, version, fingerprint, state";
            let sql = sql!("SELECT {GROUP}, COUNT(*), COUNT(IF(due < ?, 1, NULL)) {OPEN} GROUP BY {GROUP}", due_before);
            lenient(reply, sql)
        }
        TypedQuery::EndedRuns { runs, reply } => {
            let sql =
                sql!("SELECT run FROM saga_runs FORCE INDEX (PRIMARY) WHERE run IN (?) AND NOT ended", list(runs));
            // The statement selects the open runs, so that a run which no longer exists counts as ended.
            let runs = runs.to_vec();
            let not_open = move |open: HashSet<RunId>| reply.with(runs.into_iter().filter(|run| !open.contains(run)));
            Select(vec![sql], Box::new(|open| Ok(not_open(HashSet::from_iter(all(open)?)))))
        }
        TypedQuery::RunIds { range: ids, reply } => {
            strict(reply, [sql!("SELECT run FROM saga_runs WHERE run BETWEEN ? AND ?", ids.start(), ids.end())])
        }
        TypedQuery::RunKeys { ranges, reply } => strict(
            reply,
            ranges.iter().map(|(tenant, keys)| {
                let range = sql!("tenant = ? AND run_key BETWEEN ? AND ?", tenant, keys.start(), keys.end());
                sql!("SELECT run, tenant, run_key, NOT ended FROM saga_runs FORCE INDEX (by_key) WHERE ?", range)
            }),
        ),
        TypedQuery::OldRuns { before, after: (at, run), limit, reply } => {
            let later = sql!("(created > ? OR created = ? AND run > ?)", at, at, run);
            let old = sql!("ended AND created < ? AND updated < ? AND ?", before, before, later);
            lenient(reply, sql!("{RUNS} FORCE INDEX (by_age) WHERE ? ORDER BY created, run LIMIT ?", old, limit))
        }
        TypedQuery::Quarantined { page, reply } => {
            let sql = sql!(
                "SELECT r.run, r.fence, r.quarantined_as, r.quarantined, v.owner, v.opened
                 FROM saga_runs r FORCE INDEX (by_due)
                 LEFT JOIN saga_reviews v ON v.run = r.run AND v.review = ? AND v.settled_at IS NULL
                 WHERE r.ended = 0 AND r.quarantined IS NOT NULL ORDER BY r.run",
                rules::QUARANTINE_REVIEW
            );
            lenient(reply, paged(sql, page))
        }
        TypedQuery::OtherFingerprints { definitions, reply } => strict(
            reply,
            definitions.iter().map(|definition| {
                let version = sql!("saga = ? AND version = ?", definition.saga, definition.version);
                sql!("SELECT COUNT(*) {OPEN} AND ? AND fingerprint <> ?", version, definition.fingerprint)
            }),
        ),
        TypedQuery::Journal { run, after, limit, reply } => {
            let range = sql!("run = ? AND seq > ? ORDER BY seq LIMIT ?", run, after, limit);
            lenient(reply, sql!("SELECT {ENTRY} FROM saga_journal e WHERE ?", range))
        }
        TypedQuery::Journals { runs, limit, reply } => {
            let sql =
                sql!("SELECT * FROM saga_journal WHERE run IN (?) AND seq <= ? ORDER BY run, seq", list(runs), limit);
            let runs = runs.to_vec();
            Select(vec![sql], Box::new(move |entries| Ok(reply.grouped(&runs, decodable(entries)))))
        }
        TypedQuery::LastEntries { runs, reply } => {
            const JOIN: &str = "saga_runs r STRAIGHT_JOIN saga_journal e ON e.run = r.run AND e.seq = r.length";
            let sql = sql!("SELECT e.*, r.error FROM {JOIN} WHERE r.run IN (?)", list(runs));
            lenient(reply, sql)
        }
        TypedQuery::EntriesOfKind { runs, kind, reply } => {
            let sql = sql!("SELECT * FROM saga_journal WHERE run IN (?) AND kind = ?", list(runs), kind);
            strict(reply, [sql])
        }
        TypedQuery::BlobUses { reply, .. } => strict(
            reply,
            [sql!(
                "SELECT {ENTRY} FROM saga_journal_terms t JOIN saga_runs r ON r.run = t.run
             JOIN saga_journal e ON e.run = t.run AND e.seq = t.seq WHERE t.kind = 'uses_blobs' AND r.ended = 0"
            )],
        ),
        TypedQuery::Inbox { run, after, limit, reply } => {
            let range = sql!("run = ? AND taken IS NULL AND number > ? ORDER BY number LIMIT ?", run, after, limit);
            lenient(reply, sql!("SELECT {ITEM} FROM saga_inbox i FORCE INDEX (by_taken) WHERE ?", range))
        }
        TypedQuery::DeduplicatedItem { run, id, reply } => {
            strict(reply, items_with_id(&format!("i.run, {ITEM}"), *run, id))
        }
        TypedQuery::RememberedItems { runs, reply } => {
            let condition = sql!("run IN (?) AND turn_key IS NOT NULL AND taken IS NOT NULL", list(runs));
            strict(reply, [sql!("SELECT run, taken FROM saga_inbox WHERE ?", condition)])
        }
        TypedQuery::Reviews { only_open, page, reply } => {
            let condition = if *only_open { "settled_at IS NULL" } else { "TRUE" };
            let sql = sql!("SELECT * FROM saga_reviews WHERE {condition} ORDER BY opened, run, review");
            lenient(reply, paged(sql, page))
        }
        TypedQuery::ListedReviews { query, page, reply } => {
            let sql = sql!(
                "SELECT v.run, v.review, v.saga, call_number, v.step, reason, v.owner, level, last_failure,
                     first_failure, actions, v.opened, requested_by, requested_at, decision, settled_by, settled_at,
                     tenant, run_key, r.saga, version, fingerprint, length, assignee, proposed_by, proposed_at,
                     proposed_action, proposed_note, proposed_body
                 FROM saga_reviews v STRAIGHT_JOIN saga_runs r ON r.run = v.run
                 LEFT JOIN saga_assignments a ON a.run = v.run AND a.review = v.review AND a.opened = v.opened
                 WHERE ? ORDER BY v.opened, v.run, v.review",
                filter::reviews(query)
            );
            lenient(reply, paged(sql, page))
        }
        TypedQuery::OpenReviews { runs, reply } => {
            strict(reply, [sql!("SELECT * FROM saga_reviews WHERE run IN (?) AND settled_at IS NULL", list(runs))])
        }
        TypedQuery::HasDueNotices { reply } => {
            strict(reply, [sql!("SELECT COALESCE(MIN(notify_at) <= ?, 0) FROM saga_reviews", now)])
        }
        TypedQuery::Description { definition, reply } => {
            lenient(reply, sql!("SELECT description FROM saga_definitions WHERE ?", is_definition(definition)))
        }
        TypedQuery::Descriptions { reply } => lenient(
            reply,
            sql!(
                "SELECT d.*, (SELECT COUNT(*) {OPEN} AND r.saga = d.saga AND r.version = d.version
                 AND r.fingerprint = d.fingerprint) FROM saga_definitions d ORDER BY saga, version, fingerprint"
            ),
        ),
        TypedQuery::Pauses { reply } => lenient(reply, sql!("SELECT * FROM saga_pauses ORDER BY saga, version")),
        TypedQuery::Batches { id, page, reply } => {
            const COUNT: &str = "SELECT COUNT(a.run) FROM saga_audit a WHERE a.batch = b.batch AND a.refused";
            let rest = sql!("WHERE ? IS NULL OR batch = ? ORDER BY at DESC, batch DESC", id, id);
            lenient(reply, paged(sql!("SELECT b.*, ({COUNT} = 0), ({COUNT} = 1) FROM saga_batches b ?", rest), page))
        }
        TypedQuery::Audit { filter, after, limit, reply } => {
            strict(reply, [sql!("SELECT * FROM saga_audit WHERE ? LIMIT ?", filter::audit(filter, *after), limit)])
        }
        TypedQuery::UndeliveredMessages { page, reply } => {
            let both = UNDELIVERED.join(" UNION ALL ");
            lenient(reply, paged(sql!("SELECT * FROM ({both}) m ORDER BY at IS NULL, at, written, id"), page))
        }
        TypedQuery::UndeliveredMessage { id, reply } => {
            strict(reply, UNDELIVERED.map(|select| sql!("{select} AND id = ?", id)))
        }
        TypedQuery::MessageContents { messages, max_bytes, reply } => {
            let from =
                |table| sql!("SELECT id, run, LEFT(body, ?) FROM {table} WHERE id IN (?)", max_bytes, list(messages));
            lenient(reply, sql!("? UNION ALL ?", from("saga_outbox"), from("saga_dead_letters")))
        }
        TypedQuery::Schedules { from, limit, reply } => {
            strict(reply, [sql!("SELECT * FROM saga_schedules WHERE name >= ? ORDER BY name LIMIT ?", from, limit)])
        }
        TypedQuery::DueSchedules { sagas, at, limit, reply } => {
            let is_ours = sagas.as_ref().map_or(sql!("TRUE"), |sagas| sql!("saga IN (?)", list(sagas)));
            let has_ended = sql!("COALESCE((SELECT ended FROM saga_runs WHERE run = waits_for), TRUE)");
            let is_due = sql!("(due <= ? OR waits_for IS NOT NULL AND ?) AND ?", at, has_ended, is_ours);
            strict(reply, [sql!("SELECT * FROM saga_schedules WHERE ? ORDER BY due, name LIMIT ?", is_due, limit)])
        }
        TypedQuery::Registers { from, limit, reply } => {
            let sql = sql!("SELECT * FROM saga_registers WHERE name >= ? ORDER BY name LIMIT ?", from, limit);
            strict(reply, [sql])
        }
        other => return Err(unsupported(&other).into()),
    })
}

/// Returns the definitions of the workers whose lease ends after `time`.
async fn served(pipeline: &mut Pipeline<'_>, time: Timestamp) -> Result<HashSet<DefinitionRow>, Fault> {
    Ok(workers::live_after(pipeline, time).await?.into_iter().flat_map(|worker| worker.definitions).collect())
}

/// Returns up to `limit` *orphans*: runs that were due by `before`, and whose definition no worker has had since.
pub(crate) async fn orphans(pipeline: &mut Pipeline<'_>, before: Timestamp, limit: u32) -> Result<Vec<RunId>, Fault> {
    const GROUP: &str = "saga, version, fingerprint";
    let due =
        pipeline.fetch(sql!("SELECT {GROUP} {OPEN} GROUP BY ended, {GROUP} HAVING MIN(due) <= ?", before)).await?;
    let due = decodable(&due);
    let served = served(pipeline, before).await?;
    let unserved = any_definition(due.iter().filter(|definition| !served.contains(definition)));
    let condition = sql!("? AND due <= ? AND quarantined IS NULL", unserved, before);
    pipeline.select(sql!("SELECT run {OPEN} AND ? ORDER BY due, run LIMIT ?", condition, limit)).await
}

async fn health(pipeline: &mut Pipeline<'_>, now: Timestamp) -> Result<Health, Fault> {
    let runs = decodable(&pipeline.fetch(sql!("SELECT state, COUNT(*) FROM saga_runs GROUP BY state")).await?);
    let served = any_definition(&served(pipeline, now).await?);
    let counts = sql!(
        "SELECT (SELECT COUNT(*) {OPEN} AND due <= ?), (SELECT COUNT(*) FROM saga_reviews WHERE settled_at IS NULL),
             (SELECT COUNT(*) {OPEN} AND quarantined IS NOT NULL),
             (SELECT COUNT(*) FROM saga_workers WHERE live_until > ?), (SELECT COUNT(*) {OPEN} AND NOT ?)",
        now,
        now,
        served
    );
    let (due, open_reviews, quarantined, workers, without_worker) =
        pipeline.select(counts).await?.pop().unwrap_or_default();
    Ok(Health { runs, due, open_reviews, quarantined, workers, without_worker })
}
