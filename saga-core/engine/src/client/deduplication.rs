//! Distinguishes a duplicate from a different message with the same deduplication ID.
//!
//! The store cannot compare messages itself, because a codec may encode the same value in many ways.

use super::error::ClientError;
use crate::authoring::Signal;
use crate::encoding::Encoding;
use crate::storage::codec;
use saga_model::decide::Command;
use saga_model::exchange::Reread;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::{InboxItem, Refused};

/// A signal or a request that the codec has not encoded yet.
pub(crate) struct Message {
    pub(crate) name: &'static str,
    pub(crate) payload: Payload,
    /// Reads a stored message with this program's type, which fills in defaults that its sender omitted.
    read: fn(&Payload) -> Option<Reread>,
}

impl Message {
    pub(crate) fn of<M: Signal>(message: &M) -> Result<Message, ClientError> {
        Ok(Message { name: M::NAME, payload: Payload::round_tripped(message)?, read: Reread::of::<M> })
    }

    #[cfg(feature = "simulate")]
    pub(crate) fn untyped(name: &'static str, payload: Payload) -> Message {
        Message { name, payload, read: |_| None }
    }

    /// Fails unless this message equals `stored`, the inbox item with the deduplication ID `once`.
    pub(crate) fn check(
        &self,
        run: RunId,
        once: &str,
        stored: &InboxItem,
        encoding: &Encoding,
    ) -> Result<(), ClientError> {
        let is_same = |theirs: &Payload| Reread::is_same(theirs, &self.payload, self.read);
        match codec::decode_item(stored, encoding)?.command {
            Command::Signal { name, payload } if name == self.name && is_same(&payload) => Ok(()),
            _ => Err(Refused::DeduplicationIdTaken { id: once.to_owned(), run }.into()),
        }
    }
}
