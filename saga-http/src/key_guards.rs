//! Stops a request whose key would make the service repeat, skip or miss an effect.

use crate::context::KeyStyle;
use crate::failure::HttpFailure;
use crate::keys::service;
use bytes::Bytes;
use percent_encoding::percent_decode;
use saga_engine::authoring::{AttemptView, KeyedWrite};
use saga_model::contract::{Class, Idempotency};
use saga_model::exchange::{Failure, FailureReport};
use saga_model::key::{FirstWrite, WriteContent};
use serde_json::Value;
use sha2::{Digest, Sha256};

/// Applies all guards. A mistake fails the attempt, even if its function ignores the error.
pub(crate) fn check(
    attempt: &AttemptView<'_>,
    request: &http::Request<Bytes>,
    style: &KeyStyle,
    has_effect: bool,
    description: &str,
) -> Result<Option<Claim>, HttpFailure> {
    let checked = match attempt.note_request(|| text(request), has_effect) {
        false => Err(HttpFailure::key_mismatch(description)),
        true if has_effect => Claim::new(attempt, request, style, description),
        true => Ok(None),
    };
    checked.inspect_err(|failure| {
        // No retry can help. A refused undo opens a review, but a refused step would claim that it had no effect.
        let class = if attempt.is_undo() || attempt.is_lookup() { Class::Refused } else { Class::Unknown };
        attempt.log().lock().misuse.get_or_insert(FailureReport { class, ..FailureReport::of(failure) });
    })
}

/// Returns everything in which a request can name a key.
fn text(request: &http::Request<Bytes>) -> String {
    let uri = request.uri().to_string();
    let headers = request.headers().values().map(|value| value.as_bytes());
    let parts = [uri.as_bytes(), request.body()].into_iter().chain(headers);
    parts.map(|part| percent_decode(part).decode_utf8_lossy()).collect()
}

/// The first use of a key at one service.
pub(crate) struct Claim((String, Vec<u8>));

impl Claim {
    /// Records a write. Fails if a different write has used its key, or if it has been sent under another key.
    fn new(
        attempt: &AttemptView<'_>,
        request: &http::Request<Bytes>,
        style: &KeyStyle,
        description: &str,
    ) -> Result<Option<Claim>, HttpFailure> {
        let may_deduplicate = attempt.idempotency().is_some_and(|declared| declared != Idempotency::NotIdempotent);
        let Some(header) = style.header.as_ref().filter(|_| may_deduplicate) else { return Ok(None) };
        let Some(key) = request.headers().get(header) else { return Ok(None) };
        let slot = (service(request), key.as_bytes().to_vec());
        let write = KeyedWrite { digest: digest(request), is_idempotent: request.method().is_idempotent() };
        let (first_write, has_looked_up) = {
            let log = attempt.log().lock();
            (log.first_write, log.has_looked_up)
        };
        if first_write.is_none() && !write.is_idempotent && attempt.idempotency() == Some(Idempotency::ByKey) {
            let was_chosen =
                attempt.earlier_write().and_then(|write| write.content).is_some_and(|write| write.is_chosen);
            let content = WriteContent {
                key: hash(&[key.as_bytes()]) as u32,
                request: write.digest as u16,
                is_item: style.item.is_some(),
                is_chosen: has_looked_up || was_chosen,
            };
            let header = hash(&[header.as_ref(), &[style.is_quoted.into()]]) as u32;
            let own = FirstWrite { service: hash(&[slot.0.as_bytes()]) as u32, header, content: Some(content) };
            match attempt.earlier_write() {
                Some(earlier) if earlier.is_repeated_by(own) => return Err(HttpFailure::key_changed(description)),
                Some(earlier) if earlier.hides(own) => return Err(HttpFailure::key_reused(description)),
                _ => attempt.note_first_write(own),
            }
        }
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
        // A retry may skip the write that was sent, and start with this one.
        if let Some(mut sent) = first_write {
            sent.content.iter_mut().for_each(|content| content.is_chosen = true);
            attempt.note_first_write(sent);
        }
        Err(HttpFailure::key_reused(description))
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
    json.iter_mut().for_each(Value::sort_all_objects);
    let body = json.map_or_else(|| request.body().clone(), |json| json.to_string().into());
    hash(&[request.method().as_str().as_bytes(), request.uri().to_string().as_bytes(), &body])
}

/// Journals store the result, so it must never change.
fn hash(parts: &[&[u8]]) -> u64 {
    let digest =
        parts.iter().fold(Sha256::new(), |hasher, part| hasher.chain_update(part).chain_update(" ")).finalize();
    digest.iter().take(8).fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_of_a_request_never_changes() {
        let request = http::Request::post("https://bank.test/refunds").body(Bytes::from(r#"{"b": 1, "a": 2}"#));
        assert_eq!(request.map(|request| digest(&request)).ok(), Some(0x1cca_1268_a291_2661));
    }
}
