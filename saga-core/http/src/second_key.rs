//! The second key of a repeated undo.
//!
//! A service may replay the "not found" with which it answered an undo that came too early. That answer shows that the
//! key has had no effect, so the write is sent once more under a second key.

use crate::context::KeyStyle;
use crate::failure::HttpFailure;
use crate::keys::{KeyOrigin, item_key, uuid_of};
use bytes::Bytes;
use http::header::AUTHORIZATION;
use http::{HeaderValue, Uri};
use saga_engine::authoring::AttemptView;

const ITEM: &str = "settled";

/// The words that mark a signature, in a header's name or in the scheme of `Authorization`.
const SIGNATURES: [&str; 3] = ["digest", "hmac", "sign"];

/// The words that merely start like those.
const NOT_SIGNATURES: [&str; 3] = ["signal", "signin", "signup"];

pub(crate) struct Copies {
    /// The requests to send, in order, for as long as the service finds nothing.
    pub(crate) requests: Vec<(http::Request<Bytes>, KeyStyle)>,
    /// Whether the request may have a key that none of them changes.
    pub(crate) may_keep_old_key: bool,
}

/// The first copy changes only the key's header, because the key elsewhere may be a mere reference. No copy changes
/// what the code has signed.
pub(crate) fn copies(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, style: &KeyStyle) -> Copies {
    let (keys, is_signed) = (replacements(attempt), is_signed(request));
    let is_header_set = style.header.as_ref().is_some_and(|name| request.headers().contains_key(name));
    let can_renew_header = style.header.is_some() && !(is_header_set && is_signed);
    let first = can_renew_header.then(|| renew_header(request.clone(), style, &keys));
    let (request, style) = first.as_ref().map_or((request, style), |(request, style)| (request, style));
    let second =
        renew_content(request, &keys).filter(|_| !is_signed).map(|request| renew_header(request, style, &keys));
    let is_out_of_reach = second.is_none() && (first.is_none() || !is_header_set && attempt.has_read_key());
    // Without a declared header, any part of the request may be the key.
    let may_keep_old_key = is_out_of_reach || !(style.is_declared && style.header.is_some());
    Copies { requests: first.into_iter().chain(second).collect(), may_keep_old_key }
}

pub(crate) fn warn_of_replay(attempt: &AttemptView<'_>, failure: &HttpFailure) {
    if std::mem::replace(&mut attempt.log().lock().has_warned_of_replay, true) {
        return;
    }
    tracing::warn!(
        target: "saga_core::http",
        key = attempt.long_key(),
        %failure,
        "a repeated undo has found nothing, but the client may not have renewed its key, so the response may be a \
         replay: look for the effect at the service. Give the step a check, or call `key_header` if the service reads \
         its key from a header"
    );
}

fn is_signed(request: &http::Request<Bytes>) -> bool {
    let credentials = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok());
    // Only the scheme counts, because a random token can contain any word.
    let scheme = credentials.and_then(|value| value.split(' ').next()).unwrap_or_default().to_lowercase();
    let mut names = request.headers().keys().map(|name| name.as_str()).chain([&*scheme]);
    let is_marker =
        |part: &str| !NOT_SIGNATURES.contains(&part) && SIGNATURES.iter().any(|word| part.starts_with(word));
    names.any(|name| name.split(['-', '_']).any(is_marker))
}

fn renew_header(
    mut request: http::Request<Bytes>,
    style: &KeyStyle,
    keys: &[(String, String)],
) -> (http::Request<Bytes>, KeyStyle) {
    if let Some(value) = style.header.as_ref().and_then(|name| request.headers_mut().get_mut(name)) {
        let mut text = replace(value.as_bytes(), keys);
        if text == value.as_bytes() {
            // The form of this key is not known. Most services accept a UUID.
            let quote = if text.starts_with(b"\"") { "\"" } else { "" };
            text = format!("{quote}{}{quote}", uuid_of(&text)).into();
        }
        *value = HeaderValue::try_from(text).unwrap_or(value.clone());
    }
    let item = Some(format!("{} {ITEM}", style.item.as_deref().unwrap_or_default()));
    (request, KeyStyle { item, origin: KeyOrigin::Second, ..style.clone() })
}

/// Returns `None` if the request does not contain the undo's key.
fn renew_content(request: &http::Request<Bytes>, keys: &[(String, String)]) -> Option<http::Request<Bytes>> {
    let mut copy = request.clone().map(|body| Bytes::from(replace(&body, keys)));
    *copy.uri_mut() = Uri::try_from(replace(request.uri().to_string().as_bytes(), keys)).ok()?;
    for value in copy.headers_mut().values_mut() {
        let is_sensitive = value.is_sensitive();
        *value = HeaderValue::try_from(replace(value.as_bytes(), keys)).ok()?;
        value.set_sensitive(is_sensitive);
    }
    (copy.body() != request.body() || copy.uri() != request.uri() || copy.headers() != request.headers())
        .then_some(copy)
}

/// Returns each spelling of the undo's key with its replacement. Their lengths are equal, so any encoding stays valid.
fn replacements(attempt: &AttemptView<'_>) -> [(String, String); 4] {
    let [long, short, uuid] = attempt.key_in_each_form();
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
