//! The SQL for each [`Mutation`].

use super::{claim, messages, workers};
use crate::connection::{Fault, Pipeline, Sql, list, sql};
use saga_core::store::BatchRow;
use saga_core::store::backend::{Handover, Mutation, NoticeSchedule, unsupported};
use saga_core::{RunId, Timestamp};

/// Applies a mutation in an open transaction. Its statements may still be queued when this returns.
///
/// Returns `false` if a swap did not find its expected value, or a batch to stop does not exist.
pub(super) async fn apply(pipeline: &mut Pipeline<'_>, mutation: &Mutation, now: Timestamp) -> Result<bool, Fault> {
    match mutation {
        Mutation::SwapRegister { name, expected, value } => {
            let swap = match (expected, value) {
                (None, _) => sql!("INSERT INTO saga_registers VALUES (?, ?)", name, value),
                (_, None) => sql!("DELETE FROM saga_registers WHERE name = ? AND value = ?", name, expected),
                _ => sql!("UPDATE saga_registers SET value = ? WHERE name = ? AND value = ?", value, name, expected),
            };
            // Send the queued statements first, so that a duplicate key can only come from the swap.
            pipeline.flush().await?;
            let swapped = pipeline.execute(swap).await;
            return match swapped {
                Err(fault) if fault.is_duplicate() => Ok(false),
                swapped => swapped,
            };
        }
        Mutation::StopBatch { batch, by, at } => {
            let stopped = sql!("stopped_by = COALESCE(stopped_by, ?), stopped_at = COALESCE(stopped_at, ?)", by, at);
            return pipeline.execute(sql!("UPDATE saga_batches SET ? WHERE batch = ?", stopped, batch)).await;
        }
        Mutation::EnrollWorker { worker, definitions, lease, retention } => {
            workers::forget(pipeline, now.minus(*retention)).await?;
            workers::enroll(pipeline, worker, definitions, now.plus(*lease));
        }
        Mutation::ReleaseWorker(worker) => workers::release(pipeline, worker, now).await?,
        Mutation::SetClaimFigures(worker, claims) => {
            let figures = Sql::assign("taken_over, waited", claims);
            pipeline.push(sql!("UPDATE saga_workers SET ? WHERE worker = ?", figures, worker));
        }
        Mutation::PutDescriptions(rows) => pipeline.push_rows("REPLACE INTO saga_definitions", rows),
        Mutation::ChangeRegisters { add, delete } => {
            pipeline.push_rows("INSERT INTO saga_registers", add);
            for (name, value) in delete {
                pipeline.push(sql!("DELETE FROM saga_registers WHERE name = ? AND value = ?", name, value));
            }
        }
        Mutation::QuarantineUndecodable(runs) => claim::quarantine_undecodable(pipeline, runs, now).await?,
        // The kernel has locked these rows, and no trigger can skip an update, so the row count needs no check.
        Mutation::RetireKeys(handovers) => {
            for Handover { ended, retired_key, .. } in handovers {
                pipeline.push(sql!("UPDATE saga_runs SET run_key = ? WHERE run = ?", retired_key, ended));
            }
        }
        Mutation::HandOverInboxes(handovers) => {
            for Handover { ended, next, tenant, key, .. } in handovers {
                let signals = sql!("run = ? AND taken IS NULL AND kind = 'signal'", ended);
                pipeline.push(sql!("UPDATE saga_inbox SET run = ? WHERE ?", next, signals));
                let turn = Sql::assign("turn_tenant, turn_key", (tenant, key));
                pipeline.push(sql!("UPDATE saga_inbox SET ? WHERE run = ? AND once IS NOT NULL", turn, ended));
            }
        }
        Mutation::ClearDeduplicationIds { run, numbers } => {
            let items = sql!("run = ? AND number IN (?)", run, list(numbers));
            pipeline.push(sql!("UPDATE saga_inbox SET once = NULL WHERE ?", items));
        }
        Mutation::DeleteRuns(runs) => delete_runs(pipeline, runs).await?,
        Mutation::ScheduleNotices(notices) => {
            for NoticeSchedule { run, review, due, attempts, .. } in notices {
                let notice = Sql::assign("notify_at, notify_attempts", (due, attempts));
                pipeline.push(sql!("UPDATE saga_reviews SET ? WHERE run = ? AND review = ?", notice, run, review));
            }
        }
        Mutation::PutAssignment(assignment) => pipeline.push_rows("REPLACE INTO saga_assignments", [assignment]),
        Mutation::AppendAudit(entry) => {
            pipeline.push_rows("INSERT INTO saga_audit", [&**entry]);
            let number = entry.recorded.number;
            let hash = &entry.hash;
            pipeline.push(sql!("UPDATE saga_audit_end SET number = ?, hash = ?", number, hash));
        }
        Mutation::AddPause(row) => {
            pipeline.push(sql!("INSERT INTO saga_pauses VALUES (?) ON DUPLICATE KEY UPDATE at = at", row));
        }
        Mutation::DeletePause { saga, version } => {
            pipeline.push(sql!("DELETE FROM saga_pauses WHERE saga = ? AND version = ?", saga, version));
        }
        Mutation::AddBatch(BatchRow { frozen, by, at, why, stopped, .. }) => {
            pipeline.push_rows("INSERT INTO saga_batches", [(frozen, by, at, why, stopped)]);
        }
        Mutation::AddSchedule(row) => pipeline.push_rows("INSERT INTO saga_schedules", [row]),
        Mutation::UpdateSchedule(row) => pipeline.push_rows("REPLACE INTO saga_schedules", [row]),
        Mutation::DeleteSchedule(name) => pipeline.push(sql!("DELETE FROM saga_schedules WHERE name = ?", name)),
        Mutation::RequeueDeadLetter { message, keep_number } => {
            messages::requeue(pipeline, *message, *keep_number).await?;
        }
        Mutation::DeleteDeadLetter(message) => messages::delete_dead_letter(pipeline, *message).await?,
        Mutation::RetryMessage(id) => pipeline.push(sql!("UPDATE saga_outbox SET held_until = NULL WHERE id = ?", id)),
        Mutation::DeleteMessage { message, attempt } => messages::delete(pipeline, &[(*message, *attempt)]).await?,
        other => return Err(unsupported(other).into()),
    }
    Ok(true)
}

/// Deletes rows run by run, because `DELETE` takes no index hint and would wait for every locked row that it scans.
///
/// A turn of an endless saga can hold consumed inbox items whose deduplication IDs later turns still need. If the run
/// has an *heir*, these items move to that run.
async fn delete_runs(pipeline: &mut Pipeline<'_>, runs: &[(RunId, Option<RunId>)]) -> Result<(), Fault> {
    const FORGET: &str = "UPDATE saga_runs r JOIN saga_inbox i FORCE INDEX (by_turn)
        ON i.turn_key = r.run_key AND i.turn_tenant = r.tenant SET i.turn_key = NULL, i.turn_tenant = NULL";
    for (run, heir) in runs {
        if heir.is_some() {
            let remembered = sql!("run = ? AND turn_key IS NOT NULL AND taken IS NOT NULL", run);
            pipeline.push(sql!("UPDATE saga_inbox SET run = ? WHERE ?", heir, remembered));
        }
        pipeline.push(sql!("{FORGET} WHERE r.run = ?", run));
        for table in ["journal", "journal_terms", "inbox", "reviews", "assignments", "blobs", "runs"] {
            pipeline.push(sql!("DELETE FROM saga_{table} WHERE run = ?", run));
        }
        // Large journals take long to delete, and the timeout applies to each request.
        pipeline.flush().await?;
    }
    Ok(())
}
