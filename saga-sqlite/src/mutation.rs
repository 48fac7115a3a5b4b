//! The SQL for each [`Mutation`], and for lease renewals.

use crate::claim::quarantine_undecodable;
use crate::decode::{decode, to_i64};
use crate::fault::{Fault, exactly_one};
use crate::write_back::execute;
use rusqlite::{Connection, ToSql, params};
use saga_model::run::Timestamp;
use saga_store::audit::AuditEntry;
use saga_store::backend::{Assignment, Handover, Mutation, unsupported};
use saga_store::{BatchRow, DefinitionRow, Lease, PausedRow, ScheduleRow, WorkerId};

/// Deletes the message `?1`, unless a relay has taken it again since the attempt `?2`.
pub(crate) const DELETE_MESSAGE: &str = "DELETE FROM saga_outbox WHERE id = ?1 AND attempts = ?2";

/// The number of the next message with the key `?2`. It also counts dead letters that block the key.
pub(crate) const NEXT_NUMBER: &str = "1 + max(
    coalesce((SELECT max(number) FROM saga_outbox WHERE key = ?2), 0),
    coalesce((SELECT max(number) FROM saga_dead_letters WHERE key = ?2 AND holds_key = 1), 0))";

pub(crate) const ADD_REGISTER: &str = "INSERT INTO saga_registers VALUES (?1, ?2)";
pub(crate) const DELETE_REGISTER: &str = "DELETE FROM saga_registers WHERE name = ?1 AND value = ?2";

/// Applies a mutation. Returns `false` if a swap did not find its expected value, or a batch to stop does not exist.
pub(crate) fn apply(connection: &Connection, mutation: &Mutation, now: Timestamp) -> Result<bool, Fault> {
    let execute = |sql: &str, values: &[&dyn ToSql]| execute(connection, sql, values);
    match mutation {
        Mutation::EnrollWorker { worker, definitions, lease, retention } => {
            execute("DELETE FROM saga_workers WHERE until < ?1", params![now.minus(*retention).0])?;
            let sql = "INSERT INTO saga_workers (worker, until) VALUES (?1, ?2)
                       ON CONFLICT (worker) DO UPDATE SET until = excluded.until, gone = 0";
            execute(sql, params![worker.0, now.plus(*lease).0])?;
            execute("DELETE FROM saga_worker_definitions WHERE worker = ?1", params![worker.0])?;
            for DefinitionRow { saga, version, fingerprint } in definitions {
                let sql =
                    "INSERT INTO saga_worker_definitions (worker, saga, version, fingerprint) VALUES (?1, ?2, ?3, ?4)";
                execute(sql, params![worker.0, saga, version, fingerprint.to_string()])?;
            }
        }
        Mutation::ReleaseWorker(worker) => {
            let sql = "UPDATE saga_workers SET until = min(until, ?2), gone = 1 WHERE worker = ?1";
            execute(sql, params![worker.0, now.0])?;
            execute("UPDATE saga_runs SET worker = NULL, due = ?2 WHERE worker = ?1", params![worker.0, now.0])?;
        }
        Mutation::SetClaimFigures(worker, claims) => {
            let waited = i64::try_from(claims.waited.as_micros()).unwrap_or(i64::MAX);
            let sql = "UPDATE saga_workers SET taken_over = ?2, waited = ?3 WHERE worker = ?1";
            execute(sql, params![worker.0, to_i64(claims.taken_over), waited])?;
        }
        Mutation::PutDescriptions(rows) => {
            for (definition, text) in rows {
                put_description(connection, definition, text)?;
            }
        }
        Mutation::SwapRegister { name, expected, value } => {
            // rusqlite requires as many values as parameters, so each statement mentions `?3`.
            let sql = match (expected, value) {
                (None, _) => "INSERT INTO saga_registers VALUES (?1, ?3) ON CONFLICT DO NOTHING",
                (Some(_), Some(_)) => "UPDATE saga_registers SET value = ?3 WHERE name = ?1 AND value = ?2",
                (Some(_), None) => "DELETE FROM saga_registers WHERE name = ?1 AND value = ?2 AND ?3 IS NULL",
            };
            return Ok(execute(sql, params![name, expected, value])? == 1);
        }
        Mutation::ChangeRegisters { add, delete } => {
            for (name, value) in add {
                execute(ADD_REGISTER, params![name, value])?;
            }
            for (name, value) in delete {
                execute(DELETE_REGISTER, params![name, value])?;
            }
        }
        Mutation::QuarantineUndecodable(runs) => quarantine_undecodable(connection, runs, now)?,
        Mutation::RetireKeys(handovers) => {
            for Handover { ended, retired_key, .. } in handovers {
                let sql = "UPDATE saga_runs SET key = ?2 WHERE run = ?1";
                exactly_one(execute(sql, params![ended.to_string(), retired_key])?)?;
            }
        }
        // An endless saga starts its next turn. Unconsumed signals move to the new run. An item that stays and has a
        // deduplication ID gets the tenant and the key in `turn_of`, by which later turns find it.
        Mutation::HandOverInboxes(handovers) => {
            for Handover { ended, next, tenant, key, .. } in handovers {
                let sql = "UPDATE saga_inbox SET run = ?2 WHERE run = ?1 AND taken IS NULL AND kind = 'signal'";
                execute(sql, params![ended.to_string(), next.to_string()])?;
                let sql = "UPDATE saga_inbox SET turn_of = ?2 || char(10) || ?3 WHERE run = ?1 AND once IS NOT NULL";
                execute(sql, params![ended.to_string(), tenant, key])?;
            }
        }
        Mutation::ClearDeduplicationIds { run, numbers } => {
            for number in numbers {
                let sql = "UPDATE saga_inbox SET once = NULL WHERE run = ?1 AND number = ?2";
                execute(sql, params![run.to_string(), to_i64(*number)])?;
            }
        }
        // Cascades and triggers do the rest, so that a manual `DELETE` has the same effect.
        Mutation::DeleteRuns(runs) => {
            for (run, _) in runs {
                exactly_one(execute("DELETE FROM saga_runs WHERE run = ?1", params![run.to_string()])?)?;
            }
        }
        Mutation::ScheduleNotices(notices) => {
            for notice in notices {
                let sql = "UPDATE saga_reviews SET notify_at = ?3, notify_tries = ?4 WHERE run = ?1 AND review = ?2";
                let due = notice.due.map(|due| due.0);
                exactly_one(execute(sql, params![notice.run.to_string(), notice.review, due, notice.attempts])?)?;
            }
        }
        Mutation::PutAssignment(Assignment { run, review, opened, assignee, proposal, .. }) => {
            let proposal = proposal.as_ref();
            let (by, at) = proposal.map(|proposal| (&proposal.by, proposal.at.0)).unzip();
            let (note, body) = proposal.map(|proposal| (&proposal.note, &proposal.body)).unzip();
            let action = proposal.map(|proposal| proposal.action.name());
            let sql = "REPLACE INTO saga_arranged (run, review, opened, assignee, proposed_by, proposed_at,
                                                   proposed_action, proposed_note, proposed)
                       VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)";
            let values = params![run.to_string(), review, opened.0, assignee, by, at, action, note, body];
            exactly_one(execute(sql, values)?)?;
        }
        Mutation::AppendAudit(entry) => {
            let AuditEntry { recorded, text, hash } = &**entry;
            let record = &recorded.deed;
            let number = to_i64(recorded.number);
            let refused = recorded.refused.is_some();
            let run = record.run.map(|run| run.to_string());
            let batch = record.batch.map(|batch| batch.to_string());
            let sql = "INSERT INTO saga_audit (number, at, actor, action, run, batch, refused, text, hash)
                       VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)";
            let values =
                params![number, recorded.at.0, record.actor.id, record.action, run, batch, refused, text, hash];
            exactly_one(execute(sql, values)?)?;
        }
        Mutation::AddPause(PausedRow { saga, version, by, at, why }) => {
            let sql = "INSERT INTO saga_paused (saga, version, by, at, why) VALUES (?1, ?2, ?3, ?4, ?5)
                       ON CONFLICT (saga, version) DO NOTHING";
            execute(sql, params![saga, version, by, at.0, why])?;
        }
        Mutation::DeletePause { saga, version } => {
            execute("DELETE FROM saga_paused WHERE saga = ?1 AND version = ?2", params![saga, version])?;
        }
        Mutation::AddBatch(BatchRow { frozen, by, at, why, .. }) => {
            let items = serde_json::json!(frozen.items).to_string();
            let sql = "INSERT INTO saga_batches (batch, at, by, why, what, items) VALUES (?1, ?2, ?3, ?4, ?5, ?6)";
            exactly_one(execute(sql, params![frozen.batch.to_string(), at.0, by, why, frozen.what, items])?)?;
        }
        Mutation::StopBatch { batch, by, at } => {
            let sql = "UPDATE saga_batches
                       SET stopped_by = coalesce(stopped_by, ?2), stopped_at = coalesce(stopped_at, ?3) WHERE batch = ?1";
            return Ok(execute(sql, params![batch.to_string(), by, at.0])? == 1);
        }
        Mutation::AddSchedule(row) | Mutation::UpdateSchedule(row) => {
            let ScheduleRow { name, saga, due, waits_for, plan } = row;
            let due = due.map(|due| due.0);
            let waits_for = waits_for.map(|run| run.to_string());
            let sql = "REPLACE INTO saga_schedules VALUES (?1, ?2, ?3, ?4, ?5)";
            execute(sql, params![name, saga, due, waits_for, plan])?;
        }
        Mutation::DeleteSchedule(name) => {
            execute("DELETE FROM saga_schedules WHERE name = ?1", params![name])?;
        }
        Mutation::RequeueDeadLetter { message, keep_number } => {
            let number = if *keep_number { "number".to_owned() } else { NEXT_NUMBER.replace("?2", "d.key") };
            let sql = format!(
                "INSERT INTO saga_outbox (id, key, number, topic, body, attempts, written, error, failed, run)
                 SELECT id, key, {number}, topic, body, attempts, written, error, attempts, run
                 FROM saga_dead_letters d WHERE id = ?1"
            );
            execute(&sql, params![message.to_string()])?;
            return apply(connection, &Mutation::DeleteDeadLetter(*message), now);
        }
        Mutation::DeleteDeadLetter(message) => {
            execute("DELETE FROM saga_dead_letters WHERE id = ?1", params![message.to_string()])?;
        }
        Mutation::RetryMessage(message) => {
            execute("UPDATE saga_outbox SET held_until = NULL WHERE id = ?1", params![message.to_string()])?;
        }
        Mutation::DeleteMessage { message, attempt } => {
            execute(DELETE_MESSAGE, params![message.to_string(), attempt])?;
        }
        other => return Err(unsupported(other).into()),
    }
    Ok(true)
}

pub(crate) fn put_description(connection: &Connection, definition: &DefinitionRow, text: &str) -> Result<(), Fault> {
    let sql = "INSERT INTO saga_definitions (saga, version, fingerprint, machine) VALUES (?1, ?2, ?3, ?4)
               ON CONFLICT (saga, version, fingerprint) DO UPDATE SET machine = excluded.machine";
    let DefinitionRow { saga, version, fingerprint } = definition;
    execute(connection, sql, params![saga, version, fingerprint.to_string(), text]).map(drop)
}

/// Extends the worker's own lease and those of its runs, and returns the latter.
pub(crate) fn renew(connection: &Connection, worker: &WorkerId, until: Timestamp) -> Result<Vec<Lease>, Fault> {
    execute(connection, "UPDATE saga_workers SET until = ?2 WHERE worker = ?1 AND gone = 0", (&worker.0, until.0))?;
    let mut statement = connection
        .prepare_cached("UPDATE saga_runs SET due = ?2 WHERE worker = ?1 RETURNING run, fence, inbox_last")?;
    let mut rows = statement.query(params![worker.0, until.0])?;
    let mut leases = Vec::new();
    while let Some(row) = rows.next()? {
        // A damaged row is quarantined later: when its lease ends, or on its first write outside the fast path.
        leases.extend(decode::<Lease>(row, 0).ok());
    }
    Ok(leases)
}
