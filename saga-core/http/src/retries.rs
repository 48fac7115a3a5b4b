//! Compares the first write of a retry with that of an earlier attempt, which may have taken effect.

use crate::context::KeyStyle;
use crate::digest::{hash, response_digest, service_digest, target};
use crate::failure::HttpFailure;
use crate::keys::{KeyOrigin, may_deduplicate};
use bytes::Bytes;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Idempotency;
use saga_model::key::{FirstWrite, WriteContent};

/// Records the attempt's first write. Fails if the service would execute it again, or take it for another write.
pub(crate) fn check(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    digest: impl FnOnce() -> u64,
    style: &KeyStyle,
    description: &str,
) -> Result<(), HttpFailure> {
    let service = service_digest(request);
    if style.origin == KeyOrigin::Derived && !request.method().is_idempotent() {
        note_shared_key(attempt, request);
    }
    if !may_deduplicate(attempt) || style.origin == KeyOrigin::Derived || attempt.first_write(service).is_some() {
        return Ok(());
    }
    let recorded = attempt.earlier_write(service);
    // A step that needs no key gets only a warning.
    let earlier = recorded.filter(|_| attempt.idempotency() == Some(Idempotency::ByKey));
    let sent = earlier.and_then(|earlier| earlier.content);
    let Some((name, key)) = style.header.as_ref().and_then(|name| Some((name, request.headers().get(name)?))) else {
        // Dropping the header is the advised fix for a shared key that the service ignores.
        let has_lost_key = sent.is_some_and(|sent| sent.target == target(request) && !sent.is_shared);
        return if has_lost_key { Err(HttpFailure::key_changed(description)) } else { Ok(()) };
    };
    let header = hash(&[name.as_ref(), &[style.is_quoted.into()]]) as u32;
    let own = WriteContent {
        key: hash(&[key.as_bytes()]) as u32,
        target: target(request),
        request: digest() as u16,
        lookups: lookups(attempt),
        is_item: style.origin == KeyOrigin::Chosen,
        is_shared: sent.is_some_and(|sent| sent.is_shared),
    };
    // Two items may have equal requests.
    let has_new_key =
        |sent: WriteContent| sent.request == own.request && sent.key != own.key && !(sent.is_item && own.is_item);
    if earlier.is_some_and(|earlier| earlier.header != header) || sent.is_some_and(has_new_key) {
        return Err(HttpFailure::key_changed(description));
    }
    let recorded_content = recorded.and_then(|write| write.content);
    // An item names its operation, whatever the request.
    if style.item.is_none() && recorded_content.is_some_and(|sent| own.reuses_key_of(sent)) {
        if !request.method().is_idempotent() && sent.is_some_and(|sent| may_be_another(attempt, sent, own)) {
            return Err(HttpFailure::request_changed(description));
        }
        // The key names the call, because a subscriber at this level has no spans.
        tracing::warn!(
            target: "saga_core::http",
            key = attempt.long_key(),
            request = description,
            "a retry differs from the request that has used its key, so the service may replay the earlier response \
             instead of executing it: check that both are the same operation"
        );
    }
    attempt.note_first_write(FirstWrite { service, header, content: Some(own) });
    Ok(())
}

/// Returns whether the code may have moved on to another operation: it has several, or its lookups show something new.
/// Otherwise a different request is the same operation with a new timestamp, or from corrected code.
fn may_be_another(attempt: &AttemptView<'_>, sent: WriteContent, own: WriteContent) -> bool {
    let have_lookups_changed = own.lookups.is_some_and(|digest| digest != sent.lookups.unwrap_or(0));
    // `idempotent(key)` declares one operation, which may fetch a new price or token.
    sent.is_shared || have_lookups_changed && (attempt.is_undo() || sent.target != own.target)
}

/// Records that the attempt has several writes for one key. A retry may skip the first, and start with the next.
pub(crate) fn note_shared_key(attempt: &AttemptView<'_>, request: &http::Request<Bytes>) {
    let Some(mut first) = attempt.first_write(service_digest(request)) else { return };
    first.content.iter_mut().for_each(|content| content.is_shared = true);
    attempt.note_first_write(first);
}

/// Records the response to a request without an effect. The order of concurrent lookups does not matter.
/// `response` is `None` for a token.
pub(crate) fn note_lookup(
    attempt: &AttemptView<'_>,
    is_safe: bool,
    description: &str,
    response: Option<&http::Response<Bytes>>,
) {
    if !may_deduplicate(attempt) || !(is_safe || attempt.is_undo()) {
        return;
    }
    let digest = response.map_or(0, |response| response_digest(description, response));
    let mut log = attempt.log().lock();
    let sum = if is_safe { log.lookups.get_or_insert(0) } else { &mut log.read_only_digest };
    *sum = sum.wrapping_add(digest);
}

/// Other read-only requests count only beside a `GET` or `HEAD`. On its own, such a request is often a login.
fn lookups(attempt: &AttemptView<'_>) -> Option<u16> {
    let log = attempt.log().lock();
    log.lookups.map(|digest| digest.wrapping_add(log.read_only_digest))
}
