//! Claims: the index lookups that find due runs without reading ended ones, and the updates that lease them.
//!
//! A run's *position* is its due time and its ID. The backlog chooses the runs through [`Queues`]: it scans them first,
//! and then leases a *share* of each queue. Rows are addressed by SQLite's row ID, which works even if a run's own ID
//! is damaged.

use crate::decode::{decode, lossy, to_i64};
use crate::fault::{Fault, exactly_one};
use crate::rows::RUN;
use crate::takeover::DeadLease;
use crate::write_back::put_review;
use rusqlite::{Connection, OptionalExtension, ToSql, params, params_from_iter};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::backlog::{Backlog, DueRun, PRIORITY_SQL, Position, Queues, Scan, Share, Stage, Taken};
use saga_store::backend::columns::{FromColumns, InvalidColumn};
use saga_store::backend::run_blocking;
use saga_store::{Claim, Claimed, DefinitionRow, RunRow, rules};
use std::collections::HashMap;
use std::sync::LazyLock;

/// The condition for the due runs of one definition, from the position `?4, ?5`. It skips runs that the worker `?7`
/// holds, and runs whose lease has not expired by `?8`.
const DUE: &str = "r.saga = ?1 AND r.version = ?2 AND r.fingerprint = ?3 AND (r.due, r.run) >= (?4, ?5) \
    AND r.ended = 0 AND (r.worker IS NULL OR r.worker <> ?7 AND r.due <= ?8)";

static SCAN: LazyLock<String> = LazyLock::new(|| {
    let stage = Stage::SQL;
    format!(
        "SELECT r.rowid, r.due, r.run, r.tenant, {stage}, {PRIORITY_SQL} FROM saga_runs r INDEXED BY saga_runs_open
         WHERE {DUE} AND r.due <= ?6 ORDER BY r.due, r.run"
    )
});

static SHARE: LazyLock<String> = LazyLock::new(|| {
    let stage = Stage::SQL;
    format!(
        "SELECT r.rowid, r.due, r.run FROM saga_runs r INDEXED BY saga_runs_turns
         WHERE {DUE} AND (r.due, r.run) <= (?9, ?10) AND +r.due <= ?6 AND r.tenant = ?11 AND {stage} = ?12
           AND {PRIORITY_SQL} = ?13
         ORDER BY r.due, r.run"
    )
});

const LEASED: &str = "SELECT tenant, count(*) FROM saga_runs INDEXED BY saga_runs_leased \
     WHERE worker IS NOT NULL AND due > ?1 GROUP BY tenant";

/// Leases the runs in `dead`, and then due runs. The lease of another worker counts as expired only if it ended by
/// `lease_time`.
pub(crate) fn claim(
    connection: &Connection,
    backlog: &Backlog,
    claim: &Claim,
    dead: Vec<DeadLease>,
    now: Timestamp,
    lease_time: Timestamp,
) -> Result<Vec<Claimed>, Fault> {
    let due = &mut Due { connection, claim, now, lease_time };
    let mut claimed = due.take_over(dead)?;
    let taken_over = u32::try_from(claimed.len()).unwrap_or(u32::MAX);
    let rest = Claim { limit: claim.limit.saturating_sub(taken_over), ..claim.clone() };
    claimed.extend(run_blocking(backlog.claim(due, &rest, now))?);
    Ok(claimed)
}

/// Quarantines each of these runs whose row cannot be decoded.
pub(crate) fn quarantine_undecodable(connection: &Connection, runs: &[RunId], now: Timestamp) -> Result<(), Fault> {
    let mut find = connection.prepare_cached("SELECT rowid FROM saga_runs WHERE run = ?1")?;
    for run in runs {
        if let Some(row_id) = find.query_row([run.to_string()], |row| row.get(0)).optional()?
            && let Err(cause) = read_run(connection, row_id)?
        {
            quarantine_unreadable(connection, row_id, &cause, now)?;
        }
    }
    Ok(())
}

/// Reads a run by its row ID. The inner error means that the row cannot be decoded.
fn read_run(connection: &Connection, row_id: i64) -> Result<Result<RunRow, InvalidColumn>, Fault> {
    let mut statement = connection.prepare_cached(&format!("SELECT {RUN} FROM saga_runs r WHERE r.rowid = ?1"))?;
    Ok(statement.query_row([row_id], |row| Ok(decode(row, 0)))?)
}

/// Stores the lease that [`Claim::grant`] has computed.
fn lease(connection: &Connection, row_id: i64, granted: Claimed) -> Result<Claimed, Fault> {
    let RunRow { fence, claims, worker, due, .. } = &granted.row;
    let changed = connection
        .prepare_cached("UPDATE saga_runs SET fence = ?2, claims = ?3, worker = ?4, due = ?5 WHERE rowid = ?1")?
        .execute(params![
            row_id,
            to_i64(*fence),
            claims,
            worker.as_ref().map(|worker| &worker.0),
            due.map(|due| due.0)
        ])?;
    exactly_one(changed)?;
    // Worker A dies, and B takes its run over before A's lease on that run has ended. If B gives the run up, the next
    // worker must still know that end, but the update above has overwritten it. So keep it in A's row. That row may
    // have an earlier time, if A claimed the run after its last renewal.
    let lost_lease_end = granted.due;
    if let Some(dead) = &granted.lost_by
        && lost_lease_end > granted.at
    {
        let mut extend =
            connection.prepare_cached("UPDATE saga_workers SET until = max(until, ?2) WHERE worker = ?1")?;
        extend.execute(params![dead.0, lost_lease_end.0])?;
    }
    Ok(granted)
}

/// Quarantines a run that the kernel cannot load because its row cannot be decoded. Damaged columns are not changed.
fn quarantine_unreadable(
    connection: &Connection,
    row_id: i64,
    cause: &InvalidColumn,
    now: Timestamp,
) -> Result<(), Fault> {
    tracing::error!(row = row_id, %cause, "cannot read a run's row; the run is quarantined");
    let reason = Reason::JournalBroken;
    let message = rules::unreadable_row(cause);
    let mut statement = connection.prepare_cached(
        "UPDATE saga_runs SET quarantined = ?2, quarantined_as = ?3, worker = NULL, due = ?4 WHERE rowid = ?1
         RETURNING run, saga, owner",
    )?;
    let retry_at = now.plus(rules::UNREADABLE_RETRY).0;
    let names = statement.query_row(params![row_id, rules::cause(&message), reason.name(), retry_at], |row| {
        Ok((decode(row, 0), lossy(row, 1), lossy(row, 2)))
    })?;
    // A run whose ID is damaged gets no review, but is still listed as quarantined.
    let (Ok(run), saga, owner) = names else { return Ok(()) };
    let review = rules::unreadable_review(run, &saga, &owner, &message, now);
    let last = serde_json::to_string(&review.last).unwrap_or(message);
    let updated = connection
        .prepare_cached(
            "UPDATE saga_reviews SET reason = ?3, last = ?4, actions = '[]' WHERE run = ?1 AND review = ?2 AND settled_at IS NULL",
        )?
        .execute(params![run.to_string(), review.review, reason.name(), last])?;
    if updated == 0 { put_review(connection, &review, Some((now, 0))) } else { Ok(()) }
}

/// The due runs, as one claim sees them.
struct Due<'a> {
    connection: &'a Connection,
    claim: &'a Claim,
    now: Timestamp,
    lease_time: Timestamp,
}

/// Decoded rows, each with its row ID, which identifies a run even if the run's ID is damaged.
type Found<T> = Vec<(i64, Result<T, InvalidColumn>)>;

impl Due<'_> {
    /// Runs [`SCAN`] or [`SHARE`]. `more` holds the parameters after those of [`DUE`].
    fn find<T: FromColumns>(
        &self,
        sql: &str,
        definition: &DefinitionRow,
        from: Option<Position>,
        more: &[&dyn ToSql],
        limit: u32,
    ) -> Result<Found<T>, Fault> {
        let (due, run) = from.map_or((i64::MIN, String::new()), |(due, run)| (due.0, run.to_string()));
        let fingerprint = definition.fingerprint.to_string();
        let worker = &self.claim.worker.0;
        let common =
            params![definition.saga, definition.version, fingerprint, due, run, self.now.0, worker, self.lease_time.0];
        let mut statement = self.connection.prepare_cached(sql)?;
        let rows = statement
            .query_map(params_from_iter(common.iter().chain(more)), |row| Ok((row.get(0)?, decode(row, 1))))?;
        Ok(rows.take(limit as usize).collect::<Result<_, _>>()?)
    }

    /// Leases a run, or quarantines it if its row cannot be decoded.
    fn take(&self, row_id: i64) -> Result<Option<Claimed>, Fault> {
        match read_run(self.connection, row_id)? {
            Ok(run) => lease(self.connection, row_id, self.claim.grant(run, self.now)).map(Some),
            Err(cause) => quarantine_unreadable(self.connection, row_id, &cause, self.now).map(|()| None),
        }
    }

    /// Leases the runs of dead workers, within the tenants' limits.
    fn take_over(&mut self, dead: Vec<DeadLease>) -> Result<Vec<Claimed>, Fault> {
        let is_limited = !dead.is_empty() && !self.claim.limits.is_none();
        let mut leased = if is_limited { run_blocking(self.leased())? } else { HashMap::new() };
        // The counts include the dead workers' leases. Subtract them, so that a run does not block its own takeover.
        for lease in &dead {
            leased.entry(lease.tenant.clone()).and_modify(|count| *count = count.saturating_sub(1));
        }
        let mut claimed = Vec::new();
        for DeadLease { row: row_id, tenant } in dead {
            let in_use = leased.get(&tenant).copied().unwrap_or(0);
            if self.claim.limits.room(&tenant, in_use, 1) > 0 {
                *leased.entry(tenant).or_default() += 1;
                claimed.extend(self.take(row_id)?);
            }
        }
        Ok(claimed)
    }
}

impl Queues for Due<'_> {
    type Error = Fault;

    async fn scan(&mut self, scans: &[Scan]) -> Result<Vec<Vec<DueRun>>, Fault> {
        let mut found = Vec::new();
        for Scan { definition, from, limit, .. } in scans {
            let mut runs = Vec::new();
            for (row_id, decoded) in self.find(&SCAN, definition, *from, &[], *limit)? {
                match decoded {
                    Ok((position, tenant, stage, priority)) => {
                        runs.push(DueRun::new(position, tenant, stage, priority));
                    }
                    Err(cause) => quarantine_unreadable(self.connection, row_id, &cause, self.now)?,
                }
            }
            found.push(runs);
        }
        Ok(found)
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>, Fault> {
        let mut statement = self.connection.prepare_cached(LEASED)?;
        let mut rows = statement.query([self.now.0])?;
        let mut held = HashMap::new();
        while let Some(row) = rows.next()? {
            let count: i64 = row.get(1)?;
            held.insert(lossy(row, 0), usize::try_from(count).unwrap_or(usize::MAX));
        }
        Ok(held)
    }

    async fn lease(&mut self, shares: &[Share]) -> Result<Vec<Vec<Taken>>, Fault> {
        let lease = |Share { definition, tenant, stage, priority, first, last, limit, .. }: &Share| {
            let more = params![last.0.0, last.1.to_string(), tenant, stage.name(), priority.name()];
            let found = self.find(&SHARE, definition, Some(*first), more, *limit)?;
            let mut taken = Vec::new();
            for (row_id, position) in found {
                taken.push((position.unwrap_or(*first), self.take(row_id)?));
            }
            Ok(taken)
        };
        shares.iter().map(lease).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(sql: &str, values: &[&dyn ToSql]) -> Vec<String> {
        let connection = crate::schema::fresh();
        let mut statement = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
        let mut rows = statement.query(values).unwrap();
        let mut plan = Vec::new();
        while let Some(row) = rows.next().unwrap() {
            plan.push(row.get::<_, String>(3).unwrap());
        }
        plan
    }

    #[test]
    fn a_claim_uses_the_partial_indexes_without_sorting() {
        let searches = [
            plan(&SCAN, &[&"approval", &1, &"f", &0, &"", &7, &"w", &7]),
            plan(&SHARE, &[&"approval", &1, &"f", &0, &"", &7, &"w", &7, &7, &"z", &"t", &"new", &"low"]),
        ];
        let definition = "saga=? AND version=? AND fingerprint=?";
        assert_eq!(
            searches.concat(),
            [
                format!("SEARCH r USING INDEX saga_runs_open ({definition} AND (due,run)>(?,?) AND due<?)"),
                format!(
                    "SEARCH r USING INDEX saga_runs_turns ({definition} AND tenant=? AND (due,run)>(?,?) AND (due,run)<(?,?))"
                ),
            ]
        );
    }

    #[test]
    fn ended_runs_are_not_in_the_claim_and_renewal_indexes() {
        let connection = crate::schema::fresh();
        let insert =
            "INSERT INTO saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, created, updated)
                      VALUES (?1, '', ?1, 'approval', 1, 'f', 'd', 'o', 'completed', 1, 1)";
        for number in 0..100 {
            connection.execute(insert, [number.to_string()]).unwrap();
        }
        for (index, condition) in [
            ("saga_runs_turns", "due IS NOT NULL"),
            ("saga_runs_leased", "worker IS NOT NULL"),
            ("saga_runs_open", "ended = 0"),
        ] {
            let sql = format!("SELECT count(*) FROM saga_runs INDEXED BY {index} WHERE {condition}");
            let entries: i64 = connection.query_row(&sql, [], |row| row.get(0)).unwrap();
            assert_eq!(entries, 0, "{index}");
        }
    }
}
