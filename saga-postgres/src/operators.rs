//! Reads for operators: reviews, descriptions, pauses, batches, the audit log and undelivered messages.

use crate::decode::decode;
use crate::escape::escape;
use crate::fault::Fault;
use crate::filter::names;
use crate::rows::{self, REVIEW, bigint, bind_page};
use crate::statements::{Statement, Statements};
use crate::timestamptz::Timestamptz;
use saga_store::audit::{AuditEntry, AuditFilter};
use saga_store::{DefinitionRow, Page, ReviewQuery};
use sqlx::postgres::PgRow;
use std::sync::LazyLock;
use uuid::Uuid;

static REVIEWS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {REVIEW}, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.length, a.assignee,
                a.proposed_by, a.proposed_at, a.proposed_action, a.proposed_note, a.proposed
         FROM {{schema}}.saga_reviews v JOIN {{schema}}.saga_runs r ON r.run = v.run
         LEFT JOIN {{schema}}.saga_arranged a ON a.run = v.run AND a.review = v.review AND a.opened = v.opened
         WHERE ($1 OR v.settled_at IS NULL) AND ($2::uuid IS NULL OR v.run = $2) AND ($3::text IS NULL OR v.saga = $3)
             AND ($4::text IS NULL OR v.owner = $4) AND ($5::text IS NULL OR v.reason = $5)
             AND ($6::text IS NULL OR a.assignee = $6)
             AND ($7::text[] IS NULL OR r.tenant = ANY($7)) AND ($8::text[] IS NULL OR v.owner = ANY($8))
             AND ($9::timestamptz IS NULL OR (v.opened, v.run, v.review) > ($9, $10::uuid, $11::bigint))
         ORDER BY v.opened, v.run, v.review OFFSET $12 LIMIT $13"
    )
});

pub(crate) fn reviews(statements: &Statements, query: &ReviewQuery, page: Page) -> Statement {
    let ReviewQuery { filter, access, after, .. } = query;
    let select = statements
        .query(&REVIEWS)
        .bind(filter.settled)
        .bind(filter.run.map(|run| run.0))
        .bind(filter.saga.as_deref().map(escape))
        .bind(filter.owner.as_deref().map(escape))
        .bind(filter.reason.map(|reason| reason.name()))
        .bind(filter.assignee.as_deref().map(escape))
        .bind(access.tenants().map(names))
        .bind(access.owners().map(names))
        .bind(after.map(|(opened, ..)| Timestamptz(opened)))
        .bind(after.map(|(_, run, _)| run.0))
        .bind(after.map(|(.., review)| i64::from(review)));
    bind_page(select, page)
}

pub(crate) fn description(statements: &Statements, definition: &DefinitionRow) -> Statement {
    let text = "SELECT machine FROM {schema}.saga_definitions WHERE saga = $1 AND version = $2 AND fingerprint = $3";
    rows::bind_definition(statements.query(text), definition)
}

const DESCRIPTIONS: &str = "
    SELECT d.saga, d.version, d.fingerprint, d.machine,
           (SELECT count(*) FROM {schema}.saga_runs r
            WHERE r.saga = d.saga AND r.version = d.version AND r.fingerprint = d.fingerprint AND NOT r.ended)
    FROM {schema}.saga_definitions d ORDER BY d.saga, d.version, d.fingerprint";

pub(crate) fn descriptions(statements: &Statements) -> Statement {
    statements.query(DESCRIPTIONS)
}

pub(crate) fn pauses(statements: &Statements) -> Statement {
    let text = "SELECT saga, version, paused_by, at, why FROM {schema}.saga_paused ORDER BY saga, version";
    statements.query(text)
}

const BATCHES: &str = "
    SELECT b.batch, b.what, b.items, b.frozen_by, b.at, b.why, b.stopped_by, b.stopped_at,
           (SELECT count(*) FROM {schema}.saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND NOT a.refused),
           (SELECT count(*) FROM {schema}.saga_audit a WHERE a.batch = b.batch AND a.run IS NOT NULL AND a.refused)
    FROM {schema}.saga_batches b WHERE $1::uuid IS NULL OR b.batch = $1
    ORDER BY b.at DESC, b.batch DESC OFFSET $2 LIMIT $3";

pub(crate) fn batches(statements: &Statements, id: Option<Uuid>, page: Page) -> Statement {
    bind_page(statements.query(BATCHES).bind(id), page)
}

/// The audit query in two variants: oldest first and newest first.
static AUDIT: LazyLock<[String; 2]> = LazyLock::new(|| {
    [(">", "ASC"), ("<", "DESC")].map(|(comparison, order)| {
        format!(
            "SELECT text, hash, number, actor, action, run, batch FROM {{schema}}.saga_audit
             WHERE number {comparison} $1 AND ($2::uuid IS NULL OR run = $2) AND ($3::uuid IS NULL OR batch = $3)
                 AND ($4::text IS NULL OR actor = $4) AND ($5::text IS NULL OR action = $5)
             ORDER BY number {order} LIMIT $6"
        )
    })
});

pub(crate) fn audit(statements: &Statements, filter: &AuditFilter, after: u64, limit: u32) -> Statement {
    statements
        .query(&AUDIT[usize::from(filter.newest_first)])
        .bind(bigint(after))
        .bind(filter.run.map(|run| run.0))
        .bind(filter.batch)
        .bind(filter.actor.as_deref().map(escape))
        .bind(filter.action.as_deref().map(escape))
        .bind(i64::from(limit))
}

/// Decodes and verifies the rows of [`audit`].
pub(crate) fn audit_entries(rows: &[PgRow]) -> Result<Vec<AuditEntry>, Fault> {
    let entry = |row| {
        let ((text, hash), number, actor, action, run, batch): (_, _, String, String, _, _) = decode(row, 0)?;
        Ok(AuditEntry::from_row(text, hash, (number, &actor, &action, run, batch))?)
    };
    rows.iter().map(entry).collect()
}

/// The prefixes of two statements, for dead letters and for messages being retried. They select an `UndeliveredRow`, and
/// whether a relay is sending the message.
pub(crate) const UNDELIVERED: [&str; 2] = [
    "SELECT id, key, topic, length(body)::bigint, written, attempts::bigint, error, at, holds_key, false
     FROM {schema}.saga_dead_letters WHERE true",
    "SELECT id, key, topic, length(body)::bigint, written, attempts::bigint, error, NULL::timestamptz, true, failed IS DISTINCT FROM attempts
     FROM {schema}.saga_outbox WHERE error IS NOT NULL",
];

const MESSAGE_CONTENTS: &str = "
    SELECT id, run, substr(body, 1, $2) FROM {schema}.saga_outbox WHERE id = ANY($1)
    UNION ALL SELECT id, run, substr(body, 1, $2) FROM {schema}.saga_dead_letters WHERE id = ANY($1)";

pub(crate) fn message_contents(statements: &Statements, messages: &[Uuid], max_bytes: u32) -> Statement {
    statements.query(MESSAGE_CONTENTS).bind(messages.to_vec()).bind(i32::try_from(max_bytes).unwrap_or(i32::MAX))
}
