//! The code of the pages on HTTP steps and on the simulator's mocks and fakes.

use axum::http::StatusCode;
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};
use typed_sagas::http::{HttpFailure, InvalidRemote, Preset, Remote, SendStep};
use typed_sagas::prelude::*;
use typed_sagas::simulate::{Fault, World, explore};

const URL: &str = "https://checkout.example/v71";

// ANCHOR: remote
fn adyen(api_key: &str) -> Result<Remote, InvalidRemote> {
    Remote::builder(URL).preset(Preset::Adyen).header("x-api-key", api_key).build()
}
// ANCHOR_END: remote

// ANCHOR: step
#[step(irreversible, idempotent(key))]
async fn pay(cx: &StepCx<Remote>, cents: u64) -> Result<Value, HttpFailure> {
    cx.env().post("/payments").json(&json!({ "cents": cents })).send(cx).await?.json()
}
// ANCHOR_END: step

// ANCHOR: reqwest
#[step(irreversible, idempotent(key))]
async fn send_receipt(cx: &StepCx<reqwest::Client>, text: String) -> Result<(), HttpFailure> {
    cx.env().post("https://mail.example/messages").body(text).send_step(cx).await?;
    Ok(())
}
// ANCHOR_END: reqwest

#[saga(version = 1, owner = "payments")]
async fn checkout(cx: &mut Saga, cents: u64) -> Result<(), StepError<HttpFailure>> {
    pay(cx, cents).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
async fn receipt(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    send_receipt(cx, "Thank you".to_owned()).await?;
    Ok(())
}

/// The state of a provider that ignores idempotency keys.
#[derive(Default)]
struct Account {
    charged: AtomicU64,
}

fn provider(account: std::sync::Arc<Account>) -> Router {
    let charge = async move |Json(payment): Json<Value>| {
        account.charged.fetch_add(payment["cents"].as_u64().unwrap(), Ordering::Relaxed);
        Json(json!({ "resultCode": "Authorised" }))
    };
    Router::new().route("/v71/payments", post(charge))
}

#[test]
fn a_check_of_the_mocks_state_finds_what_its_responses_hide() {
    // ANCHOR: state
    let explored = explore(|| checkout(500))
        .environment(|_| adyen("test").unwrap())
        .mock(URL, |world| provider(world.state::<Account>()))
        .check("the customer pays at most once", |end| {
            end.world.state::<Account>().charged.load(Ordering::Relaxed) <= 500
        })
        .run();
    // ANCHOR_END: state
    assert_eq!(explored.unwrap_err().fault, "not so: the customer pays at most once");
}

#[test]
fn a_declined_payment_is_refused() {
    let decline = |_: &World| Router::new().fallback(async || Json(json!({ "resultCode": "Refused" })));
    let summary =
        explore(|| checkout(500)).environment(|_| adyen("test").unwrap()).mock(URL, decline).faults(0).prove();
    assert_eq!(Vec::from_iter(summary.ends.keys()), ["refused, there: nothing"]);
}

#[test]
fn a_reqwest_request_reaches_the_mock() {
    let mail = |_: &World| Router::new().route("/messages", post(async || StatusCode::ACCEPTED));
    let simulation = explore(receipt).environment(|_| reqwest::Client::new()).mock("https://mail.example", mail);
    assert_eq!(Vec::from_iter(simulation.faults(0).prove().ends.keys()), ["completed, there: send_receipt"]);
}

#[derive(Debug, thiserror::Error)]
enum QueueError {
    #[error("not connected")]
    NotConnected,
    #[error("no acknowledgement")]
    NoAcknowledgement,
}

// ANCHOR: fake
struct FakeQueue(World);

impl FakeQueue {
    async fn publish(&self, id: &str) -> Result<(), QueueError> {
        let id = id.to_owned();
        match self.0.send(move |world| world.apply(&id)).await {
            Ok(_) => Ok(()),
            Err(Fault::Unreachable | Fault::Throttled) => Err(QueueError::NotConnected),
            Err(_) => Err(QueueError::NoAcknowledgement),
        }
    }
}
// ANCHOR_END: fake

#[step(irreversible, idempotent(key))]
async fn announce(cx: &StepCx<FakeQueue>) -> Result<(), PlainFailure> {
    cx.env().publish(cx.key()).await.or_transient()
}

#[saga(version = 1, owner = "payments")]
async fn announcement(cx: &mut Saga) -> Result<(), PlainFailure> {
    announce(cx).await?;
    Ok(())
}

#[test]
fn a_fault_of_a_fake_reveals_a_wrong_class() {
    let finding = explore(announcement).environment(|world| FakeQueue(world.clone())).run().unwrap_err();
    assert!(finding.fault.contains("returned a `transient` error when a request lost its connection"), "{finding}");
}
