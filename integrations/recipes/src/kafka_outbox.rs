//! Publishes outbox messages to Kafka.

use rdkafka::ClientConfig;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{FutureProducer, FutureRecord};
use std::time::Duration;
use typed_sagas::outbox::{Message, Publish, PublishError, Undeliverable};

// ANCHOR: publish
/// The producer's default `message.max.bytes`, less some room for the header and the framing.
const MAX_BYTES: usize = 999_000;

/// The target of the outbox.
pub struct Kafka(FutureProducer);

impl Kafka {
    /// Creates the producer. `config` has your brokers and credentials.
    pub fn new(mut config: ClientConfig) -> KafkaResult<Kafka> {
        config.set("acks", "all"); // the relay deletes a message once it is acknowledged
        config.set("message.timeout.ms", "8000"); // give up before the relay does, after 10 seconds
        Ok(Kafka(config.create()?))
    }
}

impl Publish for Kafka {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        self.accepts(&message.topic, &message.key, &message.body)?;
        let id = message.id.to_string();
        let headers = OwnedHeaders::new().insert(Header { key: "message-id", value: Some(&id) });
        let record = FutureRecord::to(&message.topic).key(&message.key).payload(&message.body).headers(headers);
        match self.0.send(record, Duration::ZERO).await {
            Ok(_) => Ok(()),
            Err((KafkaError::MessageProduction(RDKafkaErrorCode::MessageSizeTooLarge), _)) => {
                Err(Undeliverable::new("the message is too large: raise the topic's `max.message.bytes`").into())
            }
            Err((error, _)) => Err(error.into()),
        }
    }

    fn accepts(&self, topic: &str, key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        let has_legal_characters = topic.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
        if !has_legal_characters || topic.len() > 249 || matches!(topic, "" | "." | "..") {
            return Err(Undeliverable::new("expected a topic of 1 to 249 letters, digits, `.`, `_` or `-`"));
        }
        if key.is_empty() {
            return Err(Undeliverable::new("expected a key: without one, the partition is random"));
        }
        if key.len() + body.len() > MAX_BYTES {
            return Err(Undeliverable::new(format!("expected at most {MAX_BYTES} bytes of key and body")));
        }
        Ok(())
    }
}
// ANCHOR_END: publish
