//! Digests of requests and responses. Journals store them and keys contain them, so they must never change.

use bytes::Bytes;
use http::header::DATE;
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::cell::OnceCell;

/// The digest of a request's method, URL and body. It is computed on first use, because a body may be large.
pub(crate) struct LazyDigest<'a> {
    request: &'a http::Request<Bytes>,
    digest: OnceCell<u64>,
}

impl<'a> LazyDigest<'a> {
    pub(crate) fn new(request: &'a http::Request<Bytes>) -> Self {
        LazyDigest { request, digest: OnceCell::new() }
    }

    pub(crate) fn full(&self) -> u64 {
        *self.digest.get_or_init(|| digest(self.request))
    }

    /// Returns the part that a journal stores, which is too short to reveal a secret.
    pub(crate) fn short(&self) -> u16 {
        self.full() as u16
    }
}

fn digest(request: &http::Request<Bytes>) -> u64 {
    let body = normalized(request.body());
    hash(&[request.method().as_str().as_bytes(), request.uri().to_string().as_bytes(), &body])
}

/// Sorts the fields of a JSON body, and removes the `id` that only pairs a JSON-RPC request with its response.
fn normalized(body: &Bytes) -> Bytes {
    let Ok(mut json) = serde_json::from_slice::<Value>(body) else { return body.clone() };
    if let Some(fields) = json.as_object_mut()
        && fields.contains_key("jsonrpc")
    {
        fields.remove("id");
    }
    json.sort_all_objects();
    json.to_string().into()
}

/// Returns the host and the port, which identify a service.
pub(crate) fn service(request: &http::Request<Bytes>) -> String {
    request.uri().authority().map(ToString::to_string).unwrap_or_default()
}

pub(crate) fn service_digest(request: &http::Request<Bytes>) -> u32 {
    hash(&[service(request).as_bytes()]) as u32
}

/// Returns a digest of the method and the resource.
pub(crate) fn target(request: &http::Request<Bytes>) -> u16 {
    // The query is part of the resource that a `PUT` replaces. That of a `POST` may hold a token or a signature.
    let query = if request.method() == http::Method::PUT { request.uri().query().unwrap_or_default() } else { "" };
    hash(&[request.method().as_str(), request.uri().path(), query].map(str::as_bytes)) as u16
}

pub(crate) fn response_digest(description: &str, response: &http::Response<Bytes>) -> u16 {
    let status = response.status();
    let mut parts = vec![description.as_bytes(), status.as_str().as_bytes(), response.body()];
    // Headers often vary, so they count only if they are the whole answer, as for a `HEAD` request.
    if response.body().is_empty() {
        let headers = response.headers().iter().filter(|(name, _)| **name != DATE);
        parts.extend(headers.map(|(_, value)| value.as_bytes()));
    }
    hash(&parts) as u16
}

pub(crate) fn hash(parts: &[&[u8]]) -> u64 {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update(part);
        hasher.update(" ");
    }
    hasher.finalize().iter().take(8).fold(0, |number, byte| (number << 8) | u64::from(*byte))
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
