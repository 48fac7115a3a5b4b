//! Receives the payment provider's webhooks, and passes them to the orders as signals.

use crate::error::ApiError;
use crate::order::order;
use crate::state::App;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use payments::FraudCheck;
use serde::Deserialize;
use std::time::SystemTime;
use typed_sagas::{ClientError, store::Refused};

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Event {
    FraudCheck {
        id: String,
        order_id: String,
        passed: bool,
    },
    #[serde(other)]
    Other,
}

/// The provider resends an event until it gets a 2xx status, so events that we do not need succeed too.
pub(crate) async fn receive(State(app): State<App>, headers: HeaderMap, body: Bytes) -> Result<(), ApiError> {
    let header = |name: &str| headers.get(name)?.to_str().ok();
    app.webhook_signatures.check(header, &body, SystemTime::now()).map_err(bad_request)?;
    let event = serde_json::from_slice(&body).map_err(bad_request)?;

    let Event::FraudCheck { id, order_id, passed } = event else { return Ok(()) };
    let Some(run) = app.engine.find::<order>(&order_id).await? else { return Ok(()) };
    match run.send_once(&id, FraudCheck { passed }).await {
        Ok(()) | Err(ClientError::Refused(Refused::AlreadyEnded { .. })) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

fn bad_request(error: impl std::error::Error) -> ApiError {
    tracing::warn!(%error, "a webhook was rejected");
    ApiError::new(StatusCode::BAD_REQUEST, error.to_string())
}
