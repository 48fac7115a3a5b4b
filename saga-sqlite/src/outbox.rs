//! The transactional outbox: steps write messages, and a relay delivers and deletes them.

use crate::decode::{decode, lossy};
use crate::fault::Fault;
use crate::mutation::{DELETE_MESSAGE, NEXT_NUMBER};
use crate::write_back::execute;
use crate::writer::Priority;
use crate::{SqliteStore, SqliteTransaction};
use rusqlite::{Connection, params};
use saga_model::run::Timestamp;
use saga_store::metrics;
use saga_store::outbox::{AfterFailure, Delivery, Message, Outbox, ReservedRow, StuckMessages, Targets};
use saga_store::{Store, StoreError, StoreFuture, rules};
use std::time::Duration;
use uuid::Uuid;

impl SqliteTransaction {
    /// Writes a message in this transaction. If the transaction commits, a [`Relay`](saga_store::outbox::Relay)
    /// delivers the message at least once, and after all earlier messages with the same key.
    ///
    /// # Errors
    /// Fails if the database rejects the message, or if the target can never accept it. In the latter case nothing is
    /// written, and [`Undeliverable::within`](saga_store::outbox::Undeliverable::within) extracts the reason from the
    /// error.
    pub fn publish(&mut self, topic: &str, key: &str, body: impl Into<Vec<u8>>) -> rusqlite::Result<Uuid> {
        let id = self.message_ids.generate(topic, key);
        let body = body.into();
        let accepted = self.targets.accept(topic, key, &body);
        accepted.map_err(|undeliverable| rusqlite::Error::ToSqlConversionFailure(Box::new(undeliverable)))?;
        self.prepare_cached(&format!(
            "INSERT INTO saga_outbox (id, key, number, topic, body, written, run)
             SELECT ?1, ?2, {NEXT_NUMBER}, ?3, ?4, ?5, ?6"
        ))?
        .execute(params![
            id.to_string(),
            key,
            topic,
            body,
            self.clock.reading().0,
            self.run.map(|run| run.to_string())
        ])?;
        Ok(id)
    }
}

/// The error that is recorded when a relay calls [`Outbox::failed`], which takes no reason.
const NO_REASON: &str = "the relay gave no reason";

const RETRY_LATER: &str =
    "UPDATE saga_outbox SET held_until = ?3, error = ?4, failed = attempts WHERE id = ?1 AND attempts = ?2";

const ADD_DEAD_LETTER: &str = "
    INSERT INTO saga_dead_letters (id, key, number, topic, body, attempts, written, at, error, holds_key, run)
    SELECT id, key, number, topic, body, attempts, written, ?3, ?4, ?5, run
    FROM saga_outbox WHERE id = ?1 AND attempts = ?2";

const COUNT_STUCK: &str = "
    SELECT (SELECT count(*) FROM (SELECT 1 FROM saga_dead_letters LIMIT ?2)),
        (SELECT count(*) FROM (SELECT written FROM saga_outbox ORDER BY place LIMIT ?2) WHERE written < ?1)";

impl Outbox for SqliteStore {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let after = after.to_owned();
        Box::pin(async move {
            // Check on a reader first, so that polling an empty outbox does not occupy the writer.
            let has_messages =
                |connection: &Connection| Ok(connection.prepare_cached("SELECT 1 FROM saga_outbox")?.exists([])?);
            if !self.backend().read(has_messages).await? {
                return Ok(Vec::new());
            }
            let work = move |connection: &_, now| take(connection, &after, limit, hold, now);
            let rows = self.backend().write(Priority::Normal, work).await?;
            Ok(ReservedRow::into_messages(rows, self).await)
        })
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        self.backend().write(Priority::Normal, move |connection, _| {
            for Delivery { message, attempt } in &deliveries {
                execute(connection, DELETE_MESSAGE, params![message.to_string(), attempt])?;
            }
            Ok(())
        })
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        self.undelivered(delivery, NO_REASON.to_owned(), AfterFailure::Retry { pause })
    }

    fn undelivered(&self, delivery: Delivery, reason: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        let id = delivery.message.to_string();
        let reason = rules::cause(&reason);
        self.backend().write(Priority::Normal, move |connection, now| match next {
            AfterFailure::Retry { pause } => {
                execute(connection, RETRY_LATER, params![id, delivery.attempt, now.plus(pause).0, reason]).map(drop)
            }
            AfterFailure::Dead { holds_key } => give_up(connection, delivery, &reason, holds_key, now),
        })
    }

    fn count_stuck(&self, age: Duration, limit: u32) -> StoreFuture<'_, Option<StuckMessages>> {
        Box::pin(async move {
            let before = self.now().await?.minus(age);
            let count = move |connection: &Connection| {
                Ok(connection.query_row(COUNT_STUCK, params![before.0, limit], |row| <(u32, u32)>::try_from(row))?)
            };
            let (dead, overdue) = self.backend().read(count).await?;
            Ok(Some(StuckMessages::new(dead.into(), overdue.into())))
        })
    }

    fn targets(&self) -> Targets {
        self.steps.targets.clone()
    }
}

/// Leases the first message of each key, starting with the keys after `after` and wrapping around. The query does one
/// index seek per key. It skips keys that a dead letter blocks.
fn take(
    connection: &Connection,
    after: &str,
    limit: u32,
    hold: Duration,
    now: Timestamp,
) -> Result<Vec<ReservedRow>, Fault> {
    let mut first_messages = connection.prepare_cached(
        "WITH RECURSIVE later (key) AS (
             SELECT min(key) FROM saga_outbox WHERE key > ?3
             UNION ALL
             SELECT (SELECT min(o.key) FROM saga_outbox o WHERE o.key > later.key) FROM later WHERE later.key IS NOT NULL),
         earlier (key) AS (
             SELECT min(key) FROM saga_outbox WHERE key <= ?3
             UNION ALL
             SELECT (SELECT min(o.key) FROM saga_outbox o WHERE o.key > earlier.key AND o.key <= ?3)
             FROM earlier WHERE earlier.key IS NOT NULL)
         SELECT o.place, o.id
         FROM (SELECT key FROM later UNION ALL SELECT key FROM earlier) keys
         CROSS JOIN saga_outbox o ON o.key = keys.key AND o.number = (SELECT min(number) FROM saga_outbox WHERE key = keys.key)
         WHERE (o.held_until IS NULL OR o.held_until <= ?1)
             AND NOT EXISTS (SELECT 1 FROM saga_dead_letters d WHERE d.key = o.key AND d.holds_key = 1)
         LIMIT ?2",
    )?;
    let read = |row: &rusqlite::Row<'_>| Ok((row.get::<_, i64>(0)?, lossy(row, 1)));
    let found = first_messages.query_map(params![now.0, limit, after], read)?.collect::<Result<Vec<_>, _>>()?;
    let mut reserve = connection.prepare_cached(
        "UPDATE saga_outbox SET held_until = ?2, attempts = min(max(attempts, 0) + 1, 4294967295) WHERE place = ?1
         RETURNING id, key, number, topic, body, attempts, written",
    )?;
    let mut rows = Vec::with_capacity(found.len());
    for (place, id) in found {
        // Later statements find the message by the usual text of its ID.
        if Uuid::try_parse(&id).is_ok_and(|parsed| parsed.to_string() == id) {
            let row = reserve.query_row(params![place, now.plus(hold).0], |row| Ok(decode(row, 0)))?;
            rows.push(row.map_err(|cause| StoreError::NotAStore(format!("the outbox is damaged: {cause}")))?);
        } else {
            give_up_without_id(connection, place, now)?;
        }
    }
    Ok(rows)
}

/// Turns a message whose ID is damaged into a dead letter. It gets a new ID, so that an operator can name it.
fn give_up_without_id(connection: &Connection, place: i64, now: Timestamp) -> Result<(), Fault> {
    const REASON: &str = "the message's ID was damaged and has been replaced, so a consumer cannot deduplicate a retry";
    let delivery = Delivery { message: Uuid::now_v7(), attempt: 1 };
    let sql = "UPDATE saga_outbox SET id = ?2, attempts = ?3 WHERE place = ?1";
    execute(connection, sql, params![place, delivery.message.to_string(), delivery.attempt])?;
    tracing::error!(id = %delivery.message, why = REASON, "a message became a dead letter");
    metrics::counter!("saga_messages_dead_total").increment(1);
    give_up(connection, delivery, REASON, true, now)
}

/// Moves a message to the dead letters, unless a relay has taken it again since this delivery. With `holds_key`, the
/// dead letter blocks the later messages of its key.
fn give_up(
    connection: &Connection,
    delivery: Delivery,
    reason: &str,
    holds_key: bool,
    now: Timestamp,
) -> Result<(), Fault> {
    let id = delivery.message.to_string();
    execute(connection, ADD_DEAD_LETTER, params![id, delivery.attempt, now.0, reason, holds_key])?;
    execute(connection, DELETE_MESSAGE, params![id, delivery.attempt]).map(drop)
}
