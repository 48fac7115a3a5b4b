//! [`HttpFailure`], the error of a request.

use crate::transport::{TransportError, root_cause};
use crate::{encoding, grpc, not_found, status};
use http::{HeaderMap, StatusCode};
use saga_engine::authoring::{PlainFailure, Unstored};
use saga_model::contract::Class;
use saga_model::exchange::{Basis, Code, Failure};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::{Duration, SystemTime};

/// The most bytes of a response that a failure keeps. The engine journals the failure of every attempt.
const MAX_BODY: usize = 16 << 10;

const INVALID_REQUEST: &str = "invalid_request";

/// The error of an HTTP request, classified by what it proves about the request's effect.
///
#[doc = include_str!("docs/failure.md")]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{}", .0.message)]
pub struct HttpFailure(Box<Details>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Details {
    class: Class,
    message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    code: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    status: Option<u16>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    body: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retry_after: Option<Duration>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_not_found: bool,
    /// Whether the failed request is the only one of its attempt that may have taken effect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_only_doubt: bool,
    /// Whether the step's code has set the class, as its reading of the service's answer.
    #[serde(skip)]
    explicit: Unstored<bool>,
}

/// What the settings of a remote make of a response. `None` selects the default.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Overrides {
    pub(crate) class: Option<Class>,
    /// Whether a 404 or 410 response is the service's own.
    pub(crate) is_own_not_found: Option<bool>,
}

impl HttpFailure {
    /// Creates a failure that had no effect and may succeed later. After a request that may have taken effect, it
    /// counts as unknown.
    pub fn transient(message: impl Into<String>) -> HttpFailure {
        HttpFailure::new(Class::Transient, None, message.into())
    }

    /// Creates a failure that had no effect and is final, such as a declined payment in a `200 OK` response.
    pub fn refused(message: impl Into<String>) -> HttpFailure {
        HttpFailure::unknown(message).with_class(Class::Refused)
    }

    /// Creates a failure that may have had an effect.
    pub fn unknown(message: impl Into<String>) -> HttpFailure {
        HttpFailure::new(Class::Unknown, None, message.into())
    }

    /// Classifies a response that another client or an SDK has received. Returns `None` for a success.
    pub fn from_response(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Option<HttpFailure> {
        HttpFailure::classified(Overrides::default(), "the request", status, headers, body)
    }

    /// Replaces the class. Use a class other than `Unknown` only if the effect is certain not to exist. After a
    /// write without a response, or with a proxy's error, the attempt's outcome stays unknown.
    #[must_use]
    pub fn with_class(mut self, class: Class) -> HttpFailure {
        self.0.class = class;
        self.0.explicit = Unstored(class == Class::Refused || self.0.is_only_doubt);
        self
    }

    /// Returns the status of the response, or `None` if no response arrived.
    pub fn status(&self) -> Option<StatusCode> {
        StatusCode::from_u16(self.0.status?).ok()
    }

    /// Returns the first 16 KiB of the error response's body, or an empty string if there is none.
    pub fn body(&self) -> &str {
        &self.0.body
    }

    /// Deserializes the body of the error response. Returns `None` if the body is not a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> Option<T> {
        encoding::json(self.0.body.as_bytes()).ok()
    }

    /// Returns whether the remote service refused the request, for example by declining a card.
    ///
    /// A saga also gets an error when a step runs out of attempts, after an outage or because our credentials are
    /// wrong, and when the request cannot be built. Use this method to decide what to tell the customer.
    pub fn is_refusal(&self) -> bool {
        self.0.class == Class::Refused && self.code() != Some(INVALID_REQUEST)
    }

    /// Returns whether [the service itself](crate::RemoteBuilder::not_found) answered "not found". Use it instead of
    /// comparing the status with 404, which a proxy also returns while the service is down.
    ///
    /// It is `false` for a converted `reqwest::Error`, which lacks the response.
    pub fn is_not_found(&self) -> bool {
        self.0.is_not_found
    }

    /// Returns whether the remote service rejected our credentials, with status 401, 403 or 407, or an OAuth error.
    pub fn is_unauthorized(&self) -> bool {
        self.status().is_some_and(|status| status::is_unauthorized(status, self.0.body.as_bytes()))
    }

    fn new(class: Class, code: Option<&str>, message: String) -> HttpFailure {
        HttpFailure(Box::new(Details {
            class,
            message,
            code: code.map(str::to_owned),
            status: None,
            body: String::new(),
            reference: None,
            retry_after: None,
            is_not_found: false,
            is_only_doubt: false,
            explicit: Unstored(false),
        }))
    }

    /// Returns `None` for a success. `request` describes the request in the message, as in the functions below.
    pub(crate) fn classified(
        overrides: Overrides,
        request: &str,
        status: StatusCode,
        headers: &HeaderMap,
        body: &[u8],
    ) -> Option<HttpFailure> {
        let says_not_found = not_found::has_status(status);
        let is_own_not_found =
            says_not_found && overrides.is_own_not_found.unwrap_or_else(|| !not_found::is_from_proxy(headers, body));
        let is_foreign_not_found = says_not_found && !is_own_not_found;
        let grpc = if status.is_success() { grpc::error(headers, body) } else { None };

        let class = if let Some(class) = overrides.class {
            class
        } else if is_foreign_not_found {
            // A proxy may have forwarded the request, and then have failed to find its own error page.
            Class::Unknown
        } else if let Some(code) = grpc {
            grpc::class(code)
        } else {
            status::classify(status, headers, body)?
        };

        let mut failure = HttpFailure::of_response(class, request, status, headers, body);
        failure.0.is_not_found = class == Class::Refused && (is_own_not_found || grpc == Some(grpc::NOT_FOUND));
        if let Some(code) = grpc {
            failure.0.message = format!("{request} returned the gRPC status {code}");
            failure.0.code = Some(format!("grpc_{code}"));
        }
        if is_foreign_not_found {
            failure.0.message +=
                " (this may be a proxy's response; describe the service's own with `RemoteBuilder::not_found`)";
        }
        Some(failure)
    }

    fn of_response(class: Class, request: &str, status: StatusCode, headers: &HeaderMap, body: &[u8]) -> HttpFailure {
        let hint = if status::is_unauthorized(status, body) {
            " (check this application's credentials and permissions)"
        } else if status.is_redirection() {
            " (redirects are not followed)"
        } else {
            ""
        };
        let body = body.get(..MAX_BODY).unwrap_or(body);
        let reason = status::reason(body).map(|reason| format!(": {reason}")).unwrap_or_default();
        HttpFailure(Box::new(Details {
            class,
            message: format!("{request} returned {status}{hint}{reason}"),
            code: Some(format!("http_{}", status.as_u16())),
            status: Some(status.as_u16()),
            body: String::from_utf8_lossy(body).into_owned(),
            reference: status::reference(headers),
            retry_after: status::retry_after(status, headers, SystemTime::now()),
            is_not_found: false,
            is_only_doubt: false,
            explicit: Unstored(false),
        }))
    }

    pub(crate) fn of_transport(request: &str, error: TransportError) -> HttpFailure {
        let (class, code, problem) = match error {
            TransportError::NotSent(cause) => (Class::Transient, "not_sent", format!("was not sent: {cause}")),
            TransportError::TimedOut => (Class::Unknown, "timeout", "timed out".to_owned()),
            TransportError::Interrupted(cause) => {
                (Class::Unknown, "connection_lost", format!("has no response: {cause}"))
            }
            TransportError::Unreadable(cause) => {
                (Class::Unknown, "unreadable_response", format!("has an unreadable response: {cause}"))
            }
        };
        HttpFailure::new(class, Some(code), format!("{request} {problem}"))
    }

    pub(crate) fn invalid_request(problem: impl fmt::Display) -> HttpFailure {
        HttpFailure::new(Class::Refused, Some(INVALID_REQUEST), format!("the request is invalid: {problem}"))
    }

    /// The store has failed, not the step, so the attempt does not count against the retry policy.
    pub(crate) fn not_recorded(request: &str, error: impl fmt::Display) -> HttpFailure {
        let cause = format!("the use of its key could not be stored: {error}");
        let mut failure = HttpFailure::of_transport(request, TransportError::NotSent(cause));
        failure.0.retry_after = Some(Duration::from_secs(1));
        failure
    }

    pub(crate) fn key_reused(request: &str) -> HttpFailure {
        let message = format!(
            "{request} was not sent, because a different request of this attempt has used its idempotency key, and may \
             have taken effect. Before a retry, give this request its own key with `.item(..)`, and leave the key of \
             the first unchanged. Mark a request without an effect with `.read_only()`"
        );
        HttpFailure::new(Class::Unknown, Some(Code::KeyReused.name()), message)
    }

    pub(crate) fn key_mismatch(request: &str) -> HttpFailure {
        let message = format!(
            "{request} was not sent, because it has the step's key in another form than the service has seen. Use the \
             same `KeyForm` as the step's first request"
        );
        HttpFailure::new(Class::Unknown, Some(Code::KeyMismatch.name()), message)
    }

    pub(crate) fn request_changed(request: &str) -> HttpFailure {
        let message = format!(
            "{request} was not sent, because an earlier attempt has sent a different request with its idempotency key, \
             which may have taken effect. If both are the same operation, look for it at the service and mark the step. \
             Only if they are separate, give this one its own key with `.item(..)` and retry"
        );
        HttpFailure::new(Class::Unknown, Some(Code::KeyReused.name()), message)
    }

    pub(crate) fn key_changed(request: &str) -> HttpFailure {
        let message = format!(
            "{request} was not sent, because an earlier attempt may have taken effect with another idempotency key or \
             header. Restore the key and retry, or look for the effect at the service and mark the step"
        );
        HttpFailure::new(Class::Unknown, Some(Code::KeyMismatch.name()), message)
    }

    pub(crate) fn key_forgotten(request: &str) -> HttpFailure {
        let message = format!(
            "{request} was not sent, because an earlier attempt may have taken effect, and the service no longer keeps \
             its idempotency key"
        );
        HttpFailure::new(Class::Unknown, Some(Code::KeyForgotten.name()), message)
    }

    /// Removes these texts from the message, which is logged.
    pub(crate) fn redacted(mut self, secrets: &[String]) -> HttpFailure {
        for secret in secrets {
            self.0.message = self.0.message.replace(secret, "[redacted]");
        }
        self
    }

    /// Marks the failed request as the only one of its attempt that may have taken effect. If a step then reads a
    /// decline from a 500 response, [`HttpFailure::with_class`] removes all doubt about the attempt.
    pub(crate) fn into_only_doubt(mut self) -> HttpFailure {
        self.0.is_only_doubt = true;
        self
    }

    /// Returns whether the request is in doubt, and has got no response or that of a proxy.
    pub(crate) fn is_unanswered(&self) -> bool {
        // Cloudflare reports its origin's failures with 520 and above.
        let is_from_proxy = |status| {
            matches!(status, 404 | 408 | 410 | 499 | 502 | 504 | 520..=527) || status::is_html(self.0.body.as_bytes())
        };
        self.0.class == Class::Unknown && self.0.status.is_none_or(is_from_proxy)
    }

    /// Returns whether a step can read from this failure that the service has declined its effect.
    pub(crate) fn may_be_a_decline(&self) -> bool {
        let Some(status) = self.0.status else { return false };
        match self.0.class {
            Class::Transient => false,
            Class::Refused => true,
            Class::Unknown if self.is_unanswered() => false,
            // A SOAP service declines a write with 500. But if a lookup or a second write gets a server error, that
            // says nothing about the first write.
            Class::Unknown => status < 500 || self.0.is_only_doubt,
        }
    }

    /// Accounts for an earlier request of the same attempt, whose effect may exist.
    pub(crate) fn after_an_effect(mut self) -> HttpFailure {
        if self.0.class != Class::Unknown {
            self.0.message.push_str("; an earlier request of this attempt may have taken effect");
        }
        self.with_class(Class::Unknown)
    }
}

// A user who forgot to derive `Failure` should be told so, not pointed to this type.
#[diagnostic::do_not_recommend]
impl Failure for HttpFailure {
    fn class(&self) -> Class {
        self.0.class
    }

    fn code(&self) -> Option<&str> {
        self.0.code.as_deref()
    }

    fn reference(&self) -> Option<String> {
        self.0.reference.clone()
    }

    fn retry_after(&self) -> Option<Duration> {
        self.0.retry_after
    }

    fn __basis(&self) -> Basis {
        if self.0.explicit.0 { Basis::Answer } else { Basis::Declared }
    }
}

/// Keeps the class, the message and the requested delay. The engine and operators also get the code and the reference,
/// but the saga's body does not.
#[diagnostic::do_not_recommend]
impl From<HttpFailure> for PlainFailure {
    fn from(failure: HttpFailure) -> PlainFailure {
        PlainFailure::of(&failure)
    }
}

/// Classifies the error of a request that was sent with `send()`. Prefer [`SendStep`](crate::SendStep): the error of
/// `error_for_status()` lacks the response's `Retry-After` header and body.
///
/// The client must not follow redirects. Otherwise, a failure to connect may come after the first request took effect.
impl From<reqwest::Error> for HttpFailure {
    fn from(error: reqwest::Error) -> HttpFailure {
        let describe = |url: &reqwest::Url| format!("the request to {}{}", url.host_str().unwrap_or(""), url.path());
        let request = error.url().map_or_else(|| "the request".to_owned(), describe);
        let error = error.without_url();
        if let Some(status) = error.status() {
            let headers = HeaderMap::new();
            let class = status::classify(status, &headers, &[]).unwrap_or(Class::Unknown);
            HttpFailure::of_response(class, &request, status, &headers, &[])
        } else if error.is_builder() {
            HttpFailure::invalid_request(root_cause(&error))
        } else if error.is_decode() {
            HttpFailure::of_transport(&request, TransportError::Unreadable(root_cause(&error)))
        } else {
            HttpFailure::of_transport(&request, TransportError::of(&error))
        }
    }
}
