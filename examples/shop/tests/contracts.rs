//! Checks that each step's declaration is true of the remote service.
//!
//! The tests use the mocks, unless `PAYMENTS_SANDBOX_URL` or `CARRIER_SANDBOX_URL` is set, together with
//! `PAYMENTS_SANDBOX_KEY` or `CARRIER_SANDBOX_KEY`. The effects are real, so never give them a production address.

use crate::mocks::{self, carrier, provider};
use axum::Router;
use payments::{Payments, authorize, capture, refund};
use serde_json::Value;
use shop::shipping::{Carrier, buy_label, dispatch};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::StepCx;
use typed_sagas::http::Remote;
use typed_sagas::testing::{contract, contract_with};

#[tokio::test]
async fn authorize_keeps_its_contract() {
    contract(payments().await, |cx| authorize(cx, "order-1", "visa", 1500))
        .effects(async |cx| count(cx, &cx.env().0, "/payments", |payment| payment["state"] == "held").await)
        .prove()
        .await;
}

#[tokio::test]
async fn capture_keeps_its_contract() {
    let test = contract_with(payments().await, async |test| {
        let hold = test.call(|cx| authorize(cx, "order-1", "visa", 1500)).run().await?;
        Ok(test.call(|cx| capture(cx, hold)))
    });
    test.effects(async |cx| count(cx, &cx.env().0, "/payments", |payment| payment["state"] == "captured").await)
        .prove()
        .await;
}

/// Counts this test's live records in one of the service's lists.
async fn count<E>(
    cx: &StepCx<E>,
    remote: &Remote,
    path: &str,
    live: fn(&Value) -> bool,
) -> Result<usize, Box<dyn Error>> {
    let records: Vec<Value> = remote.get(path).send(cx).await?.json()?;
    let is_ours = |record: &Value| record["key"].as_str().is_some_and(|key| key.starts_with(&cx.run().to_string()));
    Ok(records.iter().filter(|record| is_ours(record) && live(record)).count())
}

#[tokio::test]
async fn refund_keeps_its_contract() {
    let test = contract_with(payments().await, async |test| {
        let hold = test.call(|cx| authorize(cx, "order-1", "visa", 1500)).run().await?;
        let payment = test.call(|cx| capture(cx, hold)).run().await?;
        Ok(test.call(|cx| refund(cx, &payment, 500)))
    });
    test.effects(async |cx| count(cx, &cx.env().0, "/refunds", |_| true).await).prove().await;
}

#[tokio::test]
async fn buy_label_keeps_its_contract() {
    contract(carrier().await, |cx| buy_label(cx, "order-1", "book"))
        .effects(async |cx| count(cx, &cx.env().0, "/labels", |label| label["state"] == "bought").await)
        .prove()
        .await;
}

#[tokio::test]
async fn dispatch_keeps_its_contract() {
    let test = contract_with(carrier().await, async |test| {
        let label = test.call(|cx| buy_label(cx, "order-1", "book")).run().await?;
        Ok(test.call(|cx| dispatch(cx, label)))
    });
    test.effects(async |cx| count(cx, &cx.env().0, "/labels", |label| label["state"] == "dispatched").await)
        .prove()
        .await;
}

async fn payments() -> Payments {
    let (url, key) = sandbox("PAYMENTS", provider::router(Arc::default())).await;
    Payments::new(&url, &key).unwrap()
}

async fn carrier() -> Carrier {
    let (url, key) = sandbox("CARRIER", carrier::router(Arc::default())).await;
    Carrier::new(&url, &key).unwrap()
}

/// Returns the URL and the API key of the user's sandbox, or else of the mock.
async fn sandbox(service: &str, mock: Router) -> (String, String) {
    let (url, key) = (format!("{service}_SANDBOX_URL"), format!("{service}_SANDBOX_KEY"));
    match std::env::var(&url) {
        Ok(sandbox) => (sandbox, std::env::var(&key).unwrap_or_else(|_| panic!("{url} is set, so {key} is required"))),
        Err(_) => (mocks::serve(mock).await.unwrap(), "test".to_owned()),
    }
}
