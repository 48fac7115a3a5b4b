//! The simulator's second run, with a mock that still lists the refunded payments of an order.

use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::{delete, post};
use axum::{Json, Router};
use saga_core::http::{HttpFailure, Remote, segment};
use saga_core::simulate::{Explore, explore};
use saga_core::{CheckResult, Defaults, Saga, StepCx, StepError, UndoCx, saga, step};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

const URL: &str = "https://payments.test";

/// The payments of the only order: whether each is refunded, by idempotency key.
type Payments = BTreeMap<String, bool>;
type Provider = State<Arc<Mutex<Payments>>>;

async fn create(State(payments): Provider, headers: HeaderMap) {
    let key = headers["idempotency-key"].to_str().unwrap().to_owned();
    payments.lock().unwrap().entry(key).or_insert(false);
}

async fn list(State(payments): Provider) -> Json<Payments> {
    Json(payments.lock().unwrap().clone())
}

async fn mark_refunded(State(payments): Provider, Path(key): Path<String>) {
    payments.lock().unwrap().insert(key, true);
}

struct Shop {
    provider: Remote,
    matches_key: bool,
}

#[step(compensable(undo = refund), verifiable(check = find_payment), idempotent(key))]
async fn charge(cx: &StepCx<Shop>) -> Result<(), HttpFailure> {
    cx.env().provider.post("/payments").send(cx).await.map(drop)
}

async fn find_payment(cx: &StepCx<Shop>) -> Result<CheckResult<()>, HttpFailure> {
    let payments: Payments = cx.env().provider.get("/payments").send(cx).await?.json()?;
    let exists = if cx.env().matches_key { payments.contains_key(cx.effect_key()) } else { !payments.is_empty() };
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

async fn refund(cx: &UndoCx<Shop>) -> Result<(), HttpFailure> {
    cx.env().provider.delete(format!("/payments/{}", segment(cx.effect_key()))).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
async fn sold_out(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    charge(cx).await?;
    Err(StepError::Failed(HttpFailure::refused("sold out")))
}

fn simulation(matches_key: bool) -> Explore<sold_out, Shop> {
    let routes = Router::new().route("/payments", post(create).get(list));
    let routes = routes.route("/payments/{key}", delete(mark_refunded));
    explore(sold_out)
        .environment(move |_| Shop { provider: Remote::new(URL).unwrap(), matches_key })
        .mock(URL, move |world| routes.clone().with_state(world.state()))
        .defaults(Defaults::V1)
        .faults(1)
}

#[test]
fn a_check_that_accepts_any_payment_of_the_order_is_reported() {
    let finding = simulation(false).run().unwrap_err();
    assert!(finding.fault.starts_with("the check of charge finds the undone effect of an earlier run"), "{finding}");
}

#[test]
fn a_check_that_matches_its_key_passes() {
    simulation(true).prove();
}
