//! The rows that a SQL outbox has reserved. One that cannot be decoded becomes a dead letter.

use super::relay::DEAD_LETTER;
use super::{AfterFailure, Delivery, Message, Outbox};
use crate::metrics;

/// A row that [`Outbox::take`] has reserved, which may be damaged.
#[derive(Debug)]
pub struct ReservedRow {
    pub(crate) delivery: Delivery,
    /// The message, or why it cannot be decoded.
    pub(crate) message: Result<Message, String>,
}

impl ReservedRow {
    /// Returns the intact messages, and turns each damaged one into a dead letter that blocks its key.
    pub async fn into_messages(rows: Vec<ReservedRow>, outbox: &impl Outbox) -> Vec<Message> {
        let mut messages = Vec::with_capacity(rows.len());
        for ReservedRow { delivery, message } in rows {
            match message {
                Ok(message) => messages.push(message),
                Err(cause) => give_up(outbox, delivery, &cause).await,
            }
        }
        messages
    }
}

async fn give_up(outbox: &impl Outbox, delivery: Delivery, cause: &str) {
    let id = delivery.message;
    let why = format!("the message's row cannot be read: {cause}");
    match outbox.undelivered(delivery, why.clone(), AfterFailure::Dead { holds_key: true }).await {
        Ok(()) => {
            metrics::counter!("saga_messages_dead_total").increment(1);
            tracing::error!(target: "saga_core::outbox::relay", %id, why, "{DEAD_LETTER}");
        }
        // The row is read again when its reservation ends.
        Err(error) => {
            tracing::error!(target: "saga_core::outbox::relay", %id, why, %error, "cannot store a dead letter")
        }
    }
}
