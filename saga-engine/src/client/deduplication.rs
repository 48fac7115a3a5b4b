//! Distinguishes a duplicate from a different message with the same deduplication ID.
//!
//! The store cannot compare messages itself, because a codec may encode the same value in many ways.

use super::error::ClientError;
use crate::authoring::Signal;
use crate::storage::codec;
use crate::storage::encoding::Encoding;
use saga_model::decide::Command;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::{InboxItem, Refused};

/// A signal or a request that the codec has not encoded yet.
pub(crate) struct Message {
    pub(crate) name: &'static str,
    pub(crate) payload: Payload,
    /// Re-serializes a stored message with this program's type, which fills in defaults that its sender omitted.
    normalize: fn(&Payload) -> Option<Payload>,
}

impl Message {
    pub(crate) fn of<M: Signal>(message: &M) -> Result<Message, ClientError> {
        let normalize = |stored: &Payload| Payload::of(&stored.read::<M>().ok()?).ok();
        Ok(Message { name: M::NAME, payload: Payload::round_tripped(message)?, normalize })
    }

    #[cfg(feature = "simulate")]
    pub(crate) fn untyped(name: &'static str, payload: Payload) -> Message {
        Message { name, payload, normalize: |_| None }
    }

    /// Fails unless this message equals `stored`, the inbox item with the deduplication ID `once`.
    pub(crate) fn check(
        &self,
        run: RunId,
        once: &str,
        stored: &InboxItem,
        encoding: &Encoding,
    ) -> Result<(), ClientError> {
        let is_same = |theirs: &Payload| {
            theirs.same_value(&self.payload)
                || (self.normalize)(theirs).is_some_and(|theirs| theirs.same_value(&self.payload))
        };
        match codec::decode_item(stored, encoding)?.command {
            Command::Signal { name, payload } if name == self.name && is_same(&payload) => Ok(()),
            _ => Err(Refused::DeduplicationIdTaken { id: once.to_owned(), run }.into()),
        }
    }
}
