//! The transactional outbox: steps write messages, and a relay delivers them.
//!
//! A writer locks the message's key until it commits, so the messages of a key are numbered in commit order.

use crate::dedicated_connection::work;
use crate::escape::{escape, unescape};
use crate::fault::Fault;
use crate::mutation::DELIVERED;
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use crate::{PgStore, PgTransaction};
use saga_store::outbox::{AfterFailure, Delivery, Message, Outbox, Targets};
use saga_store::{StoreFuture, rules};
use sqlx::postgres::PgRow;
use sqlx::{PgConnection, Row};
use std::time::Duration;
use uuid::Uuid;

const WRITE: &str = "
    WITH numbered AS (
        INSERT INTO {schema}.saga_outbox_keys AS k (key, last) VALUES ($2, 1)
        ON CONFLICT (key) DO UPDATE SET last = k.last + 1 RETURNING last)
    INSERT INTO {schema}.saga_outbox (id, key, number, topic, body, written)
    SELECT $1, $2, last, $3, $4, clock_timestamp() FROM numbered";

/// Leases the first message of each key, unless it is already leased or a dead letter blocks the key. It skip-scans the
/// keys after `$3`, then wraps around, until it has enough. Two concurrent relays select the same rows: the second
/// waits for the first, and then finds them leased.
const TAKE: &str = "
    WITH RECURSIVE later AS (
        (SELECT key FROM {schema}.saga_outbox WHERE key > $3 ORDER BY key LIMIT 1)
        UNION ALL
        SELECT n.key FROM later k CROSS JOIN LATERAL (
            SELECT key FROM {schema}.saga_outbox WHERE key > k.key ORDER BY key LIMIT 1) n),
    earlier AS (
        (SELECT key FROM {schema}.saga_outbox WHERE key <= $3 ORDER BY key LIMIT 1)
        UNION ALL
        SELECT n.key FROM earlier k CROSS JOIN LATERAL (
            SELECT key FROM {schema}.saga_outbox WHERE key > k.key AND key <= $3 ORDER BY key LIMIT 1) n),
    free AS (
        SELECT f.id FROM (SELECT key FROM later UNION ALL SELECT key FROM earlier) k CROSS JOIN LATERAL (
            SELECT id, held_until FROM {schema}.saga_outbox WHERE key = k.key ORDER BY number LIMIT 1) f
        WHERE (f.held_until IS NULL OR f.held_until <= clock_timestamp())
            AND NOT EXISTS (SELECT FROM {schema}.saga_dead_letters d WHERE d.key = k.key AND d.holds_key)
        LIMIT $1)
    UPDATE {schema}.saga_outbox o SET held_until = clock_timestamp() + $2, attempts = attempts + 1
    FROM free WHERE o.id = free.id AND (o.held_until IS NULL OR o.held_until <= clock_timestamp())
    RETURNING o.id, o.key, o.number, o.topic, o.body, o.attempts, o.written";

const FAILED: &str = "
    UPDATE {schema}.saga_outbox SET held_until = clock_timestamp() + $3, error = $4, failed = attempts
    WHERE id = $1 AND attempts = $2";

/// Moves a message to the dead letters. If it blocks its key, the key's counter stays. Otherwise the key is released as
/// after a delivery.
const GIVE_UP: &str = "
    WITH gone AS (DELETE FROM {schema}.saga_outbox WHERE id = $1 AND attempts = $2 RETURNING *),
    last AS (
        SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number AND NOT $4
        FOR UPDATE OF k SKIP LOCKED),
    released AS (DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key)
    INSERT INTO {schema}.saga_dead_letters (id, key, number, topic, body, attempts, written, at, error, holds_key)
    SELECT id, key, number, topic, body, attempts, written, clock_timestamp(), $3, $4 FROM gone";

impl PgTransaction {
    /// Writes a message to the outbox in this transaction, and returns its ID.
    ///
    /// If the transaction commits, a [`Relay`](saga_store::outbox::Relay) delivers the message at least once, after all
    /// earlier messages with the same key. Other transactions that publish with that key wait until this one ends.
    ///
    /// # Errors
    /// Returns an error if the database rejects the write. The transaction has then failed, so return an error from the
    /// step.
    ///
    /// Also returns an error, without writing, if the target could never accept the message.
    /// [`Undeliverable::within`](saga_store::outbox::Undeliverable::within) extracts the reason from it.
    pub async fn publish(&mut self, topic: &str, key: &str, body: impl Into<Vec<u8>>) -> Result<Uuid, sqlx::Error> {
        let (id, body) = (Uuid::now_v7(), body.into());
        let accepted = self.targets.accept(topic, key, &body);
        accepted.map_err(|undeliverable| sqlx::Error::Encode(Box::new(undeliverable)))?;
        let statement = self.statements.get(WRITE);
        sqlx::query(statement).bind(id).bind(escape(key)).bind(escape(topic)).bind(body).execute(&mut **self).await?;
        Ok(id)
    }
}

/// The error recorded by [`Outbox::failed`], which takes none.
const NO_REASON: &str = "the relay gave no reason";

impl Outbox for PgStore {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let (statements, after) = (self.backend().statements(), escape(after).into_owned());
        let limit = i64::from(limit);
        let take = work!(connection, [statements, after] take(connection, statements.get(TAKE), after, limit, hold));
        Box::pin(self.backend().pool.perform(take))
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        let statements = self.backend().statements();
        let delete =
            work!(connection, [statements, deliveries] delete(connection, statements.get(DELIVERED), deliveries));
        Box::pin(self.backend().pool.perform(delete))
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        self.undelivered(delivery, NO_REASON.to_owned(), AfterFailure::Retry { pause })
    }

    fn undelivered(&self, delivery: Delivery, reason: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        let (statements, reason) = (self.backend().statements(), escape(&rules::cause(&reason)).into_owned());
        Box::pin(self.backend().pool.perform(
            work!(connection, [statements, reason] undelivered(connection, &statements, delivery, reason, next)),
        ))
    }

    fn targets(&self) -> Targets {
        self.targets.clone()
    }
}

async fn take(
    connection: &mut PgConnection,
    statement: sqlx::SqlStr,
    after: String,
    limit: i64,
    hold: Duration,
) -> Result<Vec<Message>, Fault> {
    let rows = sqlx::query(statement).bind(limit).bind(interval(hold)).bind(after).fetch_all(connection).await?;
    rows.iter().map(message).collect()
}

fn message(row: &PgRow) -> Result<Message, Fault> {
    let unsigned = |number: i64| u64::try_from(number).unwrap_or_default();
    Ok(Message {
        id: row.try_get("id")?,
        key: unescape(row.try_get("key")?),
        number: unsigned(row.try_get("number")?),
        topic: unescape(row.try_get("topic")?),
        body: row.try_get("body")?,
        attempt: u32::try_from(row.try_get::<i32, _>("attempts")?).unwrap_or_default(),
        written: row.try_get::<Timestamptz, _>("written")?.0,
    })
}

/// Returns the attempt number in its column's type.
fn attempt(delivery: &Delivery) -> i32 {
    i32::try_from(delivery.attempt).unwrap_or(i32::MAX)
}

async fn delete(
    connection: &mut PgConnection,
    statement: sqlx::SqlStr,
    deliveries: Vec<Delivery>,
) -> Result<(), Fault> {
    let messages: Vec<Uuid> = deliveries.iter().map(|delivery| delivery.message).collect();
    let attempts: Vec<i32> = deliveries.iter().map(attempt).collect();
    sqlx::query(statement).bind(messages).bind(attempts).execute(connection).await?;
    Ok(())
}

async fn undelivered(
    connection: &mut PgConnection,
    statements: &Statements,
    delivery: Delivery,
    reason: String,
    next: AfterFailure,
) -> Result<(), Fault> {
    let bind_delivery = |statement| sqlx::query(statement).bind(delivery.message).bind(attempt(&delivery));
    let query = match next {
        AfterFailure::Retry { pause } => bind_delivery(statements.get(FAILED)).bind(interval(pause)).bind(reason),
        AfterFailure::Dead { holds_key } => bind_delivery(statements.get(GIVE_UP)).bind(reason).bind(holds_key),
    };
    query.execute(connection).await?;
    Ok(())
}
