//! Messages that could not be delivered: listed, and retried or skipped. Decides the place in its key that a message gets back.

use super::record;
use crate::fault::Fault;
use crate::rows::{self, Columns, whole};
use crate::statements::Statements;
use crate::work;
use saga_core::Timestamp;
use saga_core::store::audit::AuditRecord;
use saga_core::store::{Changed, MessageAction, Page, Refused, UndeliveredRow, limits, rules};
use sqlx::PgConnection;
use uuid::Uuid;

const UNDELIVERED: &str = "
    SELECT id, key, topic, length(body)::bigint, written, attempts::bigint, error, at, holds_key
    FROM (
        SELECT id, key, topic, body, written, attempts, error, at, holds_key FROM {schema}.saga_dead_letters
        UNION ALL
        SELECT id, key, topic, body, written, attempts, error, NULL, true FROM {schema}.saga_outbox WHERE error IS NOT NULL) m
    ORDER BY at NULLS LAST, written, id OFFSET $1 LIMIT $2";

pub(crate) async fn undelivered(
    connection: &mut PgConnection,
    statements: &Statements,
    page: Page,
) -> Result<Vec<UndeliveredRow>, Fault> {
    let query = sqlx::query(statements.get(UNDELIVERED)).bind(whole(page.skip)).bind(rows::page(page.limit));
    let read = |row| -> Result<UndeliveredRow, sqlx::Error> {
        let from = &mut Columns::of(row);
        Ok(UndeliveredRow {
            message: from.next()?,
            key: from.text()?,
            topic: from.text()?,
            size: from.number()?,
            written: from.instant()?,
            attempts: from.small()?,
            error: from.text()?,
            dead_since: from.maybe_instant()?,
            holds_key: from.next()?,
        })
    };
    Ok(query.fetch_all(connection).await?.iter().map(read).collect::<Result<_, _>>()?)
}

const DEAD: &str = "SELECT topic, key, error, holds_key FROM {schema}.saga_dead_letters WHERE id = $1 FOR UPDATE";

/// While a relay sends a message, its last failure is that of an earlier attempt.
const FAILING: &str = "
    SELECT topic, key, error, failed = attempts, attempts FROM {schema}.saga_outbox
    WHERE id = $1 AND error IS NOT NULL FOR UPDATE";

const RETRY_FIRST: &str = "
    WITH dead AS (DELETE FROM {schema}.saga_dead_letters WHERE id = $1 RETURNING *)
    INSERT INTO {schema}.saga_outbox (id, key, number, topic, body, attempts, written, error, failed)
    SELECT id, key, number, topic, body, attempts, written, error, attempts FROM dead";

const RETRY_LAST: &str = "
    WITH dead AS (DELETE FROM {schema}.saga_dead_letters WHERE id = $1 RETURNING *),
    numbered AS (
        INSERT INTO {schema}.saga_outbox_keys AS k (key, last) SELECT key, 1 FROM dead
        ON CONFLICT (key) DO UPDATE SET last = k.last + 1 RETURNING last)
    INSERT INTO {schema}.saga_outbox (id, key, number, topic, body, attempts, written, error, failed)
    SELECT id, key, last, topic, body, attempts, written, error, attempts FROM dead, numbered";

const RETRY_NOW: &str = "UPDATE {schema}.saga_outbox SET held_until = NULL WHERE id = $1";

/// Only what was taken by whoever says so: a message that somebody else delivers meanwhile would otherwise be overtaken by the next of its key.
///
/// A key goes with its last message. If somebody writes another one meanwhile, the key stays: nobody waits for a transaction that is open.
pub(crate) const DELIVERED: &str = "
    WITH gone AS (
        DELETE FROM {schema}.saga_outbox
        WHERE id = ANY($1) AND attempts = ($2::integer[])[array_position($1, id)] RETURNING key, number),
    last AS (
        SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number
        FOR UPDATE OF k SKIP LOCKED)
    DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key";

/// A key goes with its last message, as when that is delivered.
const SKIP: &str = "
    WITH gone AS (DELETE FROM {schema}.saga_dead_letters WHERE id = $1 RETURNING key, number, holds_key),
    last AS (
        SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number AND gone.holds_key
        FOR UPDATE OF k SKIP LOCKED)
    DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key";

pub(crate) async fn settle(
    connection: &mut PgConnection,
    statements: &Statements,
    message: Uuid,
    action: MessageAction,
    deed: &AuditRecord,
    clock: Option<Timestamp>,
) -> Result<Result<Changed, Refused>, Fault> {
    if let Err(refused) = limits::deed(deed) {
        return Ok(Err(refused));
    }
    let now = match clock {
        Some(now) => now,
        None => work::now(&mut *connection).await?,
    };
    let mut deed = deed.clone();
    let settled = match carry_out(&mut *connection, statements, message, action, &mut deed).await {
        Ok(()) => Ok(Changed::Done { at: now }),
        Err(Fault::Refused(refused)) => Err(refused),
        Err(fault) => return Err(fault),
    };
    record::write(connection, statements, deed, settled.as_ref().err().map(Refused::to_string), now).await?;
    Ok(settled)
}

async fn carry_out(
    connection: &mut PgConnection,
    statements: &Statements,
    message: Uuid,
    action: MessageAction,
    deed: &mut AuditRecord,
) -> Result<(), Fault> {
    let mut found = None;
    for (statement, is_dead) in [(statements.get(DEAD), true), (statements.get(FAILING), false)] {
        if found.is_none() {
            let row = sqlx::query(statement).bind(message).fetch_optional(&mut *connection).await?;
            found = row.map(|row| (row, is_dead));
        }
    }
    let (row, is_dead) = found.ok_or_else(|| Fault::Refused(rules::no_such_message(message)))?;
    let from = &mut Columns::of(&row);
    rules::settled(deed, &from.text()?, &from.text()?, &from.text()?);
    // Of a dead letter: whether it holds its key. Otherwise: whether it rests between two attempts.
    let flag: bool = from.next()?;
    let statement = match (action, is_dead) {
        (_, false) if !flag => return Err(Fault::Refused(rules::on_its_way(message))),
        (MessageAction::Retry, true) if flag => statements.get(RETRY_FIRST),
        (MessageAction::Retry, true) => statements.get(RETRY_LAST),
        (MessageAction::Retry, false) => statements.get(RETRY_NOW),
        (MessageAction::Skip, true) => statements.get(SKIP),
        (MessageAction::Skip, false) => {
            let gone = sqlx::query(statements.get(DELIVERED)).bind(vec![message]).bind(vec![from.next::<i32>()?]);
            gone.execute(connection).await?;
            return Ok(());
        }
    };
    sqlx::query(statement).bind(message).execute(connection).await?;
    Ok(())
}
