//! The SQL for each [`Load`]. There is only one writer, so nothing needs a lock.

use super::rows::{Result, Tx, each};
use typed_sagas::store::backend::{Load, Rows, TypedLoad, unsupported};

// ANCHOR: load
#[deny(clippy::wildcard_enum_match_arm)]
pub fn load(tx: &Tx<'_>, load: &Load) -> Result<Rows> {
    Ok(match load.typed() {
        TypedLoad::Runs { runs, reply } => {
            reply.with(each(runs, |run| tx.select("SELECT * FROM runs WHERE run = ?", &[run]))?)
        }
        // ANCHOR_END: load
        TypedLoad::RunsByKey { keys, reply } => {
            reply.with(each(keys, |key| tx.select("SELECT * FROM runs WHERE (tenant, key) = (?, ?)", &[key]))?)
        }
        TypedLoad::Items { pending, ids, reply } => {
            const ITEM: &str = "number, at, kind, signal, once, taken";
            let from = "inbox JOIN runs USING (run) WHERE run = ? AND (taken IS NULL OR number = cancel)";
            let sql = format!("SELECT run, {ITEM} FROM {from}");
            let mut items = each(pending, |run| tx.select(&sql, &[run]))?;
            let sql = format!("SELECT receiver, {ITEM} FROM received WHERE receiver = ? AND once = ?");
            items.extend(each(ids, |id| tx.select(&sql, &[id]))?);
            reply.with(items)
        }
        TypedLoad::JournalEnds { runs, reply } => {
            let sql = "SELECT run, max(sequence) FROM journal WHERE run = ? GROUP BY run";
            reply.with(each(runs, |run| tx.select(sql, &[run]))?)
        }
        TypedLoad::Reviews { runs, reply } => {
            let sql = "SELECT * FROM reviews WHERE run = ?";
            reply.with(each(runs, |run| tx.select(sql, &[run]))?)
        }
        TypedLoad::UnlockedRuns { runs, reply } => {
            reply.with(each(runs, |run| tx.readable("SELECT * FROM run_rows WHERE run = ?", &[run]))?)
        }
        TypedLoad::OpenReview { run, review, reply } => {
            reply.with(tx.select("SELECT * FROM open_reviews WHERE run = ? AND review = ?", &[run, review])?)
        }
        TypedLoad::DueNotices { limit, reply, .. } => {
            let sql = "SELECT * FROM reviews WHERE notify_at <= ? ORDER BY notify_at, run, review LIMIT ?";
            reply.with(tx.select(sql, &[&tx.now, limit])?)
        }
        TypedLoad::AuditEnd { reply } => {
            reply.with(tx.select("SELECT number, hash FROM audit ORDER BY number DESC LIMIT 1", &[])?)
        }
        TypedLoad::UsedRegisterPrefixes { prefixes, reply } => {
            // No UTF-8 text contains the byte 0xff.
            let sql = "SELECT ?1 FROM registers WHERE name >= ?1 AND name < ?1 || x'ff' LIMIT 1";
            reply.with(each(prefixes, |prefix| tx.select(sql, &[prefix]))?)
        }
        TypedLoad::SchedulePlan { name, reply } => {
            reply.with(tx.select("SELECT plan FROM schedules WHERE name = ?", &[name])?)
        }
        // Without an outbox there are no messages, so the kernel never asks to change one.
        TypedLoad::UndeliveredMessage { reply, .. } => reply.none(),
        other => return Err(unsupported(&other).into()),
    })
}
