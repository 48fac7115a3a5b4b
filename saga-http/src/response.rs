//! A response whose body has been read.

use crate::failure::HttpFailure;
use crate::transport::TransportError;
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use saga_model::contract::Class;
use serde::de::DeserializeOwned;

/// A complete HTTP response.
#[derive(Debug, Clone)]
pub struct Response {
    /// The method, host and path of the request, for error messages.
    request: String,
    inner: http::Response<Bytes>,
}

impl Response {
    pub(crate) fn new(request: String, inner: http::Response<Bytes>) -> Response {
        Response { request, inner }
    }

    /// Returns the status code.
    pub fn status(&self) -> StatusCode {
        self.inner.status()
    }

    /// Returns the headers.
    pub fn headers(&self) -> &HeaderMap {
        self.inner.headers()
    }

    /// Returns the body.
    pub fn bytes(&self) -> &Bytes {
        self.inner.body()
    }

    /// Returns the body as text.
    ///
    /// # Errors
    /// Fails as unknown if the body is not UTF-8.
    pub fn text(&self) -> Result<&str, HttpFailure> {
        str::from_utf8(self.bytes()).map_err(|error| self.unreadable(&error))
    }

    /// Deserializes the body from JSON.
    ///
    /// # Errors
    /// Fails as unknown if the body is not a `T`, because the request has probably taken effect.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, HttpFailure> {
        serde_json::from_slice(self.bytes()).map_err(|error| self.unreadable(&error))
    }

    pub(crate) fn to_failure(&self, class: Class) -> HttpFailure {
        HttpFailure::of_response(class, &self.request, self.status(), self.headers(), self.bytes())
    }

    fn unreadable(&self, error: &dyn std::error::Error) -> HttpFailure {
        HttpFailure::of_transport(&self.request, TransportError::Unreadable(error.to_string()))
    }
}
