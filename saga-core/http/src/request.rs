//! [`Request`], the builder of one request.

use crate::context::HttpContext;
use crate::encoding;
use crate::endpoint::Endpoint;
use crate::exchange::Options;
use crate::failure::HttpFailure;
use crate::response::Response;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::Serialize;
use std::fmt;
use std::time::Duration;

/// All characters except the unreserved ones of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Stands for a value that no encoding can turn into a segment. It matches no resource, even with another client.
const INVALID_SEGMENT: &str = "%00";

/// Percent-encodes a value for use as one segment of a path: `format!("/orders/{}", segment(&id))`.
///
/// Use it for any text that comes from outside. Otherwise, a `/` or `?` in the text would change the request's target.
///
/// An empty value, `.` or `..` would address the collection or its parent, so a request with such a value is refused.
pub fn segment(value: impl fmt::Display) -> String {
    match value.to_string().as_str() {
        "" | "." | ".." => INVALID_SEGMENT.to_owned(),
        text => utf8_percent_encode(text, RESERVED).to_string(),
    }
}

/// Rejects a path that contains a value which [`segment`] could not encode.
pub(crate) fn segment_problem(path: &str) -> Option<String> {
    if path.contains(INVALID_SEGMENT) {
        return Some("a value in its path is empty, `.` or `..`, or contains NUL".to_owned());
    }
    None
}

/// A request to a [`Remote`](crate::Remote). Errors in building it are returned by [`Request::send`].
#[must_use = "a request does nothing until you call `send`"]
pub struct Request<'a> {
    endpoint: &'a Endpoint,
    method: Method,
    url: String,
    headers: HeaderMap,
    body: Bytes,
    options: Options,
    problem: Option<String>,
}

impl<'a> Request<'a> {
    pub(crate) fn new(endpoint: &'a Endpoint, method: Method, base: &str, path: &str, headers: HeaderMap) -> Self {
        // A request line must be ASCII. The empty set encodes all other characters.
        let url = utf8_percent_encode(&format!("{base}{path}"), &AsciiSet::EMPTY).to_string();
        let problem = path_problem(path);
        Request { endpoint, method, url, headers, body: Bytes::new(), options: Options::default(), problem }
    }

    /// Appends parameters to the query string, encoded as in [`Request::form`].
    pub fn query(self, parameters: &(impl Serialize + ?Sized)) -> Self {
        self.with("the query", encoding::form(parameters), |request, query| {
            if !query.is_empty() {
                request.url.push(if request.url.contains('?') { '&' } else { '?' });
                request.url.push_str(&query);
            }
        })
    }

    /// Sets a JSON body.
    pub fn json(self, body: &(impl Serialize + ?Sized)) -> Self {
        self.with("the body", serde_json::to_vec(body), |request, body| request.set_body("application/json", body))
    }

    /// Sets a URL-encoded form as the body, from a struct, a map or a list of pairs.
    ///
    /// Nested values are named as Stripe expects: `metadata[key]` and `items[0][price]`. `None` is left out.
    pub fn form(self, fields: &(impl Serialize + ?Sized)) -> Self {
        self.with("the form", encoding::form(fields), |request, body| {
            request.set_body("application/x-www-form-urlencoded", body);
        })
    }

    /// Sets the body. Set its `Content-Type` with [`Request::header`].
    pub fn body(self, body: impl Into<Bytes>) -> Self {
        Request { body: body.into(), ..self }
    }

    /// Sets a header. It replaces a header of the same name from the remote's configuration or from `send`.
    pub fn header(self, name: impl AsRef<str>, value: impl AsRef<str>) -> Self {
        self.with("a header", header(name.as_ref(), value.as_ref()), |request, (name, value)| {
            request.headers.insert(name, value);
        })
    }

    /// Sets a bearer token for this request.
    pub fn bearer(self, token: impl fmt::Display) -> Self {
        self.header(AUTHORIZATION, format!("Bearer {token}"))
    }

    /// Waits for the response for at most this long. The default is the time that the attempt has left.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.options.timeout = Some(timeout);
        self
    }

    /// Declares that this request has no effect despite its method, as with a search or a token refresh by `POST`. It
    /// is sent without an idempotency key.
    ///
    /// This is implied for `GET` and `HEAD`, for an OAuth `client_credentials` grant, and for all requests of a check
    /// or a `read_only` step.
    pub fn read_only(mut self) -> Self {
        self.options.is_read_only = true;
        self
    }

    /// Sends a key [derived](crate::item_key) from the attempt's key and `item`, for an attempt with several writes.
    /// Without it, a second, different `POST` or `PATCH` to the same service fails the attempt, unless the step is
    /// `idempotent` without a key.
    ///
    /// `item` must be the same in every attempt, like a seat number from the step's inputs.
    ///
    /// Such a step can stop halfway, so its undo must accept missing items. The section "Several writes in one step" of
    /// the module `http` has an example and the exact rules.
    pub fn item(mut self, item: impl fmt::Display) -> Self {
        self.options.item = Some(item.to_string());
        self
    }

    /// Sends the request once, with the idempotency key, the trace context and the remaining time of the attempt.
    ///
    /// The engine does all retries.
    ///
    /// | header | value | sent with |
    /// | --- | --- | --- |
    /// | `Idempotency-Key` | the key of the step, or that of its undo | requests that can have an effect |
    /// | `traceparent`, `tracestate` | the attempt's trace context | all requests, if you have set a propagator |
    /// | `X-Request-Timeout-Ms` | the time for which the step waits. No standard defines such a header | all requests |
    ///
    /// # Errors
    /// Fails unless the response has a 2xx status. [`HttpFailure`] lists the class of each failure.
    pub async fn send(self, cx: &impl HttpContext) -> Result<Response, HttpFailure> {
        let Request { endpoint, method, url, headers, body, options, problem } = self;
        let request = match problem {
            Some(problem) => Err(HttpFailure::invalid_request(problem)),
            None => assemble(method, &url, headers, body),
        };
        endpoint.send(cx.attempt_view(), request, options).await
    }

    /// Like [`Request::send`], but returns `None` for [the service's own](crate::RemoteBuilder::not_found) 404 or 410
    /// response, unless that is classified as transient or unknown. Use it in a check, or in an undo that may find
    /// nothing to undo.
    ///
    /// # Errors
    /// Fails like [`Request::send`] in all other cases.
    pub async fn send_optional(self, cx: &impl HttpContext) -> Result<Option<Response>, HttpFailure> {
        match self.send(cx).await {
            Err(failure) if failure.is_not_found() => Ok(None),
            result => result.map(Some),
        }
    }

    /// Applies a value to the request, or remembers its error if that is the first.
    fn with<T>(mut self, part: &str, value: Result<T, impl fmt::Display>, apply: impl FnOnce(&mut Self, T)) -> Self {
        match value {
            Ok(value) => apply(&mut self, value),
            Err(error) => {
                self.problem.get_or_insert(format!("{part}: {error}"));
            }
        }
        self
    }

    fn set_body(&mut self, content_type: &'static str, body: impl Into<Bytes>) {
        self.headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static(content_type));
        self.body = body.into();
    }
}

/// Omits the query, the headers and the body, which may contain secrets.
impl fmt::Debug for Request<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let url = self.url.split('?').next().unwrap_or_default();
        f.debug_struct("Request").field("method", &self.method).field("url", &url).finish_non_exhaustive()
    }
}

const ENCODE: &str = "encode the values in a path with `http::segment`";

fn assemble(method: Method, url: &str, headers: HeaderMap, body: Bytes) -> Result<http::Request<Bytes>, HttpFailure> {
    let uri = url.parse().map_err(|error| HttpFailure::invalid_request(format!("its URL: {error}; {ENCODE}")))?;
    let mut request = http::Request::new(body);
    *request.method_mut() = method;
    *request.uri_mut() = uri;
    *request.headers_mut() = headers;
    Ok(request)
}

/// Rejects a path that could address something other than what it appears to.
fn path_problem(path: &str) -> Option<String> {
    let is_relative = |segment| matches!(&*percent_decode_str(segment).decode_utf8_lossy(), "." | "..");
    let without_query = path.split('?').next().unwrap_or_default();
    if !without_query.is_empty() && !path.starts_with('/') {
        Some("expected a path that starts with `/`, relative to the remote's base URL".to_owned())
    } else if path.contains(['#', '\\']) || without_query.split('/').any(is_relative) {
        Some(format!("its path contains `#`, `\\`, or a segment `.` or `..`; {ENCODE}"))
    } else {
        segment_problem(path)
    }
}

/// Parses a header. The value is marked as sensitive and never quoted, because it may be a secret.
pub(crate) fn header(name: &str, value: &str) -> Result<(HeaderName, HeaderValue), String> {
    let name = HeaderName::try_from(name).map_err(|_| format!("{name:?} is not a valid header name"))?;
    let mut value = HeaderValue::from_str(value)
        .map_err(|_| format!("the value of `{name}` contains a line break or another control character"))?;
    value.set_sensitive(true);
    Ok((name, value))
}
