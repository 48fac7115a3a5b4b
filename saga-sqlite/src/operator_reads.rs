//! Reads for operators: reviews, descriptions, pauses, batches, the audit log and undelivered messages.

use crate::decode::{decode, to_i64};
use crate::fault::Fault;
use crate::filter::json_list;
use crate::read::{ALL, page};
use crate::rows::REVIEW;
use rusqlite::{Connection, params};
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::{
    BatchRow, DefinitionRow, DescriptionRow, ListedReview, MessageContent, Page, PausedRow, ReviewQuery, StoreError,
};
use uuid::Uuid;

pub(crate) fn reviews(
    connection: &Connection,
    ReviewQuery { filter, access, after, .. }: &ReviewQuery,
    paging: Page,
) -> Result<Vec<ListedReview>, Fault> {
    // An unused condition becomes one that is always true. It keeps its parameters, so that all can be bound.
    let open = if filter.settled { "1" } else { "v.settled_at IS NULL" };
    let of_run = if filter.run.is_some() { "v.run = ?1" } else { "?1 IS NULL" };
    let follows =
        if after.is_some() { "(v.opened, v.run, v.review) > (?8, ?9, ?10)" } else { "coalesce(?8, ?9, ?10) IS NULL" };
    let sql = format!(
        "SELECT {REVIEW}, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.length, a.assignee,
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
    let tenants = access.tenants().map(json_list);
    let owners = access.owners().map(json_list);
    let after_opened = after.map(|(opened, ..)| opened.0);
    let after_run = after.map(|(_, run, _)| run.to_string());
    let after_review = after.map(|(.., review)| review);
    let values = params![
        run,
        filter.saga,
        filter.owner,
        reason,
        filter.assignee,
        tenants,
        owners,
        after_opened,
        after_run,
        after_review
    ];
    page(connection, &sql, values, paging)
}

pub(crate) fn description(connection: &Connection, definition: &DefinitionRow) -> Result<Option<String>, Fault> {
    let DefinitionRow { saga, version, fingerprint } = definition;
    let sql = "SELECT machine FROM saga_definitions WHERE saga = ?1 AND version = ?2 AND fingerprint = ?3";
    Ok(page(connection, sql, params![saga, version, fingerprint.to_string()], ALL)?.pop())
}

pub(crate) fn descriptions(connection: &Connection) -> Result<Vec<DescriptionRow>, Fault> {
    let sql = "SELECT d.saga, d.version, d.fingerprint, d.machine,
                      (SELECT count(*) FROM saga_runs r INDEXED BY saga_runs_open
                       WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND r.ended = 0)
               FROM saga_definitions d ORDER BY d.saga, d.version, d.fingerprint";
    page(connection, sql, [], ALL)
}

pub(crate) fn pauses(connection: &Connection) -> Result<Vec<PausedRow>, Fault> {
    page(connection, "SELECT saga, version, by, at, why FROM saga_paused ORDER BY saga, version", [], ALL)
}

pub(crate) fn batches(connection: &Connection, id: Option<Uuid>, paging: Page) -> Result<Vec<BatchRow>, Fault> {
    let condition = if id.is_some() { "b.batch = ?1" } else { "?1 IS NULL" };
    let sql = format!(
        "SELECT b.batch, b.what, b.items, b.by, b.at, b.why, b.stopped_by, b.stopped_at,
                (SELECT count(*) FROM saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused = 0),
                (SELECT count(*) FROM saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused = 1)
         FROM saga_batches b WHERE {condition} ORDER BY b.at DESC, b.batch DESC"
    );
    page(connection, &sql, [id.map(|id| id.to_string())], paging)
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
    let run = filter.run.map(|run| run.to_string());
    let batch = filter.batch.map(|batch| batch.to_string());
    let mut rows = statement.query(params![to_i64(after), run, batch, filter.actor, filter.action, limit])?;
    let mut entries = Vec::new();
    while let Some(row) = rows.next()? {
        let damaged = |cause| StoreError::NotAStore(format!("the audit records are damaged: {cause}"));
        let ((text, hash), number, actor, action, run, batch): (_, _, String, String, _, _) =
            decode(row, 0).map_err(damaged)?;
        entries.push(AuditEntry::from_row(text, hash, (number, &actor, &action, run, batch))?);
    }
    Ok(entries)
}

/// The start of a statement that selects each `UndeliveredRow`, and whether the message is in flight.
pub(crate) const UNDELIVERED: &str = "
    SELECT * FROM (
        SELECT id, key, topic, length(body), written, attempts, error, at, holds_key, 0 FROM saga_dead_letters
        UNION ALL
        SELECT id, key, topic, length(body), written, attempts, error, NULL, 1, failed IS NOT attempts
        FROM saga_outbox INDEXED BY saga_outbox_failing WHERE error IS NOT NULL)";

pub(crate) fn message_contents(
    connection: &Connection,
    messages: &[Uuid],
    max_bytes: u32,
) -> Result<Vec<MessageContent>, Fault> {
    let select_from = |table| {
        // `substr` turns an empty blob into null.
        format!(
            "SELECT id, run, coalesce(substr(body, 1, ?2), x'') FROM {table} WHERE id IN (SELECT value FROM json_each(?1))"
        )
    };
    let sql = format!("{} UNION ALL {}", select_from("saga_outbox"), select_from("saga_dead_letters"));
    let ids = json_list(&messages.iter().map(Uuid::to_string).collect());
    page(connection, &sql, params![ids, max_bytes], ALL)
}
