//! A response whose body has been read.

use crate::encoding;
use crate::failure::{HttpFailure, Overrides};
use crate::status;
use crate::transport::TransportError;
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use saga_engine::authoring::{AttemptView, SharedLog};
use saga_model::contract::Class;
use saga_model::exchange::FailureReport;
use serde::de::DeserializeOwned;
use std::fmt;

/// A complete HTTP response.
#[derive(Clone)]
pub struct Response {
    /// The method, host and path of the request, for error messages.
    request: String,
    inner: http::Response<Bytes>,
    /// If the body is an error: the attempt's log, and the index of that error among its unread ones.
    unread_error: Option<(SharedLog, usize)>,
    /// The attempt's log, if the body is a web page.
    log_if_html: Option<SharedLog>,
}

impl Response {
    pub(crate) fn new(request: String, inner: http::Response<Bytes>) -> Response {
        Response { request, inner, unread_error: None, log_if_html: None }
    }

    /// Lets the attempt's log see how the code reads a successful response.
    ///
    /// A GraphQL service declines a mutation with `200 OK`, and the step ignores the body. Such an unread error fails
    /// the attempt. Code that does read it may know that it is harmless.
    pub(crate) fn watched(mut self, attempt: &AttemptView<'_>, secrets: &[String]) -> Response {
        if status::is_html(self.bytes()) {
            self.log_if_html = Some(attempt.log().clone());
        }
        if status::is_rpc_error(self.bytes()) {
            let failure = self.to_failure(Overrides { class: Some(Class::Unknown), is_own_not_found: None });
            let errors = &mut attempt.log().lock().unread_errors;
            self.unread_error = Some((attempt.log().clone(), errors.len()));
            errors.push(failure.map(|failure| FailureReport::of(&failure.redacted(secrets))));
        }
        self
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
        if let Some((log, index)) = &self.unread_error
            && let Some(error) = log.lock().unread_errors.get_mut(*index)
        {
            *error = None;
        }
        self.inner.body()
    }

    /// Returns the body as text.
    ///
    /// # Errors
    /// Fails as unknown if the body is not UTF-8.
    pub fn text(&self) -> Result<&str, HttpFailure> {
        str::from_utf8(self.bytes()).map_err(|error| self.unreadable(error.to_string()))
    }

    /// Deserializes the body from JSON.
    ///
    /// # Errors
    /// Fails as unknown if the body is not a `T`, because the request has probably taken effect.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, HttpFailure> {
        // The code expects JSON and gets a web page. That page is a proxy's, so it cannot be the service's decline.
        if let Some(log) = &self.log_if_html {
            log.lock().is_unanswered = true;
        }
        encoding::json(self.bytes()).map_err(|error| self.unreadable(without_value(error.to_string())))
    }

    /// Returns the host and the port of the request.
    pub(crate) fn host(&self) -> &str {
        self.request.split([' ', '/']).nth(1).unwrap_or_default()
    }

    pub(crate) fn to_failure(&self, overrides: Overrides) -> Option<HttpFailure> {
        HttpFailure::classified(overrides, &self.request, self.status(), self.headers(), self.bytes())
    }

    fn unreadable(&self, problem: String) -> HttpFailure {
        HttpFailure::of_transport(&self.request, TransportError::Unreadable(problem))
    }
}

/// Omits the headers and the body, which may contain secrets.
impl fmt::Debug for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Response")
            .field("request", &self.request)
            .field("status", &self.status())
            .finish_non_exhaustive()
    }
}

/// Removes the value that serde quotes in a type error. It may be a secret, and the message is logged.
fn without_value(message: String) -> String {
    match message.rsplit_once(", expected ") {
        Some((found, expected)) if found.starts_with("invalid ") => format!("expected {expected}"),
        _ => message,
    }
}
