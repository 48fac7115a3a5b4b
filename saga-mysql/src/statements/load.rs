//! The SQL for each [`Load`] other than [`Load::Runs`].
//!
//! Locking reads name their index. On a small table the optimizer would otherwise scan, and wait for every locked row.

use super::messages::UNDELIVERED;
use super::select::{RUNS, Select, items_with_id, lenient, strict};
use crate::connection::{Fault, list, sql};
use saga_core::Timestamp;
use saga_core::store::backend::{Load, TypedLoad, unsupported};

pub(super) fn statements(load: &Load, now: Timestamp) -> Result<Select, Fault> {
    Ok(match load.typed() {
        TypedLoad::RunsByKey { keys, reply } => {
            // One statement for each sequence of keys that have the same tenant.
            let mut selects = Vec::new();
            for same_tenant in keys.chunk_by(|(tenant, _), (next_tenant, _)| tenant == next_tenant) {
                let (tenant, _) = &same_tenant[0];
                let keys = list(same_tenant.iter().map(|(_, key)| key));
                selects.push(sql!(
                    "SELECT * FROM saga_runs FORCE INDEX (by_key) WHERE tenant = ? AND run_key IN (?)",
                    tenant,
                    keys
                ));
            }
            strict(reply, selects)
        }
        TypedLoad::Items { pending, ids, reply } => {
            const COLUMNS: &str = "r.run, i.number, i.at, i.kind, i.name, i.once, i.taken";
            const JOIN: &str = "FROM saga_runs r STRAIGHT_JOIN saga_inbox i ON i.run = r.run";
            let pending = ["i.taken IS NULL", "i.number = r.cancel"]
                .map(|condition| sql!("SELECT {COLUMNS} {JOIN} AND {condition} WHERE r.run IN (?)", list(pending)));
            let by_id = ids.iter().flat_map(|(run, id)| items_with_id(COLUMNS, *run, id));
            strict(reply, pending.into_iter().chain(by_id))
        }
        TypedLoad::JournalEnds { runs, reply } => {
            let sql = sql!("SELECT run, MAX(seq) FROM saga_journal WHERE run IN (?) GROUP BY run", list(runs));
            strict(reply, [sql])
        }
        TypedLoad::Reviews { runs, reply } => {
            strict(reply, [sql!("SELECT * FROM saga_reviews WHERE run IN (?)", list(runs))])
        }
        TypedLoad::UnlockedRuns { runs, reply } => {
            lenient(reply, sql!("{RUNS} FORCE INDEX (PRIMARY) WHERE run IN (?) FOR UPDATE SKIP LOCKED", list(runs)))
        }
        TypedLoad::OpenReview { run, review, reply } => {
            let condition = sql!("run = ? AND review = ? AND settled_at IS NULL", run, review);
            strict(reply, [sql!("SELECT * FROM saga_reviews WHERE ? FOR UPDATE", condition)])
        }
        TypedLoad::DueNotices { limit, reply, .. } => {
            let due = sql!("notify_at <= ? ORDER BY notify_at, run, review LIMIT ?", now, limit);
            let sql = sql!("SELECT * FROM saga_reviews FORCE INDEX (by_notice) WHERE ? FOR UPDATE SKIP LOCKED", due);
            strict(reply, [sql])
        }
        // Before the first record, the row has the number 0 and an empty hash.
        TypedLoad::AuditEnd { reply } => strict(reply, [sql!("SELECT number, hash FROM saga_audit_end FOR UPDATE")]),
        // No UTF-8 text contains the byte 0xff, so the range holds exactly the names that start with the prefix.
        TypedLoad::UsedRegisterPrefixes { prefixes, reply } => strict(
            reply,
            prefixes.iter().map(|text| {
                sql!(
                    "SELECT ? FROM saga_registers WHERE name >= ? AND name < CONCAT(?, x'ff') LIMIT 1",
                    text,
                    text,
                    text
                )
            }),
        ),
        TypedLoad::SchedulePlan { name, reply } => {
            strict(reply, [sql!("SELECT plan FROM saga_schedules WHERE name = ? FOR UPDATE", name)])
        }
        TypedLoad::UndeliveredMessage { id, reply } => {
            strict(reply, UNDELIVERED.map(|select| sql!("{select} AND id = ? FOR UPDATE", id)))
        }
        other => return Err(unsupported(&other).into()),
    })
}
