//! A recorded request and the mock's response.

use crate::world::World;
use bytes::Bytes;
use http::{HeaderValue, Method, StatusCode};
use percent_encoding::percent_decode;
use saga_http::intercept::{KeyOrigin, Outgoing};
use saga_model::key::{KeyForm, KeyTarget};
use serde_json::Value;

#[derive(Debug, Clone)]
pub(crate) struct Exchange {
    pub(super) outgoing: Outgoing,
    /// The number of the attempt that sent the request.
    pub(super) attempt: u32,
    /// The mock's response, even if the step did not get it. `None` if the request did not arrive.
    pub(super) response: Option<http::Response<Bytes>>,
}

impl Exchange {
    pub(super) fn request(&self) -> &http::Request<Bytes> {
        &self.outgoing.request
    }

    pub(super) fn describe(&self) -> String {
        format!("{} {}", self.request().method(), self.request().uri().path())
    }

    /// Returns the value of the idempotency key's header.
    pub(super) fn key(&self) -> Option<&HeaderValue> {
        self.request().headers().get(self.outgoing.key_header.as_ref()?)
    }

    pub(super) fn has_derived_key(&self) -> bool {
        self.outgoing.key_origin == KeyOrigin::Derived
    }

    /// Whether both requests have the same key. A key that the HTTP client has derived matches any other, because a
    /// difference there is no mistake in the user's code. The mock still sees the difference.
    pub(super) fn has_same_key(&self, other: &Exchange) -> bool {
        self.key() == other.key() || self.has_derived_key() || other.has_derived_key()
    }

    /// Whether HTTP itself defines that repeating the request changes nothing.
    pub(super) fn has_idempotent_method(&self) -> bool {
        matches!(*self.request().method(), Method::PUT | Method::DELETE)
    }

    /// GraphQL and JSON-RPC send lookups and writes to one URL. These count as different targets.
    pub(super) fn has_same_target(&self, other: &Exchange) -> bool {
        (self.request().method(), self.request().uri()) == (other.request().method(), other.request().uri())
            && self.outgoing.has_effect == other.outgoing.has_effect
    }

    /// Ignores the order of JSON fields, which is random for a `HashMap`.
    pub(super) fn has_same_body(&self, other: &Exchange) -> bool {
        let own = self.request().body();
        let other = other.request().body();
        own == other || message(own).is_some_and(|own| Some(own) == message(other))
    }

    pub(super) fn status(&self) -> Option<StatusCode> {
        self.response.as_ref().map(http::Response::status)
    }

    /// Whether the mock answered with a 2xx status.
    pub(super) fn was_accepted(&self) -> bool {
        self.status().is_some_and(|status| status.is_success())
    }

    pub(super) fn response_body(&self) -> &[u8] {
        self.response.as_ref().map_or(&[], |response| response.body())
    }

    /// Returns the request's URL, headers and body, decoded and in lower case, without the key's header.
    pub(super) fn content(&self) -> String {
        let request = self.request();
        let is_content = |name: &http::HeaderName| {
            Some(name) != self.outgoing.key_header.as_ref()
                && !["authorization", "content-length", "content-type", "user-agent", "x-request-timeout-ms"]
                    .contains(&name.as_str())
        };
        let target = request.uri().path_and_query().map_or("", |target| target.as_str());
        let headers = request.headers().iter().filter(|(name, _)| is_content(name)).map(|(_, value)| value.as_bytes());
        let parts: Vec<&[u8]> = [target.as_bytes(), request.body()].into_iter().chain(headers).collect();
        decode(&parts.join(&b' '))
    }

    /// Whether the request contains `text` anywhere.
    pub(super) fn mentions(&self, text: &str) -> bool {
        self.content().contains(text) || self.key().is_some_and(|key| decode(key.as_bytes()).contains(text))
    }
}

fn decode(bytes: &[u8]) -> String {
    percent_decode(bytes).decode_utf8_lossy().to_lowercase()
}

pub(super) fn json(bytes: &[u8]) -> Option<Value> {
    serde_json::from_slice(bytes).ok()
}

/// Parses a JSON body, without the `id` that only pairs a JSON-RPC request with its response.
pub(super) fn message(bytes: &[u8]) -> Option<Value> {
    let mut message = json(bytes)?;
    if let Some(envelope) = message.as_object_mut().filter(|fields| fields.contains_key("jsonrpc")) {
        envelope.remove("id");
    }
    Some(message)
}

/// Returns the texts by which a request can carry a key, in lower case.
pub(super) fn spellings(world: &World, key: &str, target: KeyTarget) -> Vec<String> {
    let forms = [KeyForm::Long, KeyForm::Short, KeyForm::Uuid].map(|form| target.key_in(key, form));
    let mut spellings: Vec<_> = [world.sent_as(key)].iter().chain(&forms).map(|text| text.to_lowercase()).collect();
    spellings.dedup();
    spellings
}

/// Formats a body or an output for a message.
pub(super) fn excerpt(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).chars().take(300).collect()
}
