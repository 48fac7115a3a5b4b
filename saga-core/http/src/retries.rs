//! Compares the first write of a retry with that of an earlier attempt, which may have taken effect.

use crate::digest::{LazyDigest, hash, response_digest, service_digest, target};
use crate::failure::HttpFailure;
use crate::key_style::KeyStyle;
use crate::keys::{KeyOrigin, may_deduplicate};
use crate::other_operation::is_other_keyed_write;
use bytes::Bytes;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Idempotency;
use saga_model::key::{FirstWrite, WriteContent};

/// Records the attempt's first write to a service. Fails if the service would execute it again, or take it for another
/// write.
pub(crate) fn check(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    digest: &LazyDigest<'_>,
    style: &KeyStyle,
    description: &str,
) -> Result<(), HttpFailure> {
    let is_put_or_delete = request.method().is_idempotent();
    // The client derives a key only for a write that may not be the first.
    if style.origin == KeyOrigin::Derived {
        if !is_put_or_delete {
            note_shared_key(attempt, request);
        }
        return Ok(());
    }
    let service = service_digest(request);
    if !may_deduplicate(attempt) || attempt.first_write(service).is_some() {
        return Ok(());
    }

    let earlier = attempt.earlier_write(service);
    let earlier_content = earlier.and_then(|earlier| earlier.content);
    // A step that is idempotent without a key is never stopped. It gets at most the warning.
    let relies_on_key = attempt.idempotency() == Some(Idempotency::ByKey);
    let Some((name, key)) = style.find_header(request) else {
        if relies_on_key && earlier_content.is_some_and(|earlier| has_dropped_key(earlier, request)) {
            return Err(HttpFailure::key_changed(description));
        }
        return Ok(());
    };
    let header = hash(&[name.as_ref(), &[style.is_quoted.into()]]) as u32;
    let current = WriteContent {
        key: hash(&[key.as_bytes()]) as u32,
        target: target(request),
        request: digest.short(),
        lookups: lookups_digest(attempt),
        is_item: style.origin == KeyOrigin::Chosen,
        is_shared: relies_on_key && earlier_content.is_some_and(|earlier| earlier.is_shared),
    };
    if relies_on_key && earlier.is_some_and(|earlier| has_changed_key(earlier, header, current)) {
        return Err(HttpFailure::key_changed(description));
    }
    // A write with an `item` may change, as with a new price for the same seat, because the item names its operation.
    if style.item.is_none()
        && let Some(earlier) = earlier_content
        && current.reuses_key_of(earlier)
    {
        if relies_on_key && !is_put_or_delete && is_other_keyed_write(attempt, earlier, current) {
            return Err(HttpFailure::request_changed(description));
        }
        warn_of_changed_request(attempt, description);
    }
    attempt.note_first_write(FirstWrite { service, header, content: Some(current) });
    Ok(())
}

/// Returns whether a write without a key repeats one that had a key, as after a deploy that adds `no_key_header()`.
///
/// That deploy is also the advised fix if two writes share a key that the service ignores, so it is accepted then.
fn has_dropped_key(earlier: WriteContent, request: &http::Request<Bytes>) -> bool {
    earlier.target == target(request) && !earlier.is_shared
}

/// Returns whether the service would not recognize the retry by its key: a deploy has moved the key to another header,
/// for example, or has added an `item` to the same request.
fn has_changed_key(earlier: FirstWrite, current_header: u32, current: WriteContent) -> bool {
    if earlier.header != current_header {
        return true;
    }
    let Some(earlier) = earlier.content else { return false };
    // Two items may have equal requests under different keys. For example, a step orders two equal tickets, and its
    // retry starts with the second.
    let are_items = earlier.is_item && current.is_item;
    earlier.request == current.request && earlier.key != current.key && !are_items
}

fn warn_of_changed_request(attempt: &AttemptView<'_>, description: &str) {
    // A subscriber that takes only warnings sees no spans, so the key has to name the call.
    tracing::warn!(
        target: "saga_core::http",
        key = attempt.long_key(),
        request = description,
        "a retry differs from the request that has used its key, so the service may replay the earlier response \
         instead of executing it: check that both are the same operation"
    );
}

/// Records that the attempt has several writes for one key. A retry may skip the first, and start with the next.
pub(crate) fn note_shared_key(attempt: &AttemptView<'_>, request: &http::Request<Bytes>) {
    let Some(mut first) = attempt.first_write(service_digest(request)) else { return };
    if let Some(content) = &mut first.content {
        content.is_shared = true;
    }
    attempt.note_first_write(first);
}

/// Records the response to a request without an effect, so that a retry can tell whether it has seen anything new.
/// `is_safe` says whether the method is safe, like `GET`, or the request is only read-only in this case.
///
/// The digests are added, so the order of concurrent lookups does not matter.
pub(crate) fn note_lookup(
    attempt: &AttemptView<'_>,
    description: &str,
    response: &http::Response<Bytes>,
    is_safe: bool,
    is_login: bool,
) {
    let is_compared = is_safe || attempt.is_undo();
    if !may_deduplicate(attempt) || !is_compared {
        return;
    }
    // Each login returns a new token, which says nothing about the work.
    let digest = if is_login { 0 } else { response_digest(description, response) };
    let mut log = attempt.log().lock();
    let sum = if is_safe { log.lookups.get_or_insert(0) } else { &mut log.read_only_digest };
    *sum = sum.wrapping_add(digest);
}

/// Returns the digest of the attempt's lookups so far, or `None` if none had a safe method.
///
/// An undo's read-only `POST` may be a search, but on its own it is often a login whose token the client does not
/// recognize. It therefore counts only beside a `GET` or `HEAD`.
fn lookups_digest(attempt: &AttemptView<'_>) -> Option<u16> {
    let log = attempt.log().lock();
    log.lookups.map(|digest| digest.wrapping_add(log.read_only_digest))
}
