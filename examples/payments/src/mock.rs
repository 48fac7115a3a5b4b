//! A mock of the payment provider. It declines the card `declined`, and refuses the first void for the card `stuck`.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The state of one account.
#[derive(Debug, Default)]
pub struct Provider(Mutex<Ledger>);

/// The provider's records.
#[derive(Debug, Default)]
pub struct Ledger {
    /// All payments, oldest first.
    pub payments: Vec<Payment>,
    /// All refunds, oldest first.
    pub refunds: Vec<Refund>,
    voided_keys: BTreeSet<String>,
    stuck_keys: BTreeSet<String>,
}

/// The record of a payment.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Payment {
    /// The provider's ID.
    pub id: String,
    /// The idempotency key of its request.
    pub key: String,
    /// The merchant's ID of the order.
    pub order_id: String,
    /// The card that pays.
    pub card: String,
    /// The amount.
    pub cents: i64,
    /// `held`, `captured` or `voided`.
    pub state: &'static str,
    /// Whether the merchant has approved it.
    pub approved: bool,
}

/// The record of a refund.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Refund {
    /// The provider's ID.
    pub id: String,
    /// The idempotency key of its request.
    pub key: String,
    /// The ID of the refunded payment.
    pub payment_id: String,
    /// The amount.
    pub cents: i64,
}

impl Provider {
    /// Locks the records.
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the provider's API.
pub fn router(provider: Arc<Provider>) -> Router {
    Router::new()
        .route("/payments", post(authorize).get(list_payments))
        .route("/holds/{key}", get(find).delete(void))
        .route("/payments/{id}/approve", post(approve))
        .route("/payments/{id}/capture", post(capture).get(find_capture))
        .route("/refunds", post(refund).get(list_refunds))
        .with_state(provider)
}

async fn authorize(State(provider): Shared, headers: HeaderMap, Json(new): Json<NewPayment>) -> Reply<Payment> {
    let (key, mut ledger) = (idempotency_key(&headers)?, provider.ledger());
    if ledger.voided_keys.contains(&key) {
        return Err(error(StatusCode::GONE, "this key was voided"));
    }
    if let Some(payment) = ledger.payments.iter().find(|payment| payment.key == key) {
        return Ok(Json(payment.clone()));
    }
    if new.card == "declined" {
        return Err(error(StatusCode::PAYMENT_REQUIRED, "insufficient funds"));
    }
    let id = format!("pay_{}", ledger.payments.len() + 1);
    let NewPayment { order_id, card, cents } = new;
    let payment = Payment { id, key, order_id, card, cents, state: "held", approved: false };
    ledger.payments.push(payment.clone());
    Ok(Json(payment))
}

async fn find(State(provider): Shared, Path(key): Path<String>) -> Reply<Payment> {
    let ledger = provider.ledger();
    let payment = ledger.payments.iter().find(|payment| payment.key == key && payment.state != "voided");
    payment.cloned().map(Json).ok_or_else(|| error(StatusCode::NOT_FOUND, "no such hold"))
}

/// Succeeds for an unknown key too, and remembers the key in case its request is still on the way.
async fn void(State(provider): Shared, Path(key): Path<String>) -> Reply<()> {
    let ledger = &mut *provider.ledger();
    if let Some(payment) = ledger.payments.iter_mut().find(|payment| payment.key == key) {
        if payment.state == "captured" {
            return Err(error(StatusCode::UNPROCESSABLE_ENTITY, "the payment is captured"));
        }
        if payment.card == "stuck" && ledger.stuck_keys.insert(key.clone()) {
            return Err(error(StatusCode::UNPROCESSABLE_ENTITY, "the card's bank has frozen this payment"));
        }
        payment.state = "voided";
    }
    ledger.voided_keys.insert(key);
    Ok(Json(()))
}

async fn approve(State(provider): Shared, Path(id): Path<String>) -> Reply<()> {
    let mut ledger = provider.ledger();
    let payment = ledger.payments.iter_mut().find(|payment| payment.id == id);
    payment.ok_or_else(|| error(StatusCode::NOT_FOUND, "no such hold"))?.approved = true;
    Ok(Json(()))
}

async fn capture(State(provider): Shared, Path(id): Path<String>) -> Reply<Payment> {
    let mut ledger = provider.ledger();
    let payment = ledger.payments.iter_mut().find(|payment| payment.id == id && payment.state != "voided");
    let payment = payment.ok_or_else(|| error(StatusCode::NOT_FOUND, "no such hold"))?;
    payment.state = "captured";
    Ok(Json(payment.clone()))
}

async fn find_capture(State(provider): Shared, Path(id): Path<String>) -> Reply<Payment> {
    let ledger = provider.ledger();
    let payment = ledger.payments.iter().find(|payment| payment.id == id && payment.state == "captured");
    payment.cloned().map(Json).ok_or_else(|| error(StatusCode::NOT_FOUND, "no such capture"))
}

async fn refund(State(provider): Shared, headers: HeaderMap, Json(new): Json<NewRefund>) -> Reply<Refund> {
    let (key, mut ledger) = (idempotency_key(&headers)?, provider.ledger());
    if let Some(refund) = ledger.refunds.iter().find(|refund| refund.key == key) {
        return Ok(Json(refund.clone()));
    }
    let payment = ledger.payments.iter().find(|payment| payment.id == new.payment_id && payment.state == "captured");
    let refunds = ledger.refunds.iter().filter(|refund| refund.payment_id == new.payment_id);
    let refundable = payment.map_or(0, |payment| payment.cents) - refunds.map(|refund| refund.cents).sum::<i64>();
    if !(1..=refundable).contains(&new.cents) {
        return Err(error(StatusCode::UNPROCESSABLE_ENTITY, "the amount is not refundable"));
    }
    let id = format!("ref_{}", ledger.refunds.len() + 1);
    let refund = Refund { id, key, payment_id: new.payment_id, cents: new.cents };
    ledger.refunds.push(refund.clone());
    Ok(Json(refund))
}

async fn list_payments(State(provider): Shared) -> Json<Vec<Payment>> {
    Json(provider.ledger().payments.clone())
}

async fn list_refunds(State(provider): Shared) -> Json<Vec<Refund>> {
    Json(provider.ledger().refunds.clone())
}

#[derive(Deserialize)]
struct NewPayment {
    order_id: String,
    card: String,
    cents: i64,
}

#[derive(Deserialize)]
struct NewRefund {
    payment_id: String,
    cents: i64,
}

type Shared = State<Arc<Provider>>;
type Error = (StatusCode, Json<Value>);
type Reply<T> = Result<Json<T>, Error>;

fn error(status: StatusCode, message: &str) -> Error {
    (status, Json(json!({ "message": message })))
}

fn idempotency_key(headers: &HeaderMap) -> Result<String, Error> {
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok());
    key.map(str::to_owned).ok_or_else(|| error(StatusCode::BAD_REQUEST, "an Idempotency-Key header is required"))
}
