//! Stores the [`Binding`] of a signal in its inbox item.
//!
//! `Command` is a released type that cannot take another field. The binding is therefore a further key of the
//! command's JSON, which the deserializer of a `Command` ignores: `{"signal": {"name": .., "bound_to": ..}}`.

use super::codec::{self, LoadError};
use crate::encoding::Encoding;
use saga_model::decide::{Binding, Command, Item};
use saga_model::payload::{Payload, PayloadError, unwritable};
use saga_model::run::RunId;
use saga_store::{InboxItem, InboxKind, InboxPost};
use serde::{Deserialize, Serialize};

/// The variant [`Command::Signal`], with its binding.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum BoundCommand {
    Signal { name: String, payload: Payload, bound_to: Option<Binding> },
}

/// Returns the post of a signal that only the wait in `binding` may receive.
pub fn signal_post(
    run: RunId,
    name: &str,
    mut payload: Payload,
    binding: Binding,
    encoding: &Encoding,
) -> Result<InboxPost, PayloadError> {
    encoding.without_blobs().encode("a message", &mut payload)?;
    let command = BoundCommand::Signal { name: name.to_owned(), payload, bound_to: Some(binding) };
    let body = serde_json::to_vec(&command)
        .map_err(|error| PayloadError::Encode { what: "a command", why: unwritable(&error) })?;
    let kind = InboxKind::Signal { name: name.to_owned() };
    Ok(InboxPost { run, kind, body, by: "signal".to_owned(), note: String::new(), once: None })
}

/// Like [`codec::decode_item`], but also returns the item's binding.
pub(crate) fn decode(stored: &InboxItem, encoding: &Encoding) -> Result<(Item, Option<Binding>), LoadError> {
    // For any other command, this fails at the first key of its JSON.
    let Ok(BoundCommand::Signal { name, payload, bound_to }) = serde_json::from_slice(&stored.body) else {
        return Ok((codec::decode_item(stored, encoding)?, None));
    };
    Ok((codec::decode_item_payload(stored.number, Command::Signal { name, payload }, encoding)?, bound_to))
}
