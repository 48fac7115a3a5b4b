//! Keys for the items of one attempt, and the guards against a key that is reused or has the wrong form.

use crate::failure::HttpFailure;
use bytes::Bytes;
use http::{HeaderName, Method};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode, utf8_percent_encode};
use saga_engine::authoring::{AttemptView, KeyedWrite};
use saga_model::contract::{Class, Idempotency};
use saga_model::exchange::{Failure, FailureReport};
use saga_model::key::KeyForm;
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Derives the key that [`Request::item`](crate::Request::item) sends. A check or an undo identifies the item by
/// `item_key(cx.effect_key(), item)`, or with `effect_key_in` if the step sends another form.
///
/// A short key yields 32 characters, a UUID yields a UUID, and any other key gets a suffix. Provider reports,
/// reconciliation and search do not recognize the result, so also put the step's own key into the request. A report
/// under that key never settles the step, because it may concern only one item.
pub fn item_key(key: impl AsRef<str>, item: impl fmt::Display) -> String {
    // Other systems store these keys, so the encoding must never change.
    let long = format!("{}:item:{}", key.as_ref(), utf8_percent_encode(&item.to_string(), NON_ALPHANUMERIC));
    let hash = || Sha256::digest(&long).iter().take(16).fold(0, |number, byte| (number << 8) | u128::from(*byte));
    match KeyForm::of(key.as_ref()) {
        Some(KeyForm::Short) => format!("{:032X}", hash()),
        Some(KeyForm::Uuid) => uuid::Builder::from_random_bytes(hash().to_be_bytes()).into_uuid().to_string(),
        _ => long,
    }
}

/// Returns an item for a `PUT` or `DELETE` whose key another write may have used. Most services ignore the key of these
/// methods, so sharing it is no mistake to report. The others would replay the first response.
pub(crate) fn implicit_item(attempt: &AttemptView<'_>, request: &http::Request<Bytes>) -> Option<String> {
    let needs_item = matches!(*request.method(), Method::PUT | Method::DELETE) && {
        let log = attempt.log().lock();
        // An undo that lists the remaining items starts each retry with another one.
        let may_skip_items = attempt.is_undo() && attempt.is_retry() && log.has_requests;
        may_skip_items || log.writes.keys().any(|(known, _)| *known == service(request))
    };
    needs_item.then(|| {
        let digest = Sha256::new().chain_update(request.uri().to_string()).chain_update(request.body()).finalize();
        digest.iter().take(8).map(|byte| format!("{byte:02x}")).collect()
    })
}

fn service(request: &http::Request<Bytes>) -> String {
    request.uri().authority().map(ToString::to_string).unwrap_or_default()
}

/// Fails the whole attempt if a request names the step's effect only in forms that the service has not seen. A retry
/// would repeat the effect, and a check or an undo would miss it.
pub(crate) fn check_form(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    has_effect: bool,
    description: &str,
) -> Result<(), HttpFailure> {
    let text = || {
        let uri = request.uri().to_string();
        let headers = request.headers().values().map(|value| value.as_bytes());
        let parts = [uri.as_bytes(), request.body()].into_iter().chain(headers);
        parts.map(|part| percent_decode(part).decode_utf8_lossy()).collect()
    };
    if attempt.note_request(text, has_effect) {
        Ok(())
    } else {
        Err(fail_attempt(attempt, HttpFailure::key_mismatch(description)))
    }
}

/// Makes the attempt fail with this mistake, even if its function ignores the error.
fn fail_attempt(attempt: &AttemptView<'_>, failure: HttpFailure) -> HttpFailure {
    // No retry can help. A refused undo opens a review, but a refused step would claim that it had no effect.
    let class = if attempt.is_undo() || attempt.is_lookup() { Class::Refused } else { Class::Unknown };
    attempt.log().lock().misuse.get_or_insert(FailureReport { class, ..FailureReport::of(&failure) });
    failure
}

/// The first use of a key at one service.
pub(crate) struct Claim((String, Vec<u8>));

impl Claim {
    /// Records a write. Fails the whole attempt if a different write has used the key, because the service would
    /// replay its first response.
    pub(crate) fn new(
        attempt: &AttemptView<'_>,
        request: &http::Request<Bytes>,
        header: &HeaderName,
        description: &str,
    ) -> Result<Option<Claim>, HttpFailure> {
        let may_deduplicate = attempt.idempotency().is_some_and(|declared| declared != Idempotency::NotIdempotent);
        let Some(key) = request.headers().get(header).filter(|_| may_deduplicate) else { return Ok(None) };
        let slot = (service(request), key.as_bytes().to_vec());
        let write = KeyedWrite { digest: digest(request), is_idempotent: request.method().is_idempotent() };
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
        Err(fail_attempt(attempt, HttpFailure::key_reused(description)))
    }

    /// Frees the key unless a replay of this failure could hide that a later write was skipped.
    pub(crate) fn fail(self, attempt: &AttemptView<'_>, failure: &HttpFailure) {
        // A step that needs no key may try something else after a rejection, such as an update after a failed insert.
        let may_fall_back = attempt.idempotency() != Some(Idempotency::ByKey)
            && failure.status().is_some_and(|status| status.is_client_error());
        // If the service replays a refusal, the next write fails too. Only "not found" could pass for a success.
        let is_refused = failure.class() == Class::Refused && !failure.is_not_found();
        if may_fall_back || is_refused || failure.class() == Class::Transient {
            attempt.log().lock().writes.remove(&self.0);
        }
    }
}

/// Ignores the order of JSON fields, and the `id` that only pairs a JSON-RPC request with its response.
fn digest(request: &http::Request<Bytes>) -> u64 {
    let mut json = serde_json::from_slice::<Value>(request.body()).ok();
    if let Some(fields) = json.as_mut().and_then(Value::as_object_mut).filter(|fields| fields.contains_key("jsonrpc")) {
        fields.remove("id");
    }
    let mut hasher = DefaultHasher::new();
    (request.method(), request.uri(), json.ok_or(request.body())).hash(&mut hasher);
    hasher.finish()
}
