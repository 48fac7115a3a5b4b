//! Stops a request whose key would make the service repeat, skip or miss an effect.

use crate::context::KeyStyle;
use crate::digest::{digest, service};
use crate::failure::HttpFailure;
use crate::keys::may_deduplicate;
use crate::preset::Preset;
use crate::retries;
use bytes::Bytes;
use percent_encoding::percent_decode;
use saga_engine::authoring::{AttemptView, KeyedWrite};
use saga_model::contract::{Class, Idempotency};
use saga_model::exchange::{Failure, FailureReport};
use std::cell::LazyCell;

/// Applies all guards. A mistake fails the attempt, even if its function ignores the error.
pub(crate) fn check(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    style: &KeyStyle,
    preset: Option<Preset>,
    has_effect: bool,
    description: &str,
) -> Result<Option<Claim>, HttpFailure> {
    // A write without a key needs no digest.
    let digest = LazyCell::new(|| digest(request));
    let text = LazyCell::new(|| text(request));
    let checked = match attempt.note_request(|| text.as_str(), has_effect) {
        false => Err(HttpFailure::key_mismatch(description)),
        true if has_effect && is_forgotten(attempt, request, preset) => Err(HttpFailure::key_forgotten(description)),
        true if has_effect => retries::check(attempt, request, || *digest, style, description)
            .and_then(|()| Claim::new(attempt, request, || *digest, style, description)),
        true => Ok(None),
    };
    if let Some(preset) = preset.filter(|_| has_effect && checked.is_ok()) {
        attempt.note_operation(preset.operation(request.uri()));
    }
    checked.inspect_err(|failure| {
        // No retry can help. A refused undo opens a review, but a refused step would claim that it had no effect.
        let class = if attempt.is_undo() || attempt.is_lookup() { Class::Refused } else { Class::Unknown };
        attempt.log().lock().misuse.get_or_insert(FailureReport { class, ..FailureReport::of(failure) });
    })
}

/// Returns whether the service may have forgotten the key by the time that this retry arrives.
fn is_forgotten(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, preset: Option<Preset>) -> bool {
    let ttl = preset.and_then(|preset| preset.key_ttl(request.method(), request.uri()));
    match (attempt.undeclared_key_age(), ttl) {
        // The first attempt of an undo has an age of zero, and repeats nothing.
        (Some(age), Some(ttl)) => attempt.is_retry() && age.saturating_add(attempt.time_left()) > ttl,
        _ => false,
    }
}

/// Returns everything in which a request can name a key.
fn text(request: &http::Request<Bytes>) -> String {
    let uri = request.uri().to_string();
    let headers = request.headers().values().map(|value| value.as_bytes());
    let parts = [uri.as_bytes(), request.body()].into_iter().chain(headers);
    parts.map(|part| percent_decode(part).decode_utf8_lossy()).collect::<Vec<_>>().join("\n")
}

/// The first use of a key at one service.
pub(crate) struct Claim((String, Vec<u8>));

impl Claim {
    /// Records a write. Fails if a different write of the attempt has used its key.
    fn new(
        attempt: &AttemptView<'_>,
        request: &http::Request<Bytes>,
        digest: impl FnOnce() -> u64,
        style: &KeyStyle,
        description: &str,
    ) -> Result<Option<Claim>, HttpFailure> {
        let Some(header) = style.header.as_ref().filter(|_| may_deduplicate(attempt)) else { return Ok(None) };
        let Some(key) = request.headers().get(header) else { return Ok(None) };
        let slot = (service(request), key.as_bytes().to_vec());
        let write = KeyedWrite { digest: digest(), is_idempotent: request.method().is_idempotent() };
        let mut log = attempt.log().lock();
        let Some(first) = log.writes.get(&slot) else {
            log.writes.insert(slot.clone(), write);
            return Ok(Some(Claim(slot)));
        };
        // Services ignore the keys of `PUT` and `DELETE` requests.
        if *first == write || first.is_idempotent && write.is_idempotent {
            return Ok(None);
        }
        drop(log);
        retries::note_shared_key(attempt, request);
        Err(HttpFailure::key_reused(description))
    }

    /// Frees the key unless a replay of this failure could hide that a later write was skipped.
    pub(crate) fn fail(self, attempt: &AttemptView<'_>, failure: &HttpFailure) {
        // A step that needs no key may try something else after a rejection, such as an update after a failed insert.
        let may_fall_back = attempt.idempotency() != Some(Idempotency::ByKey)
            && failure.status().is_some_and(|status| status.is_client_error());
        // If the service replays a refusal, the next write fails too. Only "not found" could pass for a success.
        let is_refused = failure.class() == Class::Refused && !failure.is_not_found();
        let is_transient = failure.class() == Class::Transient;
        if may_fall_back || is_refused || is_transient {
            let mut log = attempt.log().lock();
            log.writes.remove(&self.0);
            log.has_postponed_write |= is_transient;
        }
    }
}
