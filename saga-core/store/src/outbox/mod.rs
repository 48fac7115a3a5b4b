//! The outbox: a step writes messages in its transaction, and a relay delivers them after the commit.
//!
//! Messages with the same key are delivered in commit order.

mod gauges;
mod ids;
mod relay;
mod reserved;
mod target;

pub use ids::MessageIds;
pub use relay::{Relay, RelayError, RelaySettings};
pub use reserved::ReservedRow;
pub use target::{Targets, Undeliverable};

use crate::StoreFuture;
use saga_model::run::Timestamp;
use std::time::Duration;
use uuid::Uuid;

/// A message in the outbox.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// The ID, which is the same in every attempt. Consumers use it to deduplicate.
    pub id: Uuid,
    /// The ordering key. Messages with the same key are delivered one at a time.
    pub key: String,
    /// The position among the messages with this key, in commit order. Numbering restarts at 1 when the key has no
    /// messages left.
    pub number: u64,
    /// The destination topic.
    pub topic: String,
    /// The payload, exactly as the step wrote it.
    pub body: Vec<u8>,
    /// The number of this delivery attempt: 1 for the first.
    pub attempt: u32,
    /// The time at which it was written, on the store's clock.
    pub written: Timestamp,
}

impl Message {
    /// Returns the identifier of this delivery attempt.
    pub fn delivery(&self) -> Delivery {
        Delivery { message: self.id, attempt: self.attempt }
    }
}

/// One attempt to deliver a message. A relay reports its result for this attempt only, because another relay may have
/// taken the message since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Delivery {
    /// The ID of the message.
    pub message: Uuid,
    /// The attempt's number: see [`Message::attempt`].
    pub attempt: u32,
}

/// A queue of messages that are committed but not yet delivered.
pub trait Outbox: Send + Sync + 'static {
    /// Reserves up to `limit` messages for the duration `hold`. Only the first message of a key can be reserved, and
    /// only by one caller at a time, so each key's order is preserved. If the caller crashes, the messages become
    /// available again when the reservation expires.
    ///
    /// Keys are served round-robin in byte order, starting after `after` and wrapping around. A row that cannot be
    /// decoded must not fail the call: see [`ReservedRow`].
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>>;

    /// Deletes delivered messages, which unblocks their keys. Skips any that another relay has since reserved.
    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()>;

    /// Makes a message available again after `pause`, unless another relay has since reserved it.
    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()>;

    /// Like [`Outbox::failed`], but also stores the error for operators and supports dead letters. The relay calls only
    /// this method. The default discards the error, and retries a dead letter after an hour.
    fn undelivered(&self, delivery: Delivery, why: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        drop(why);
        let pause = if let AfterFailure::Retry { pause } = next { pause } else { Duration::from_secs(3_600) };
        self.failed(delivery, pause)
    }

    /// Returns the targets that validate a message when a step writes it. The default has none.
    fn targets(&self) -> Targets {
        Targets::default()
    }

    /// Counts the dead letters, and the other messages that were written more than `age` ago, each up to `limit`. The
    /// relay exports the counts as gauges. The default returns `None`, so there are no gauges.
    fn count_stuck(&self, age: Duration, limit: u32) -> StoreFuture<'_, Option<StuckMessages>> {
        let _ = (age, limit);
        Box::pin(std::future::ready(Ok(None)))
    }
}

/// The result of [`Outbox::count_stuck`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StuckMessages {
    /// The number of dead letters.
    pub dead: u64,
    /// The number of old messages that still wait for their delivery.
    pub overdue: u64,
}

impl StuckMessages {
    /// Creates the counts.
    pub fn new(dead: u64, overdue: u64) -> StuckMessages {
        StuckMessages { dead, overdue }
    }
}

/// The way to handle a message whose delivery failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterFailure {
    /// Retry it after a backoff.
    Retry {
        /// The time to wait before the next attempt.
        pause: Duration,
    },
    /// Keep it as a dead letter, which only an operator can retry.
    Dead {
        /// Whether later messages with its key wait until an operator has retried or skipped it.
        holds_key: bool,
    },
}

/// A delivery error. The relay logs its message.
pub type PublishError = Box<dyn std::error::Error + Send + Sync>;

/// A *target* of the outbox: it delivers messages to a broker, a queue or a webhook.
///
/// The relay calls it at least once for each message, and in order for messages with the same key. After a crash it
/// repeats the call.
///
/// ```
/// # use saga_store::outbox::{Message, Publish, PublishError};
///
/// struct Print;
/// impl Publish for Print {
///     async fn publish(&self, message: &Message) -> Result<(), PublishError> {
///         println!("{} {}: {}", message.topic, message.id, String::from_utf8_lossy(&message.body));
///         Ok(())
///     }
/// }
/// ```
pub trait Publish: Send + Sync + 'static {
    /// Delivers the message. Return only when the remote service has stored it.
    ///
    /// # Errors
    /// Return an error if the message may not have arrived. The relay retries with exponential backoff, except after an
    /// [`Undeliverable`], which makes the message a dead letter.
    fn publish(&self, message: &Message) -> impl Future<Output = Result<(), PublishError>> + Send;

    /// Validates a message for this target. Stores call this when a step writes the message, so that the step fails
    /// instead of the delivery. Check only what is certain without contacting the target, such as the syntax of a topic
    /// or the maximum size of a body. The default accepts everything.
    ///
    /// # Errors
    /// Return an error that says what was expected and how to fix it.
    fn accepts(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        let _ = (topic, key, body);
        Ok(())
    }
}
