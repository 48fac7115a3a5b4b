//! Stops a request whose key would make the service repeat, skip or miss an effect.

use crate::digest::{LazyDigest, service};
use crate::failure::HttpFailure;
use crate::key_style::KeyStyle;
use crate::keys::may_deduplicate;
use crate::preset::Preset;
use crate::retries;
use bytes::Bytes;
use percent_encoding::percent_decode;
use saga_engine::authoring::{AttemptView, KeyedWrite};
use saga_model::contract::{Class, Idempotency};
use saga_model::exchange::{Failure, FailureReport};
use std::cell::LazyCell;

/// Applies all guards to a request that has its headers. A mistake fails the attempt, even if its function ignores the
/// error. Returns the use of the key if the request is the attempt's first with that key at its service.
pub(crate) fn check(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    style: &KeyStyle,
    preset: Option<Preset>,
    has_effect: bool,
    description: &str,
) -> Result<Option<FirstUse>, HttpFailure> {
    let checked = apply_guards(attempt, request, style, preset, has_effect, description);
    if let Err(failure) = &checked {
        // No retry can help. A refused undo opens a review, but a refused step would assert that it had no effect.
        let class = if attempt.is_undo() || attempt.is_lookup() { Class::Refused } else { Class::Unknown };
        attempt.log().lock().misuse.get_or_insert(FailureReport { class, ..FailureReport::of(failure) });
    }
    checked
}

fn apply_guards(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    style: &KeyStyle,
    preset: Option<Preset>,
    has_effect: bool,
    description: &str,
) -> Result<Option<FirstUse>, HttpFailure> {
    // A step sends its key as a UUID, and its undo names the effect by the long key. The service would find nothing.
    let text = LazyCell::new(|| searchable_text(request));
    let has_known_key_form = attempt.note_request(|| text.as_str(), has_effect);
    if !has_known_key_form {
        return Err(HttpFailure::key_mismatch(description));
    }
    if !has_effect {
        return Ok(None);
    }
    if is_forgotten(attempt, request, preset) {
        return Err(HttpFailure::key_forgotten(description));
    }
    let digest = LazyDigest::new(request);
    retries::check(attempt, request, &digest, style, description)?;
    let first_use = FirstUse::record(attempt, request, &digest, style, description)?;
    if let Some(preset) = preset {
        attempt.note_operation(preset.operation(request.uri()));
    }
    Ok(first_use)
}

/// Returns everything in which a request can name a key.
fn searchable_text(request: &http::Request<Bytes>) -> String {
    let uri = request.uri().to_string();
    let headers = request.headers().values().map(|value| value.as_bytes());
    let parts = [uri.as_bytes(), request.body()].into_iter().chain(headers);
    parts.map(|part| percent_decode(part).decode_utf8_lossy()).collect::<Vec<_>>().join("\n")
}

/// Returns whether the service may have forgotten the key by the time that this retry arrives.
///
/// A step declares no `ttl`, but its preset knows that PayPal keeps the key of an order for six hours. A later retry
/// would create a second order.
fn is_forgotten(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, preset: Option<Preset>) -> bool {
    let Some(ttl) = preset.and_then(|preset| preset.key_ttl(request.method(), request.uri())) else { return false };
    let Some(age) = attempt.undeclared_key_age() else { return false };
    // The first attempt of an undo also has an age, of zero, but it repeats nothing.
    attempt.is_retry() && age.saturating_add(attempt.time_left()) > ttl
}

/// An attempt's first use of a key at one service. No different write can have that key afterwards.
pub(crate) struct FirstUse {
    service_and_key: (String, Vec<u8>),
}

impl FirstUse {
    /// Records a write. Fails if a different write of the attempt has used its key.
    fn record(
        attempt: &AttemptView<'_>,
        request: &http::Request<Bytes>,
        digest: &LazyDigest<'_>,
        style: &KeyStyle,
        description: &str,
    ) -> Result<Option<FirstUse>, HttpFailure> {
        if !may_deduplicate(attempt) {
            return Ok(None);
        }
        let Some((_, key)) = style.find_header(request) else { return Ok(None) };
        let service_and_key = (service(request), key.as_bytes().to_vec());
        let write = KeyedWrite { digest: digest.full(), is_idempotent: request.method().is_idempotent() };
        let mut log = attempt.log().lock();
        let Some(first) = log.writes.get(&service_and_key) else {
            log.writes.insert(service_and_key.clone(), write);
            return Ok(Some(FirstUse { service_and_key }));
        };
        let is_repetition = *first == write;
        // Services ignore the keys of `PUT` and `DELETE` requests.
        let are_keys_ignored = first.is_idempotent && write.is_idempotent;
        if is_repetition || are_keys_ignored {
            return Ok(None);
        }
        drop(log);
        retries::note_shared_key(attempt, request);
        Err(HttpFailure::key_reused(description))
    }

    /// Frees the key for another write, unless a replay of this failure could hide that the other write was skipped.
    pub(crate) fn note_failure(self, attempt: &AttemptView<'_>, failure: &HttpFailure) {
        // A step that needs no key may try something else after a rejection, such as an update after a failed insert.
        let may_fall_back = attempt.idempotency() != Some(Idempotency::ByKey)
            && failure.status().is_some_and(|status| status.is_client_error());
        // A void is refused, and a refund follows. If the service replays the refusal, the refund visibly fails too.
        // But a replayed "not found" could pass for a success, because `send_optional` accepts it.
        let is_visible_refusal = failure.class() == Class::Refused && !failure.is_not_found();
        let is_transient = failure.class() == Class::Transient;
        if may_fall_back || is_visible_refusal || is_transient {
            let mut log = attempt.log().lock();
            log.writes.remove(&self.service_and_key);
            log.has_postponed_write |= is_transient;
        }
    }
}
