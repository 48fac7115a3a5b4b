//! The HTTP routes.

use crate::order::{Cart, order};
use crate::services::Services;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::put;
use axum::{Json, Router};
use std::sync::Arc;
use tokio::time::timeout;
use typed_sagas::prelude::*;
use typed_sagas::store::Refused;

type Reply = (StatusCode, String);

pub fn router(engine: Arc<Engine<Services>>) -> Router {
    Router::new()
        .route("/orders/{id}", put(place_order))
        .with_state(engine)
}

/// The ID is the run's key, so a repeated request gets the result of the first one.
/// To try again after a decline, the client needs a new ID.
async fn place_order(
    State(engine): State<Arc<Engine<Services>>>,
    Path(id): Path<String>,
    Json(cart): Json<Cart>,
) -> Result<Reply, Reply> {
    let start = engine.start(order(id.clone(), cart)).key(id);
    let run = start.await.map_err(error_reply)?;
    // The run is stored now. It continues even if this request or this process ends.
    let Ok(outcome) = timeout(seconds(5), run.outcome()).await else {
        return Ok((StatusCode::ACCEPTED, "in progress\n".into()));
    };
    Ok(match outcome.map_err(error_reply)? {
        RunOutcome::Completed(()) => (StatusCode::OK, "completed\n".into()),
        RunOutcome::Refused(error) => (StatusCode::PAYMENT_REQUIRED, format!("{error}\n")),
        _ => (StatusCode::GONE, "cancelled\n".into()),
    })
}

fn error_reply(error: ClientError) -> Reply {
    match error {
        ClientError::Refused(Refused::KeyTaken { .. }) => {
            (StatusCode::CONFLICT, "another order has this ID\n".into())
        }
        ClientError::Refused(reason) => (StatusCode::BAD_REQUEST, format!("{reason}\n")),
        error => {
            tracing::error!(%error, "could not place an order");
            (StatusCode::SERVICE_UNAVAILABLE, "try again\n".into())
        }
    }
}
