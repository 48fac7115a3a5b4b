//! The SQL for each [`Mutation`].
//!
//! A mutation is a write that appends to no journal, such as the enrollment of a worker.

use crate::claim::quarantine_undecodable;
use crate::escape::escape;
use crate::fault::{Fault, check_row_count};
use crate::rows::{bigint, bind_definition};
use crate::statements::{Statement, Statements};
use crate::timestamptz::Timestamptz;
use crate::workers::{self, interval};
use crate::write_back::column;
use saga_model::run::Timestamp;
use saga_store::audit::AuditEntry;
use saga_store::backend::{Assignment, Mutation, unsupported};
use saga_store::{BatchRow, PausedRow, ScheduleRow};
use sqlx::PgConnection;

/// Deletes delivered messages, unless another relay has taken them since. Deleting such a message would let the next
/// one with its key overtake the delivery in flight.
///
/// A key's counter is deleted with its last message, unless an open transaction is writing another message for it.
/// It also stays while earlier messages remain, as they do if an operator skips a retried dead letter.
pub(crate) const DELIVERED: &str = "
    WITH gone AS (
        DELETE FROM {schema}.saga_outbox
        WHERE id = ANY($1) AND attempts = ($2::integer[])[array_position($1, id)] RETURNING key, number),
    last AS (
        SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number
        WHERE NOT EXISTS (SELECT FROM {schema}.saga_outbox o WHERE o.key = k.key AND o.number < gone.number)
          AND NOT EXISTS (SELECT FROM {schema}.saga_dead_letters d WHERE d.key = k.key AND d.holds_key)
        FOR UPDATE OF k SKIP LOCKED)
    DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key";

const PUT_DESCRIPTION: &str = "
    INSERT INTO {schema}.saga_definitions (saga, version, fingerprint, machine) VALUES ($1, $2, $3, $4)
    ON CONFLICT (saga, version, fingerprint) DO UPDATE SET machine = excluded.machine";

/// Applies a mutation. Returns `false` if a swap did not find its expected value, or a batch to stop does not exist.
pub(crate) async fn apply(
    connection: &mut PgConnection,
    statements: &Statements,
    mutation: &Mutation,
    clock: Option<Timestamp>,
) -> Result<bool, Fault> {
    let sequence = match mutation {
        Mutation::EnrollWorker { worker, definitions, lease, retention } => {
            workers::enroll(statements, worker, definitions, *lease, *retention, clock)
        }
        Mutation::ReleaseWorker(worker) => workers::leave(statements, worker, clock),
        Mutation::PutDescriptions(rows) => column(rows, |(definition, text)| {
            bind_definition(statements.query(PUT_DESCRIPTION), definition).bind(escape(text))
        }),
        Mutation::QuarantineUndecodable(runs) => {
            quarantine_undecodable(connection, statements, runs, clock).await?;
            return Ok(true);
        }
        mutation => vec![statement(statements, mutation)?],
    };
    // Only the row count of the last statement is kept. The mutations that need it have a single statement.
    let mut changed = 0;
    for statement in sequence {
        changed = statement.execute(&mut *connection).await?.rows_affected();
    }
    match mutation {
        Mutation::SwapRegister { .. } | Mutation::StopBatch { .. } => return Ok(changed == 1),
        Mutation::RetireKeys(handovers) => check_row_count(handovers.len(), changed)?,
        Mutation::DeleteRuns(runs) => check_row_count(runs.len(), changed)?,
        Mutation::AppendAudit(_) => check_row_count(1, changed)?,
        _ => {}
    }
    Ok(true)
}

/// Returns the statement for a mutation that needs only one.
fn statement(statements: &Statements, mutation: &Mutation) -> Result<Statement, Fault> {
    let sql = |text| statements.query(text);
    Ok(match mutation {
        Mutation::SetClaimFigures(worker, claims) => {
            let update = sql("UPDATE {schema}.saga_workers SET taken_over = $2, waited = $3 WHERE worker = $1");
            update.bind(escape(&worker.0)).bind(bigint(claims.taken_over)).bind(interval(claims.waited))
        }
        Mutation::SwapRegister { name, expected, value } => {
            let swap = sql(match (expected, value) {
                (None, _) => "INSERT INTO {schema}.saga_registers VALUES ($1, $2) ON CONFLICT DO NOTHING",
                (Some(_), Some(_)) => "UPDATE {schema}.saga_registers SET value = $3 WHERE name = $1 AND value = $2",
                (Some(_), None) => "DELETE FROM {schema}.saga_registers WHERE name = $1 AND value = $2",
            });
            // Each statement has parameters only for the values that are present.
            let mut swap = swap.bind(escape(name));
            if let Some(expected) = expected {
                swap = swap.bind(escape(expected));
            }
            if let Some(value) = value {
                swap = swap.bind(escape(value));
            }
            swap
        }
        Mutation::ChangeRegisters { add, delete } => {
            let change = sql("
                WITH added AS (INSERT INTO {schema}.saga_registers SELECT unnest($1::text[]), unnest($2::text[]))
                DELETE FROM {schema}.saga_registers r USING (SELECT unnest($3::text[]) AS name, unnest($4::text[]) AS value) d
                WHERE r.name = ANY(ARRAY[d.name]) AND r.value = d.value");
            change
                .bind(column(add, |(name, _)| escape(name)))
                .bind(column(add, |(_, value)| escape(value)))
                .bind(column(delete, |(name, _)| escape(name)))
                .bind(column(delete, |(_, value)| escape(value)))
        }
        Mutation::RetireKeys(handovers) => {
            let update = sql("UPDATE {schema}.saga_runs SET key = ($2::text[])[array_position($1, run)] WHERE run = ANY($1::uuid[])");
            update
                .bind(column(handovers, |handover| handover.ended.0))
                .bind(column(handovers, |handover| escape(&handover.retired_key)))
        }
        // An endless saga starts its next turn. Unconsumed signals move to the new run. A consumed one with a
        // deduplication ID stays, and gets the tenant and the key in `turn_of`, by which later turns find it.
        Mutation::HandOverInboxes(handovers) => sql("
            UPDATE {schema}.saga_inbox i
            SET run = CASE WHEN i.taken IS NULL THEN ($2::uuid[])[array_position($1, i.run)] ELSE i.run END,
                turn_of = CASE WHEN i.taken IS NOT NULL THEN ($3::text[])[array_position($1, i.run)] END
            WHERE i.run = ANY($1::uuid[]) AND i.kind = 'signal' AND (i.taken IS NULL OR i.once IS NOT NULL)")
        .bind(column(handovers, |handover| handover.ended.0))
        .bind(column(handovers, |handover| handover.next.0))
        .bind(column(handovers, |handover| format!("{}\n{}", handover.tenant, handover.key))),
        Mutation::ClearDeduplicationIds { run, numbers } => {
            let update = sql("UPDATE {schema}.saga_inbox SET once = NULL WHERE run = $1 AND number = ANY($2)");
            update.bind(run.0).bind(column(numbers, |number| bigint(*number)))
        }
        // Cascades and triggers do the rest, so that a `DELETE` by hand has the same effect.
        Mutation::DeleteRuns(runs) => {
            sql("DELETE FROM {schema}.saga_runs WHERE run = ANY($1)").bind(column(runs, |(run, _)| run.0))
        }
        Mutation::ScheduleNotices(notices) => sql("
            UPDATE {schema}.saga_reviews v SET notify_at = n.due, notify_tries = n.attempts
            FROM unnest($1::uuid[], $2::bigint[], $3::timestamptz[], $4::bigint[]) n (run, review, due, attempts)
            WHERE v.run = n.run AND v.review = n.review")
        .bind(column(notices, |notice| notice.run.0))
        .bind(column(notices, |notice| i64::from(notice.review)))
        .bind(column(notices, |notice| notice.due.map(Timestamptz)))
        .bind(column(notices, |notice| i64::from(notice.attempts))),
        Mutation::PutAssignment(Assignment { run, review, opened, assignee, proposal, .. }) => {
            let proposal = proposal.as_ref();
            let insert = sql("
                INSERT INTO {schema}.saga_arranged VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
                ON CONFLICT (run, review) DO UPDATE SET opened = $3, assignee = $4, proposed_by = $5, proposed_at = $6,
                    proposed_action = $7, proposed_note = $8, proposed = $9");
            insert
                .bind(run.0)
                .bind(i64::from(*review))
                .bind(Timestamptz(*opened))
                .bind(assignee.as_deref().map(escape))
                .bind(proposal.map(|proposal| escape(&proposal.by)))
                .bind(proposal.map(|proposal| Timestamptz(proposal.at)))
                .bind(proposal.map(|proposal| proposal.action.name()))
                .bind(proposal.map(|proposal| escape(&proposal.note)))
                .bind(proposal.map(|proposal| proposal.body.as_slice()))
        }
        Mutation::AppendAudit(entry) => {
            let AuditEntry { recorded, text, hash } = &**entry;
            let record = &recorded.deed;
            let is_refused = recorded.refused.is_some();
            let insert = sql("
                WITH moved AS (UPDATE {schema}.saga_audit_end SET number = $1, hash = $9)
                INSERT INTO {schema}.saga_audit (number, at, actor, action, run, batch, refused, text, hash)
                VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)");
            // The text is stored exactly as it was hashed. JSON has already escaped any NUL.
            insert
                .bind(bigint(recorded.number))
                .bind(Timestamptz(recorded.at))
                .bind(escape(&record.actor.id))
                .bind(escape(&record.action))
                .bind(record.run.map(|run| run.0))
                .bind(record.batch)
                .bind(is_refused)
                .bind(text)
                .bind(hash)
        }
        Mutation::AddPause(PausedRow { saga, version, by, at, why }) => {
            let insert = sql("
                INSERT INTO {schema}.saga_paused (saga, version, paused_by, at, why) VALUES ($1, $2, $3, $4, $5)
                ON CONFLICT (saga, version) DO NOTHING");
            insert
                .bind(escape(saga))
                .bind(i64::from(*version))
                .bind(escape(by))
                .bind(Timestamptz(*at))
                .bind(escape(why))
        }
        Mutation::DeletePause { saga, version } => {
            sql("DELETE FROM {schema}.saga_paused WHERE saga = $1 AND version = $2").bind(escape(saga)).bind(i64::from(*version))
        }
        Mutation::AddBatch(BatchRow { frozen, by, at, why, .. }) => {
            let insert = sql("INSERT INTO {schema}.saga_batches (batch, at, frozen_by, why, what, items) VALUES ($1, $2, $3, $4, $5, $6)");
            let items = serde_json::json!(frozen.items).to_string();
            insert
                .bind(frozen.batch)
                .bind(Timestamptz(*at))
                .bind(escape(by))
                .bind(escape(why))
                .bind(escape(&frozen.what))
                .bind(items)
        }
        Mutation::StopBatch { batch, by, at } => {
            let update = sql("
                UPDATE {schema}.saga_batches SET stopped_by = coalesce(stopped_by, $2), stopped_at = coalesce(stopped_at, $3)
                WHERE batch = $1");
            update.bind(*batch).bind(escape(by)).bind(Timestamptz(*at))
        }
        Mutation::AddSchedule(row) | Mutation::UpdateSchedule(row) => {
            let ScheduleRow { name, saga, due, waits_for, plan } = row;
            let write = sql(match mutation {
                Mutation::AddSchedule(_) => "INSERT INTO {schema}.saga_schedules VALUES ($1, $2, $3, $4, $5)",
                _ => "UPDATE {schema}.saga_schedules SET saga = $2, due = $3, waits_for = $4, plan = $5 WHERE name = $1",
            });
            write.bind(escape(name)).bind(escape(saga)).bind(due.map(Timestamptz)).bind(waits_for.map(|run| run.0)).bind(plan)
        }
        Mutation::DeleteSchedule(name) => sql("DELETE FROM {schema}.saga_schedules WHERE name = $1").bind(escape(name)),
        Mutation::RequeueDeadLetter { message, keep_number: true } => sql("
            WITH dead AS (DELETE FROM {schema}.saga_dead_letters WHERE id = $1 RETURNING *)
            INSERT INTO {schema}.saga_outbox (id, key, number, topic, body, attempts, written, error, failed, run)
            SELECT id, key, number, topic, body, attempts, written, error, attempts, run FROM dead")
        .bind(*message),
        Mutation::RequeueDeadLetter { message, keep_number: false } => sql("
            WITH dead AS (DELETE FROM {schema}.saga_dead_letters WHERE id = $1 RETURNING *),
            numbered AS (
                INSERT INTO {schema}.saga_outbox_keys AS k (key, last) SELECT key, 1 FROM dead
                ON CONFLICT (key) DO UPDATE SET last = k.last + 1 RETURNING last)
            INSERT INTO {schema}.saga_outbox (id, key, number, topic, body, attempts, written, error, failed, run)
            SELECT id, key, last, topic, body, attempts, written, error, attempts, run FROM dead, numbered")
        .bind(*message),
        // As in `DELIVERED`, a key's counter is deleted with its last message.
        Mutation::DeleteDeadLetter(message) => sql("
            WITH gone AS (DELETE FROM {schema}.saga_dead_letters WHERE id = $1 RETURNING key, number, holds_key),
            last AS (
                SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number AND gone.holds_key
                FOR UPDATE OF k SKIP LOCKED)
            DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key")
        .bind(*message),
        Mutation::RetryMessage(message) => sql("UPDATE {schema}.saga_outbox SET held_until = NULL WHERE id = $1").bind(*message),
        Mutation::DeleteMessage { message, attempt } => {
            sql(DELIVERED).bind(vec![*message]).bind(vec![i32::try_from(*attempt).unwrap_or(i32::MAX)])
        }
        other => return Err(unsupported(other).into()),
    })
}
