//! The outbox: written in the transaction of a step, emptied by a relay.
//!
//! Decides how the first message of each key is found without going through all others.

use crate::columns::Columns;
use crate::fault::Fault;
use crate::mutation::NEXT_NUMBER;
use crate::writer::Urgency;
use crate::{SqliteStore, SqliteTransaction};
use rusqlite::{Connection, params};
use saga_model::run::Timestamp;
use saga_store::outbox::{AfterFailure, Delivery, Message, Outbox, Targets};
use saga_store::{StoreFuture, rules};
use std::time::Duration;
use uuid::Uuid;

impl SqliteTransaction {
    /// Writes a message in this transaction. If the transaction commits, a [`Relay`](saga_store::outbox::Relay) delivers the message at least
    /// once, and after all earlier messages with the same key.
    ///
    /// # Errors
    /// When the database refuses it, or when the target can never take it: then [`Undeliverable::within`](saga_store::outbox::Undeliverable::within) finds
    /// the reason in the error, and nothing is written.
    pub fn publish(&mut self, topic: &str, key: &str, body: impl Into<Vec<u8>>) -> rusqlite::Result<Uuid> {
        let (id, body) = (Uuid::now_v7(), body.into());
        let accepted = self.targets.accept(topic, key, &body);
        accepted.map_err(|undeliverable| rusqlite::Error::ToSqlConversionFailure(Box::new(undeliverable)))?;
        self.prepare_cached(&format!(
            "INSERT INTO saga_outbox (id, key, number, topic, body, written) SELECT ?1, ?2, {NEXT_NUMBER}, ?3, ?4, ?5"
        ))?
        .execute(params![id.to_string(), key, topic, body, self.clock.reading().0])?;
        Ok(id)
    }
}

/// The reason of who gives none.
const UNSAID: &str = "the relay gave no reason";

impl Outbox for SqliteStore {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let after = after.to_owned();
        Box::pin(async move {
            // Looking costs the writer nothing as long as there is nothing.
            let waiting =
                |connection: &Connection| Ok(connection.prepare_cached("SELECT 1 FROM saga_outbox")?.exists([])?);
            if !self.backend().read(waiting).await? {
                return Ok(Vec::new());
            }
            self.backend().write(Urgency::Next, move |connection, now| take(connection, &after, limit, hold, now)).await
        })
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        self.backend().write(Urgency::Next, move |connection, _| {
            let mut gone = connection.prepare_cached("DELETE FROM saga_outbox WHERE id = ?1 AND attempts = ?2")?;
            for Delivery { message, attempt } in &deliveries {
                gone.execute(params![message.to_string(), attempt])?;
            }
            Ok(())
        })
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        self.undelivered(delivery, UNSAID.to_owned(), AfterFailure::Retry { pause })
    }

    fn undelivered(&self, delivery: Delivery, why: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        let (id, why) = (delivery.message.to_string(), rules::cause(&why));
        self.backend().write(Urgency::Next, move |connection, now| {
            let holds_key = match next {
                AfterFailure::Dead { holds_key } => holds_key,
                AfterFailure::Retry { pause } => {
                    let sql = "UPDATE saga_outbox SET held_until = ?3, error = ?4, failed = attempts WHERE id = ?1 AND attempts = ?2";
                    connection.prepare_cached(sql)?.execute(params![id, delivery.attempt, now.plus(pause).0, why])?;
                    return Ok(());
                }
            };
            connection
                .prepare_cached(
                    "INSERT INTO saga_dead_letters (id, key, number, topic, body, attempts, written, at, error, holds_key)
                     SELECT id, key, number, topic, body, attempts, written, ?3, ?4, ?5 FROM saga_outbox
                     WHERE id = ?1 AND attempts = ?2",
                )?
                .execute(params![id, delivery.attempt, now.0, why, holds_key])?;
            let mut gone = connection.prepare_cached("DELETE FROM saga_outbox WHERE id = ?1 AND attempts = ?2")?;
            gone.execute(params![id, delivery.attempt])?;
            Ok(())
        })
    }

    fn targets(&self) -> Targets {
        self.steps.targets.clone()
    }
}

/// One step in the index for each key that has messages, first for those behind `after`; an empty outbox is not written to. A key that a dead letter
/// holds has none to give.
fn take(
    connection: &Connection,
    after: &str,
    limit: u32,
    hold: Duration,
    now: Timestamp,
) -> Result<Vec<Message>, Fault> {
    let mut heads = connection.prepare_cached(
        "WITH RECURSIVE later (key) AS (
             SELECT min(key) FROM saga_outbox WHERE key > ?3
             UNION ALL
             SELECT (SELECT min(o.key) FROM saga_outbox o WHERE o.key > later.key) FROM later WHERE later.key IS NOT NULL),
         earlier (key) AS (
             SELECT min(key) FROM saga_outbox WHERE key <= ?3
             UNION ALL
             SELECT (SELECT min(o.key) FROM saga_outbox o WHERE o.key > earlier.key AND o.key <= ?3)
             FROM earlier WHERE earlier.key IS NOT NULL)
         SELECT o.place, o.id, o.key, o.number, o.topic, o.body, o.attempts + 1, o.written
         FROM (SELECT key FROM later UNION ALL SELECT key FROM earlier) keys
         CROSS JOIN saga_outbox o ON o.key = keys.key AND o.number = (SELECT min(number) FROM saga_outbox WHERE key = keys.key)
         WHERE (o.held_until IS NULL OR o.held_until <= ?1)
             AND NOT EXISTS (SELECT 1 FROM saga_dead_letters d WHERE d.key = o.key AND d.holds_key = 1)
         LIMIT ?2",
    )?;
    let read = |row: &rusqlite::Row<'_>| Ok((row.get::<_, i64>(0)?, message(row)));
    let found = heads.query_map(params![now.0, limit, after], read)?.collect::<Result<Vec<_>, _>>()?;
    let mut hold_it = connection
        .prepare_cached("UPDATE saga_outbox SET held_until = ?2, attempts = attempts + 1 WHERE place = ?1")?;
    let mut messages = Vec::with_capacity(found.len());
    for (place, message) in found {
        hold_it.execute(params![place, now.plus(hold).0])?;
        match message {
            Ok(message) => messages.push(message),
            // Somebody changed the row: it is held, and comes up again when it is repaired. Others go on.
            Err(error) => tracing::error!(place, %error, "cannot read a message of the outbox"),
        }
    }
    Ok(messages)
}

fn message(row: &rusqlite::Row<'_>) -> Result<Message, String> {
    let mut from = Columns::of(row);
    let _place = from.number()?;
    let id: String = from.text()?;
    Ok(Message {
        id: id.parse().map_err(|_| format!("`{id}` is no identity"))?,
        key: from.text()?,
        number: from.number()?,
        topic: from.text()?,
        body: from.bytes(),
        attempt: u32::try_from(from.number()?).unwrap_or(u32::MAX),
        written: from.instant()?,
    })
}
