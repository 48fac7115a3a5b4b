//! Stores the [`Binding`] of a signal or a cancel in its inbox item.
//!
//! `Command` is a released type that cannot take another field. The binding is therefore a further key of the
//! command's JSON, which the deserializer of a `Command` ignores: `{"cancel": {"by": .., "bound_to": ..}}`.

use crate::encoding::Encoding;
use saga_model::decide::Binding;
use saga_model::decide::directive::Directive;
use saga_model::payload::{Payload, PayloadError, unwritable};
use saga_model::run::RunId;
use saga_store::{InboxItem, InboxKind, InboxPost};
use serde::{Deserialize, Serialize};

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum BoundCommand<'a> {
    Signal { name: &'a str, payload: &'a Payload, bound_to: Binding },
    Cancel { by: &'a str, reason: &'a str, bound_to: Binding },
}

/// Returns the post of a signal that only the wait in `bound_to` may receive.
pub fn signal_post(
    run: RunId,
    name: &str,
    mut payload: Payload,
    bound_to: Binding,
    encoding: &Encoding,
) -> Result<InboxPost, PayloadError> {
    encoding.without_blobs().encode("a message", &mut payload)?;
    let body = to_json(&BoundCommand::Signal { name, payload: &payload, bound_to })?;
    let kind = InboxKind::Signal { name: name.to_owned() };
    Ok(InboxPost { run, kind, body, by: "signal".to_owned(), note: String::new(), once: None })
}

/// Returns the post of a cancel that applies only while `bound_to` holds.
///
/// The store lists it as a directive. After an [`InboxKind::Cancel`] it would drop all later cancels as duplicates,
/// although the run may dismiss this one.
pub fn cancel_post(run: RunId, by: &str, reason: &str, bound_to: Binding) -> Result<InboxPost, PayloadError> {
    let body = to_json(&BoundCommand::Cancel { by, reason, bound_to })?;
    let kind = InboxKind::Signal { name: Directive::SIGNAL_NAME.to_owned() };
    Ok(InboxPost { run, kind, body, by: by.to_owned(), note: reason.to_owned(), once: None })
}

fn to_json(command: &BoundCommand<'_>) -> Result<Vec<u8>, PayloadError> {
    serde_json::to_vec(command).map_err(|error| PayloadError::Encode { what: "a command", why: unwritable(&error) })
}

/// Returns the binding of an inbox item, if it has one.
pub(crate) fn read(stored: &InboxItem) -> Option<Binding> {
    #[derive(Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Bound {
        Signal { bound_to: Option<Binding> },
        Cancel { bound_to: Option<Binding> },
    }
    let (Bound::Signal { bound_to } | Bound::Cancel { bound_to }) = serde_json::from_slice(&stored.body).ok()?;
    bound_to
}
