//! The axum integration of [`Receiver`]. It stops reading a body at the receiver's size limit.

use crate::{Receipt, Receiver};
use axum::body::Bytes;
use axum::extract::DefaultBodyLimit;
use axum::extract::rejection::BytesRejection;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, post};

impl Receiver {
    /// Returns an axum route for the provider's `POST` requests. Mount it with
    /// `Router::new().route("/webhooks/stripe", receiver.route())`.
    ///
    /// Do not put the route behind your authentication middleware. Needs the `axum` feature.
    pub fn route<S: Clone + Send + Sync + 'static>(self) -> MethodRouter<S> {
        let limit = DefaultBodyLimit::max(self.largest_body);
        post(move |headers: HeaderMap, body: Result<Bytes, BytesRejection>| async move {
            match body {
                Ok(body) => self.receive(|name| headers.get(name)?.to_str().ok(), &body).await.into_response(),
                Err(rejection) if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE => {
                    self.log(Receipt::TooLarge(self.largest_body)).into_response()
                }
                Err(rejection) => rejection.into_response(),
            }
        })
        .layer(limit)
    }
}

impl IntoResponse for Receipt {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        (status, self.to_string()).into_response()
    }
}
