//! The record of what people did: written behind its last entry, read in order.

use crate::columns::{Columns, whole};
use crate::fault::{Fault, exactly_one};
use rusqlite::{Connection, OptionalExtension, params};
use saga_core::Timestamp;
use saga_core::store::audit::{AuditEntry, AuditFilter, AuditRecord};
use saga_core::store::{StoreError, rules};

/// Writes a deed down.
pub(super) fn write(
    connection: &Connection,
    deed: AuditRecord,
    refused: Option<String>,
    at: Timestamp,
) -> Result<(), Fault> {
    let last: Option<(i64, String)> = connection
        .prepare_cached("SELECT number, hash FROM saga_audit ORDER BY number DESC LIMIT 1")?
        .query_row([], |row| Ok((row.get(0)?, row.get(1)?)))
        .optional()?;
    let last = last.as_ref().map(|(number, hash)| (number.unsigned_abs(), hash.as_str()));
    let entry = AuditEntry::after(last, at, deed, refused).map_err(unwritable)?;
    let AuditEntry { recorded, text, hash } = &entry;
    let inserted = connection
        .prepare_cached(
            "INSERT INTO saga_audit (number, at, actor, action, run, batch, refused, text, hash)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
        )?
        .execute(params![
            whole(recorded.number),
            recorded.at.0,
            recorded.deed.actor.id,
            recorded.deed.action,
            recorded.deed.run.map(|run| run.to_string()),
            recorded.deed.batch.map(|batch| batch.to_string()),
            recorded.refused.is_some(),
            text,
            hash,
        ])?;
    exactly_one(inserted)
}

pub(super) fn unwritable(error: serde_json::Error) -> Fault {
    Fault::Store(StoreError::Unavailable(format!("the audit record cannot be stored: {error}")))
}

/// Entries behind `after`, in the order that is asked for. One that cannot be read is an error: a record with a hole in it is none.
pub(crate) fn read(
    connection: &Connection,
    filter: &AuditFilter,
    after: u64,
    limit: u32,
) -> Result<Vec<AuditEntry>, Fault> {
    let sql = "SELECT text, hash, number, actor, action, run, batch FROM saga_audit
               WHERE number > ?1 AND (?2 IS NULL OR run = ?2) AND (?3 IS NULL OR batch = ?3)
                   AND (?4 IS NULL OR actor = ?4) AND (?5 IS NULL OR action = ?5)
               ORDER BY number LIMIT ?6";
    // The planner sees the one condition that has an index of its own.
    let sql = match filter {
        AuditFilter { run: Some(_), .. } => sql.replace("(?2 IS NULL OR run = ?2)", "run = ?2"),
        AuditFilter { batch: Some(_), .. } => sql.replace("(?3 IS NULL OR batch = ?3)", "batch = ?3"),
        AuditFilter { actor: Some(_), .. } => sql.replace("(?4 IS NULL OR actor = ?4)", "actor = ?4"),
        _ => sql.to_owned(),
    };
    let (sql, after) = match (filter.newest_first, whole(after)) {
        (false, after) => (sql, after),
        (true, after) => {
            let backwards = sql.replace("number > ?1", "number < ?1").replace("BY number", "BY number DESC");
            (backwards, if after == 0 { i64::MAX } else { after })
        }
    };
    let mut statement = connection.prepare_cached(&sql)?;
    let (run, batch) = (filter.run.map(|run| run.to_string()), filter.batch.map(|batch| batch.to_string()));
    let most = i64::try_from(rules::page(limit)).unwrap_or(i64::MAX);
    let mut rows = statement.query(params![after, run, batch, filter.actor, filter.action, most])?;
    let mut entries = Vec::new();
    while let Some(row) = rows.next()? {
        let from = &mut Columns::of(row);
        let (text, hash) = (from.words().unwrap_or_default(), from.words().unwrap_or_default());
        let entry = AuditEntry::kept(text, hash).map_err(|error| damaged(&error))?;
        let (number, actor, action) = (from.number(), from.words(), from.words());
        let (run, batch) = (from.words().map(|run| run.parse()), from.words().map(|batch| batch.parse()));
        let beside = (
            number.unwrap_or_default(),
            actor.as_deref().unwrap_or_default(),
            action.as_deref().unwrap_or_default(),
            run.transpose().unwrap_or_default(),
            batch.transpose().unwrap_or_default(),
        );
        if !entry.is_found_by(beside) {
            return Err(damaged(&format_args!(
                "what stands beside entry {} is not what it says",
                entry.recorded.number
            )));
        }
        entries.push(entry);
    }
    Ok(entries)
}

fn damaged(words: &dyn std::fmt::Display) -> Fault {
    Fault::Store(StoreError::NotAStore(format!("the audit records are damaged: {words}")))
}
