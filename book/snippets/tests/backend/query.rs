//! The SQL for each [`Query`].

use super::filter::{self, Filter};
use super::rows::{Result, Tx, each};
use std::time::Duration;
use typed_sagas::store::backend::{Query, Rows, TypedQuery, unsupported};
use typed_sagas::store::rules::QUARANTINE_REVIEW;
use typed_sagas::store::{Health, StoredEntry, WorkerRow};
use typed_sagas::{RunId, RunState};

const ENTRY: &str = "j.sequence, j.at, j.kind, j.call, j.step, j.body";
const ITEM: &str = "number, at, body, sender, note";

/// Whether a worker with the definition of the run `r` was alive after a given time.
const HAS_WORKER: &str = "EXISTS (SELECT 1 FROM worker_sagas
    WHERE (saga, version, fingerprint) = (r.saga, r.version, r.fingerprint) AND until > ?)";

// ANCHOR: query
#[deny(clippy::wildcard_enum_match_arm)]
pub fn query(tx: &Tx<'_>, query: &Query) -> Result<Rows> {
    Ok(match query.typed() {
        TypedQuery::RunByKey { tenant, key, reply } => {
            reply.with(tx.readable("SELECT * FROM run_rows WHERE tenant = ? AND key = ?", &[tenant, key])?)
        }
        TypedQuery::Runs { query, page, reply } => {
            let filter = filter::runs(query).when("(created, run) < (?, ?)", query.after);
            let sql = format!("SELECT * FROM run_rows r WHERE {filter} ORDER BY created DESC, run DESC LIMIT ?, ?");
            reply.with(tx.readable(&sql, &[&filter, &page.skip, &page.limit])?)
        }
        // ANCHOR_END: query
        TypedQuery::RunsById { runs, reply } => {
            reply.with(each(runs, |run| tx.readable("SELECT * FROM run_rows WHERE run = ?", &[run]))?)
        }
        TypedQuery::RunCounts { query, reply } => {
            let filter = filter::runs(query);
            let sql = format!("SELECT state, count(*) FROM runs r WHERE {filter} GROUP BY state");
            reply.with(tx.readable(&sql, &[&filter])?)
        }
        TypedQuery::OpenRuns { due_before, reply } => {
            let sql = "SELECT saga, version, fingerprint, state, count(*), count(*) FILTER (WHERE due < ?) FROM runs
                WHERE NOT ended GROUP BY saga, version, fingerprint, state";
            reply.with(tx.readable(sql, &[due_before])?)
        }
        TypedQuery::RecentOpenRuns { saga, from, reply, .. } => {
            let sql = "SELECT * FROM run_rows WHERE NOT ended AND saga = ? AND created >= ?";
            reply.with(tx.readable(sql, &[saga, from])?)
        }
        TypedQuery::EndedRuns { runs, reply } => {
            let sql = "SELECT ?1 WHERE NOT EXISTS (SELECT 1 FROM runs WHERE run = ?1 AND NOT ended)";
            reply.with(each(runs, |run| tx.readable(sql, &[run]))?)
        }
        TypedQuery::RunIds { range: ids, reply } => {
            reply.with(tx.readable("SELECT run FROM runs WHERE run BETWEEN ? AND ?", &[ids.start(), ids.end()])?)
        }
        TypedQuery::RunKeys { ranges, reply } => reply.with(each(ranges, |(tenant, keys)| {
            let sql = "SELECT run, tenant, key, NOT ended FROM runs WHERE tenant = ? AND key BETWEEN ? AND ?";
            tx.readable(sql, &[tenant, keys.start(), keys.end()])
        })?),
        TypedQuery::OldRuns { before, after, limit, reply } => {
            let sql = "SELECT * FROM run_rows WHERE ended AND max(created, updated) < ? AND (created, run) > (?, ?)
                ORDER BY created, run LIMIT ?";
            reply.with(tx.readable(sql, &[before, after, limit])?)
        }
        TypedQuery::Quarantined { page, reply } => {
            let sql = "SELECT r.run, fence, aside, quarantined, v.owner, opened
                FROM runs r LEFT JOIN open_reviews v ON v.run = r.run AND review = ?
                WHERE quarantined IS NOT NULL ORDER BY r.run LIMIT ?, ?";
            reply.with(tx.readable(sql, &[&QUARANTINE_REVIEW, &page.skip, &page.limit])?)
        }
        TypedQuery::Orphans { grace, limit, reply } => {
            let since = tx.now.minus(*grace);
            let is_orphan = format!("due <= ? AND quarantined IS NULL AND NOT {HAS_WORKER}");
            let sql = format!("SELECT run FROM runs r WHERE {is_orphan} ORDER BY due, run LIMIT ?");
            reply.with(tx.readable(&sql, &[&since, &since, limit])?)
        }
        TypedQuery::OtherFingerprints { definitions, reply } => {
            let from = "runs WHERE NOT ended AND saga = ? AND version = ? AND fingerprint <> ?";
            reply.with(definitions.iter().map(|definition| tx.count(from, &[definition])).collect::<Result<Vec<_>>>()?)
        }

        TypedQuery::Journal { run, after, limit, reply } => reply.with(journal(tx, run, *after, *limit)?),
        TypedQuery::Journals { runs, limit, reply } => {
            reply.with(runs.iter().map(|run| journal(tx, run, 0, *limit)).collect::<Result<Vec<_>>>()?)
        }
        TypedQuery::LastEntries { runs, reply } => {
            let from = "runs JOIN journal j USING (run) WHERE run = ? AND sequence = length";
            let sql = format!("SELECT run, {ENTRY}, error FROM {from}");
            reply.with(each(runs, |run| tx.readable(&sql, &[run]))?)
        }
        TypedQuery::EntriesOfKind { runs, kind, reply } => {
            let sql = format!("SELECT run, {ENTRY} FROM journal j WHERE run = ? AND kind = ?");
            reply.with(each(runs, |run| tx.readable(&sql, &[run, &kind]))?)
        }
        TypedQuery::BlobUses { reply, .. } => {
            let sql =
                format!("SELECT {ENTRY} FROM journal j JOIN runs USING (run) WHERE kind = 'uses_blobs' AND NOT ended");
            reply.with(tx.readable(&sql, &[])?)
        }

        TypedQuery::Inbox { run, after, limit, reply } => {
            let from = "inbox WHERE run = ? AND taken IS NULL AND number > ? ORDER BY number LIMIT ?";
            reply.with(tx.readable(&format!("SELECT {ITEM} FROM {from}"), &[run, after, limit])?)
        }
        TypedQuery::DeduplicatedItem { run, id, reply } => {
            let sql = format!("SELECT run, {ITEM} FROM received WHERE receiver = ? AND once = ?");
            reply.with(tx.readable(&sql, &[run, id])?)
        }
        TypedQuery::RememberedItems { runs, reply } => {
            let sql = "SELECT run, taken FROM inbox WHERE run = ? AND turn_key IS NOT NULL AND taken IS NOT NULL";
            reply.with(each(runs, |run| tx.readable(sql, &[run]))?)
        }

        TypedQuery::Reviews { only_open, page, reply } => {
            let table = if *only_open { "open_reviews" } else { "reviews" };
            let sql = format!("SELECT * FROM {table} ORDER BY opened, run, review LIMIT ?, ?");
            reply.with(tx.readable(&sql, &[&page.skip, &page.limit])?)
        }
        TypedQuery::ListedReviews { query, page, reply } => {
            let filter = filter::reviews(query);
            let sql = format!(
                "SELECT v.run, v.review, v.saga, call, v.step, reason, v.owner, level, last_failure, first_failure,
                    actions, v.opened, requested_by, requested_at, decision, settled_by, settled_at,
                    tenant, key, r.saga, version, fingerprint, length,
                    assignee, proposed_by, proposed_at, action, note, body
                FROM reviews v JOIN runs r USING (run) LEFT JOIN assignments a USING (run, review, opened)
                WHERE {filter} ORDER BY v.opened, v.run, v.review LIMIT ?, ?"
            );
            reply.with(tx.readable(&sql, &[&filter, &page.skip, &page.limit])?)
        }
        TypedQuery::OpenReviews { runs, reply } => {
            reply.with(each(runs, |run| tx.readable("SELECT * FROM open_reviews WHERE run = ?", &[run]))?)
        }
        TypedQuery::HasDueNotices { reply } => reply.with([tx.count("reviews WHERE notify_at <= ?", &[&tx.now])? > 0]),

        TypedQuery::Workers { grace, reply } => reply.with(workers(tx, *grace)?),
        TypedQuery::Description { definition, reply } => {
            let sql = "SELECT description FROM descriptions WHERE (saga, version, fingerprint) = (?, ?, ?)";
            reply.with(tx.readable(sql, &[definition])?)
        }
        TypedQuery::Descriptions { reply } => {
            let sql = "SELECT *, (SELECT count(*) FROM runs
                    WHERE NOT ended AND (saga, version, fingerprint) = (d.saga, d.version, d.fingerprint))
                FROM descriptions d ORDER BY saga, version, fingerprint";
            reply.with(tx.readable(sql, &[])?)
        }
        TypedQuery::Pauses { reply } => reply.with(tx.readable("SELECT * FROM pauses ORDER BY saga, version", &[])?),
        TypedQuery::Batches { id, page, reply } => {
            let records = "SELECT count(*) FROM audit WHERE batch = b.batch AND run IS NOT NULL";
            let sql = format!(
                "SELECT *, ({records} AND NOT refused), ({records} AND refused) FROM batches b
                WHERE batch = coalesce(?, batch) ORDER BY at DESC, batch DESC LIMIT ?, ?"
            );
            reply.with(tx.readable(&sql, &[id, &page.skip, &page.limit])?)
        }
        TypedQuery::Audit { filter, after, limit, reply } => {
            let (order, filter) = (if filter.newest_first { "DESC" } else { "ASC" }, filter::audit(filter, *after));
            let sql = format!("SELECT * FROM audit WHERE {filter} ORDER BY number {order} LIMIT ?");
            reply.with(tx.select(&sql, &[&filter, limit])?)
        }

        TypedQuery::Schedules { from, limit, reply } => {
            let sql = "SELECT * FROM schedules WHERE name >= ? ORDER BY name LIMIT ?";
            reply.with(tx.readable(sql, &[from, limit])?)
        }
        TypedQuery::DueSchedules { sagas, at, limit, reply } => {
            let is_due = "due <= ? OR waits_for IS NOT NULL
                AND NOT EXISTS (SELECT 1 FROM runs WHERE run = waits_for AND NOT ended)";
            let filter = Filter::default().when(is_due, Some(at)).any("saga = ?", sagas.as_ref());
            let sql = format!("SELECT * FROM schedules WHERE {filter} ORDER BY due NULLS FIRST, name LIMIT ?");
            reply.with(tx.readable(&sql, &[&filter, limit])?)
        }
        TypedQuery::Registers { from, limit, reply } => {
            let sql = "SELECT * FROM registers WHERE name >= ? ORDER BY name LIMIT ?";
            reply.with(tx.readable(sql, &[from, limit])?)
        }

        TypedQuery::Health { reply } => reply.with([health(tx)?]),
        // ANCHOR: rest
        // This store has no outbox, and nothing to report about its database.
        TypedQuery::UndeliveredMessages { reply, .. } | TypedQuery::UndeliveredMessage { reply, .. } => reply.none(),
        TypedQuery::MessageContents { reply, .. } => reply.none(),
        TypedQuery::Trouble { reply } | TypedQuery::Warnings { reply } => reply.none(),
        other => return Err(unsupported(&other).into()),
        // ANCHOR_END: rest
    })
}

fn journal(tx: &Tx<'_>, run: &RunId, after: u64, limit: u32) -> Result<Vec<StoredEntry>> {
    let sql = format!("SELECT {ENTRY} FROM journal j WHERE run = ? AND sequence > ? ORDER BY sequence LIMIT ?");
    tx.readable(&sql, &[run, &after, &limit])
}

fn workers(tx: &Tx<'_>, grace: Duration) -> Result<Vec<WorkerRow>> {
    let mut workers = Vec::new();
    let sql = "SELECT * FROM workers WHERE until > ? ORDER BY worker";
    for (worker, until, claims) in tx.readable(sql, &[&tx.now.minus(grace)])? {
        let sql = "SELECT saga, version, fingerprint FROM worker_definitions WHERE worker = ? ORDER BY 1, 2, 3";
        workers.push(WorkerRow { definitions: tx.readable(sql, &[&worker])?, worker, until, claims });
    }
    Ok(workers)
}

fn health(tx: &Tx<'_>) -> Result<Health> {
    let in_state = |state: RunState| Ok((state, tx.count("runs WHERE state = ?", &[&state])?));
    Ok(Health {
        runs: RunState::ALL.into_iter().map(in_state).collect::<Result<_>>()?,
        due: tx.count("runs WHERE due <= ?", &[&tx.now])?,
        open_reviews: tx.count("open_reviews", &[])?,
        quarantined: tx.count("runs WHERE quarantined IS NOT NULL", &[])?,
        workers: tx.count("workers WHERE until > ?", &[&tx.now])?,
        without_worker: tx.count(&format!("runs r WHERE NOT ended AND NOT {HAS_WORKER}"), &[&tx.now])?,
    })
}
