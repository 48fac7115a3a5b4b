//! The second key of a repeated undo.
//!
//! A service may replay the "not found" with which it answered an undo that came too early. That answer shows that the
//! key has had no effect, so the write is sent once more under a second key.

use crate::context::KeyStyle;
use crate::keys::{KeyOrigin, item_key, uuid_of};
use bytes::Bytes;
use http::{HeaderValue, Uri};
use saga_engine::authoring::AttemptView;
use saga_model::key::KeyForm;

const ITEM: &str = "settled";

/// Returns a copy of the request with a second key, or `None` if it has no key.
pub(crate) fn renew(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    style: &KeyStyle,
) -> Option<(http::Request<Bytes>, KeyStyle)> {
    let (mut second, keys) = (request.clone(), replacements(attempt));
    *second.body_mut() = replace(request.body(), &keys).into();
    *second.uri_mut() = Uri::try_from(replace(request.uri().to_string().as_bytes(), &keys)).ok()?;
    for (name, value) in second.headers_mut().iter_mut() {
        let mut text = replace(value.as_bytes(), &keys);
        if Some(name) == style.header.as_ref() && text == value.as_bytes() {
            // The code has made up this key. A UUID is the form that most services accept.
            let quote = if text.starts_with(b"\"") { "\"" } else { "" };
            text = format!("{quote}{}{quote}", uuid_of(&text)).into();
        }
        if text != value.as_bytes() {
            *value = HeaderValue::try_from(text).ok()?;
        }
    }
    let has_changed =
        second.body() != request.body() || second.uri() != request.uri() || second.headers() != request.headers();
    let item = Some(format!("{} {ITEM}", style.item.as_deref().unwrap_or_default()));
    (has_changed || style.header.is_some())
        .then(|| (second, KeyStyle { item, origin: KeyOrigin::Second, ..style.clone() }))
}

/// Returns each spelling of the undo's key with its replacement. Their lengths are equal, so any encoding stays valid.
fn replacements(attempt: &AttemptView<'_>) -> [(String, String); 4] {
    let [long, short, uuid] = [KeyForm::Long, KeyForm::Short, KeyForm::Uuid].map(|form| attempt.exact_key_in(form));
    let renamed = |key: String| (key.clone(), format!("{}late", key.strip_suffix("undo").unwrap_or(&key)));
    let hashed = |key: String| (key.clone(), item_key(key, ITEM));
    [renamed(long.replace(':', "%3A")), renamed(long), hashed(short), hashed(uuid)]
}

fn replace(bytes: &[u8], keys: &[(String, String)]) -> Vec<u8> {
    let mut replaced = Vec::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        let text = keys.iter().fold(chunk.valid().to_owned(), |text, (key, second)| text.replace(key, second));
        replaced.extend(text.as_bytes().iter().chain(chunk.invalid()));
    }
    replaced
}
