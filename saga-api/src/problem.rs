//! Errors as problem details (RFC 9457).

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use saga_core::operator::Refusal;
use saga_core::store::{Refused, StoreError};
use saga_core::{ClientError, PayloadError, RunId};
use schemars::JsonSchema;
use serde::Serialize;

pub(crate) const CONTENT_TYPE: &str = "application/problem+json";

/// A kind of problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Kind {
    pub(crate) status: StatusCode,
    /// The last part of the problem's `type`.
    slug: &'static str,
    pub(crate) title: &'static str,
}

macro_rules! kinds {
    ($($name:ident: $status:ident, $slug:literal, $title:literal;)*) => {
        impl Kind {
            $(pub(crate) const $name: Kind = Kind { status: StatusCode::$status, slug: $slug, title: $title };)*
            pub(crate) const ALL: &[Kind] = &[$(Kind::$name),*];
        }
    };
}

kinds! {
    MALFORMED: BAD_REQUEST, "malformed", "The request is malformed";
    UNAUTHENTICATED: UNAUTHORIZED, "unauthenticated", "A valid token is required";
    FORBIDDEN: FORBIDDEN, "forbidden", "The caller's role or access does not allow this";
    NOT_FOUND: NOT_FOUND, "not-found", "It does not exist";
    WRONG_METHOD: METHOD_NOT_ALLOWED, "method-not-allowed", "The path does not support this method";
    TIMEOUT: REQUEST_TIMEOUT, "timeout", "The request body did not arrive in time";
    REFUSED: CONFLICT, "refused", "The current state does not allow this";
    STALE: CONFLICT, "stale", "The plan has changed";
    ALREADY_DONE: CONFLICT, "already-done", "Someone acted first";
    KEY_TAKEN: CONFLICT, "run-key-taken", "A run has this key already";
    KEY_REUSED: CONFLICT, "idempotency-key-reused", "The idempotency key belongs to a different request";
    OUTPUT_REQUIRED: CONFLICT, "output-required", "The approver must enter the redacted output";
    OUTPUT_MISMATCH: CONFLICT, "output-mismatch", "The output does not fit the review's step or proposal";
    NOT_CARRIED_OUT: CONFLICT, "not-carried-out", "A worker rejected the decision";
    TOO_LARGE: PAYLOAD_TOO_LARGE, "too-large", "The request is too large";
    QUERY_TOO_LONG: URI_TOO_LONG, "query-too-long", "The query string is too long";
    WRONG_MEDIA_TYPE: UNSUPPORTED_MEDIA_TYPE, "unsupported-media-type", "The body must be JSON";
    INVALID: UNPROCESSABLE_ENTITY, "invalid", "A value is invalid";
    RATE_LIMITED: TOO_MANY_REQUESTS, "rate-limited", "The caller has sent too many requests";
    INTERNAL: INTERNAL_SERVER_ERROR, "internal", "Stored data cannot be read";
    UNAVAILABLE: SERVICE_UNAVAILABLE, "store-unavailable", "The store is unavailable, and an action's outcome is unknown";
}

impl Kind {
    pub(crate) fn uri(self) -> String {
        format!("urn:typed-sagas:problem:{}", self.slug)
    }
}

/// An error, as defined by RFC 9457.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(crate) struct Problem {
    /// Identifies the kind of problem. Match on this, and not on the texts.
    #[serde(rename = "type")]
    uri: String,
    /// A summary of the kind of problem.
    title: &'static str,
    /// The HTTP status.
    status: u16,
    /// An explanation for people.
    detail: String,
    /// For `run-key-taken`: the run that has the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    run: Option<RunId>,
}

impl Problem {
    pub(crate) fn new(kind: Kind, detail: impl ToString) -> Problem {
        Problem {
            uri: kind.uri(),
            title: kind.title,
            status: kind.status.as_u16(),
            detail: detail.to_string(),
            run: None,
        }
    }

    pub(crate) fn is(&self, kind: Kind) -> bool {
        self.uri == kind.uri()
    }

    /// Turns an invalid value into a conflict, for a request that supplies a step's output. Whether that output is
    /// valid depends on the review, and not on the request alone.
    pub(crate) fn about_output(self) -> Problem {
        if self.is(Kind::INVALID) { Problem::new(Kind::OUTPUT_MISMATCH, self.detail) } else { self }
    }
}

impl From<Refused> for Problem {
    fn from(refused: Refused) -> Problem {
        let kind = match refused {
            Refused::NoSuchRun(_) => Kind::NOT_FOUND,
            Refused::TooLarge { .. } => Kind::TOO_LARGE,
            _ => Kind::REFUSED,
        };
        Problem::new(kind, refused)
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Problem {
        let kind = match refusal {
            Refusal::Store(refused) => return refused.into(),
            Refusal::KeyTaken { run, message, .. } => return Problem { run, ..Problem::new(Kind::KEY_TAKEN, message) },
            Refusal::Forbidden { .. } | Refusal::OutsideAccess { .. } => Kind::FORBIDDEN,
            Refusal::PayloadAccessRequired | Refusal::OwnProposal => Kind::FORBIDDEN,
            Refusal::NotFound(_) => Kind::NOT_FOUND,
            Refusal::InvalidInput(_) | Refusal::ReasonRequired => Kind::INVALID,
            Refusal::Stale(_) => Kind::STALE,
            Refusal::AlreadyDone { .. } | Refusal::AlreadyProposed { .. } => Kind::ALREADY_DONE,
            Refusal::KeyReused => Kind::KEY_REUSED,
            Refusal::OutputRequired => Kind::OUTPUT_REQUIRED,
            _ => Kind::REFUSED,
        };
        Problem::new(kind, refusal)
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Problem {
        match error {
            ClientError::Refused(refused) => refused.into(),
            ClientError::Payload(error @ PayloadError::TooLarge { .. }) => Problem::new(Kind::TOO_LARGE, error),
            ClientError::Payload(error) => Problem::new(Kind::INVALID, error),
            // The message can name hosts and files, so only the log gets it.
            ClientError::Store(error) => {
                tracing::warn!(%error, "a request failed because of the store");
                Problem::new(
                    Kind::UNAVAILABLE,
                    "try again later. An action may have taken effect: repeat it only with its idempotency key, or check the run first",
                )
            }
            error => Problem::new(Kind::INTERNAL, error),
        }
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Problem {
        ClientError::from(error).into()
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let body = serde_json::to_vec(&self).unwrap_or_default();
        (status, [(header::CONTENT_TYPE, HeaderValue::from_static(CONTENT_TYPE))], body).into_response()
    }
}
