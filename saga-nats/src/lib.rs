//! Publishes outbox messages to NATS. A message counts as delivered once a JetStream stream has stored it.
//!
//! ```no_run
//! use saga_core::outbox::{Relay, RelaySettings};
//! # async fn start(store: impl saga_core::outbox::Outbox) -> Result<(), Box<dyn std::error::Error>> {
//! let nats = saga_nats::Nats::new(saga_nats::async_nats::connect("nats.example").await?);
//! let relay = Relay::start(store, nats, RelaySettings::default());
//! # drop(relay);
//! # Ok(())
//! # }
//! ```

#[doc(no_inline)]
pub use async_nats;

use async_nats::{Client, HeaderMap};
use saga_core::outbox::{Message, Publish, PublishError, Undeliverable};
use serde::Deserialize;

/// The bytes that the `Nats-Msg-Id` header adds to a message: the header framing, its name and a UUID.
const HEADER_BYTES: usize = "NATS/1.0\r\nNats-Msg-Id: \r\n\r\n".len() + 36;

/// The maximum length of a subject. By default, the server closes a connection that sends a protocol line over 4 KiB,
/// and the reply subject shares that line.
const MAX_SUBJECT_BYTES: usize = 4_000;

/// JetStream's error code for a message that exceeds the stream's `max_msg_size`.
const MESSAGE_TOO_LARGE: u32 = 10_054;

/// Publishes outbox messages to JetStream, using each message's topic as its subject.
///
/// Each publish waits for a stream to acknowledge it. Until a stream covers the subject, the message stays in the
/// outbox, and the relay retries it.
///
/// A step cannot write a message that NATS would never accept: the topic must be a valid subject, and the body must fit
/// the server's `max_payload`. A message that exceeds its stream's `max_msg_size` becomes a dead letter.
///
/// By default, the server acknowledges a message up to two minutes before it is synced to disk. Set
/// `sync_interval: always` in the `jetstream` section of its configuration, so that a message that has left the outbox
/// survives a power failure. Without that setting, three replicas on separate power supplies reduce the risk, but do
/// not remove it.
///
/// The `Nats-Msg-Id` header carries [`Message::id`]. A stream drops duplicates within its `duplicate_window`, which
/// defaults to two minutes. Beyond that window, consumers must deduplicate by this header.
#[derive(Debug, Clone)]
pub struct Nats(Client);

impl Nats {
    /// Creates a publisher that uses `client`. The connection can be shared with other code.
    pub fn new(client: Client) -> Nats {
        Nats(client)
    }
}

/// JetStream's reply to a publish.
#[derive(Deserialize)]
struct PublishAck {
    stream: Option<String>,
    error: Option<ApiError>,
}

#[derive(Deserialize)]
struct ApiError {
    #[serde(default)]
    err_code: u32,
    description: String,
}

impl Publish for Nats {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        // Validate again: the message may have been written without validation, or for a server with a higher limit.
        self.accepts(&message.topic, &message.key, &message.body)?;
        let mut headers = HeaderMap::new();
        headers.insert("Nats-Msg-Id", message.id.to_string());
        let (subject, body) = (message.topic.clone(), message.body.clone().into());
        let reply = self.0.request_with_headers(subject, headers, body).await?;
        match serde_json::from_slice(&reply.payload) {
            Ok(PublishAck { error: Some(error), .. }) if error.err_code == MESSAGE_TOO_LARGE => {
                let (size, reason) = (message.body.len(), error.description);
                let text =
                    format!("{reason}: the body has {size} bytes; raise `max_msg_size` of the stream, then retry it");
                Err(Undeliverable::new(text).into())
            }
            Ok(PublishAck { error: Some(error), .. }) => Err(error.description.into()),
            Ok(PublishAck { stream: Some(_), .. }) => Ok(()),
            _ => Err(format!("the reply on subject `{}` did not come from a JetStream stream", message.topic).into()),
        }
    }

    fn accepts(&self, topic: &str, _key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        // Whitespace makes the server close the connection, and no stream matches a subject with an empty token.
        let is_token = |token: &str| !token.is_empty() && !token.contains([' ', '\t', '\r', '\n']);
        if topic.len() > MAX_SUBJECT_BYTES || !topic.split('.').all(is_token) {
            let shown: String = topic.chars().take(80).collect();
            return Err(Undeliverable::new(format!(
                "the topic {shown:?} is not a NATS subject: expected dot-separated tokens without spaces, such as `orders.paid`, \
                 of at most {MAX_SUBJECT_BYTES} bytes"
            )));
        }
        let max_body = self.0.max_payload().saturating_sub(HEADER_BYTES);
        // Before it has connected, the client does not know the server's limit and reports the default.
        if body.len() > max_body && self.0.try_server_info().is_some() {
            return Err(Undeliverable::new(format!(
                "the body has {} bytes, but the NATS server accepts at most {max_body}: send less, send a reference, \
                 or raise `max_payload` of the server",
                body.len()
            )));
        }
        Ok(())
    }
}
