//! The routes with which customers place, follow and cancel orders.

use crate::db::{self, OrderRow, OrderStatus};
use crate::error::ApiError;
use crate::order::{OrderError, OrderState, Parcel, order};
use crate::state::App;
use axum::extract::rejection::JsonRejection;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use typed_sagas::{CancelResult, RunProgress, RunState};

const MAX_ITEMS: usize = 20;

pub(crate) fn routes() -> Router<App> {
    Router::new()
        .route("/orders", post(place_order))
        .route("/orders/{id}", get(show_order))
        .route("/orders/{id}/cancel", post(cancel_order))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewOrder {
    /// The caller chooses the ID, so that it can repeat a request whose response was lost.
    id: String,
    card: String,
    items: Vec<String>,
}

async fn place_order(
    State(app): State<App>,
    request: Result<Json<NewOrder>, JsonRejection>,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let Json(new) = request?;
    // A repeated request must find its order even if a product is no longer for sale.
    let created = lookup(&app, &new.id).await?.is_none() && create(&app, &new, validate(&app, &new).await?).await?;
    let row = find(&app, &new.id).await?;
    if (&row.card, &row.items) != (&new.card, &new.items) {
        return Err(ApiError::new(StatusCode::CONFLICT, "a different order has this ID: choose a new ID"));
    }
    let status = if created { StatusCode::CREATED } else { StatusCode::OK };
    Ok((status, Json(json!({ "id": new.id, "items": row.items, "status": row.status }))))
}

/// Returns the order's parcels, at today's prices.
async fn validate(app: &App, new: &NewOrder) -> Result<Vec<Parcel>, ApiError> {
    let invalid = |message| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
    for (field, value) in [("id", &new.id), ("card", &new.card)] {
        if !is_identifier(value) {
            return Err(invalid(format!("`{field}`: expected 1 to 64 ASCII letters, digits, `-` or `_`")));
        }
    }
    if !(1..=MAX_ITEMS).contains(&new.items.len()) {
        return Err(invalid(format!("`items`: expected 1 to {MAX_ITEMS} products")));
    }
    let mut parcels = Vec::new();
    for (index, item) in new.items.iter().enumerate() {
        let cents = if is_identifier(item) { db::price(&app.pool, item).await? } else { None };
        let cents = cents.ok_or_else(|| invalid(format!("`items[{index}]`: expected the name of a product")))?;
        parcels.push(Parcel { item: item.clone(), cents });
    }
    Ok(parcels)
}

fn is_identifier(text: &str) -> bool {
    (1..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

// ANCHOR: create
/// Commits the order's row together with its run. Returns `false` if the ID is taken.
async fn create(app: &App, new: &NewOrder, parcels: Vec<Parcel>) -> Result<bool, ApiError> {
    let mut tx = app.pool.begin().await?;
    let start = app.engine.start(order(new.id.clone(), new.card.clone(), parcels));
    // Without `or_existing`, a concurrent duplicate would fail if a price had changed meanwhile.
    let run = start.key(&new.id).or_existing().in_transaction(&app.store, &mut tx).await?;
    // The row decides, because it remains after an old run is purged.
    if !db::insert_order(&mut tx, &new.id, &new.card, &new.items).await? {
        tx.rollback().await?;
        return Ok(false);
    }
    run.commit(tx).await?;
    Ok(true)
}
// ANCHOR_END: create

async fn lookup(app: &App, id: &str) -> sqlx::Result<Option<OrderRow>> {
    if is_identifier(id) { db::find_order(&app.pool, id).await } else { Ok(None) }
}

async fn find(app: &App, id: &str) -> Result<OrderRow, ApiError> {
    lookup(app, id).await?.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, "no order has this ID"))
}

async fn show_order(State(app): State<App>, Path(id): Path<String>) -> Result<Json<Value>, ApiError> {
    let row = find(&app, &id).await?;
    let (message, progress) = match app.engine.find::<order>(&id).await? {
        Some(run) => (Some(message(&run.state().await?)), Some(public_progress(&run.progress().await?))),
        None => (None, None), // the run was purged
    };
    Ok(Json(json!({ "id": id, "items": row.items, "status": row.status, "message": message, "progress": progress })))
}

/// Tells the customer where the order is.
fn message(state: &OrderState) -> &'static str {
    match state {
        OrderState::Starting(_) | OrderState::Authorize(_) => "asking your bank",
        OrderState::WaitForFraudCheck(_) => "checking your payment",
        OrderState::Capture(_) => "taking your payment",
        OrderState::Shipment(_) => "payment taken, waiting for the carrier",
        OrderState::Refund(_) => "refunding a parcel that cannot be shipped",
        OrderState::SetStatus(_) | OrderState::OtherVersion => "in progress",
        OrderState::Completed(OrderStatus::Refunded) => "nothing could be shipped, so your payment is refunded",
        OrderState::Completed(_) => "on its way",
        OrderState::Unwinding => "releasing your payment",
        OrderState::Refused(OrderError::PaymentRefused(_) | OrderError::Fraud) => "your payment was declined",
        OrderState::Refused(OrderError::Failed(_)) => "something went wrong, and you were not charged",
        OrderState::Cancelled(_) => "cancelled",
        OrderState::InReview | OrderState::Abandoned { .. } => "our staff are looking into it",
    }
}

/// Selects the fields that a customer may see. The others include error messages.
fn public_progress(run: &RunProgress) -> Value {
    json!({
        "state": run.status.state.name(),
        "steps": Vec::from_iter(run.steps.iter().map(|step| json!({ "name": step.step, "state": step.state }))),
        "waiting_for": run.awaited_signals,
        "children": Vec::from_iter(run.children.iter().map(public_progress)),
    })
}

async fn cancel_order(State(app): State<App>, Path(id): Path<String>) -> Result<StatusCode, ApiError> {
    find(&app, &id).await?;
    let too_late = || ApiError::new(StatusCode::CONFLICT, "it is too late to cancel this order");
    let run = app.engine.find::<order>(&id).await?.ok_or_else(too_late)?;
    match run.cancel("the customer", "cancelled through the API").await? {
        CancelResult::Accepted | CancelResult::AlreadyUnwinding => Ok(StatusCode::ACCEPTED),
        CancelResult::AlreadyEnded(RunState::Cancelled | RunState::Refused) => Ok(StatusCode::OK),
        _ => Err(too_late()),
    }
}
