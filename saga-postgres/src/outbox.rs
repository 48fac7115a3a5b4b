//! The transactional outbox: steps write messages, and a relay delivers them.

use crate::decode::all;
use crate::escape::escape;
use crate::fault::is_serialization_conflict;
use crate::mutation::DELIVERED;
use crate::workers::interval;
use crate::write_back::column;
use crate::{PgStore, PgTransaction};
use saga_connection::internal::insert_message;
use saga_connection::sqlx::StoreConnection;
use saga_store::outbox::{AfterFailure, Delivery, Message, Outbox, ReservedRow, StuckMessages, Targets};
use saga_store::{StoreFuture, rules};
use std::time::Duration;
use uuid::Uuid;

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
    UPDATE {schema}.saga_outbox o SET held_until = clock_timestamp() + $2, attempts = greatest(attempts, 0) + 1
    FROM free WHERE o.id = free.id AND (o.held_until IS NULL OR o.held_until <= clock_timestamp())
    RETURNING o.id, o.key, o.number, o.topic, o.body, o.attempts, o.written";

const FAILED: &str = "
    UPDATE {schema}.saga_outbox SET held_until = clock_timestamp() + $3, error = $4, failed = attempts
    WHERE id = $1 AND attempts = $2";

/// Moves a message to the dead letters. If the dead letter blocks its key, the key's counter is kept. Otherwise the
/// counter is deleted with the key's last message, as after a delivery.
const GIVE_UP: &str = "
    WITH gone AS (DELETE FROM {schema}.saga_outbox WHERE id = $1 AND attempts = $2 RETURNING *),
    last AS (
        SELECT k.key FROM {schema}.saga_outbox_keys k JOIN gone ON k.key = gone.key AND k.last = gone.number AND NOT $4
        FOR UPDATE OF k SKIP LOCKED),
    released AS (DELETE FROM {schema}.saga_outbox_keys k USING last WHERE k.key = last.key)
    INSERT INTO {schema}.saga_dead_letters (id, key, number, topic, body, attempts, written, at, error, holds_key, run)
    SELECT id, key, number, topic, body, attempts, written, clock_timestamp(), $3, $4, run FROM gone";

/// Reads at most the recent messages and `$2` overdue ones, however long the backlog is.
const COUNT_STUCK: &str = "
    SELECT (SELECT count(*) FROM (SELECT FROM {schema}.saga_dead_letters LIMIT $2) dead), count(*)
    FROM (SELECT FROM {schema}.saga_outbox WHERE written < (SELECT clock_timestamp() - $1::interval) LIMIT $2) overdue";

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
        let id = self.message_ids.generate(topic, key);
        let body = body.into();
        let accepted = self.targets.accept(topic, key, &body);
        accepted.map_err(|undeliverable| sqlx::Error::Encode(Box::new(undeliverable)))?;
        let insert = insert_message(self.statements.schema(), id, topic, key, &body, self.run);
        let is_persistent = self.statements.are_persistent;
        let written = StoreConnection { connection: self, is_persistent }.query(insert).await;
        self.has_outbox_conflict = written.as_ref().is_err_and(is_serialization_conflict);
        written.map(|_| id)
    }
}

/// The error that is recorded when a relay calls [`Outbox::failed`], which takes no reason.
const NO_REASON: &str = "the relay gave no reason";

impl Outbox for PgStore {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let after = escape(after).into_owned();
        let limit = i64::from(limit);
        let rows = self.backend().fetch(TAKE, move |take| take.bind(limit).bind(interval(hold)).bind(&after), all);
        Box::pin(async move { Ok(ReservedRow::into_messages(rows.await?, self).await) })
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        self.backend().execute(DELIVERED, move |delete| {
            delete.bind(column(&deliveries, |delivery| delivery.message)).bind(column(&deliveries, attempt))
        })
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        self.undelivered(delivery, NO_REASON.to_owned(), AfterFailure::Retry { pause })
    }

    fn undelivered(&self, delivery: Delivery, reason: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        let id = delivery.message;
        let attempt = attempt(&delivery);
        let reason = escape(&rules::cause(&reason)).into_owned();
        match next {
            AfterFailure::Retry { pause } => self
                .backend()
                .execute(FAILED, move |update| update.bind(id).bind(attempt).bind(interval(pause)).bind(&reason)),
            AfterFailure::Dead { holds_key } => self
                .backend()
                .execute(GIVE_UP, move |insert| insert.bind(id).bind(attempt).bind(&reason).bind(holds_key)),
        }
    }

    fn count_stuck(&self, age: Duration, limit: u32) -> StoreFuture<'_, Option<StuckMessages>> {
        let rows =
            self.backend().fetch(COUNT_STUCK, move |count| count.bind(interval(age)).bind(i64::from(limit)), all);
        Box::pin(async move { Ok(rows.await?.pop().map(|(dead, overdue)| StuckMessages::new(dead, overdue))) })
    }

    fn targets(&self) -> Targets {
        self.targets.clone()
    }
}

fn attempt(delivery: &Delivery) -> i32 {
    i32::try_from(delivery.attempt).unwrap_or(i32::MAX)
}
