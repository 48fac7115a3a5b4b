//! Who has which run: claims, renewals, quarantined runs, and workers that come and go.
//!
//! Decides that a row which cannot be read stops no other. Which due runs are taken is decided by [`crate::due`].

use crate::columns::{Columns, Unreadable, whole};
use crate::due::due;
use crate::fault::{Fault, exactly_one};
use crate::rows::{self, RUN};
use crate::write::{change, keep_review};
use rusqlite::{Connection, params};
use saga_core::Timestamp;
use saga_core::journal::Reason;
use saga_core::store::working::Touched;
use saga_core::store::{
    Claim, ClaimFigures, Claimed, DefinitionRow, Lease, QuarantineRequest, Refused, ReviewRow, RunRow, WorkerId, rules,
};
use std::collections::HashSet;
use std::time::Duration;

/// How long a row that cannot be read is left alone before it is looked at again, in case somebody has repaired it.
const UNREADABLE_RETRY: Duration = Duration::from_secs(300);

pub(crate) fn claim(
    connection: &Connection,
    claim: &Claim,
    now: Timestamp,
    judged: Timestamp,
) -> Result<Vec<Claimed>, Fault> {
    let limit = rules::page(claim.limit);
    let (mut claimed, mut seen) = (Vec::new(), HashSet::new());
    while claimed.len() < limit {
        let found = due(connection, claim, now, judged, limit - claimed.len())?;
        // At the end of time a row is due again at once.
        let new: Vec<i64> = found.into_iter().filter(|row| seen.insert(*row)).collect();
        if new.is_empty() {
            break;
        }
        for row in new {
            match head(connection, row)? {
                Ok(head) => claimed.push(take(connection, row, head, claim, now)?),
                Err(cause) => set_unreadable_aside(connection, row, &cause, now)?,
            }
        }
    }
    Ok(claimed)
}

pub(crate) fn head(connection: &Connection, row: i64) -> Result<Result<RunRow, Unreadable>, Fault> {
    let mut statement = connection.prepare_cached(&format!("SELECT {RUN} FROM saga_runs r WHERE r.rowid = ?1"))?;
    Ok(statement.query_row([row], |row| Ok(rows::run(row)))?)
}

fn take(connection: &Connection, row: i64, mut head: RunRow, claim: &Claim, now: Timestamp) -> Result<Claimed, Fault> {
    let due = head.due.unwrap_or(now);
    head.fence += 1;
    head.claims = head.claims.saturating_add(1);
    let lost_by = head.worker.replace(claim.worker.clone());
    head.due = Some(now.plus(claim.lease));
    let changed = connection
        .prepare_cached("UPDATE saga_runs SET fence = ?2, claims = ?3, worker = ?4, due = ?5 WHERE rowid = ?1")?
        .execute(params![row, whole(head.fence), head.claims, claim.worker.0, head.due.map(|due| due.0)])?;
    exactly_one(changed)?;
    Ok(Claimed { row: head, at: now, due, lost_by })
}

/// Quarantines a run whose row cannot be read. Whatever is wrong with the row stays in it for whoever repairs it.
pub(crate) fn set_unreadable_aside(
    connection: &Connection,
    row: i64,
    cause: &str,
    now: Timestamp,
) -> Result<(), Fault> {
    tracing::error!(row, cause, "cannot read a run's row; the run is quarantined");
    let (reason, words) = (Reason::JournalBroken, format!("the run's row cannot be read: {cause}"));
    let mut statement = connection.prepare_cached(
        "UPDATE saga_runs SET quarantined = ?2, quarantined_as = ?3, worker = NULL, due = ?4 WHERE rowid = ?1
         RETURNING run, saga, owner",
    )?;
    let again = now.plus(UNREADABLE_RETRY).0;
    let identity = statement.query_row(params![row, rules::cause(&words), reason.name(), again], |row| {
        let from = &mut Columns::of(row);
        Ok((from.run(), from.words().unwrap_or_default(), from.words().unwrap_or_default()))
    })?;
    // A row whose identity is what cannot be read has no review, but stands in the list of quarantined runs.
    let (Ok(run), saga, owner) = identity else { return Ok(()) };
    // No decision can be carried out on a row that cannot be read: it has to be repaired first.
    let question =
        ReviewRow { actions: Vec::new(), ..rules::set_aside_review(run, &saga, &owner, reason, &words, now) };
    let last = serde_json::to_string(&question.last).unwrap_or(words);
    let is_open = connection
        .prepare_cached(
            "UPDATE saga_reviews SET reason = ?3, last = ?4, actions = '[]' WHERE run = ?1 AND review = ?2 AND settled_at IS NULL",
        )?
        .execute(params![run.to_string(), question.review, reason.name(), last])?;
    if is_open == 0 { keep_review(connection, &question, Some((now, 0))) } else { Ok(()) }
}

pub(crate) fn quarantine(
    connection: &Connection,
    aside: &QuarantineRequest,
    retry_in: Duration,
    now: Timestamp,
) -> Result<(), Fault> {
    let mut touched = Touched::default();
    touched.add_aside(aside.run);
    change(connection, &touched, |set| set.quarantine(aside, retry_in, now))
}

/// The answer to whoever asked: a refusal is an answer, a failure is not.
pub(crate) fn answer<T>(outcome: Result<T, Fault>) -> Result<Result<T, Refused>, Fault> {
    match outcome {
        Ok(done) => Ok(Ok(done)),
        Err(fault) => Ok(Err(fault.refusal().map_err(Fault::Store)?)),
    }
}

pub(crate) fn renew(connection: &Connection, worker: &WorkerId, until: Timestamp) -> Result<Vec<Lease>, Fault> {
    connection
        .prepare_cached("UPDATE saga_workers SET until = ?2 WHERE worker = ?1 AND gone = 0")?
        .execute(params![worker.0, until.0])?;
    let mut statement = connection
        .prepare_cached("UPDATE saga_runs SET due = ?2 WHERE worker = ?1 RETURNING run, fence, inbox_last")?;
    let mut rows = statement.query(params![worker.0, until.0])?;
    let mut held = Vec::new();
    while let Some(row) = rows.next()? {
        let from = &mut Columns::of(row);
        // A row that has become unreadable is quarantined when its lease ends, or when its worker writes more than the next step.
        if let (Ok(run), Ok(fence), Ok(inbox_last)) = (from.run(), from.number(), from.number()) {
            held.push(Lease { run, fence, inbox_last });
        }
    }
    held.sort_by_key(|lease| lease.run);
    Ok(held)
}

pub(crate) fn enroll(
    connection: &Connection,
    worker: &WorkerId,
    definitions: &[DefinitionRow],
    now: Timestamp,
    lease: Duration,
) -> Result<Vec<u64>, Fault> {
    let forgotten = rules::missing_since(now, rules::FORGET_WORKERS);
    connection.prepare_cached("DELETE FROM saga_workers WHERE until < ?1")?.execute([forgotten.0])?;
    connection
        .prepare_cached(
            "INSERT INTO saga_workers (worker, until) VALUES (?1, ?2)
             ON CONFLICT (worker) DO UPDATE SET until = excluded.until, gone = 0",
        )?
        .execute(params![worker.0, now.plus(lease).0])?;
    connection.prepare_cached("DELETE FROM saga_worker_definitions WHERE worker = ?1")?.execute([&worker.0])?;
    let mut others = Vec::with_capacity(definitions.len());
    for definition in definitions {
        let of = params![worker.0, definition.saga, definition.version, definition.fingerprint.to_string()];
        connection
            .prepare_cached(
                "INSERT INTO saga_worker_definitions (worker, saga, version, fingerprint) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO NOTHING",
            )?
            .execute(of)?;
        others.push(under_another_fingerprint(connection, definition)?);
    }
    Ok(others)
}

/// Open runs that follow another machine than `definition` says under the same saga and version.
fn under_another_fingerprint(connection: &Connection, definition: &DefinitionRow) -> Result<u64, Fault> {
    let mut statement = connection.prepare_cached(
        "SELECT count(*) FROM saga_runs INDEXED BY saga_runs_open
         WHERE saga = ?1 AND version = ?2 AND fingerprint <> ?3
           AND ended = 0",
    )?;
    let of = params![definition.saga, definition.version, definition.fingerprint.to_string()];
    let count: i64 = statement.query_row(of, |row| row.get(0))?;
    Ok(count.unsigned_abs())
}

pub(crate) fn report(connection: &Connection, worker: &WorkerId, claims: ClaimFigures) -> Result<(), Fault> {
    let waited = i64::try_from(claims.waited.as_micros()).unwrap_or(i64::MAX);
    connection
        .prepare_cached("UPDATE saga_workers SET taken_over = ?2, waited = ?3 WHERE worker = ?1")?
        .execute(params![worker.0, whole(claims.taken_over), waited])?;
    Ok(())
}

pub(crate) fn leave(connection: &Connection, worker: &WorkerId, now: Timestamp) -> Result<(), Fault> {
    connection
        .prepare_cached("UPDATE saga_workers SET until = min(until, ?2), gone = 1 WHERE worker = ?1")?
        .execute(params![worker.0, now.0])?;
    connection
        .prepare_cached("UPDATE saga_runs SET worker = NULL, due = ?2 WHERE worker = ?1")?
        .execute(params![worker.0, now.0])?;
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn ended_runs_are_in_no_index_that_claims_and_renewals_use() {
        let connection = crate::schema::fresh();
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES (?1, '', ?1, 'approval', 1, 'f', 'd', 'o', 'completed', 1, 1)";
        for number in 0..100 {
            connection.execute(insert, [number.to_string()]).unwrap();
        }
        for (index, wanted) in [
            ("saga_runs_turns", "due IS NOT NULL"),
            ("saga_runs_leased", "worker IS NOT NULL"),
            ("saga_runs_open", "ended = 0"),
        ] {
            let sql = format!("SELECT count(*) FROM saga_runs INDEXED BY {index} WHERE {wanted}");
            let entries: i64 = connection.query_row(&sql, [], |row| row.get(0)).unwrap();
            assert_eq!(entries, 0, "{index}");
        }
    }
}
