//! A mock of the carrier. It sells a label for any item, but refuses to dispatch a piano.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(crate) struct Depot(Mutex<Ledger>);

#[derive(Default)]
pub(crate) struct Ledger {
    pub(crate) labels: Vec<Label>,
    cancelled_keys: BTreeSet<String>,
}

#[derive(Clone, Serialize)]
pub(crate) struct Label {
    pub(crate) id: String,
    pub(crate) key: String,
    pub(crate) order_id: String,
    pub(crate) item: String,
    /// `bought`, `dispatched` or `cancelled`.
    pub(crate) state: &'static str,
}

impl Depot {
    pub(crate) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) fn router(depot: Arc<Depot>) -> Router {
    Router::new()
        .route("/labels", post(buy).get(list))
        .route("/labels/{id}/dispatch", post(dispatch).get(find_dispatch))
        .route("/purchases/{key}", get(find_label))
        .route("/cancellations", post(cancel))
        .with_state(depot)
}

async fn buy(State(depot): Shared, headers: HeaderMap, Json(new): Json<NewLabel>) -> Reply<Label> {
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok());
    let key = key.ok_or((StatusCode::BAD_REQUEST, "an Idempotency-Key header is required"))?.to_owned();
    let mut ledger = depot.ledger();
    if ledger.cancelled_keys.contains(&key) {
        return Err((StatusCode::GONE, "this key was cancelled"));
    }
    if let Some(label) = ledger.labels.iter().find(|label| label.key == key) {
        return Ok(Json(label.clone()));
    }
    let id = format!("track_{}", ledger.labels.len() + 1);
    let label = Label { id, key, order_id: new.order_id, item: new.item, state: "bought" };
    ledger.labels.push(label.clone());
    Ok(Json(label))
}

/// Succeeds for an unknown key too, and remembers the key in case its request is still on the way.
async fn cancel(State(depot): Shared, Json(Cancellation { key }): Json<Cancellation>) -> Reply<()> {
    let mut ledger = depot.ledger();
    if let Some(label) = ledger.labels.iter_mut().find(|label| label.key == key) {
        if label.state == "dispatched" {
            return Err((StatusCode::UNPROCESSABLE_ENTITY, "the parcel is on its way"));
        }
        label.state = "cancelled";
    }
    ledger.cancelled_keys.insert(key);
    Ok(Json(()))
}

async fn dispatch(State(depot): Shared, Path(id): Path<String>) -> Reply<Label> {
    let mut ledger = depot.ledger();
    let label = ledger.labels.iter_mut().find(|label| label.id == id && label.state != "cancelled");
    let label = label.ok_or((StatusCode::NOT_FOUND, "no such label"))?;
    if label.item == "piano" {
        return Err((StatusCode::UNPROCESSABLE_ENTITY, "the parcel is too heavy"));
    }
    label.state = "dispatched";
    Ok(Json(label.clone()))
}

async fn find_label(State(depot): Shared, Path(key): Path<String>) -> Reply<Label> {
    let ledger = depot.ledger();
    let label = ledger.labels.iter().find(|label| label.key == key && label.state != "cancelled");
    label.cloned().map(Json).ok_or((StatusCode::NOT_FOUND, "no such label"))
}

async fn find_dispatch(State(depot): Shared, Path(id): Path<String>) -> Reply<Label> {
    let ledger = depot.ledger();
    let label = ledger.labels.iter().find(|label| label.id == id && label.state == "dispatched");
    label.cloned().map(Json).ok_or((StatusCode::NOT_FOUND, "no such dispatch"))
}

async fn list(State(depot): Shared) -> Json<Vec<Label>> {
    Json(depot.ledger().labels.clone())
}

#[derive(Deserialize)]
struct NewLabel {
    order_id: String,
    item: String,
}

#[derive(Deserialize)]
struct Cancellation {
    key: String,
}

type Shared = State<Arc<Depot>>;
type Reply<T> = Result<Json<T>, (StatusCode, &'static str)>;
