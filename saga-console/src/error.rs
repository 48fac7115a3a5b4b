//! The error of a request, with its HTTP status.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use saga_core::ClientError;
use saga_core::store::{Refused, StoreError};

pub(crate) type PageResult<T = Response> = Result<T, PageError>;

/// A failed request. For authenticated users, the middleware renders it as an error page.
#[derive(Debug, Clone)]
pub(crate) struct PageError {
    pub(crate) status: StatusCode,
    pub(crate) message: String,
    /// The texts and URLs of pages that the user may have meant.
    pub(crate) links: Vec<(String, String)>,
}

impl PageError {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> PageError {
        PageError { status, message: message.into(), links: Vec::new() }
    }

    /// Creates the error for a malformed submission, which none of the console's own forms would send.
    pub(crate) fn invalid(message: impl Into<String>) -> PageError {
        PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    }

    pub(crate) fn not_found(resource: &str) -> PageError {
        PageError::new(StatusCode::NOT_FOUND, format!("There is no such {resource}."))
    }
}

impl From<ClientError> for PageError {
    fn from(error: ClientError) -> PageError {
        let status = match &error {
            ClientError::Refused(Refused::NoSuchRun(_)) => StatusCode::NOT_FOUND,
            ClientError::Refused(_) => StatusCode::CONFLICT,
            ClientError::Store(_) => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        PageError::new(status, error.to_string())
    }
}

impl From<StoreError> for PageError {
    fn from(error: StoreError) -> PageError {
        ClientError::from(error).into()
    }
}

impl IntoResponse for PageError {
    fn into_response(self) -> Response {
        let mut response = (self.status, self.message.clone()).into_response();
        response.extensions_mut().insert(self);
        response
    }
}
