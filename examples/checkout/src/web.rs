//! The HTTP handler, which answers with the outcome of the checkout.

use crate::saga::{CheckoutError, place_order};
use crate::schema::{Pool, carts};
use crate::telemetry::in_request_span;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::{Json, Router, middleware, routing::post};
use diesel::{ExpressionMethods, QueryDsl};
use diesel_async::RunQueryDsl;
use serde::Deserialize;
use std::time::Duration;

// ANCHOR: handler
use typed_sagas::{Client, ClientError, RunOutcome, store::Refused};

#[derive(Clone)]
pub struct App {
    pub pool: Pool,
    pub sagas: Client,
}

#[derive(Deserialize)]
struct Form {
    /// The ID of a payment method at Stripe.
    card: String,
    /// A random number, which the page chooses when it loads and again after a failure.
    attempt: u64,
}

type Answer = Result<(StatusCode, String), StatusCode>;

async fn pay(app: State<App>, Path(cart): Path<i64>, headers: HeaderMap, Json(form): Json<Form>) -> Answer {
    let user = authorize(&app.pool, &headers, cart).await?;
    let request = header(&headers, "x-request-id").unwrap_or_default();
    for (name, text) in [("user", user), ("request ID", request), ("card", &form.card)] {
        if text.len() > 255 || text.contains(char::is_control) {
            let message = format!("invalid {name}: expected at most 255 bytes without control characters");
            return Ok((StatusCode::BAD_REQUEST, message));
        }
    }
    let start = app
        .sagas
        .start(place_order(cart, form.card))
        .key(format!("cart-{cart}-{}", form.attempt))
        .context("user", user)
        .context("request", request);
    let run = match start.await {
        Err(ClientError::Refused(Refused::KeyTaken { .. })) => {
            return Ok((StatusCode::CONFLICT, "this attempt has another card".to_owned()));
        }
        Err(ClientError::Refused(Refused::KeyPurged { .. })) => {
            return Ok((StatusCode::CONFLICT, "this attempt has expired".to_owned()));
        }
        other => other.map_err(internal)?,
    };
    let Ok(outcome) = tokio::time::timeout(Duration::from_secs(10), run.outcome()).await else {
        return Ok((StatusCode::ACCEPTED, "still working: repeat this request".to_owned()));
    };
    let error = match outcome.map_err(internal)? {
        RunOutcome::Completed(payment) => return Ok((StatusCode::OK, payment)),
        RunOutcome::Refused(error) => error,
        _ => CheckoutError::Failed, // an operator has cancelled or abandoned the run
    };
    let status = match error {
        CheckoutError::AlreadyOrdered | CheckoutError::SoldOut => StatusCode::CONFLICT,
        CheckoutError::Declined => StatusCode::PAYMENT_REQUIRED,
        CheckoutError::Failed => StatusCode::FAILED_DEPENDENCY,
    };
    Ok((status, error.to_string()))
}
// ANCHOR_END: handler

pub fn router(app: App) -> Router {
    Router::new().route("/carts/{cart}/checkout", post(pay)).layer(middleware::from_fn(in_request_span)).with_state(app)
}

/// Returns the user, if the cart is theirs. The header stands in for your sessions: anyone could set it.
async fn authorize<'h>(pool: &Pool, headers: &'h HeaderMap, cart: i64) -> Result<&'h str, StatusCode> {
    let user = header(headers, "x-user").ok_or(StatusCode::UNAUTHORIZED)?;
    let mut connection = pool.get().await.map_err(internal)?;
    let own = carts::table.find(cart).filter(carts::owner.eq(user));
    let count: i64 = own.count().get_result(&mut connection).await.map_err(internal)?;
    if count == 0 { Err(StatusCode::NOT_FOUND) } else { Ok(user) }
}

fn header<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    headers.get(name)?.to_str().ok()
}

fn internal(error: impl std::fmt::Display) -> StatusCode {
    tracing::error!(%error, "the request has failed");
    StatusCode::INTERNAL_SERVER_ERROR
}
