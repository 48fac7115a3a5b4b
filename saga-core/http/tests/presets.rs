//! Each preset accepts only the successes of its service.

use axum::{Json, Router};
use saga_core::http::{HeaderMap, Preset, Remote, StatusCode};
use saga_core::testing::TestCx;
use saga_core::{Failure, KeyForm};
use serde_json::{Value, json};

/// Each row has a request, the status and body of its response, and the expected result.
async fn assert_results(preset: Preset, rows: &[(&str, u16, Value, &str)]) {
    for (request, status, body, expected) in rows {
        let response = (StatusCode::from_u16(*status).unwrap(), Json(body.clone()));
        let mock = Router::new().fallback(async move || response);
        let remote = Remote::builder("https://api.test").preset(preset).service(mock).build().unwrap();
        let (method, path) = request.split_once(' ').unwrap();
        let result =
            match remote.request(method.parse().unwrap(), path).send_optional(&TestCx::new(()).undo_cx::<()>()).await {
                Ok(found) => found.map_or("None", |_| "Ok").to_owned(),
                Err(failure) => format!("{:?}", failure.class()),
            };
        assert_eq!(result, *expected, "{request}: {status} {body}");
    }
}

#[tokio::test]
async fn stripe_completes_only_a_paid_order() {
    let object = |kind: &str, status: &str| json!({ "object": kind, "status": status });
    let intent = |status| object("payment_intent", status);
    let pending_refund = |reason: &str| json!({ "object": "refund", "status": "pending", "pending_reason": reason });
    let rows = [
        ("POST /payment_intents", 200, intent("succeeded"), "Ok"),
        ("POST /payment_intents", 200, intent("requires_capture"), "Ok"),
        ("POST /payment_intents", 200, intent("requires_action"), "Unknown"),
        ("POST /payment_intents", 200, intent("requires_payment_method"), "Unknown"),
        ("POST /payment_intents", 200, intent("processing"), "Unknown"),
        ("POST /payment_intents/1/confirm", 200, intent("canceled"), "Refused"),
        ("POST /payment_intents/1/cancel", 200, intent("canceled"), "Ok"),
        ("POST /payment_intents/1/cancel", 200, intent("succeeded"), "Unknown"),
        ("GET /payment_intents/1", 200, intent("processing"), "Ok"),
        ("POST /refunds", 200, object("refund", "succeeded"), "Ok"),
        ("POST /refunds", 200, object("refund", "pending"), "Ok"),
        ("POST /refunds", 200, pending_refund("processing"), "Ok"),
        ("POST /refunds", 200, pending_refund("charge_pending"), "Ok"),
        ("POST /refunds", 200, pending_refund("insufficient_funds"), "Unknown"),
        ("POST /refunds", 200, pending_refund("a_new_reason"), "Unknown"),
        ("POST /refunds", 200, object("refund", "requires_action"), "Unknown"),
        ("POST /charges", 200, object("charge", "pending"), "Unknown"),
        ("POST /refunds", 200, object("refund", "failed"), "Refused"),
        ("POST /payouts", 200, object("payout", "pending"), "Ok"),
        ("POST /invoices/1/pay", 200, object("invoice", "open"), "Unknown"),
        ("POST /subscriptions", 200, object("subscription", "incomplete"), "Unknown"),
        ("POST /customers", 200, json!({ "object": "customer" }), "Ok"),
        ("POST /customers", 200, json!({}), "Unknown"),
        ("POST /charges", 402, json!({}), "Refused"),
        ("GET /charges/1", 404, json!({ "error": { "code": "resource_missing" } }), "None"),
        ("GET /typo/1", 404, json!({ "error": { "type": "invalid_request_error" } }), "Unknown"),
    ];
    assert_results(Preset::Stripe, &rows).await;
}

#[tokio::test]
async fn adyen_completes_only_an_authorised_payment() {
    let payment = |code: &str, expected| ("POST /payments", 200, json!({ "resultCode": code }), expected);
    let open = ["Error", "RedirectShopper", "Pending", "Received", "PartiallyAuthorised", "Success"];
    assert_results(Preset::Adyen, &open.map(|code| payment(code, "Unknown"))).await;
    let rows = [
        payment("Authorised", "Ok"),
        payment("Refused", "Refused"),
        payment("Cancelled", "Refused"),
        ("POST /cancels", 201, json!({ "status": "received" }), "Ok"),
        ("POST /cancels", 202, json!({ "status": "received" }), "Unknown"),
        ("POST /payments/details", 200, json!({ "resultCode": "Received" }), "Unknown"),
        ("POST /payments/1/amountUpdates", 201, json!({ "status": "authorised" }), "Ok"),
        ("POST /payments/1/amountUpdates", 201, json!({ "status": "refused" }), "Refused"),
        ("POST /orders", 200, json!({ "resultCode": "Success" }), "Ok"),
        ("POST /orders/cancel", 200, json!({ "resultCode": "Received" }), "Ok"),
        ("POST /donations", 200, json!({ "status": "completed" }), "Ok"),
        ("POST /donations", 200, json!({ "status": "pending" }), "Unknown"),
        ("POST /paymentLinks", 201, json!({ "status": "active" }), "Ok"),
        ("POST /paypal/updateOrder", 200, json!({ "status": "success" }), "Ok"),
        ("POST /paypal/updateOrder", 200, json!({ "status": "error" }), "Unknown"),
        ("POST /cancels", 200, json!({}), "Unknown"),
        ("POST /cancels", 404, json!({}), "Unknown"),
    ];
    assert_results(Preset::Adyen, &rows).await;
}

#[tokio::test]
async fn paypal_looks_at_each_payment_of_an_order() {
    let order = |status: &str, kind: &str, payments: &[&str]| {
        let units = payments.iter().map(|status| json!({ "payments": { kind: [{ "status": status }] } }));
        json!({ "status": status, "purchase_units": Vec::from_iter(units) })
    };
    let capture = |payments: &[&str], expected| {
        ("POST /orders/1/capture", 201, order("COMPLETED", "captures", payments), expected)
    };
    let echeck = json!({ "status": "PENDING", "status_details": { "reason": "ECHECK" } });
    let issue = |issue: &str| json!({ "details": [{ "issue": issue }] });
    let rows = [
        capture(&["COMPLETED"], "Ok"),
        capture(&["DECLINED"], "Refused"),
        capture(&["PENDING"], "Unknown"),
        capture(&["DECLINED", "COMPLETED"], "Unknown"),
        capture(&[], "Unknown"),
        ("POST /orders/1/authorize", 201, order("COMPLETED", "authorizations", &["CREATED"]), "Ok"),
        ("POST /orders", 201, order("CREATED", "", &[]), "Ok"),
        ("POST /orders", 200, order("PAYER_ACTION_REQUIRED", "", &[]), "Unknown"),
        ("POST /captures/1/refund", 201, json!({ "status": "FAILED" }), "Refused"),
        ("POST /captures/1/refund", 201, echeck.clone(), "Ok"),
        ("POST /captures/1/refund", 201, json!({ "status": "PENDING" }), "Unknown"),
        ("POST /authorizations/1/capture", 201, echeck, "Unknown"),
        ("POST /authorizations/1/void", 200, json!({ "status": "VOIDED" }), "Ok"),
        ("POST /authorizations/1/void", 204, Value::Null, "Ok"),
        ("POST /orders/1/capture", 422, issue("ORDER_ALREADY_CAPTURED"), "Unknown"),
        ("POST /orders/1/capture", 422, issue("INSTRUMENT_DECLINED"), "Refused"),
        ("GET /orders/1", 404, json!({ "name": "RESOURCE_NOT_FOUND" }), "None"),
    ];
    assert_results(Preset::PayPal, &rows).await;
}

#[tokio::test]
async fn graphql_needs_data_without_errors() {
    let throttled = json!([{ "message": "slow down", "extensions": { "code": "THROTTLED" } }]);
    let rows = [
        ("POST /", 200, json!({ "data": { "pay": { "userErrors": [] } } }), "Ok"),
        ("POST /", 200, json!({ "data": { "pay": { "orderCancelUserErrors": [{}] } } }), "Unknown"),
        ("POST /", 200, json!({ "data": { "pay": { "userErrors": [{}] } } }), "Unknown"),
        ("POST /", 200, json!({ "data": { "pay": null } }), "Unknown"),
        ("POST /", 200, json!({ "data": { "pay": { "errors": ["no"] } } }), "Unknown"),
        ("POST /", 200, json!({ "data": { "pay": { "errors": { "code": "NO" } } } }), "Unknown"),
        ("POST /", 200, json!({ "data": { "pay": { "errors": [], "userErrors": null } } }), "Ok"),
        ("POST /", 200, json!({ "data": { "hold": true, "pay": false } }), "Unknown"),
        ("POST /", 200, json!({ "data": { "pay": true } }), "Ok"),
        ("GET /", 200, json!({ "data": { "isPaid": false, "import": { "errors": ["line 3"] } } }), "Ok"),
        ("POST /", 200, json!({ "errors": throttled }), "Transient"),
        ("POST /", 200, json!({ "data": null, "errors": throttled }), "Unknown"),
        ("GET /", 200, json!({ "data": { "payment": null } }), "Ok"),
        ("GET /", 200, json!({ "data": { "payment": null }, "errors": [{}] }), "Unknown"),
    ];
    assert_results(Preset::GraphQl, &rows).await;
}

#[tokio::test]
async fn a_preset_sends_the_key_where_its_service_reads_it() {
    for (preset, name) in [(Preset::Adyen, "idempotency-key"), (Preset::PayPal, "paypal-request-id")] {
        let mock = Router::new().fallback(async move |headers: HeaderMap| (StatusCode::NO_CONTENT, headers));
        let remote = Remote::builder("https://api.test").preset(preset).service(mock).build().unwrap();
        let cx = TestCx::new(()).undo_cx::<()>();
        assert_eq!(remote.post("/").send(&cx).await.unwrap().headers()[name], cx.undo_key_in(KeyForm::Uuid));
    }
}
