//! Claims: the index lookups that find due runs without reading ended ones, and the updates that lease them.

use crate::decode::{decode, lossy, to_i64};
use crate::fault::{Fault, exactly_one};
use crate::rows::RUN;
use crate::takeover::DeadLease;
use crate::write_back::put_review;
use rusqlite::{Connection, OptionalExtension, params};
use saga_model::journal::Reason;
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::columns::InvalidColumn;
use saga_store::backend::{DueRuns, run_blocking, select_due};
use saga_store::{Claim, Claimed, DefinitionRow, RunRow, rules};
use std::collections::{HashMap, HashSet};

/// Selects the due runs of one definition from a partial index. It skips runs that the worker `?6` holds, and runs
/// whose lease has not expired by `?7`.
pub(crate) const OLDEST: &str = "SELECT r.due, r.run, r.rowid, r.tenant FROM saga_runs r INDEXED BY saga_runs_open \
     WHERE r.saga = ?1 AND r.version = ?2 AND r.fingerprint = ?3 AND r.due <= ?4 \
     AND r.ended = 0 AND (r.worker IS NULL OR r.worker <> ?6 AND r.due <= ?7) ORDER BY r.due, r.run LIMIT ?5";

/// Like [`OLDEST`], for the tenant `?8`.
pub(crate) const OLDEST_OF_TENANT: &str = "SELECT r.due, r.run, r.rowid, r.tenant FROM saga_runs r INDEXED BY saga_runs_turns \
     WHERE r.saga = ?1 AND r.version = ?2 AND r.fingerprint = ?3 AND r.tenant = ?8 AND r.due <= ?4 \
     AND r.ended = 0 AND (r.worker IS NULL OR r.worker <> ?6 AND r.due <= ?7) ORDER BY r.due, r.run LIMIT ?5";

/// The next tenant with runs that can become due.
pub(crate) const NEXT_TENANT: &str = "SELECT tenant FROM saga_runs INDEXED BY saga_runs_turns \
     WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3 AND due IS NOT NULL AND tenant > ?4 ORDER BY tenant LIMIT 1";

const FIRST_TENANT: &str = "SELECT tenant FROM saga_runs INDEXED BY saga_runs_turns \
     WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3 AND due IS NOT NULL ORDER BY tenant LIMIT 1";

const LEASED: &str = "SELECT tenant, count(*) FROM saga_runs INDEXED BY saga_runs_leased \
     WHERE worker IS NOT NULL AND due > ?1 GROUP BY tenant";

/// Leases due runs, and then the runs in `dead`. The lease of another worker counts as expired only if it ended by
/// `lease_time`.
pub(crate) fn claim(
    connection: &Connection,
    claim: &Claim,
    dead: Vec<DeadLease>,
    now: Timestamp,
    lease_time: Timestamp,
) -> Result<Vec<Claimed>, Fault> {
    let due = &mut Due { connection, definitions: &claim.definitions, worker: &claim.worker.0, dead, now, lease_time };
    let (limit, mut claimed, mut seen) = (claim.limit as usize, Vec::new(), HashSet::new());
    // Repeat the lookup, so that undecodable rows do not count towards the limit.
    while claimed.len() < limit {
        due.dead.retain(|lease| !seen.contains(&lease.row));
        let mut found = run_blocking(select_due(due, claim, limit - claimed.len()))?;
        // Skip rows seen before: at the latest representable time, a quarantined row is due again at once.
        found.retain(|row| seen.insert(*row));
        if found.is_empty() {
            break;
        }
        for row in found {
            match summary(connection, row)? {
                Ok(run) => claimed.push(lease(connection, row, claim.grant(run, now))?),
                Err(cause) => quarantine_unreadable(connection, row, &cause, now)?,
            }
        }
    }
    Ok(claimed)
}

/// Quarantines each of these runs whose row cannot be decoded.
pub(crate) fn quarantine_undecodable(connection: &Connection, runs: &[RunId], now: Timestamp) -> Result<(), Fault> {
    let mut find = connection.prepare_cached("SELECT rowid FROM saga_runs WHERE run = ?1")?;
    for run in runs {
        if let Some(row) = find.query_row([run.to_string()], |row| row.get(0)).optional()?
            && let Err(cause) = summary(connection, row)?
        {
            quarantine_unreadable(connection, row, &cause, now)?;
        }
    }
    Ok(())
}

fn summary(connection: &Connection, row: i64) -> Result<Result<RunRow, InvalidColumn>, Fault> {
    let mut statement = connection.prepare_cached(&format!("SELECT {RUN} FROM saga_runs r WHERE r.rowid = ?1"))?;
    Ok(statement.query_row([row], |row| Ok(decode(row, 0)))?)
}

fn lease(connection: &Connection, row: i64, granted: Claimed) -> Result<Claimed, Fault> {
    let RunRow { fence, claims, worker, due, .. } = &granted.row;
    let changed = connection
        .prepare_cached("UPDATE saga_runs SET fence = ?2, claims = ?3, worker = ?4, due = ?5 WHERE rowid = ?1")?
        .execute(params![row, to_i64(*fence), claims, worker.as_ref().map(|worker| &worker.0), due.map(|due| due.0)])?;
    exactly_one(changed)?;
    // A run's lease can end after its worker's last renewal does. If this worker gives the run up, its successor finds
    // the end of the dead worker's lease in that worker's row.
    if let Some(dead) = granted.lost_by.as_ref().filter(|_| granted.due > granted.at) {
        let mut extend =
            connection.prepare_cached("UPDATE saga_workers SET until = max(until, ?2) WHERE worker = ?1")?;
        extend.execute(params![dead.0, granted.due.0])?;
    }
    Ok(granted)
}

/// Quarantines a run that the kernel cannot load because its row cannot be decoded. Damaged columns are not changed.
fn quarantine_unreadable(
    connection: &Connection,
    row: i64,
    cause: &InvalidColumn,
    now: Timestamp,
) -> Result<(), Fault> {
    tracing::error!(row, %cause, "cannot read a run's row; the run is quarantined");
    let (reason, message) = (Reason::JournalBroken, rules::unreadable_row(cause));
    let mut statement = connection.prepare_cached(
        "UPDATE saga_runs SET quarantined = ?2, quarantined_as = ?3, worker = NULL, due = ?4 WHERE rowid = ?1
         RETURNING run, saga, owner",
    )?;
    let retry_at = now.plus(rules::UNREADABLE_RETRY).0;
    let names = statement.query_row(params![row, rules::cause(&message), reason.name(), retry_at], |row| {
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

struct Due<'a> {
    connection: &'a Connection,
    definitions: &'a [DefinitionRow],
    worker: &'a str,
    dead: Vec<DeadLease>,
    now: Timestamp,
    lease_time: Timestamp,
}

impl DueRuns for Due<'_> {
    /// The row ID, because the run's ID may be damaged.
    type Run = i64;
    type Error = Fault;

    async fn oldest(&mut self, tenant: Option<&str>, limit: usize) -> Result<Vec<(String, i64)>, Fault> {
        let mut found: Vec<(i64, String, i64, String)> = Vec::new();
        let mut statement = self.connection.prepare_cached(if tenant.is_some() { OLDEST_OF_TENANT } else { OLDEST })?;
        for definition in self.definitions {
            let DefinitionRow { saga, version, fingerprint } = definition;
            let (fingerprint, limit) = (fingerprint.to_string(), to_i64(limit as u64));
            let (now, lease_time, worker) = (self.now.0, self.lease_time.0, self.worker);
            let mut rows = match tenant {
                Some(tenant) => {
                    statement.query(params![saga, version, fingerprint, now, limit, worker, lease_time, tenant])?
                }
                None => statement.query(params![saga, version, fingerprint, now, limit, worker, lease_time])?,
            };
            while let Some(row) = rows.next()? {
                found.push((row.get(0)?, lossy(row, 1), row.get(2)?, lossy(row, 3)));
            }
        }
        found.sort();
        let dead = self.dead.iter().filter(|lease| tenant.is_none_or(|tenant| tenant == lease.tenant));
        let dead = dead.map(|lease| (lease.tenant.clone(), lease.row));
        Ok(found.into_iter().map(|(_, _, row, tenant)| (tenant, row)).chain(dead).take(limit).collect())
    }

    async fn next_tenant(&mut self, after: Option<&str>) -> Result<Option<String>, Fault> {
        let mut tenants = Vec::new();
        let mut statement = self.connection.prepare_cached(if after.is_some() { NEXT_TENANT } else { FIRST_TENANT })?;
        for DefinitionRow { saga, version, fingerprint } in self.definitions {
            let fingerprint = fingerprint.to_string();
            let mut rows = match after {
                Some(after) => statement.query(params![saga, version, fingerprint, after])?,
                None => statement.query(params![saga, version, fingerprint])?,
            };
            tenants.extend(rows.next()?.map(|row| lossy(row, 0)));
        }
        Ok(tenants.into_iter().min())
    }

    async fn leased(&mut self) -> Result<HashMap<String, usize>, Fault> {
        let mut statement = self.connection.prepare_cached(LEASED)?;
        let mut rows = statement.query([self.now.0])?;
        let mut held = HashMap::new();
        while let Some(row) = rows.next()? {
            let count: i64 = row.get(1)?;
            held.insert(lossy(row, 0), usize::try_from(count).unwrap_or(usize::MAX));
        }
        for lease in &self.dead {
            held.entry(lease.tenant.clone()).and_modify(|count: &mut usize| *count = count.saturating_sub(1));
        }
        Ok(held)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(sql: &str, values: &[&dyn rusqlite::ToSql]) -> Vec<String> {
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
            plan(OLDEST, &[&"approval", &1, &"f", &7, &10, &"w", &7]),
            plan(OLDEST_OF_TENANT, &[&"approval", &1, &"f", &7, &10, &"w", &7, &"t"]),
            plan(NEXT_TENANT, &[&"approval", &1, &"f", &"t"]),
            plan(FIRST_TENANT, &[&"approval", &1, &"f"]),
        ];
        let definition = "saga=? AND version=? AND fingerprint=?";
        assert_eq!(
            searches.concat(),
            [
                format!("SEARCH r USING INDEX saga_runs_open ({definition} AND due<?)"),
                format!("SEARCH r USING INDEX saga_runs_turns ({definition} AND tenant=? AND due<?)"),
                format!("SEARCH saga_runs USING COVERING INDEX saga_runs_turns ({definition} AND tenant>?)"),
                format!("SEARCH saga_runs USING COVERING INDEX saga_runs_turns ({definition})"),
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
