//! The outbox: written in the transaction of a step, emptied by a relay.
//!
//! Decides that the numbers of a key are in the order of the commits, by having each writer hold the key until its own.

use crate::dedicated_connection::work;
use crate::escape::{kept, read};
use crate::fault::Fault;
use crate::instant::Instant;
use crate::mutation::DELIVERED;
use crate::statements::Statements;
use crate::workers::span;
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

/// The first message of each key, found with one step in the index for each, unless somebody has it, or a dead letter holds the key: first of the keys behind $3, then of the
/// others, for as long as there are not enough. Two who take at the same time see the same ones: the second waits for the first, and finds them held.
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

/// A dead letter that holds its key keeps its number, and so the key stays. Otherwise it leaves as if it had arrived.
const GIVE_UP: &str = "
    WITH gone AS (DELETE FROM {schema}.saga_outbox WHERE id = $1 AND attempts = $2 RETURNING *),
    last AS (
        SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number AND NOT $4
        FOR UPDATE OF k SKIP LOCKED),
    released AS (DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key)
    INSERT INTO {schema}.saga_dead_letters (id, key, number, topic, body, attempts, written, at, error, holds_key)
    SELECT id, key, number, topic, body, attempts, written, clock_timestamp(), $3, $4 FROM gone";

impl PgTransaction {
    /// Writes a message in this transaction. If the transaction commits, a [`Relay`](saga_store::outbox::Relay) delivers the message at least
    /// once, and after all earlier messages with the same key. Until then, other transactions that write a message with that key wait.
    ///
    /// # Errors
    /// When the database refuses it. Return an error from the step then, because the transaction has failed. Also when the target can never take it: then
    /// [`Undeliverable::within`](saga_store::outbox::Undeliverable::within) finds the reason in the error, and nothing is written.
    pub async fn publish(&mut self, topic: &str, key: &str, body: impl Into<Vec<u8>>) -> Result<Uuid, sqlx::Error> {
        let (id, body) = (Uuid::now_v7(), body.into());
        let accepted = self.targets.accept(topic, key, &body);
        accepted.map_err(|undeliverable| sqlx::Error::Encode(Box::new(undeliverable)))?;
        let statement = self.statements.get(WRITE);
        sqlx::query(statement).bind(id).bind(kept(key)).bind(kept(topic)).bind(body).execute(&mut **self).await?;
        Ok(id)
    }
}

/// The reason of who gives none.
const UNSAID: &str = "the relay gave no reason";

impl Outbox for PgStore {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let (statements, after) = (self.backend().statements(), kept(after).into_owned());
        let limit = i64::from(limit);
        let take = work!(connection, [statements, after] take(connection, statements.get(TAKE), after, limit, hold));
        Box::pin(self.backend().pool.read(take))
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        let statements = self.backend().statements();
        let gone = work!(connection, [statements, deliveries] gone(connection, statements.get(DELIVERED), deliveries));
        Box::pin(self.backend().pool.read(gone))
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        self.undelivered(delivery, UNSAID.to_owned(), AfterFailure::Retry { pause })
    }

    fn undelivered(&self, delivery: Delivery, why: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        let (statements, why) = (self.backend().statements(), kept(&rules::cause(&why)).into_owned());
        Box::pin(
            self.backend()
                .pool
                .read(work!(connection, [statements, why] undelivered(connection, &statements, delivery, why, next))),
        )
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
    let rows = sqlx::query(statement).bind(limit).bind(span(hold)).bind(after).fetch_all(connection).await?;
    rows.iter().map(message).collect()
}

fn message(row: &PgRow) -> Result<Message, Fault> {
    let whole = |number: i64| u64::try_from(number).unwrap_or_default();
    Ok(Message {
        id: row.try_get("id")?,
        key: read(row.try_get("key")?),
        number: whole(row.try_get("number")?),
        topic: read(row.try_get("topic")?),
        body: row.try_get("body")?,
        attempt: u32::try_from(row.try_get::<i32, _>("attempts")?).unwrap_or_default(),
        written: row.try_get::<Instant, _>("written")?.0,
    })
}

/// The number of an attempt, as it is kept.
fn number(delivery: &Delivery) -> i32 {
    i32::try_from(delivery.attempt).unwrap_or(i32::MAX)
}

async fn gone(connection: &mut PgConnection, statement: sqlx::SqlStr, deliveries: Vec<Delivery>) -> Result<(), Fault> {
    let messages: Vec<Uuid> = deliveries.iter().map(|delivery| delivery.message).collect();
    let attempts: Vec<i32> = deliveries.iter().map(number).collect();
    sqlx::query(statement).bind(messages).bind(attempts).execute(connection).await?;
    Ok(())
}

async fn undelivered(
    connection: &mut PgConnection,
    statements: &Statements,
    delivery: Delivery,
    why: String,
    next: AfterFailure,
) -> Result<(), Fault> {
    let of = |statement| sqlx::query(statement).bind(delivery.message).bind(number(&delivery));
    let query = match next {
        AfterFailure::Retry { pause } => of(statements.get(FAILED)).bind(span(pause)).bind(why),
        AfterFailure::Dead { holds_key } => of(statements.get(GIVE_UP)).bind(why).bind(holds_key),
    };
    query.execute(connection).await?;
    Ok(())
}
