//! Finds orphans: due runs whose definition no worker has registered. It reads no ended runs and takes no write lock.

use crate::claim::{quarantine_unreadable, summary};
use crate::decode::to_i64;
use crate::fault::Fault;
use rusqlite::{Connection, OptionalExtension, params};
use saga_model::run::{RunId, Timestamp};

/// The next definition with runs that can become due. It costs one index seek per definition, regardless of the number
/// of runs.
pub(crate) const NEXT_DEFINITION: &str = "SELECT saga, version, fingerprint FROM saga_runs INDEXED BY saga_runs_turns \
     WHERE due IS NOT NULL AND (saga, version, fingerprint) > (?1, ?2, ?3) ORDER BY saga, version, fingerprint LIMIT 1";

/// Whether a worker with the definition was alive after `?4`.
const HAS_WORKER: &str = "SELECT 1 FROM saga_worker_definitions d JOIN saga_workers w ON w.worker = d.worker \
     WHERE d.saga = ?1 AND d.version = ?2 AND d.fingerprint = ?3 AND w.until > ?4";

/// The definition's runs that have been due since `?4` and are not quarantined.
const OVERDUE_RUNS: &str = "SELECT due, run, rowid FROM saga_runs INDEXED BY saga_runs_open \
     WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3 AND due <= ?4 AND ended = 0 AND quarantined IS NULL \
     ORDER BY due, run LIMIT ?5";

/// Returns the IDs of the orphans, longest due first, and whether any of their rows cannot be decoded.
pub(crate) fn find(connection: &Connection, before: Timestamp, limit: u32) -> Result<(Vec<RunId>, bool), Fault> {
    let (rows, mut runs) = (candidates(connection, before, limit as usize)?, Vec::new());
    for row in &rows {
        runs.extend(summary(connection, *row)?.map(|run| run.run));
    }
    let has_unreadable = runs.len() < rows.len();
    Ok((runs, has_unreadable))
}

/// Quarantines the orphans whose rows cannot be decoded. Normally a claim does that, but no worker claims an orphan.
pub(crate) fn quarantine_undecodable(
    connection: &Connection,
    before: Timestamp,
    limit: u32,
    now: Timestamp,
) -> Result<(), Fault> {
    for row in candidates(connection, before, limit as usize)? {
        if let Err(cause) = summary(connection, row)? {
            quarantine_unreadable(connection, row, &cause, now)?;
        }
    }
    Ok(())
}

/// Returns the row IDs of the orphans.
fn candidates(connection: &Connection, before: Timestamp, limit: usize) -> Result<Vec<i64>, Fault> {
    let mut definition = (String::new(), -1_i64, String::new());
    let mut found: Vec<(i64, Vec<u8>, i64)> = Vec::new();
    let mut next = connection.prepare_cached(NEXT_DEFINITION)?;
    while let Some(row) =
        next.query_row((&definition.0, definition.1, &definition.2), |row| row.try_into()).optional()?
    {
        definition = row;
        let (saga, version, fingerprint) = &definition;
        if connection.prepare_cached(HAS_WORKER)?.exists(params![saga, version, fingerprint, before.0])? {
            continue;
        }
        let mut statement = connection.prepare_cached(OVERDUE_RUNS)?;
        let mut rows = statement.query(params![saga, version, fingerprint, before.0, to_i64(limit as u64)])?;
        while let Some(row) = rows.next()? {
            found.push((row.get(0)?, row.get_ref(1)?.as_bytes().unwrap_or_default().to_vec(), row.get(2)?));
        }
    }
    found.sort();
    found.truncate(limit);
    Ok(found.into_iter().map(|(_, _, row)| row).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_definition_is_found_with_an_index_seek() {
        let connection = crate::schema::fresh();
        let mut statement = connection.prepare(&format!("EXPLAIN QUERY PLAN {NEXT_DEFINITION}")).unwrap();
        let mut rows = statement.query(params!["approval", 1, "f"]).unwrap();
        let mut plan = Vec::new();
        while let Some(row) = rows.next().unwrap() {
            plan.push(row.get::<_, String>(3).unwrap());
        }
        let search = "SEARCH saga_runs USING COVERING INDEX saga_runs_turns ((saga,version,fingerprint)>(?,?,?))";
        assert_eq!(plan, [search]);
    }
}
