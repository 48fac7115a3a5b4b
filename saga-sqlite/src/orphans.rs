//! Finds orphans: due runs whose definition no worker has registered. It reads no ended runs and takes no write lock.

use crate::decode::decode;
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
const OVERDUE_RUNS: &str = "SELECT due, run FROM saga_runs INDEXED BY saga_runs_open \
     WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3 AND due <= ?4 AND ended = 0 AND quarantined IS NULL \
     ORDER BY due, run";

/// Returns the IDs of the orphans, longest due first. It skips a row whose ID is damaged, which can have no review. The
/// view `saga_unreadable` lists such a row as quarantined.
pub(crate) fn find(connection: &Connection, before: Timestamp, limit: usize) -> Result<Vec<RunId>, Fault> {
    // Visit the definitions in order. This value sorts before all of them.
    let mut definition = (String::new(), -1_i64, String::new());
    let mut found: Vec<(i64, RunId)> = Vec::new();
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
        let mut rows = statement.query(params![saga, version, fingerprint, before.0])?;
        let mut count = 0;
        while count < limit
            && let Some(row) = rows.next()?
        {
            if let (Ok(due), Ok(run)) = (row.get::<_, i64>(0), decode::<RunId>(row, 1)) {
                found.push((due, run));
                count += 1;
            }
        }
    }
    found.sort();
    found.truncate(limit);
    Ok(found.into_iter().map(|(_, run)| run).collect())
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
