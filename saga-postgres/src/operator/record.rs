//! The record of what people did: written behind its last entry, read in order.

use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{self, Columns, whole};
use crate::statements::Statements;
use crate::words::kept;
use saga_core::Timestamp;
use saga_core::store::StoreError;
use saga_core::store::audit::{AuditEntry, AuditFilter, AuditRecord};
use sqlx::PgConnection;

/// Waits for whoever writes an entry at the moment.
const LAST: &str = "SELECT number, hash FROM {schema}.saga_audit_end FOR UPDATE";

const WRITE: &str = "
    WITH moved AS (UPDATE {schema}.saga_audit_end SET number = $1, hash = $9)
    INSERT INTO {schema}.saga_audit (number, at, actor, action, run, batch, refused, text, hash)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)";

/// The number and the hash of the last entry; its row is locked until the end of the transaction.
pub(super) async fn last(connection: &mut PgConnection, statements: &Statements) -> Result<(u64, String), Fault> {
    let last = sqlx::query(statements.get(LAST)).fetch_one(connection).await?;
    let from = &mut Columns::of(&last);
    Ok((from.number()?, from.text()?))
}

/// Writes a deed down.
pub(super) async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    deed: AuditRecord,
    refused: Option<String>,
    at: Timestamp,
) -> Result<(), Fault> {
    let (number, hash) = last(&mut *connection, statements).await?;
    let last = (number > 0).then_some((number, hash.as_str()));
    let AuditEntry { recorded, text, hash } = AuditEntry::after(last, at, deed, refused).map_err(unwritable)?;
    sqlx::query(statements.get(WRITE))
        .bind(whole(recorded.number))
        .bind(Instant(recorded.at))
        .bind(kept(&recorded.deed.actor.id))
        .bind(kept(&recorded.deed.action))
        .bind(recorded.deed.run.map(|run| run.0))
        .bind(recorded.deed.batch)
        .bind(recorded.refused.is_some())
        // JSON has an escape for what PostgreSQL cannot keep: the text is the very one that was hashed.
        .bind(text)
        .bind(hash)
        .execute(connection)
        .await?;
    Ok(())
}

pub(super) fn unwritable(error: serde_json::Error) -> Fault {
    Fault::Store(StoreError::Unavailable(format!("the audit record cannot be stored: {error}")))
}

const READ: &str = "
    SELECT text, hash, number, actor, action, run, batch FROM {schema}.saga_audit
    WHERE number > $1 AND ($2::uuid IS NULL OR run = $2) AND ($3::uuid IS NULL OR batch = $3)
        AND ($4::text IS NULL OR actor = $4) AND ($5::text IS NULL OR action = $5)
    ORDER BY number LIMIT $6";

/// The same from the newest to the oldest.
const READ_BACKWARDS: &str = "
    SELECT text, hash, number, actor, action, run, batch FROM {schema}.saga_audit
    WHERE number < $1 AND ($2::uuid IS NULL OR run = $2) AND ($3::uuid IS NULL OR batch = $3)
        AND ($4::text IS NULL OR actor = $4) AND ($5::text IS NULL OR action = $5)
    ORDER BY number DESC LIMIT $6";

/// Entries behind `after`, in the order that is asked for. One that cannot be read is an error: a record with a hole in it is none.
pub(crate) async fn read(
    connection: &mut PgConnection,
    statements: &Statements,
    filter: &AuditFilter,
    after: u64,
    limit: u32,
) -> Result<Vec<AuditEntry>, Fault> {
    let (statement, after) = match (filter.newest_first, whole(after)) {
        (false, after) => (statements.get(READ), after),
        (true, 0) => (statements.get(READ_BACKWARDS), i64::MAX),
        (true, before) => (statements.get(READ_BACKWARDS), before),
    };
    let query = sqlx::query(statement)
        .bind(after)
        .bind(filter.run.map(|run| run.0))
        .bind(filter.batch)
        .bind(filter.actor.as_deref().map(kept))
        .bind(filter.action.as_deref().map(kept))
        .bind(rows::page(limit));
    let damaged = |words: &dyn std::fmt::Display| {
        Fault::Store(StoreError::NotAStore(format!("the audit records are damaged: {words}")))
    };
    let mut entries = Vec::new();
    for row in &query.fetch_all(connection).await? {
        let from = &mut Columns::of(row);
        let entry = AuditEntry::kept(from.next()?, from.next()?).map_err(|error| damaged(&error))?;
        let (number, actor, action) = (from.number()?, from.text()?, from.text()?);
        let run = from.next::<Option<uuid::Uuid>>()?.map(saga_core::RunId);
        if !entry.is_found_by((number, &actor, &action, run, from.next()?)) {
            return Err(damaged(&format_args!(
                "what stands beside entry {} is not what it says",
                entry.recorded.number
            )));
        }
        entries.push(entry);
    }
    Ok(entries)
}
