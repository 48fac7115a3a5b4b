//! The SQL for [`Changes`] and for each [`Mutation`].

use super::claim::quarantine_undecodable;
use super::rows::{Result, Tx};
use typed_sagas::store::BatchRow;
use typed_sagas::store::backend::{Handover, Mutation, NoticeSchedule, unsupported};
use typed_sagas::store::working::Changes;

// ANCHOR: store
pub fn store(tx: &Tx<'_>, changes: &Changes) -> Result<()> {
    for run in &changes.created {
        tx.insert("INSERT INTO runs", &[run])?;
    }
    for run in &changes.changed {
        let sql = "UPDATE runs SET state = ?, ended = ?, step = ?, why = ?, error = ?, past_pivot = ?, cancel = ?,
            length = ?, inbox_last = ?, fence = ?, worker = ?, due = ?, claims = ?, quarantined = ?, aside = ?,
            updated = ? WHERE run = ?";
        tx.execute(sql, &[&run.changing_columns(), &run.row.run])?;
    }
    for entry in &changes.entries {
        tx.insert("INSERT INTO journal", &[entry])?;
    }
    for item in &changes.items {
        tx.insert("INSERT INTO inbox (run, number, at, body, sender, note, kind, signal, once, taken)", &[item])?;
    }
    for (run, number, at) in &changes.taken {
        tx.execute("UPDATE inbox SET taken = ? WHERE run = ? AND number = ?", &[at, run, number])?;
    }
    for review in &changes.reviews {
        tx.insert("REPLACE INTO reviews", &[review])?;
    }
    Ok(())
}
// ANCHOR_END: store

pub fn apply(tx: &Tx<'_>, mutation: &Mutation) -> Result<bool> {
    match mutation {
        Mutation::EnrollWorker { worker, definitions, lease, retention } => {
            tx.execute("DELETE FROM workers WHERE until < ?", &[&tx.now.minus(*retention)])?;
            let sql = "INSERT INTO workers VALUES (?1, ?2, 0, 0, 0) ON CONFLICT DO UPDATE SET until = ?2, has_left = 0";
            tx.execute(sql, &[worker, &tx.now.plus(*lease)])?;
            tx.execute("DELETE FROM worker_definitions WHERE worker = ?", &[worker])?;
            for definition in definitions {
                tx.insert("INSERT INTO worker_definitions", &[worker, definition])?;
            }
        }
        // ANCHOR: apply
        Mutation::ReleaseWorker(worker) => {
            tx.execute("UPDATE workers SET has_left = 1, until = min(until, ?) WHERE worker = ?", &[&tx.now, worker])?;
            tx.execute("UPDATE runs SET worker = NULL, due = ? WHERE worker = ?", &[&tx.now, worker])?;
        }
        Mutation::PutAssignment(assignment) => tx.insert("REPLACE INTO assignments", &[assignment])?,
        // ANCHOR_END: apply
        Mutation::SetClaimFigures(worker, figures) => {
            tx.execute("UPDATE workers SET taken_over = ?, waited = ? WHERE worker = ?", &[figures, worker])?;
        }
        Mutation::PutDescriptions(descriptions) => {
            for description in descriptions {
                tx.insert("REPLACE INTO descriptions", &[description])?;
            }
        }
        Mutation::SwapRegister { name, expected, value } => {
            if tx.select::<String>("SELECT value FROM registers WHERE name = ?", &[name])?.pop() != *expected {
                return Ok(false);
            }
            tx.execute("DELETE FROM registers WHERE name = ?", &[name])?;
            if let Some(value) = value {
                tx.insert("INSERT INTO registers", &[name, value])?;
            }
        }
        Mutation::ChangeRegisters { add, delete } => {
            // A register can be in both lists, so the inserts come first.
            for register in add {
                tx.insert("INSERT INTO registers", &[register])?;
            }
            for register in delete {
                tx.execute("DELETE FROM registers WHERE name = ? AND value = ?", &[register])?;
            }
        }

        Mutation::QuarantineUndecodable(runs) => quarantine_undecodable(tx, runs)?,
        Mutation::RetireKeys(handovers) => {
            for Handover { ended, retired_key, .. } in handovers {
                tx.execute("UPDATE runs SET key = ? WHERE run = ?", &[retired_key, ended])?;
            }
        }
        Mutation::HandOverInboxes(handovers) => {
            for Handover { ended, next, tenant, key, .. } in handovers {
                let sql = "UPDATE inbox SET run = ? WHERE run = ? AND kind = 'signal' AND taken IS NULL";
                tx.execute(sql, &[next, ended])?;
                let sql = "UPDATE inbox SET turn_tenant = ?, turn_key = ? WHERE run = ? AND once IS NOT NULL";
                tx.execute(sql, &[tenant, key, ended])?;
            }
        }
        Mutation::ClearDeduplicationIds { run, numbers } => {
            for number in numbers {
                let sql = "UPDATE inbox SET once = NULL, turn_key = NULL WHERE run = ? AND number = ?";
                tx.execute(sql, &[run, number])?;
            }
        }
        Mutation::DeleteRuns(runs) => {
            for (run, heir) in runs {
                if let Some(heir) = heir {
                    let sql = "UPDATE inbox SET run = ? WHERE run = ? AND turn_key IS NOT NULL AND taken IS NOT NULL";
                    tx.execute(sql, &[heir, run])?;
                }
                let sql = "UPDATE inbox SET turn_key = NULL
                    WHERE (turn_tenant, turn_key) = (SELECT tenant, key FROM runs WHERE run = ?)";
                tx.execute(sql, &[run])?;
                // The foreign keys delete the rest.
                tx.execute("DELETE FROM runs WHERE run = ?", &[run])?;
            }
        }

        Mutation::ScheduleNotices(notices) => {
            for NoticeSchedule { run, review, due, attempts, .. } in notices {
                let sql = "UPDATE reviews SET notify_at = ?, notify_attempts = ? WHERE run = ? AND review = ?";
                tx.execute(sql, &[due, attempts, run, review])?;
            }
        }
        Mutation::AppendAudit(entry) => tx.insert("INSERT INTO audit", &[entry.as_ref()])?,
        Mutation::AddPause(pause) => tx.insert("INSERT OR IGNORE INTO pauses", &[pause])?,
        Mutation::DeletePause { saga, version } => {
            tx.execute("DELETE FROM pauses WHERE saga = ? AND version = ?", &[saga, version])?;
        }
        Mutation::AddBatch(BatchRow { frozen, by, at, why, stopped, .. }) => {
            tx.insert("INSERT INTO batches", &[frozen, by, at, why, stopped])?;
        }
        Mutation::StopBatch { batch, by, at } => {
            let sql = "UPDATE batches SET stopped_by = coalesce(stopped_by, ?), stopped_at = coalesce(stopped_at, ?)
                WHERE batch = ?";
            return tx.execute(sql, &[by, at, batch]);
        }

        Mutation::AddSchedule(schedule) => tx.insert("INSERT INTO schedules", &[schedule])?,
        Mutation::UpdateSchedule(schedule) => tx.insert("REPLACE INTO schedules", &[schedule])?,
        Mutation::DeleteSchedule(name) => {
            tx.execute("DELETE FROM schedules WHERE name = ?", &[name])?;
        }
        other => return Err(unsupported(other).into()),
    }
    Ok(true)
}
