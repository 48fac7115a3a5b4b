//! Keys for the items of one attempt.

use crate::digest::{digest, service, service_digest, target};
use crate::oauth::has_token_in_url;
use bytes::Bytes;
use http::Method;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use saga_engine::authoring::AttemptView;
use saga_model::contract::Idempotency;
use saga_model::key::KeyForm;
use sha2::{Digest, Sha256};
use std::cell::LazyCell;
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
/// under that key never settles the step, because it may concern only one item.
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

/// Returns an item for a write that needs no key, if another write has the call's key. Most services ignore the key of
/// such a write, so sharing it is no mistake to report. The others would replay the first response.
pub(crate) fn implicit_item(attempt: &AttemptView<'_>, request: &http::Request<Bytes>) -> Option<String> {
    // The first write of a first attempt needs no digest here, and its body may be large.
    let digest = LazyCell::new(|| digest(request));
    let is_key_taken = if matches!(*request.method(), Method::PUT | Method::DELETE) {
        is_later_put_or_delete(attempt, request, || *digest)
    } else if attempt.idempotency() == Some(Idempotency::Idempotent) {
        // A new key can only repeat a write, which the step allows. A used key could skip one. That does not hold for
        // its undo, which may rely on its key, as a refund does.
        follows_another_write(attempt, request, || *digest) || may_have_moved_on(attempt, request, || *digest)
    } else {
        false
    };
    is_key_taken.then(|| format!("{:016x}", *digest))
}

/// Returns whether a different write of this attempt holds a key at the request's service.
fn follows_another_write(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, digest: impl Fn() -> u64) -> bool {
    let (log, service) = (attempt.log().lock(), service(request));
    log.writes.iter().any(|((known, _), write)| *known == service && write.digest != digest())
}

/// Returns whether the request may be another operation than the first write to its service, by this attempt or an
/// earlier one. A step's only request is the same operation even if its retry has a new timestamp.
fn may_have_moved_on(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, digest: impl Fn() -> u64) -> bool {
    let service = service_digest(request);
    let first = attempt.first_write(service).or_else(|| attempt.earlier_write(service));
    let Some(first) = first.and_then(|first| first.content) else { return false };
    let has_several_requests = first.is_shared || attempt.log().lock().has_more_than_logins;
    first.target != target(request) || has_several_requests && first.request != digest() as u16
}

/// Returns whether a `PUT` or `DELETE` is not the call's first write to its service.
fn is_later_put_or_delete(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, digest: impl Fn() -> u64) -> bool {
    let (target, is_delete) = (target(request), request.method() == Method::DELETE);
    let (log, service, service_digest) = (attempt.log().lock(), service(request), service_digest(request));
    let own_first = attempt.first_write(service_digest).and_then(|first| first.content);
    let follows_postponed = log.has_postponed_write && own_first.is_some_and(|first| first.target != target);
    let is_later = follows_postponed || log.writes.keys().any(|(known, _)| *known == service);
    // Even a login can show progress, but a new token in the URL explains a changed request by itself.
    let has_looked = if has_token_in_url(request) { log.has_more_than_logins } else { log.has_requests };
    let may_have_skipped = attempt.is_retry() && has_looked;
    match attempt.earlier_write(service_digest).and_then(|earlier| earlier.content) {
        Some(first) if (first.target, first.request) == (target, digest() as u16) => false,
        // The URL names what a `PUT` replaces, whereas a `DELETE` may name its object in the body.
        Some(first) => is_later || may_have_skipped && (is_delete || first.target != target),
        None => {
            let is_known_by_key = !attempt.is_undo() && attempt.idempotency() != Some(Idempotency::Idempotent);
            is_later || may_have_skipped && is_delete && !is_known_by_key
        }
    }
}
