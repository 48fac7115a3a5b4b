//! The book's receiver for Adyen's failed refunds.

use axum::{Json, Router, http::Uri};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;
use typed_sagas::http::{HttpFailure, Preset, Remote, segment};
use typed_sagas::operator::{OperatorClient, Report, Reported};
use typed_sagas::store::{Page, Store};
use typed_sagas::webhook::{Receipt, Receiver, Signatures, WebhookError};
use typed_sagas::{KeyForm, prelude::*};

const HMAC_KEY: &str = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

#[step(compensable(undo = refund, needs = output), idempotent(key), unknown = review)]
async fn pay(cx: &StepCx<Remote>) -> Result<String, HttpFailure> {
    let request = json!({ "reference": cx.key_in(KeyForm::Uuid) });
    let payment: Value = cx.env().post("/payments").json(&request).send(cx).await?.json()?;
    Ok(payment["pspReference"].as_str().unwrap().to_owned())
}

#[allow(clippy::ptr_arg, reason = "an undo takes a reference to the step's output type")]
async fn refund(cx: &UndoCx<Remote>, payment: &String) -> Result<(), HttpFailure> {
    let request = json!({ "reference": cx.effect_key_in(KeyForm::Uuid) });
    cx.env().post(format!("/payments/{}/refunds", segment(payment))).json(&request).send(cx).await.map(drop)
}

// ANCHOR: receiver
fn receiver(client: &OperatorClient, hmac_key: &str) -> Result<Receiver, WebhookError> {
    Ok(Receiver::new(client, "adyen", Signatures::adyen([hmac_key])?, read))
}

fn read(body: &[u8]) -> serde_json::Result<Option<Report>> {
    let body: Value = serde_json::from_slice(body)?;
    // A JSON webhook has one item. If there were more, this would fail instead of dropping them.
    let [item] = <[Value; 1]>::deserialize(&body["notificationItems"])?;
    let text = |field: &str| String::deserialize(&item["NotificationRequestItem"][field]);
    let has_failed = match text("eventCode")?.as_str() {
        "REFUND" | "CANCELLATION" | "CANCEL_OR_REFUND" => text("success")? == "false",
        // These follow a refund that Adyen had reported as successful.
        "REFUND_FAILED" | "REFUNDED_REVERSED" => true,
        _ => false,
    };
    // A refund without a reference was not made by this application.
    let (true, Ok(key)) = (has_failed, text("merchantReference")) else { return Ok(None) };
    // The payment still exists after its undo. `eventDate` is not signed, so use our own clock, with a margin for skew.
    let report = Report::applied::<pay>(key, &text("originalReference")?);
    Ok(Some(report.at(SystemTime::now() + minutes(5)).evidence(text("pspReference")?)))
}
// ANCHOR_END: receiver

#[saga(version = 1, owner = "payments")]
async fn sold_out(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

/// Runs a saga that refunds its payment. Returns the store, and the refund's reference.
async fn refunded() -> (Arc<MemoryStore>, Value) {
    let reference = Arc::new(OnceLock::new());
    let received = reference.clone();
    let adyen = Router::new().fallback(async move |uri: Uri, Json(request): Json<Value>| {
        if uri.path() == "/payments" {
            return Json(json!({ "resultCode": "Authorised", "pspReference": "PAYMENT1" }));
        }
        received.set(request["reference"].clone()).unwrap();
        Json(json!({ "status": "received", "pspReference": "REFUND1" }))
    });
    let remote = Remote::builder("https://adyen.example").preset(Preset::Adyen).service(adyen).build().unwrap();
    let store = Arc::new(MemoryStore::new());
    let engine = Engine::builder(store.clone(), remote).saga::<sold_out>().start().await.unwrap();
    let end = engine.start(sold_out()).await.unwrap().outcome_or_review().await.unwrap();
    assert!(matches!(end, OutcomeOrReview::Outcome(_)));
    (store, reference.get().unwrap().clone())
}

#[tokio::test(start_paused = true)]
async fn a_failed_refund_opens_one_review() {
    for (code, success, reviews) in [
        ("REFUND", "false", 1),
        ("CANCEL_OR_REFUND", "false", 1),
        ("REFUND_FAILED", "true", 1),
        ("REFUNDED_REVERSED", "true", 1),
        ("REFUND", "true", 0),
        ("AUTHORISATION", "true", 0),
    ] {
        let (store, reference) = refunded().await;
        let item = json!({
            "eventCode": code, "success": success, "merchantReference": reference, "merchantAccountCode": "Shop",
            "pspReference": "REFUND1", "originalReference": "PAYMENT1", "amount": { "value": 500, "currency": "EUR" },
        });
        let unsigned = json!({ "notificationItems": [{ "NotificationRequestItem": item }] }).to_string();
        let signed = Signatures::adyen([HMAC_KEY]).unwrap().sign_body(unsigned.as_bytes());
        let receiver = receiver(&OperatorClient::new(store.clone()), HMAC_KEY).unwrap();
        assert_eq!(receiver.receive(|_| None, unsigned.as_bytes()).await.status(), 400);
        for _delivery in 0..2 {
            let receipt = receiver.receive(|_| None, &signed).await;
            let contradicts = matches!(receipt, Receipt::Reported(Reported::Contradicts { .. }));
            assert_eq!((receipt.status(), contradicts), (200, reviews == 1), "{code} {success}: {receipt:?}");
        }
        let open = store.reviews(true, Page::first(10)).await.unwrap();
        assert_eq!(open.len(), reviews, "{code} {success}");
    }
}
