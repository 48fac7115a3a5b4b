//! Judges whether a write may be another operation than the one that has used the call's key.
//!
//! A step creates an account, and then a card for it. Its retry finds the account, and so starts with the card. Under
//! the same key, the service would replay the account's response, and never create the card. But a retry that only has
//! a new timestamp in its body is the same operation, and must keep its key.
//!
//! The client cannot always tell these apart. The cost of a wrong guess depends on the write, so there are three rules:
//!
//! | the write | rule | if it may be another operation | cost of a wrong yes |
//! | --- | --- | --- | --- |
//! | a `PUT` or `DELETE` | [`is_other_put_or_delete`] | it gets its own key | a harmless repetition |
//! | any other in an `idempotent` step | [`is_other_keyless_write`] | it gets its own key | a harmless repetition |
//! | any other in an `idempotent(key)` step or an undo | [`is_other_keyed_write`] | it is not sent | a review |
//!
//! The first two rules choose keys, so open runs depend on their exact results.
//!
//! The rules compare a write with three records for its service: `earlier_write` is the first write of an earlier
//! attempt, `first_write` is the first one of this attempt, and the log's `writes` are all of this attempt that hold a
//! key.

use crate::digest::{LazyDigest, service, service_digest, target};
use crate::oauth::has_token_in_url;
use bytes::Bytes;
use http::Method;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Idempotency;
use saga_model::key::WriteContent;

/// Returns whether a write without an `item` gets a key that is derived from its URL and body, instead of the call's.
///
/// This concerns only writes that are safe to repeat. Most services ignore their keys, so sharing one is no mistake to
/// report. The other services would replay their first response.
pub(crate) fn needs_own_key(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    digest: &LazyDigest<'_>,
) -> bool {
    if matches!(*request.method(), Method::PUT | Method::DELETE) {
        return is_other_put_or_delete(attempt, request, digest);
    }
    // The undo of such a step does not count as idempotent: it may rely on its key, as a refund does.
    let is_idempotent_without_key = attempt.idempotency() == Some(Idempotency::Idempotent);
    is_idempotent_without_key && is_other_keyless_write(attempt, request, digest)
}

/// Returns whether a `PUT` or `DELETE` may not be the call's first write to its service.
fn is_other_put_or_delete(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, digest: &LazyDigest<'_>) -> bool {
    let service = service_digest(request);
    let target = target(request);
    let earlier = attempt.earlier_write(service).and_then(|write| write.content);
    let repeats_earlier = earlier.is_some_and(|earlier| earlier.target == target && earlier.request == digest.short());
    if repeats_earlier {
        return false;
    }
    if follows_any_write(attempt, request) || follows_postponed_write(attempt, service, target) {
        return true;
    }
    if !may_have_skipped_a_write(attempt, request) {
        return false;
    }
    let is_delete = request.method() == Method::DELETE;
    match earlier {
        // A retry's `PUT` to the same URL replaces the same resource, even with a new body. But a `DELETE` may name its
        // object in the body.
        Some(earlier) => is_delete || earlier.target != target,
        // Nothing is recorded, as after a worker has died. An undo that deletes the remaining seats may have deleted
        // others under its key. But a step that is not idempotent by itself keeps the key by which its effect is known.
        None if is_delete => attempt.is_undo() || attempt.idempotency() == Some(Idempotency::Idempotent),
        None => false,
    }
}

/// Returns whether any write of this attempt holds a key at the request's service.
fn follows_any_write(attempt: &AttemptView<'_>, request: &http::Request<Bytes>) -> bool {
    let service = service(request);
    attempt.log().lock().writes.keys().any(|(known, _)| *known == service)
}

/// Returns whether the attempt's first write to the service is left for a retry, and went to another URL.
///
/// For example, a step's first write is throttled, and the step goes on to another URL. The first write holds no key
/// now, but the retry will send it under the call's key again.
fn follows_postponed_write(attempt: &AttemptView<'_>, service: u32, target: u16) -> bool {
    let first = attempt.first_write(service).and_then(|write| write.content);
    attempt.log().lock().has_postponed_write && first.is_some_and(|first| first.target != target)
}

/// Returns whether this is a retry that may have learned from a response that an earlier write is done.
fn may_have_skipped_a_write(attempt: &AttemptView<'_>, request: &http::Request<Bytes>) -> bool {
    if !attempt.is_retry() {
        return false;
    }
    let log = attempt.log().lock();
    if has_token_in_url(request) {
        // A retry only logs in, and sends its write again with the new token in the URL. The token explains why the
        // request has changed, so the login does not count.
        log.has_non_login_requests
    } else {
        // The response to a login may also list what is left to do, so any request counts.
        log.has_requests
    }
}

/// Returns whether a write of a step that is `idempotent` without a key may not be its first write to the service.
///
/// A new key can only repeat the write, which the step allows, whereas a used key could skip it. So this rule errs
/// towards a new key.
fn is_other_keyless_write(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, digest: &LazyDigest<'_>) -> bool {
    if follows_different_write(attempt, request, digest) {
        return true;
    }
    let service = service_digest(request);
    // If this attempt has not written yet, the call's key belongs to the write with which an earlier attempt began.
    let first_write = attempt.first_write(service).or_else(|| attempt.earlier_write(service));
    let Some(first) = first_write.and_then(|write| write.content) else { return false };
    if first.target != target(request) {
        return true;
    }
    // If a step has only one request, a changed body, such as one with a new timestamp, is still the same operation.
    let has_several_requests = first.is_shared || attempt.log().lock().has_non_login_requests;
    has_several_requests && first.request != digest.short()
}

/// Returns whether a different write of this attempt holds a key at the request's service.
fn follows_different_write(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, digest: &LazyDigest<'_>) -> bool {
    let service = service(request);
    let log = attempt.log().lock();
    log.writes.iter().any(|((known, _), write)| *known == service && write.digest != digest.full())
}

/// Returns whether the first write of a retry, which differs from the `earlier` one under the same key, may be another
/// operation. Otherwise it is taken for the same one with a new timestamp, or from corrected code.
///
/// A new key could double the effect here, so the only safe answer to a doubt is a review. This rule therefore needs
/// more evidence than the others.
pub(crate) fn is_other_keyed_write(attempt: &AttemptView<'_>, earlier: WriteContent, current: WriteContent) -> bool {
    // The earlier attempt went on to a second write, so the code is known to have several operations.
    if earlier.is_shared {
        return true;
    }
    let have_lookups_changed = current.lookups.is_some_and(|digest| digest != earlier.lookups.unwrap_or(0));
    if attempt.is_undo() {
        // The URL need not differ: an undo may list the remaining seats, and release each through the same URL.
        return have_lookups_changed;
    }
    // A step fetches a new price, and sends it to the same URL. That is the one operation that `idempotent(key)`
    // declares, so only another URL counts.
    have_lookups_changed && earlier.target != current.target
}
