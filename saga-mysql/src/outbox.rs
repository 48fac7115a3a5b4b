//! The transactional outbox: steps write messages, and a relay delivers them.

use crate::backend::boxed;
use crate::connection::{Fault, WorkKind, work};
use crate::statements::{messages, now};
use crate::step_transaction::MySqlTransaction;
use crate::store::MySqlStore;
use saga_core::outbox::{AfterFailure, Delivery, Message, Outbox, ReservedRow, StuckMessages, Targets, Undeliverable};
use saga_core::store::{StoreError, StoreFuture, rules};
use std::time::Duration;
use uuid::Uuid;

/// The size of the column `message_key`. A session that is not in strict mode would silently truncate a longer key.
const LONGEST_KEY: usize = 1_024;

impl MySqlTransaction {
    /// Writes a message to the outbox in this transaction, and returns its ID.
    ///
    /// If the transaction commits, a [`Relay`](saga_core::outbox::Relay) delivers the message at least once, after all
    /// earlier messages with the same key. Other transactions that publish with that key wait until this one ends.
    ///
    /// # Errors
    /// Returns an error if the database rejects the write. Return an error from the step in that case.
    ///
    /// Also returns an error, without writing, if the target could never accept the message, the key is longer than
    /// 1,024 bytes, or the message exceeds `max_allowed_packet`. [`Undeliverable::within`] extracts the reason from it.
    pub async fn publish(&mut self, topic: &str, key: &str, body: impl Into<Vec<u8>>) -> Result<Uuid, sqlx::Error> {
        let body = body.into();
        let run = self.run;
        let injected = self.store.backend().time.injected();
        let undeliverable = |reason: Undeliverable| sqlx::Error::Encode(Box::new(reason));
        self.store.targets.accept(topic, key, &body).map_err(undeliverable)?;
        if key.len() > LONGEST_KEY {
            let reason = format!("the message's key has {} bytes; the limit is {LONGEST_KEY}", key.len());
            return Err(undeliverable(Undeliverable::new(reason)));
        }
        let id = self.message_ids.generate(topic, key);
        let pipeline = &mut self.pipeline();
        let write = async {
            let key = key.to_owned();
            let topic = topic.to_owned();
            let written = now(pipeline, injected).await?;
            messages::add(pipeline, &Message { id, key, number: 0, topic, body, attempt: 0, written }, run);
            pipeline.flush().await
        };
        write.await.map(|_| id).map_err(|fault| match fault {
            Fault::Sql(error) => error,
            Fault::Rejected(reason) => undeliverable(Undeliverable::new(reason)),
            Fault::Store(error) => sqlx::Error::Protocol(StoreError::to_string(&error)),
        })
    }
}

impl Outbox for MySqlStore {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let after = after.to_owned();
        let injected = self.backend().time.injected();
        boxed(async move {
            let find = work!(pipeline, [after] {
                let now = now(pipeline, injected).await?;
                Ok((messages::available(pipeline, &after, limit as usize, now).await?, now))
            });
            let (ids, now) = self.sessions().run(WorkKind::Lookups, find).await?;
            if ids.is_empty() {
                return Ok(Vec::new());
            }
            let take = work!(pipeline, [ids] messages::take(pipeline, &ids, now, now.plus(hold)).await);
            Ok(ReservedRow::into_messages(self.sessions().transact(WorkKind::Writes, take).await?, self).await)
        })
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        let attempts = Vec::from_iter(deliveries.into_iter().map(|Delivery { message, attempt }| (message, attempt)));
        let delete = work!(pipeline, [attempts] messages::delete(pipeline, &attempts).await);
        boxed(self.sessions().transact(WorkKind::Writes, delete))
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        self.undelivered(delivery, "the relay gave no reason".to_owned(), AfterFailure::Retry { pause })
    }

    fn undelivered(&self, delivery: Delivery, reason: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        let reason = rules::cause(&reason);
        let injected = self.backend().time.injected();
        let fail = work!(pipeline, [reason] {
            let now = now(pipeline, injected).await?;
            messages::fail(pipeline, delivery, &reason, next, now).await
        });
        boxed(self.sessions().transact(WorkKind::Writes, fail))
    }

    fn count_stuck(&self, age: Duration, limit: u32) -> StoreFuture<'_, Option<StuckMessages>> {
        let injected = self.backend().time.injected();
        let count = work!(pipeline, [] {
            let before = now(pipeline, injected).await?.minus(age);
            messages::count_stuck(pipeline, before, limit).await
        });
        boxed(self.sessions().run(WorkKind::Lookups, count))
    }

    fn targets(&self) -> Targets {
        self.targets.clone()
    }
}
