//! Recognizes the keys that `Request::item` derives for the several writes of one attempt.

use super::exchange::Exchange;
use crate::network::link::Link;
use percent_encoding::percent_decode;
use saga_http::item_key;
use saga_model::key::KeyForm;

/// Items up to this number are recognized even if their request does not contain them, as with the index of a loop.
const MAX_INDEX: u32 = 100;

/// Whether the request has the key of an item. Only a long key shows its item. The other forms are hashes, so this
/// tries the values in the request.
pub(super) fn has_item_key(link: &Link, exchange: &Exchange) -> bool {
    let Some(sent) = exchange.key().and_then(|key| key.to_str().ok()).map(|key| key.trim_matches('"')) else {
        return false;
    };
    if exchange.has_derived_key() || sent.starts_with(&item_key(&*link.cx.key, "")) {
        return true;
    }
    let request = [exchange.request().uri().to_string().as_bytes(), exchange.request().body()].join(&b'&');
    let request = percent_decode(&request).decode_utf8_lossy();
    let values = request.split('"').chain(request.split(|character| "/?&=:,[]{}".contains(character)));
    let keys = [KeyForm::Short, KeyForm::Uuid].map(|form| link.cx.target().key_in(&link.cx.key, form));
    let mut items = values.map(str::to_owned).chain((0..=MAX_INDEX).map(|index| index.to_string()));
    items.any(|item| keys.iter().any(|key| item_key(key, &item) == sent))
}

/// Whether two writes are separate parts of one effect, so that neither repeats the other.
pub(super) fn are_separate(link: &Link, first: &Exchange, second: &Exchange) -> bool {
    first.key() != second.key() && (has_item_key(link, first) || has_item_key(link, second))
}
