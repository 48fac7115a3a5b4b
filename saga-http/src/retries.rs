//! Compares the writes of a retry with those of an earlier attempt, which may have taken effect.

use crate::context::KeyStyle;
use crate::digest::{hash, service_slot, target};
use crate::failure::HttpFailure;
use crate::keys::KeyOrigin;
use bytes::Bytes;
use http::Method;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Idempotency;
use saga_model::key::{FirstWrite, WriteContent, WriteSlot};

/// Records a write if it is the first in its slot, and then returns that slot. Fails if the service would execute the
/// write again, or take it for another one.
pub(crate) fn check(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    digest: impl FnOnce() -> u64,
    style: &KeyStyle,
    description: &str,
) -> Result<Option<WriteSlot>, HttpFailure> {
    if attempt.idempotency() != Some(Idempotency::ByKey) || style.origin == KeyOrigin::Derived {
        return Ok(None);
    }
    let item = style.item.as_ref().filter(|_| style.origin != KeyOrigin::Chosen);
    let slot = WriteSlot { resource: item.map(|item| hash(&[item.as_bytes()]) as u16), ..service_slot(request) };
    if attempt.first_write(slot).is_some() {
        return Ok(None);
    }
    let (earlier, target) = (attempt.earlier_write(slot), target(request));
    let sent = earlier.and_then(|earlier| earlier.content);
    let Some((name, key)) = style.header.as_ref().and_then(|name| Some((name, request.headers().get(name)?))) else {
        // Dropping the header is the advised fix for a shared key that the service ignores.
        let has_lost_key = sent.is_some_and(|sent| sent.target == target && !sent.is_shared);
        return if has_lost_key { Err(HttpFailure::key_changed(description)) } else { Ok(None) };
    };
    let header = hash(&[name.as_ref(), &[style.is_quoted.into()]]) as u32;
    let shares_url = style.origin == KeyOrigin::Resource { is_first: false };
    let own = WriteContent {
        key: hash(&[key.as_bytes()]) as u32,
        target,
        request: digest() as u16,
        lookups: attempt.log().lock().lookups,
        is_item: style.origin == KeyOrigin::Chosen,
        is_shared: shares_url || sent.is_some_and(|sent| sent.is_shared),
    };
    // Two items may have equal requests.
    let has_new_key = |sent: WriteContent| {
        (sent.target, sent.request) == (own.target, own.request)
            && sent.key != own.key
            && !(sent.is_item && own.is_item)
    };
    if earlier.is_some_and(|earlier| earlier.header != header) || sent.is_some_and(has_new_key) {
        return Err(HttpFailure::key_changed(description));
    }
    // An item names its operation, and so does a key that the code sets on an idempotent method.
    let is_named = own.is_item && (style.item.is_some() || request.method().is_idempotent());
    let is_another =
        !is_named && request.method() != Method::DELETE && sent.is_some_and(|sent| may_be_another(sent, own));
    if is_another || shares_url && note_shared(attempt, |_, first| first.target == target) {
        return Err(HttpFailure::request_changed(description));
    }
    attempt.note_first_write(FirstWrite { slot, header, content: Some(own) });
    Ok(Some(slot))
}

/// Returns whether the code may have moved on to another operation under the same key: it has several, or its lookups
/// show something new. Otherwise a different request is the same operation with a new timestamp, or from corrected code.
fn may_be_another(sent: WriteContent, own: WriteContent) -> bool {
    let has_news = own.lookups.is_some() && own.lookups != sent.lookups;
    sent.key == own.key && sent.request != own.request && (own.is_shared || has_news)
}

/// Records that the selected writes are each one of several, so that a retry may start with the next instead. Returns
/// whether this attempt may have done that.
pub(crate) fn note_shared(attempt: &AttemptView<'_>, select: impl Fn(WriteSlot, WriteContent) -> bool) -> bool {
    let mut has_moved_on = false;
    for first in attempt.first_writes() {
        let Some(own) = first.content.filter(|own| select(first.slot, *own)) else { continue };
        let (own, earlier) = (WriteContent { is_shared: true, ..own }, attempt.earlier_write(first.slot));
        has_moved_on |= earlier.and_then(|earlier| earlier.content).is_some_and(|sent| may_be_another(sent, own));
        attempt.note_first_write(FirstWrite { content: Some(own), ..first });
    }
    has_moved_on
}

/// Records the response to a `GET` or `HEAD` request. The order of concurrent lookups does not matter.
pub(crate) fn note_lookup(attempt: &AttemptView<'_>, description: &str, response: &http::Response<Bytes>) {
    if attempt.idempotency() == Some(Idempotency::ByKey) && !attempt.is_lookup() {
        let digest = hash(&[description.as_bytes(), response.status().as_str().as_bytes(), response.body()]) as u16;
        let lookups = &mut attempt.log().lock().lookups;
        *lookups = Some(digest.wrapping_add(lookups.unwrap_or_default()));
    }
}
