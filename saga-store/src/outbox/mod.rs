//! The outbox: a step writes messages in its transaction, and a relay delivers them after the commit.
//!
//! Messages with the same key are delivered in the order of their commits. Knows no saga, no database and no broker.

mod relay;
mod target;

pub use relay::{Relay, RelaySettings};
pub use target::{Targets, Undeliverable};

use crate::StoreFuture;
use saga_model::run::Timestamp;
use std::future::Future;
use std::time::Duration;
use uuid::Uuid;

/// A message in the outbox.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Its ID, the same for every delivery. A consumer drops a repeated message by it.
    pub id: Uuid,
    /// Its key. Messages with the same key are delivered one after the other.
    pub key: String,
    /// Its number among the messages with this key, in the order of their commits. When none is left, the numbers begin again at 1.
    pub number: u64,
    /// Its topic: where it goes.
    pub topic: String,
    /// Its content.
    pub body: Vec<u8>,
    /// The number of this delivery attempt: 1 for the first.
    pub attempt: u32,
    /// When it was written, on the store's clock.
    pub written: Timestamp,
}

impl Message {
    /// This attempt to deliver it.
    pub fn delivery(&self) -> Delivery {
        Delivery { message: self.id, attempt: self.attempt }
    }
}

/// One attempt to deliver a message. The relay needs it to report the result, because another relay may have taken the message since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Delivery {
    /// The ID of the message.
    pub message: Uuid,
    /// Its number: see [`Message::attempt`].
    pub attempt: u32,
}

/// The messages that are committed and not yet delivered.
pub trait Outbox: Send + Sync + 'static {
    /// Takes at most `limit` messages, each the first of its key, that nobody else has, and holds them for `hold`: whoever took them
    /// may be lost, and then they are taken again. So there is never more than one message of a key on its way, and none overtakes
    /// another.
    ///
    /// Keys have their turn in the order of their bytes, beginning behind `after`, and with the first one again behind the last.
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>>;

    /// These arrived: they are gone, and the next of their keys can be taken. One that somebody else has taken meanwhile stays with him.
    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()>;

    /// This one did not arrive: it can be taken again after `pause`, unless somebody else has it meanwhile.
    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()>;

    /// The same, with the reason, which the outbox keeps for operators. The relay calls only this one. An outbox that keeps neither reasons nor dead
    /// letters need not have it: it tries such a message again after an hour.
    fn undelivered(&self, delivery: Delivery, why: String, next: AfterFailure) -> StoreFuture<'_, ()> {
        drop(why);
        let pause = if let AfterFailure::Retry { pause } = next { pause } else { Duration::from_secs(3_600) };
        self.failed(delivery, pause)
    }

    /// The targets that a message is checked for when a step writes it. An outbox that checks none need not have it.
    fn targets(&self) -> Targets {
        Targets::default()
    }
}

/// What becomes of a message that did not arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterFailure {
    /// It can be taken again after this pause.
    Retry {
        /// The pause.
        pause: Duration,
    },
    /// It becomes a dead letter: it is kept, and taken again only if an operator says so.
    Dead {
        /// Whether the next messages with its key wait until an operator has retried or skipped it. Otherwise they go on at once.
        holds_key: bool,
    },
}

/// Why a message was not delivered. The log has its text.
pub type PublishError = Box<dyn std::error::Error + Send + Sync>;

/// Delivers messages to a broker, a queue or a webhook.
///
/// The relay calls it at least once for each message, and in order for messages with the same key. After a crash it repeats the call.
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
    /// Delivers the message. Return only when the other side has stored it.
    ///
    /// # Errors
    /// When the message may not have arrived. The relay tries again, after a time that doubles with each try. After an [`Undeliverable`] it does not: the
    /// message becomes a dead letter.
    fn publish(&self, message: &Message) -> impl Future<Output = Result<(), PublishError>> + Send;

    /// Whether the target can take such a message at all. Stores ask this when a step writes the message, so that the step fails, and not the delivery.
    /// Check what is certain without asking the target, such as the form of a topic or the largest size of a body. The default accepts everything.
    ///
    /// # Errors
    /// What was expected, and what to do.
    fn accepts(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        let _ = (topic, key, body);
        Ok(())
    }
}
