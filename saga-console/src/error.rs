//! The error of a request, with its HTTP status.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use saga_core::ClientError;
use saga_core::store::{Refused, StoreError};

/// Why a request failed. People who are logged in get it as a page.
#[derive(Debug, Clone)]
pub(crate) struct PageError {
    pub(crate) status: StatusCode,
    pub(crate) words: String,
}

impl PageError {
    pub(crate) fn new(status: StatusCode, words: impl Into<String>) -> PageError {
        PageError { status, words: words.into() }
    }

    pub(crate) fn missing(what: &str) -> PageError {
        PageError::new(StatusCode::NOT_FOUND, format!("There is no such {what}."))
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
        let mut response = (self.status, self.words.clone()).into_response();
        response.extensions_mut().insert(self);
        response
    }
}
