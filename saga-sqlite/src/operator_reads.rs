//! Reads for operators: reviews, descriptions, pauses, batches, the audit log and undelivered messages.

use crate::columns::{Columns, Unreadable, to_i64};
use crate::fault::Fault;
use crate::read::{ALL, page};
use crate::rows::{self, REVIEW, REVIEW_COLUMNS};
use rusqlite::{Connection, Row, params};
use saga_model::journal::Action;
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::backend::OpenReview;
use saga_store::{
    BatchRow, DefinitionRow, DescriptionRow, ListedReview, NewBatch, Page, PausedRow, Proposal, ReviewFilter,
    UndeliveredRow,
};
use std::sync::LazyLock;
use uuid::Uuid;

pub(crate) fn reviews(
    connection: &Connection,
    filter: &ReviewFilter,
    paging: Page,
) -> Result<Vec<ListedReview>, Fault> {
    let columns = REVIEW.split(", ").map(|column| format!("v.{}", column.trim())).collect::<Vec<_>>().join(", ");
    let open = if filter.settled { "1" } else { "v.settled_at IS NULL" };
    let of_run = if filter.run.is_some() { "v.run = ?1" } else { "?1 IS NULL" };
    let sql = format!(
        "SELECT {columns}, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.length, a.assignee,
                a.proposed_by, a.proposed_at, a.proposed_action, a.proposed_note, a.proposed
         FROM saga_reviews v JOIN saga_runs r ON r.run = v.run
         LEFT JOIN saga_arranged a ON a.run = v.run AND a.review = v.review AND a.opened = v.opened
         WHERE {open} AND {of_run} AND (?2 IS NULL OR v.saga = ?2) AND (?3 IS NULL OR v.owner = ?3)
             AND (?4 IS NULL OR v.reason = ?4) AND (?5 IS NULL OR a.assignee = ?5)
         ORDER BY v.opened, v.run, v.review"
    );
    let run = filter.run.map(|run| run.to_string());
    let reason = filter.reason.map(|reason| reason.name());
    page(connection, &sql, params![run, filter.saga, filter.owner, reason, filter.assignee], paging, |row| {
        let columns = &mut Columns::starting_at(row, REVIEW_COLUMNS);
        Ok(ListedReview {
            review: rows::review(row)?,
            tenant: columns.text()?,
            key: columns.text()?,
            definition: definition(columns)?,
            length: columns.number()?,
            assignee: columns.lossy_text(),
            proposal: proposal(columns)?,
        })
    })
}

fn proposal(columns: &mut Columns<'_>) -> Result<Option<Proposal>, Unreadable> {
    let (by, at, action) = (
        columns.lossy_text(),
        columns.optional_timestamp()?,
        columns.lossy_text().and_then(|name| Action::named(&name)),
    );
    let (note, body) = (columns.lossy_text().unwrap_or_default(), columns.bytes());
    Ok(by.zip(at).zip(action).map(|((by, at), action)| Proposal { by, at, action, note, body }))
}

/// The start of a statement whose rows [`open_review`] decodes.
pub(crate) static OPEN_REVIEW: LazyLock<String> =
    LazyLock::new(|| format!("SELECT {REVIEW}, notify_tries FROM saga_reviews"));

pub(crate) fn open_review(row: &Row<'_>) -> Result<OpenReview, Unreadable> {
    let (run, review) = (Columns::new(row).run()?, Columns::starting_at(row, 2).number_u32()?);
    let decoded = rows::review(row).inspect_err(|cause| tracing::warn!(%run, cause, "cannot read a review"));
    Ok(OpenReview::new(run, review, notice_attempts(row), decoded.ok()))
}

/// Decodes the last column of [`OPEN_REVIEW`]. A damaged count starts again at zero.
pub(crate) fn notice_attempts(row: &Row<'_>) -> u32 {
    Columns::starting_at(row, REVIEW_COLUMNS).number_u32().unwrap_or_default()
}

pub(crate) fn description(connection: &Connection, definition: &DefinitionRow) -> Result<Option<String>, Fault> {
    let DefinitionRow { saga, version, fingerprint } = definition;
    let sql = "SELECT machine FROM saga_definitions WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3";
    Ok(page(connection, sql, params![saga, version, fingerprint.to_string()], ALL, |row| Columns::new(row).text())?
        .pop())
}

pub(crate) fn descriptions(connection: &Connection) -> Result<Vec<DescriptionRow>, Fault> {
    let sql = "SELECT d.saga, d.version, d.fingerprint, d.machine,
                      (SELECT count(*) FROM saga_runs r INDEXED BY saga_runs_open
                       WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.ended = 0)
               FROM saga_definitions d ORDER BY d.saga, d.version, d.fingerprint";
    page(connection, sql, [], ALL, |row| {
        let columns = &mut Columns::new(row);
        Ok(DescriptionRow { definition: definition(columns)?, machine: columns.text()?, open: columns.number()? })
    })
}

fn definition(columns: &mut Columns<'_>) -> Result<DefinitionRow, Unreadable> {
    Ok(DefinitionRow { saga: columns.text()?, version: columns.number_u32()?, fingerprint: columns.fingerprint()? })
}

pub(crate) fn pauses(connection: &Connection) -> Result<Vec<PausedRow>, Fault> {
    page(connection, "SELECT saga, version, by, at, why FROM saga_paused ORDER BY saga, version", [], ALL, |row| {
        let columns = &mut Columns::new(row);
        let (saga, version, by) = (columns.text()?, columns.number_u32()?, columns.lossy_text().unwrap_or_default());
        Ok(PausedRow { saga, version, by, at: columns.timestamp()?, why: columns.lossy_text().unwrap_or_default() })
    })
}

pub(crate) fn batches(connection: &Connection, id: Option<Uuid>, paging: Page) -> Result<Vec<BatchRow>, Fault> {
    let condition = if id.is_some() { "b.batch = ?1" } else { "?1 IS NULL" };
    let sql = format!(
        "SELECT b.batch, b.what, b.items, b.by, b.at, b.why, b.stopped_by, b.stopped_at,
                (SELECT count(*) FROM saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused = 0),
                (SELECT count(*) FROM saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused = 1)
         FROM saga_batches b WHERE {condition} ORDER BY b.at DESC, b.batch DESC"
    );
    page(connection, &sql, [id.map(|id| id.to_string())], paging, |row| {
        let columns = &mut Columns::new(row);
        let batch = columns.text()?.parse().map_err(|error| format!("the ID of a batch: {error}"))?;
        let what = columns.lossy_text().unwrap_or_default();
        let items =
            serde_json::from_slice(&columns.bytes()).map_err(|error| format!("the items of a batch: {error}"))?;
        Ok(BatchRow {
            frozen: NewBatch { batch, what, items },
            by: columns.lossy_text().unwrap_or_default(),
            at: columns.timestamp()?,
            why: columns.lossy_text().unwrap_or_default(),
            stopped: columns.lossy_text().zip(columns.optional_timestamp()?),
            done: columns.number()?,
            refused: columns.number()?,
        })
    })
}

pub(crate) fn audit(
    connection: &Connection,
    filter: &AuditFilter,
    after: u64,
    limit: u32,
) -> Result<Vec<AuditEntry>, Fault> {
    let (comparison, order) = if filter.newest_first { ("<", "DESC") } else { (">", "ASC") };
    let sql = format!(
        "SELECT text, hash, number, actor, action, run, batch FROM saga_audit
         WHERE number {comparison} ?1 AND (?2 IS NULL OR run = ?2) AND (?3 IS NULL OR batch = ?3)
             AND (?4 IS NULL OR actor = ?4) AND (?5 IS NULL OR action = ?5)
         ORDER BY number {order} LIMIT ?6"
    );
    // The planner uses an index only for a plain comparison.
    let sql = match filter {
        AuditFilter { run: Some(_), .. } => sql.replace("(?2 IS NULL OR run = ?2)", "run = ?2"),
        AuditFilter { batch: Some(_), .. } => sql.replace("(?3 IS NULL OR batch = ?3)", "batch = ?3"),
        AuditFilter { actor: Some(_), .. } => sql.replace("(?4 IS NULL OR actor = ?4)", "actor = ?4"),
        _ => sql,
    };
    let mut statement = connection.prepare_cached(&sql)?;
    let (run, batch) = (filter.run.map(|run| run.to_string()), filter.batch.map(|batch| batch.to_string()));
    let mut rows = statement.query(params![to_i64(after), run, batch, filter.actor, filter.action, limit])?;
    let mut entries = Vec::new();
    while let Some(row) = rows.next()? {
        let columns = &mut Columns::new(row);
        let (text, hash) = (columns.lossy_text().unwrap_or_default(), columns.lossy_text().unwrap_or_default());
        let number = columns.number().unwrap_or_default();
        let (actor, action) = (columns.lossy_text().unwrap_or_default(), columns.lossy_text().unwrap_or_default());
        let (run, batch) =
            (columns.lossy_text().and_then(|id| id.parse().ok()), columns.lossy_text().and_then(|id| id.parse().ok()));
        entries.push(AuditEntry::from_row(text, hash, (number, &actor, &action, run, batch))?);
    }
    Ok(entries)
}

/// The start of a statement whose rows [`undelivered`] decodes.
pub(crate) const UNDELIVERED: &str = "
    SELECT * FROM (
        SELECT id, key, topic, length(body), written, attempts, error, at, holds_key, 0 FROM saga_dead_letters
        UNION ALL
        SELECT id, key, topic, length(body), written, attempts, error, NULL, 1, failed IS NOT attempts
        FROM saga_outbox INDEXED BY saga_outbox_failing WHERE error IS NOT NULL)";

/// Decodes a message, and whether it is in flight.
pub(crate) fn undelivered(row: &Row<'_>) -> Result<(UndeliveredRow, bool), Unreadable> {
    let columns = &mut Columns::new(row);
    let id = columns.text()?;
    let message = UndeliveredRow {
        message: id.parse().map_err(|_| format!("`{id}` is not a UUID"))?,
        key: columns.text()?,
        topic: columns.text()?,
        size: columns.number()?,
        written: columns.timestamp()?,
        attempts: columns.number_u32()?,
        error: columns.lossy_text().unwrap_or_default(),
        dead_since: columns.optional_timestamp()?,
        holds_key: columns.flag()?,
    };
    Ok((message, columns.flag()?))
}
