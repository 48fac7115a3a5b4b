//! The sources of a request's key, and the keys of items.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use saga_engine::authoring::AttemptView;
use saga_model::contract::Idempotency;
use saga_model::key::KeyForm;
use sha2::{Digest, Sha256};
use std::fmt;

/// The source of a request's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeyOrigin {
    /// It is the key of the step or of its undo.
    Call,
    /// The code has named an item, or has set the header.
    Chosen,
    /// The client has derived it from the request.
    Derived,
}

/// Derives the key that [`Request::item`](crate::Request::item) sends. A check or an undo identifies the item by
/// `item_key(cx.effect_key(), item)`, or with `effect_key_in` if the step sends another form.
///
/// A short key yields 32 characters, a UUID yields a UUID, and any other key gets a suffix. Provider reports,
/// reconciliation and search do not recognize the result, so also put the step's own key into the request. A report
/// under that key never resolves a doubt about the step, because it may concern only one item.
pub fn item_key(key: impl AsRef<str>, item: impl fmt::Display) -> String {
    // Other systems store these keys, so the encoding must never change.
    let long = format!("{}:item:{}", key.as_ref(), utf8_percent_encode(&item.to_string(), NON_ALPHANUMERIC));
    match KeyForm::of(key.as_ref()) {
        Some(KeyForm::Short) => format!("{:032X}", wide_hash(long.as_bytes())),
        Some(KeyForm::Uuid) => uuid_of(long.as_bytes()),
        _ => long,
    }
}

fn uuid_of(text: &[u8]) -> String {
    uuid::Builder::from_random_bytes(wide_hash(text).to_be_bytes()).into_uuid().to_string()
}

fn wide_hash(text: &[u8]) -> u128 {
    Sha256::digest(text).iter().take(16).fold(0, |number, byte| (number << 8) | u128::from(*byte))
}

/// Returns whether the service may replay a response to this attempt's key.
pub(crate) fn may_deduplicate(attempt: &AttemptView<'_>) -> bool {
    !attempt.is_lookup() && attempt.idempotency().is_some_and(|declared| declared != Idempotency::NotIdempotent)
}
