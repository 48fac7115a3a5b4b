//! The SQL for each [`Query`].

use super::filter::{self, any_definition, is_definition};
use super::messages::UNDELIVERED;
use super::select::{ENTRY, RUNS, Select, items_with_id, lenient, strict};
use super::workers;
use crate::connection::{Fault, Pipeline, Sql, all, decodable, list, sql};
use saga_core::decide::State;
use saga_core::store::audit::AuditEntry;
use saga_core::store::backend::{OpenReview, Query, Rows, unsupported};
use saga_core::store::{
    BatchRow, DefinitionRow, DescriptionRow, Health, InboxItem, ListedReview, MessageContent, OpenRuns, Page,
    PausedRow, Quarantined, ReviewRow, RunRow, ScheduleRow, StoredEntry, UndeliveredRow, rules,
};
use saga_core::{RunId, Timestamp};
use std::collections::HashSet;

/// Reads only the open runs.
const OPEN: &str = "FROM saga_runs r FORCE INDEX (by_due) WHERE ended = 0";

const ITEM: &str = "i.number, i.at, i.body, i.sent_by, i.note";

pub(super) async fn run(pipeline: &mut Pipeline<'_>, query: &Query, now: Timestamp) -> Result<Rows, Fault> {
    Ok(match query {
        Query::Workers { grace } => Rows::workers(workers::live_after(pipeline, now.minus(*grace)).await?),
        Query::Orphans { grace, limit } => orphans(pipeline, now.minus(*grace), *limit).await?.into(),
        Query::Health => vec![health(pipeline, now).await?].into(),
        Query::RecentOpenRuns { saga, from, few } => {
            let more = pipeline.fetch(sql!("SELECT 1 {OPEN} AND saga = ? LIMIT 1 OFFSET ?", saga, few)).await?;
            let index = if more.is_empty() { "by_due" } else { "by_age" };
            let sql = sql!("{RUNS} FORCE INDEX ({index}) WHERE ended = 0 AND saga = ? AND created >= ?", saga, from);
            lenient::<RunRow>(sql).fetch(pipeline).await?
        }
        query => statements(query, now)?.fetch(pipeline).await?,
    })
}

/// The server adds the offset and the limit, and the sum must not overflow.
fn paged(sql: Sql, page: &Page) -> Sql {
    sql!("? LIMIT ? OFFSET ?", sql, page.limit, page.skip.min(u64::MAX / 4))
}

fn statements(query: &Query, now: Timestamp) -> Result<Select, Fault> {
    Ok(match query {
        Query::RunsById(runs) => lenient::<RunRow>(sql!("{RUNS} WHERE run IN (?)", list(runs))),
        Query::RunByKey { tenant, key } => {
            lenient::<RunRow>(sql!("{RUNS} WHERE tenant = ? AND run_key = ?", tenant, key))
        }
        Query::Runs(query, page) => {
            lenient::<RunRow>(paged(sql!("{RUNS} ? ORDER BY r.created DESC, r.run DESC", filter::runs(query)), page))
        }
        Query::RunCounts(query) => {
            let sql = sql!("SELECT r.state, COUNT(*) FROM saga_runs r ? GROUP BY r.state", filter::runs(query));
            lenient::<(State, u64)>(sql)
        }
        Query::OpenRuns { due_before } => {
            const GROUP: &str = "saga, version, fingerprint, state";
            let sql = sql!("SELECT {GROUP}, COUNT(*), COUNT(IF(due < ?, 1, NULL)) {OPEN} GROUP BY {GROUP}", due_before);
            lenient::<OpenRuns>(sql)
        }
        Query::EndedRuns(runs) => {
            let sql =
                sql!("SELECT run FROM saga_runs FORCE INDEX (PRIMARY) WHERE run IN (?) AND NOT ended", list(runs));
            let runs = runs.clone();
            let others = move |open: HashSet<RunId>| runs.into_iter().filter(|run| !open.contains(run)).collect();
            Select(vec![sql], Box::new(|open| Ok(others(HashSet::from_iter(all(open)?)))))
        }
        Query::RunIds(ids) => {
            strict::<RunId>([sql!("SELECT run FROM saga_runs WHERE run BETWEEN ? AND ?", ids.start(), ids.end())])
        }
        Query::RunKeys(ranges) => strict::<(RunId, String, String, bool)>(ranges.iter().map(|(tenant, keys)| {
            let range = sql!("tenant = ? AND run_key BETWEEN ? AND ?", tenant, keys.start(), keys.end());
            sql!("SELECT run, tenant, run_key, NOT ended FROM saga_runs FORCE INDEX (by_key) WHERE ?", range)
        })),
        Query::OldRuns { before, after: (at, run), limit } => {
            let later = sql!("(created > ? OR created = ? AND run > ?)", at, at, run);
            let old = sql!("ended AND created < ? AND updated < ? AND ?", before, before, later);
            lenient::<RunRow>(sql!("{RUNS} FORCE INDEX (by_age) WHERE ? ORDER BY created, run LIMIT ?", old, limit))
        }
        Query::Quarantined(page) => {
            let sql = sql!(
                "SELECT r.run, r.fence, r.quarantined_as, r.quarantined, v.owner, v.opened
                 FROM saga_runs r FORCE INDEX (by_due)
                 LEFT JOIN saga_reviews v ON v.run = r.run AND v.review = ? AND v.settled_at IS NULL
                 WHERE r.ended = 0 AND r.quarantined IS NOT NULL ORDER BY r.run",
                rules::QUARANTINE_REVIEW
            );
            lenient::<Quarantined>(paged(sql, page))
        }
        Query::OtherFingerprints(definitions) => strict::<u64>(definitions.iter().map(|own| {
            let version = sql!("saga = ? AND version = ?", own.saga, own.version);
            sql!("SELECT COUNT(*) {OPEN} AND ? AND fingerprint <> ?", version, own.fingerprint)
        })),
        Query::Journal { run, after, limit } => {
            let range = sql!("run = ? AND seq > ? ORDER BY seq LIMIT ?", run, after, limit);
            lenient::<StoredEntry>(sql!("SELECT {ENTRY} FROM saga_journal e WHERE ?", range))
        }
        Query::Journals { runs, limit } => {
            let sql =
                sql!("SELECT * FROM saga_journal WHERE run IN (?) AND seq <= ? ORDER BY run, seq", list(runs), limit);
            let runs = runs.clone();
            Select(vec![sql], Box::new(move |entries| Ok(Rows::journals(&runs, decodable(entries)))))
        }
        Query::LastEntries(runs) => {
            const JOIN: &str = "saga_runs r STRAIGHT_JOIN saga_journal e ON e.run = r.run AND e.seq = r.length";
            let sql = sql!("SELECT e.*, r.error FROM {JOIN} WHERE r.run IN (?)", list(runs));
            lenient::<(RunId, StoredEntry, Option<String>)>(sql)
        }
        Query::EntriesOfKind { runs, kind } => {
            let sql = sql!("SELECT * FROM saga_journal WHERE run IN (?) AND kind = ?", list(runs), kind);
            strict::<(RunId, StoredEntry)>([sql])
        }
        Query::BlobUses(_) => strict::<StoredEntry>([sql!(
            "SELECT {ENTRY} FROM saga_journal_terms t JOIN saga_runs r ON r.run = t.run
             JOIN saga_journal e ON e.run = t.run AND e.seq = t.seq WHERE t.kind = 'uses_blobs' AND r.ended = 0"
        )]),
        Query::Inbox { run, after, limit } => {
            let range = sql!("run = ? AND taken IS NULL AND number > ? ORDER BY number LIMIT ?", run, after, limit);
            lenient::<InboxItem>(sql!("SELECT {ITEM} FROM saga_inbox i FORCE INDEX (by_taken) WHERE ?", range))
        }
        Query::DeduplicatedItem { run, id } => {
            strict::<(RunId, InboxItem)>(items_with_id(&format!("i.run, {ITEM}"), *run, id))
        }
        Query::RememberedItems(runs) => {
            let condition = sql!("run IN (?) AND turn_key IS NOT NULL AND taken IS NOT NULL", list(runs));
            strict::<(RunId, Timestamp)>([sql!("SELECT run, taken FROM saga_inbox WHERE ?", condition)])
        }
        Query::Reviews { only_open, page } => {
            let condition = if *only_open { "settled_at IS NULL" } else { "TRUE" };
            let sql = sql!("SELECT * FROM saga_reviews WHERE {condition} ORDER BY opened, run, review");
            lenient::<ReviewRow>(paged(sql, page))
        }
        Query::ListedReviews(query, page) => {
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
            lenient::<ListedReview>(paged(sql, page))
        }
        Query::OpenReviews(runs) => strict::<OpenReview>([sql!(
            "SELECT * FROM saga_reviews WHERE run IN (?) AND settled_at IS NULL",
            list(runs)
        )]),
        Query::HasDueNotices => {
            strict::<bool>([sql!("SELECT COALESCE(MIN(notify_at) <= ?, 0) FROM saga_reviews", now)])
        }
        Query::Description(definition) => {
            lenient::<String>(sql!("SELECT description FROM saga_definitions WHERE ?", is_definition(definition)))
        }
        Query::Descriptions => lenient::<DescriptionRow>(sql!(
            "SELECT d.*, (SELECT COUNT(*) {OPEN} AND r.saga = d.saga AND r.version = d.version
                 AND r.fingerprint = d.fingerprint) FROM saga_definitions d ORDER BY saga, version, fingerprint"
        )),
        Query::Pauses => lenient::<PausedRow>(sql!("SELECT * FROM saga_pauses ORDER BY saga, version")),
        Query::Batches { id, page } => {
            const COUNT: &str = "SELECT COUNT(a.run) FROM saga_audit a WHERE a.batch = b.batch AND a.refused";
            let rest = sql!("WHERE ? IS NULL OR batch = ? ORDER BY at DESC, batch DESC", id, id);
            lenient::<BatchRow>(paged(
                sql!("SELECT b.*, ({COUNT} = 0), ({COUNT} = 1) FROM saga_batches b ?", rest),
                page,
            ))
        }
        Query::Audit { filter, after, limit } => strict::<AuditEntry>([sql!(
            "SELECT * FROM saga_audit WHERE ? LIMIT ?",
            filter::audit(filter, *after),
            limit
        )]),
        Query::UndeliveredMessages(page) => {
            let both = UNDELIVERED.join(" UNION ALL ");
            lenient::<UndeliveredRow>(paged(
                sql!("SELECT * FROM ({both}) m ORDER BY at IS NULL, at, written, id"),
                page,
            ))
        }
        Query::UndeliveredMessage(id) => strict::<UndeliveredRow>(UNDELIVERED.map(|all| sql!("{all} AND id = ?", id))),
        Query::MessageContents { messages, max_bytes } => {
            let from =
                |table| sql!("SELECT id, run, LEFT(body, ?) FROM {table} WHERE id IN (?)", max_bytes, list(messages));
            lenient::<MessageContent>(sql!("? UNION ALL ?", from("saga_outbox"), from("saga_dead_letters")))
        }
        Query::Schedules { from, limit } => strict::<ScheduleRow>([sql!(
            "SELECT * FROM saga_schedules WHERE name >= ? ORDER BY name LIMIT ?",
            from,
            limit
        )]),
        Query::DueSchedules { sagas, at, limit } => {
            let is_ours = sagas.as_ref().map_or(sql!("TRUE"), |sagas| sql!("saga IN (?)", list(sagas)));
            let has_ended = sql!("COALESCE((SELECT ended FROM saga_runs WHERE run = waits_for), TRUE)");
            let is_due = sql!("(due <= ? OR waits_for IS NOT NULL AND ?) AND ?", at, has_ended, is_ours);
            strict::<ScheduleRow>([sql!(
                "SELECT * FROM saga_schedules WHERE ? ORDER BY due, name LIMIT ?",
                is_due,
                limit
            )])
        }
        Query::Registers { from, limit } => {
            let sql = sql!("SELECT * FROM saga_registers WHERE name >= ? ORDER BY name LIMIT ?", from, limit);
            strict::<(String, String)>([sql])
        }
        other => return Err(unsupported(other).into()),
    })
}

/// Returns the definitions of the workers whose lease ends after `time`.
async fn served(pipeline: &mut Pipeline<'_>, time: Timestamp) -> Result<HashSet<DefinitionRow>, Fault> {
    Ok(workers::live_after(pipeline, time).await?.into_iter().flat_map(|worker| worker.definitions).collect())
}

async fn orphans(pipeline: &mut Pipeline<'_>, before: Timestamp, limit: u32) -> Result<Vec<RunId>, Fault> {
    const GROUP: &str = "saga, version, fingerprint";
    let due =
        pipeline.fetch(sql!("SELECT {GROUP} {OPEN} GROUP BY ended, {GROUP} HAVING MIN(due) <= ?", before)).await?;
    let (due, served) = (decodable(&due), served(pipeline, before).await?);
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
