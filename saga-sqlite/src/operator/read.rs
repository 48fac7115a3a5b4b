//! What operators look at: counts, reviews with what is arranged about them, machines, batches.

use super::arranged::{PROPOSAL, proposal};
use crate::columns::{Columns, Unreadable};
use crate::fault::Fault;
use crate::filter::Wanted;
use crate::read::page;
use crate::rows::{self, REVIEW, REVIEW_COLUMNS};
use rusqlite::{Connection, Row, params, params_from_iter};
use saga_core::decide::State;
use saga_core::store::{
    BatchRow, DefinitionRow, DescriptionRow, ListedReview, NewBatch, Page, PausedRow, ReviewFilter, RunFilter,
};
use uuid::Uuid;

pub(crate) fn count(connection: &Connection, filter: &RunFilter) -> Result<Vec<(State, u64)>, Fault> {
    let Wanted { index, sql, values } = Wanted::by(filter);
    // All rows are walked in the order in which they lie there; few or none cannot be read, and those have indexes of their own.
    let index = if index.ends_with("created") { "NOT INDEXED" } else { index };
    let readable = "r.rowid NOT IN (SELECT row FROM saga_unreadable)";
    let counted = |index: &str, part: &str| {
        format!("SELECT r.state, count(*) FROM saga_runs r {index} WHERE {part}{sql} AND {readable} GROUP BY r.state")
    };
    let sql = if *filter == (RunFilter { states: filter.states.clone(), ..RunFilter::default() }) {
        // Only indexes are read.
        let ended = counted("INDEXED BY saga_runs_ended", "r.ended = 1 AND ");
        format!("{ended} UNION ALL {}", counted("INDEXED BY saga_runs_open", "r.ended = 0 AND "))
    } else {
        counted(index, "")
    };
    let mut statement = connection.prepare_cached(&sql)?;
    let mut rows = statement.query(params_from_iter(values))?;
    let mut counts = Vec::new();
    while let Some(row) = rows.next()? {
        let from = &mut Columns::of(row);
        counts.extend(from.state().ok().zip(from.number().ok()));
    }
    counts.sort_by_key(|(state, _)| State::ALL.iter().position(|known| known == state));
    Ok(counts)
}

pub(crate) fn questions(
    connection: &Connection,
    filter: &ReviewFilter,
    part: Page,
) -> Result<Vec<ListedReview>, Fault> {
    let columns = REVIEW.split(", ").map(|column| format!("v.{}", column.trim())).collect::<Vec<_>>().join(", ");
    let open = if filter.settled { "1" } else { "v.settled_at IS NULL" };
    let sql = format!(
        "SELECT {columns}, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.length, a.assignee, {PROPOSAL}
         FROM saga_reviews v JOIN saga_runs r ON r.run = v.run
         LEFT JOIN saga_arranged a ON a.run = v.run AND a.review = v.review AND a.opened = v.opened
         WHERE {open} AND (?1 IS NULL OR v.run = ?1) AND (?2 IS NULL OR v.saga = ?2) AND (?3 IS NULL OR v.owner = ?3)
             AND (?4 IS NULL OR v.reason = ?4) AND (?5 IS NULL OR a.assignee = ?5)
         ORDER BY v.opened, v.run, v.review"
    );
    let sql = if filter.run.is_some() { sql.replace("(?1 IS NULL OR v.run = ?1)", "v.run = ?1") } else { sql };
    let run = filter.run.map(|run| run.to_string());
    let reason = filter.reason.map(|reason| reason.name());
    page(connection, &sql, params![run, filter.saga, filter.owner, reason, filter.assignee], part, |row| {
        let review = rows::review(row)?;
        let from = &mut Columns::from(row, REVIEW_COLUMNS);
        Ok(ListedReview {
            review,
            tenant: from.text()?,
            key: from.text()?,
            definition: definition(from)?,
            length: from.number()?,
            assignee: from.words(),
            proposal: proposal(from)?,
        })
    })
}

pub(crate) fn describe(connection: &Connection, machines: &[(DefinitionRow, String)]) -> Result<(), Fault> {
    let mut statement = connection.prepare_cached(
        "INSERT INTO saga_definitions (saga, version, fingerprint, machine) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT (saga, version, fingerprint) DO UPDATE SET machine = excluded.machine",
    )?;
    for (definition, machine) in machines {
        let DefinitionRow { saga, version, fingerprint } = definition;
        statement.execute(params![saga, version, fingerprint.to_string(), machine])?;
    }
    Ok(())
}

pub(crate) fn described(connection: &Connection, definition: &DefinitionRow) -> Result<Option<String>, Fault> {
    let DefinitionRow { saga, version, fingerprint } = definition;
    let sql = "SELECT machine FROM saga_definitions WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3";
    let machines = page(connection, sql, params![saga, version, fingerprint.to_string()], Page::first(1), |row| {
        Columns::of(row).text()
    })?;
    Ok(machines.into_iter().next())
}

pub(crate) fn machines(connection: &Connection) -> Result<Vec<DescriptionRow>, Fault> {
    let sql = "SELECT d.saga, d.version, d.fingerprint, d.machine,
                      (SELECT count(*) FROM saga_runs r INDEXED BY saga_runs_open
                       WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.ended = 0)
               FROM saga_definitions d ORDER BY d.saga, d.version, d.fingerprint";
    page(connection, sql, [], Page::first(u32::MAX), |row| {
        let from = &mut Columns::of(row);
        Ok(DescriptionRow { definition: definition(from)?, machine: from.text()?, open: from.number()? })
    })
}

fn definition(from: &mut Columns<'_>) -> Result<DefinitionRow, Unreadable> {
    Ok(DefinitionRow { saga: from.text()?, version: from.small()?, fingerprint: from.fingerprint()? })
}

pub(crate) fn paused(connection: &Connection) -> Result<Vec<PausedRow>, Fault> {
    let sql = "SELECT saga, version, by, at, why FROM saga_paused ORDER BY saga, version";
    page(connection, sql, [], Page::first(u32::MAX), |row| {
        let from = &mut Columns::of(row);
        let (saga, version, by) = (from.text()?, from.small()?, from.words().unwrap_or_default());
        Ok(PausedRow { saga, version, by, at: from.instant()?, why: from.words().unwrap_or_default() })
    })
}

const BATCH: &str = "
    SELECT b.batch, b.what, b.items, b.by, b.at, b.why, b.stopped_by, b.stopped_at,
           (SELECT count(*) FROM saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused = 0),
           (SELECT count(*) FROM saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused = 1)
    FROM saga_batches b";

pub(crate) fn batches(connection: &Connection, part: Page) -> Result<Vec<BatchRow>, Fault> {
    page(connection, &format!("{BATCH} ORDER BY b.at DESC, b.batch DESC"), [], part, batch_row)
}

pub(crate) fn batch(connection: &Connection, batch: Uuid) -> Result<Option<BatchRow>, Fault> {
    let sql = format!("{BATCH} WHERE b.batch = ?1");
    Ok(page(connection, &sql, [batch.to_string()], Page::first(1), batch_row)?.pop())
}

fn batch_row(row: &Row<'_>) -> Result<BatchRow, Unreadable> {
    let from = &mut Columns::of(row);
    let batch = from.text()?.parse().map_err(|error| format!("the identity of a batch: {error}"))?;
    let what = from.words().unwrap_or_default();
    let items = serde_json::from_slice(&from.bytes()).map_err(|error| format!("the items of a batch: {error}"))?;
    Ok(BatchRow {
        frozen: NewBatch { batch, what, items },
        by: from.words().unwrap_or_default(),
        at: from.instant()?,
        why: from.words().unwrap_or_default(),
        stopped: from.words().zip(from.maybe_instant()?),
        done: from.number()?,
        refused: from.number()?,
    })
}
