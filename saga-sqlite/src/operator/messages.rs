//! Messages that could not be delivered: listed, and retried or skipped. Decides the place in its key that a message gets back.

use super::act::recorded;
use crate::columns::Columns;
use crate::fault::Fault;
use crate::read::page;
use crate::writer::Guard;
use rusqlite::{Connection, OptionalExtension, params};
use saga_core::Timestamp;
use saga_core::store::audit::AuditRecord;
use saga_core::store::{Changed, MessageAction, Page, Refused, UndeliveredRow, rules};
use uuid::Uuid;

/// The number of the next message with the key `?2`. A dead letter that holds its key keeps its own.
pub(crate) const NEXT_NUMBER: &str = "1 + max(
    coalesce((SELECT max(number) FROM saga_outbox WHERE key = ?2), 0),
    coalesce((SELECT max(number) FROM saga_dead_letters WHERE key = ?2 AND holds_key = 1), 0))";

pub(crate) fn undelivered(connection: &Connection, part: Page) -> Result<Vec<UndeliveredRow>, Fault> {
    let sql = "SELECT * FROM (
                   SELECT id, key, topic, length(body), written, attempts, error, at, holds_key FROM saga_dead_letters
                   UNION ALL
                   SELECT id, key, topic, length(body), written, attempts, error, NULL, 1
                   FROM saga_outbox INDEXED BY saga_outbox_failing WHERE error IS NOT NULL)
               ORDER BY at IS NULL, at, written, id";
    page(connection, sql, [], part, |row| {
        let from = &mut Columns::of(row);
        let id = from.text()?;
        Ok(UndeliveredRow {
            message: id.parse().map_err(|_| format!("`{id}` is no identity"))?,
            key: from.text()?,
            topic: from.text()?,
            size: from.number()?,
            written: from.instant()?,
            attempts: from.small()?,
            error: from.words().unwrap_or_default(),
            dead_since: from.maybe_instant()?,
            holds_key: from.flag()?,
        })
    })
}

pub(crate) fn settle(
    connection: &Connection,
    message: Uuid,
    action: MessageAction,
    deed: AuditRecord,
    now: Timestamp,
    guard: Guard,
) -> Result<Result<Changed, Refused>, Fault> {
    recorded(connection, deed, None, now, guard, |deed| {
        let id = message.to_string();
        let named = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?));
        let dead: Option<(String, String, String, bool)> = connection
            .prepare_cached("SELECT topic, key, error, holds_key FROM saga_dead_letters WHERE id = ?1")?
            .query_row([&id], named)
            .optional()?;
        // While a relay sends a message, its last failure is that of an earlier attempt.
        let failing: Option<(String, String, String, bool)> = connection
            .prepare_cached(
                "SELECT topic, key, error, failed = attempts FROM saga_outbox WHERE id = ?1 AND error IS NOT NULL",
            )?
            .query_row([&id], named)
            .optional()?;
        match (&dead, &failing) {
            (Some((topic, key, error, _)), _) | (None, Some((topic, key, error, true))) => {
                rules::settled(deed, topic, key, error);
            }
            (None, Some(_)) => return Err(rules::on_its_way(message).into()),
            (None, None) => return Err(rules::no_such_message(message).into()),
        }
        let run = |sql: &str| connection.prepare_cached(sql)?.execute([&id]);
        match (action, dead) {
            (MessageAction::Retry, Some((_, key, _, holds_key))) => {
                let number = if holds_key { "number" } else { NEXT_NUMBER };
                connection
                    .prepare_cached(&format!(
                        "INSERT INTO saga_outbox (id, key, number, topic, body, attempts, written, error, failed)
                         SELECT id, key, {number}, topic, body, attempts, written, error, attempts
                         FROM saga_dead_letters WHERE id = ?1 AND key = ?2"
                    ))?
                    .execute(params![id, key])?;
                run("DELETE FROM saga_dead_letters WHERE id = ?1")?;
            }
            (MessageAction::Retry, None) => drop(run("UPDATE saga_outbox SET held_until = NULL WHERE id = ?1")?),
            (MessageAction::Skip, Some(_)) => drop(run("DELETE FROM saga_dead_letters WHERE id = ?1")?),
            (MessageAction::Skip, None) => drop(run("DELETE FROM saga_outbox WHERE id = ?1")?),
        }
        Ok(Changed::Done { at: now })
    })
}
