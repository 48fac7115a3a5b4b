//! Reads for operators: reviews, descriptions, pauses, batches, the audit log and undelivered messages.

use crate::columns::{Columns, Unreadable, to_i64};
use crate::fault::Fault;
use crate::filter::json_list;
use crate::read::{ALL, page};
use crate::rows::{self, REVIEW, REVIEW_COLUMNS};
use rusqlite::{Connection, params};
use saga_model::journal::Action;
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::backend::OpenReview;
use saga_store::{
    BatchRow, DefinitionRow, DescriptionRow, ListedReview, MessageContent, NewBatch, Page, PausedRow, Proposal,
    ReviewQuery, UndeliveredRow,
};
use uuid::Uuid;

pub(crate) fn reviews(
    connection: &Connection,
    ReviewQuery { filter, access, after, .. }: &ReviewQuery,
    paging: Page,
) -> Result<Vec<ListedReview>, Fault> {
    let columns = REVIEW.split(", ").map(|column| format!("v.{}", column.trim())).collect::<Vec<_>>().join(", ");
    let open = if filter.settled { "1" } else { "v.settled_at IS NULL" };
    let of_run = if filter.run.is_some() { "v.run = ?1" } else { "?1 IS NULL" };
    let follows =
        if after.is_some() { "(v.opened, v.run, v.review) > (?8, ?9, ?10)" } else { "coalesce(?8, ?9, ?10) IS NULL" };
    let sql = format!(
        "SELECT {columns}, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.length, a.assignee,
                a.proposed_by, a.proposed_at, a.proposed_action, a.proposed_note, a.proposed
         FROM saga_reviews v JOIN saga_runs r ON r.run = v.run
         LEFT JOIN saga_arranged a ON a.run = v.run AND a.review = v.review AND a.opened = v.opened
         WHERE {open} AND {of_run} AND (?2 IS NULL OR v.saga = ?2) AND (?3 IS NULL OR v.owner = ?3)
             AND (?4 IS NULL OR v.reason = ?4) AND (?5 IS NULL OR a.assignee = ?5)
             AND (?6 IS NULL OR r.tenant IN (SELECT value FROM json_each(?6)))
             AND (?7 IS NULL OR v.owner IN (SELECT value FROM json_each(?7))) AND {follows}
         ORDER BY v.opened, v.run, v.review"
    );
    let run = filter.run.map(|run| run.to_string());
    let reason = filter.reason.map(|reason| reason.name());
    let (tenants, owners) = (access.tenants().map(json_list), access.owners().map(json_list));
    let last = (after.map(|last| last.0.0), after.map(|last| last.1.to_string()), after.map(|last| last.2));
    let values =
        params![run, filter.saga, filter.owner, reason, filter.assignee, tenants, owners, last.0, last.1, last.2];
    page(connection, &sql, values, paging, |columns| {
        Ok(ListedReview {
            review: rows::review(columns)?,
            tenant: columns.text()?,
            key: columns.text()?,
            definition: columns.definition()?,
            length: columns.number()?,
            assignee: columns.lossy_text(),
            proposal: proposal(columns)?,
        })
    })
}

fn proposal(columns: &mut Columns<'_>) -> Result<Option<Proposal>, Unreadable> {
    let (by, at) = (columns.lossy_text(), columns.optional_timestamp()?);
    let action = Action::named(&columns.text_or_empty());
    let (note, body) = (columns.text_or_empty(), columns.bytes());
    Ok(by.zip(at).zip(action).map(|((by, at), action)| Proposal { by, at, action, note, body }))
}

/// Decodes the columns of [`REVIEW`], followed by `notify_tries`.
pub(crate) fn open_review(columns: &mut Columns<'_>) -> Result<OpenReview, Unreadable> {
    let (run, review) = (columns.at(0).run()?, columns.at(2).number_u32()?);
    let decoded = rows::review(columns).inspect_err(|cause| tracing::warn!(%run, cause, "cannot read a review"));
    Ok(OpenReview::new(run, review, notice_attempts(columns), decoded.ok()))
}

/// Decodes the last column of an [`open_review`]. A damaged count starts again at zero.
pub(crate) fn notice_attempts(columns: &Columns<'_>) -> u32 {
    columns.at(REVIEW_COLUMNS).number_u32().unwrap_or_default()
}

pub(crate) fn description(connection: &Connection, definition: &DefinitionRow) -> Result<Option<String>, Fault> {
    let DefinitionRow { saga, version, fingerprint } = definition;
    let sql = "SELECT machine FROM saga_definitions WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3";
    Ok(page(connection, sql, params![saga, version, fingerprint.to_string()], ALL, |columns| columns.text())?.pop())
}

pub(crate) fn descriptions(connection: &Connection) -> Result<Vec<DescriptionRow>, Fault> {
    let sql = "SELECT d.saga, d.version, d.fingerprint, d.machine,
                      (SELECT count(*) FROM saga_runs r INDEXED BY saga_runs_open
                       WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.ended = 0)
               FROM saga_definitions d ORDER BY d.saga, d.version, d.fingerprint";
    page(connection, sql, [], ALL, |columns| {
        Ok(DescriptionRow { definition: columns.definition()?, machine: columns.text()?, open: columns.number()? })
    })
}

pub(crate) fn pauses(connection: &Connection) -> Result<Vec<PausedRow>, Fault> {
    page(connection, "SELECT saga, version, by, at, why FROM saga_paused ORDER BY saga, version", [], ALL, |columns| {
        let (saga, version, by) = (columns.text()?, columns.number_u32()?, columns.text_or_empty());
        Ok(PausedRow { saga, version, by, at: columns.timestamp()?, why: columns.text_or_empty() })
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
    page(connection, &sql, [id.map(|id| id.to_string())], paging, |columns| {
        let batch = columns.text()?.parse().map_err(|error| format!("the ID of a batch: {error}"))?;
        let what = columns.text_or_empty();
        let items =
            serde_json::from_slice(&columns.bytes()).map_err(|error| format!("the items of a batch: {error}"))?;
        Ok(BatchRow {
            frozen: NewBatch { batch, what, items },
            by: columns.text_or_empty(),
            at: columns.timestamp()?,
            why: columns.text_or_empty(),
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
    // The planner cannot use an index for `? IS NULL OR ..`, so replace one such condition with a comparison.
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
        let (text, hash) = (columns.text_or_empty(), columns.text_or_empty());
        let number = columns.number().unwrap_or_default();
        let (actor, action) = (columns.text_or_empty(), columns.text_or_empty());
        let (run, batch) = (columns.text_or_empty().parse().ok(), columns.text_or_empty().parse().ok());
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
pub(crate) fn undelivered(columns: &mut Columns<'_>) -> Result<(UndeliveredRow, bool), Unreadable> {
    let message = UndeliveredRow {
        message: columns.message_id()?,
        key: columns.text()?,
        topic: columns.text()?,
        size: columns.number()?,
        written: columns.timestamp()?,
        attempts: columns.number_u32()?,
        error: columns.text_or_empty(),
        dead_since: columns.optional_timestamp()?,
        holds_key: columns.flag()?,
    };
    Ok((message, columns.flag()?))
}

pub(crate) fn message_contents(
    connection: &Connection,
    messages: &[Uuid],
    max_bytes: u32,
) -> Result<Vec<MessageContent>, Fault> {
    let of = |table| {
        format!("SELECT id, run, substr(body, 1, ?2) FROM {table} WHERE id IN (SELECT value FROM json_each(?1))")
    };
    let sql = format!("{} UNION ALL {}", of("saga_outbox"), of("saga_dead_letters"));
    let ids = json_list(&messages.iter().map(Uuid::to_string).collect());
    page(connection, &sql, params![ids, max_bytes], ALL, |columns| {
        Ok(MessageContent::new(columns.message_id()?, columns.text_or_empty().parse().ok(), columns.bytes()))
    })
}
