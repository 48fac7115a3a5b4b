//! Deeds: each is done whole or not at all, and written down whatever became of it.

use super::{arranged, record};
use crate::fault::{Fault, exactly_one};
use crate::write::{standing, within};
use crate::writer::{Guard, alone};
use rusqlite::{Connection, Params, params};
use saga_core::store::audit::AuditRecord;
use saga_core::store::working::Touched;
use saga_core::store::{Change, Changed, NewBatch, Refused, ReviewChange, Write, limits, rules};
use saga_core::{RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

pub(crate) fn act(
    connection: &Connection,
    change: &Change,
    deed: AuditRecord,
    now: Timestamp,
    guard: Guard,
) -> Result<Result<Changed, Refused>, Fault> {
    let refusal = match change {
        Change::Refuse(why) => Some(why.clone()),
        _ => None,
    };
    recorded(connection, deed, refusal, now, guard, |deed| carry_out(connection, change.clone(), deed, now))
}

pub(crate) fn change_review(
    connection: &Connection,
    run: RunId,
    change: &ReviewChange,
    deed: AuditRecord,
    now: Timestamp,
    guard: Guard,
) -> Result<Result<Changed, Refused>, Fault> {
    recorded(connection, deed, None, now, guard, |_| {
        let mut touched = Touched::default();
        touched.add_aside(run);
        crate::write::change(connection, &touched, |set| set.change_review(run, change.clone(), now))?;
        arranged::forget(connection, run, change.review())?;
        Ok(Changed::Done { at: now })
    })
}

pub(crate) fn remove(
    connection: &Connection,
    runs: &[RunId],
    deed: AuditRecord,
    now: Timestamp,
    guard: Guard,
) -> Result<Result<Changed, Refused>, Fault> {
    recorded(connection, deed, None, now, guard, |_| delete(connection, removable(connection, runs)?))
}

/// Those of these runs that nothing needs any more, in their order.
pub(crate) fn removable(connection: &Connection, runs: &[RunId]) -> Result<Vec<RunId>, Fault> {
    let sql = "SELECT r.run FROM json_each(?1) named CROSS JOIN saga_removable_runs r ON r.run = named.value
               GROUP BY r.run ORDER BY min(named.key)";
    ids(connection, sql, [serde_json::to_string(runs).map_err(record::unwritable)?])
}

fn ids(connection: &Connection, sql: &str, of: impl Params) -> Result<Vec<RunId>, Fault> {
    let mut statement = connection.prepare_cached(sql)?;
    let found = statement.query_map(of, |row| row.get(0))?.collect::<Result<Vec<String>, _>>()?;
    Ok(found.iter().filter_map(|run| run.parse().ok()).collect())
}

/// Everything about a run goes with its row.
fn delete(connection: &Connection, runs: Vec<RunId>) -> Result<Changed, Fault> {
    for run in &runs {
        exactly_one(connection.prepare_cached("DELETE FROM saga_runs WHERE run = ?1")?.execute([run.to_string()])?)?;
    }
    Ok(Changed::Purged(runs))
}

/// Does `work`, which may add to what is written down. `refusal`: why it was refused before it came here.
pub(super) fn recorded(
    connection: &Connection,
    mut deed: AuditRecord,
    refusal: Option<String>,
    now: Timestamp,
    guard: Guard,
    work: impl FnOnce(&mut AuditRecord) -> Result<Changed, Fault>,
) -> Result<Result<Changed, Refused>, Fault> {
    if let Err(refused) = limits::deed(&deed) {
        return Ok(Err(refused));
    }
    if let Some(this) = rules::done_once(&deed)
        && let Some(first) = record::read(connection, &this, 0, 1)?.first()
    {
        return Ok(first.answered());
    }
    let changed = match alone(connection, guard, || work(&mut deed))? {
        Ok(changed) => Ok(changed),
        Err(fault) => Err(fault.refusal().map_err(Fault::Store)?),
    };
    if let Ok(Changed::Purged(runs)) = &changed {
        rules::purged(&mut deed, runs);
    }
    let refused = refusal.or_else(|| changed.as_ref().err().map(Refused::to_string));
    record::write(connection, deed, refused, now)?;
    Ok(changed)
}

fn carry_out(connection: &Connection, change: Change, deed: &AuditRecord, now: Timestamp) -> Result<Changed, Fault> {
    let by = &deed.actor.id;
    match change {
        Change::Record | Change::Refuse(_) => {}
        Change::Post(item) => {
            let question = rules::decides(&item);
            if question.is_some() {
                standing(connection, item.run)?.is_as_seen(deed.seen)?;
            }
            within(connection, &Write::Post(item), now)?;
            if let Some((run, review)) = question {
                arranged::forget(connection, run, review)?;
            }
        }
        Change::Begin(new) => rules::begun(within(connection, &Write::Create(*new), now)?)?,
        Change::Assign { run, review, to } => arranged::assign(connection, run, review, to)?,
        Change::Propose { run, review, proposal } => arranged::propose(connection, run, review, &proposal, now)?,
        Change::Withdraw { run, review } => arranged::withdraw(connection, run, review)?,
        Change::Pause { saga, version } => {
            connection
                .prepare_cached(
                    "INSERT INTO saga_paused (saga, version, by, at, why) VALUES (?1, ?2, ?3, ?4, ?5)
                     ON CONFLICT (saga, version) DO NOTHING",
                )?
                .execute(params![saga, version, by, now.0, deed.why])?;
        }
        Change::Resume { saga, version } => {
            let sql = "DELETE FROM saga_paused WHERE saga = ?1 AND version = ?2";
            connection.prepare_cached(sql)?.execute(params![saga, version])?;
        }
        Change::Freeze(batch) => freeze(connection, &batch, by, &deed.why, now)?,
        Change::Stop(batch) => stop(connection, batch, by, now)?,
        Change::Purge { ended_for, limit } => return purge(connection, ended_for, limit, now),
    }
    Ok(Changed::Done { at: now })
}

fn freeze(connection: &Connection, batch: &NewBatch, by: &str, why: &str, now: Timestamp) -> Result<(), Fault> {
    let items = serde_json::to_string(&batch.items).map_err(record::unwritable)?;
    let inserted = connection
        .prepare_cached("INSERT INTO saga_batches (batch, at, by, why, what, items) VALUES (?1, ?2, ?3, ?4, ?5, ?6)")?
        .execute(params![batch.batch.to_string(), now.0, by, why, batch.what, items])?;
    exactly_one(inserted)
}

fn stop(connection: &Connection, batch: Uuid, by: &str, now: Timestamp) -> Result<(), Fault> {
    let stopped = connection
        .prepare_cached(
            "UPDATE saga_batches SET stopped_by = coalesce(stopped_by, ?2), stopped_at = coalesce(stopped_at, ?3)
             WHERE batch = ?1",
        )?
        .execute(params![batch.to_string(), by, now.0])?;
    if stopped == 0 { Err(rules::no_such_batch(batch).into()) } else { Ok(()) }
}

/// Removes runs that ended long ago, oldest first.
fn purge(connection: &Connection, ended_for: Duration, limit: u32, now: Timestamp) -> Result<Changed, Fault> {
    let sql =
        "SELECT o.run FROM saga_runs o INDEXED BY saga_runs_created CROSS JOIN saga_removable_runs r ON r.run = o.run
               WHERE o.created < ?1 AND o.updated < ?1 AND o.rowid NOT IN (SELECT row FROM saga_unreadable)
               ORDER BY o.created, o.run LIMIT ?2";
    let most = i64::try_from(rules::page(limit)).unwrap_or(i64::MAX);
    delete(connection, ids(connection, sql, [now.minus(ended_for).0, most])?)
}
