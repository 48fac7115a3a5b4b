//! Digests of requests and responses. Journals store them and keys contain them, so they must never change.

use bytes::Bytes;
use http::header::DATE;
use serde_json::Value;
use sha2::{Digest, Sha256};

pub(crate) fn service(request: &http::Request<Bytes>) -> String {
    request.uri().authority().map(ToString::to_string).unwrap_or_default()
}

pub(crate) fn service_digest(request: &http::Request<Bytes>) -> u32 {
    hash(&[service(request).as_bytes()]) as u32
}

/// The query is part of the resource that a `PUT` replaces. That of a `POST` may hold a token or a signature.
pub(crate) fn target(request: &http::Request<Bytes>) -> u16 {
    let query = request.uri().query().filter(|_| request.method() == http::Method::PUT).unwrap_or_default();
    hash(&[request.method().as_str(), request.uri().path(), query].map(str::as_bytes)) as u16
}

/// Ignores the order of JSON fields, and the `id` that only pairs a JSON-RPC request with its response.
pub(crate) fn digest(request: &http::Request<Bytes>) -> u64 {
    let mut json = serde_json::from_slice::<Value>(request.body()).ok();
    if let Some(fields) = json.as_mut().and_then(Value::as_object_mut).filter(|fields| fields.contains_key("jsonrpc")) {
        fields.remove("id");
    }
    json.iter_mut().for_each(Value::sort_all_objects);
    let body = json.map_or_else(|| request.body().clone(), |json| json.to_string().into());
    hash(&[request.method().as_str().as_bytes(), request.uri().to_string().as_bytes(), &body])
}

pub(crate) fn response_digest(description: &str, response: &http::Response<Bytes>) -> u16 {
    let status = response.status();
    let mut parts = vec![description.as_bytes(), status.as_str().as_bytes(), response.body()];
    // Headers often vary, so they count only if they are the whole answer.
    let headers = response.headers().iter().filter(|(name, _)| response.body().is_empty() && **name != DATE);
    parts.extend(headers.map(|(_, value)| value.as_bytes()));
    hash(&parts) as u16
}

pub(crate) fn hash(parts: &[&[u8]]) -> u64 {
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
