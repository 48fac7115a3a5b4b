//! A preset judges what a check or an undo reads, and knows how long its service keeps a key.

use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::{Json, Router};
use saga_core::http::{HttpFailure, Preset, Remote};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::{
    CheckResult, Engine, OutcomeOrReview, PlainFailure, RunOutcome, RunsOn, Saga, Settings, Start, StepCx, StepOutput,
    UndoCx, saga, step,
};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

#[derive(Debug, Clone, Copy, PartialEq)]
enum End {
    Completed,
    Refused,
    Review,
}

/// The calls that the steps make. `KEY` in a lookup stands for the step's key.
struct Script {
    remote: Remote,
    write: &'static str,
    lookups: &'static [&'static str],
    /// The check's result, whatever it has read.
    claim: CheckResult<()>,
}

/// `respond` gets each request, and the step's key if that is a lookup.
fn script(preset: Preset, respond: impl Fn(Method, &str, &str) -> (u16, Value) + Send + Sync + 'static) -> Script {
    let respond = Arc::new(respond);
    let mock = Router::new().fallback(async move |method: Method, uri: Uri, headers: HeaderMap| {
        let key = headers.get("x-test-key").map_or("", |key| key.to_str().unwrap());
        let (status, body) = respond(method, uri.path(), key);
        (StatusCode::from_u16(status).unwrap(), Json(body))
    });
    let remote = Remote::builder("https://api.test").preset(preset).service(mock).build().unwrap();
    Script { remote, write: "/payment_intents", lookups: &["/1"], claim: CheckResult::Applied(()) }
}

/// Every write gets a 500. The lookup `/1` gets the first body, and so on.
fn finds(preset: Preset, bodies: &[Value]) -> Script {
    let bodies = bodies.to_vec();
    script(preset, move |method, path, key| match method {
        Method::GET => {
            let body = bodies[path[1..].parse::<usize>().unwrap() - 1].to_string();
            (200, body.replace("KEY", key).parse().unwrap())
        }
        _ => (500, json!({})),
    })
}

async fn run<S: RunsOn<Script>>(script: Script, start: Start<S>) -> End {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    // The runs last for hours, so frequent polls would only slow the tests down.
    let mut settings = Settings::default();
    settings.poll = Duration::from_secs(10);
    let engine = Engine::builder(store, script).settings(settings).saga::<S>().start().await.unwrap();
    match engine.start(start).await.unwrap().outcome_or_review().await.unwrap() {
        OutcomeOrReview::Outcome(RunOutcome::Completed(_)) => End::Completed,
        OutcomeOrReview::Outcome(_) => End::Refused,
        OutcomeOrReview::Review(_) => End::Review,
    }
}

#[step(irreversible, verifiable(check = look), idempotent(key))]
async fn write(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    if cx.env().write.is_empty() {
        return Err(HttpFailure::unknown("an SDK's request timed out"));
    }
    cx.env().remote.post(cx.env().write).send(cx).await.map(drop)
}

async fn look(cx: &StepCx<Script>) -> Result<CheckResult<()>, HttpFailure> {
    for path in cx.env().lookups {
        let request = cx.env().remote.get(path.replace("KEY", cx.effect_key()));
        request.header("x-test-key", cx.effect_key()).send(cx).await?;
    }
    Ok(cx.env().claim.clone())
}

#[saga(version = 1, owner = "support")]
async fn checked(cx: &mut Saga) -> Result<(), PlainFailure> {
    write(cx).await?;
    Ok(())
}

fn object(kind: &str, status: &str) -> Value {
    json!({ "object": kind, "status": status })
}

fn intent(status: &str) -> Value {
    object("payment_intent", status)
}

fn own_intent(status: &str) -> Value {
    json!({ "object": "payment_intent", "status": status, "metadata": { "effect_key": "KEY" } })
}

fn list(kind: &str, objects: &[Value]) -> Value {
    json!({ "object": kind, "data": objects })
}

fn order(payments: &[(&str, &str)]) -> Value {
    let payments = Value::from_iter(payments.iter().map(|(kind, status)| (*kind, json!([{ "status": status }]))));
    json!({ "status": "COMPLETED", "purchase_units": [{ "payments": payments }] })
}

async fn assert_ends(preset: Preset, rows: &[(&'static str, Value, End)]) {
    for (path, found, expected) in rows {
        let script = Script { write: path, ..finds(preset, std::slice::from_ref(found)) };
        assert_eq!(run(script, checked()).await, *expected, "{path}: {found}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_of_stripe_completes_only_what_would_complete_the_write() {
    let rows = [
        ("/payment_intents", intent("succeeded"), End::Completed),
        ("/payment_intents", intent("canceled"), End::Refused),
        ("/payment_intents", intent("a_new_state"), End::Review),
        ("/payment_intents/1/cancel", intent("canceled"), End::Completed),
        ("/payment_intents/1/cancel", intent("requires_capture"), End::Review),
        ("/charges", object("charge", "failed"), End::Refused),
        ("/refunds", object("refund", "pending"), End::Completed),
        ("/payouts", object("payout", "failed"), End::Refused),
        ("/setup_intents", object("setup_intent", "requires_action"), End::Review),
        ("/invoices", object("invoice", "open"), End::Completed),
        ("/invoices/1/pay", object("invoice", "open"), End::Review),
        ("/subscriptions", object("subscription", "incomplete"), End::Review),
        ("/customers", json!({ "object": "customer" }), End::Completed),
        ("", intent("succeeded"), End::Completed),
        ("", intent("canceled"), End::Review),
    ];
    assert_ends(Preset::Stripe, &rows).await;
}

#[tokio::test(start_paused = true)]
async fn a_check_of_paypal_completes_only_what_would_complete_the_write() {
    let approved = json!({ "status": "APPROVED", "purchase_units": [{}] });
    let (capture, later_capture) = ("/orders/1/capture", "/authorizations/1/capture");
    let rows = [
        (capture, order(&[("captures", "COMPLETED")]), End::Completed),
        (capture, order(&[("captures", "PENDING")]), End::Review),
        (capture, order(&[("captures", "DECLINED")]), End::Refused),
        (capture, order(&[("captures", "COMPLETED"), ("refunds", "FAILED")]), End::Completed),
        (capture, approved.clone(), End::Review),
        ("/orders", approved, End::Completed),
        ("/orders/1/authorize", order(&[("authorizations", "DENIED")]), End::Refused),
        (later_capture, order(&[("authorizations", "CAPTURED"), ("captures", "COMPLETED")]), End::Completed),
        (later_capture, order(&[("authorizations", "CREATED"), ("captures", "DECLINED")]), End::Refused),
        (later_capture, json!({ "status": "CAPTURED" }), End::Completed),
        (later_capture, json!({ "status": "VOIDED" }), End::Review),
        ("/authorizations/1/void", order(&[("authorizations", "VOIDED")]), End::Completed),
        ("/captures/1/refund", json!({ "status": "REFUNDED" }), End::Completed),
        ("/captures/1/refund", order(&[("captures", "COMPLETED"), ("refunds", "FAILED")]), End::Refused),
    ];
    assert_ends(Preset::PayPal, &rows).await;
}

#[tokio::test(start_paused = true)]
async fn a_check_of_adyen_completes_only_what_would_complete_the_write() {
    let session = |status: &str, end| ("/payments", json!({ "status": status }), end);
    let rows = [
        session("completed", End::Completed),
        session("refused", End::Refused),
        session("paymentPending", End::Review),
    ];
    assert_ends(Preset::Adyen, &rows).await;
}

#[tokio::test(start_paused = true)]
async fn a_maintenance_page_does_not_complete_a_step() {
    let mock = Router::new().fallback(async || "<html>back soon</html>");
    let remote = Remote::builder("https://api.test").preset(Preset::Stripe).service(mock).build().unwrap();
    assert_eq!(run(Script { remote, ..finds(Preset::Stripe, &[]) }, checked()).await, End::Review);
}

#[tokio::test(start_paused = true)]
async fn other_objects_neither_hide_nor_replace_the_payment() {
    let page = |intents: &[Value]| list("list", intents);
    for (first, second, expected) in [
        (intent("processing"), json!({ "object": "customer" }), End::Review),
        (page(&[]), page(&[intent("succeeded"), own_intent("canceled")]), End::Refused),
        (page(&[own_intent("succeeded")]), page(&[intent("canceled")]), End::Completed),
        (page(&[intent("processing")]), page(&[intent("canceled"), intent("succeeded")]), End::Completed),
        (page(&[intent("succeeded")]), page(&[intent("canceled")]), End::Review),
    ] {
        let bodies = [first, second];
        let script = Script { lookups: &["/1", "/2"], ..finds(Preset::Stripe, &bodies) };
        assert_eq!(run(script, checked()).await, expected, "{bodies:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_payment_that_is_being_processed_is_not_absent() {
    for (preset, path, found, expected) in [
        (Preset::Stripe, "/payment_intents", intent("processing"), End::Review),
        (Preset::Stripe, "/payment_intents", list("list", &[own_intent("processing")]), End::Review),
        (Preset::Stripe, "/payment_intents", list("list", &[intent("processing")]), End::Refused),
        (Preset::Stripe, "/refunds", object("refund", "pending"), End::Review),
        (Preset::Stripe, "/payouts/1/cancel", object("payout", "pending"), End::Refused),
        (Preset::PayPal, "/orders/1/capture", order(&[("captures", "PENDING")]), End::Review),
    ] {
        let script =
            Script { write: path, claim: CheckResult::NotApplied, ..finds(preset, std::slice::from_ref(&found)) };
        assert_eq!(run(script, checked()).await, expected, "{path}: {found}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_search_without_the_key_proves_no_absence() {
    let search = |intents: &[Value]| list("search_result", intents);
    let rows: [(&[_], _, _); 7] = [
        (&["/1?query=KEY"], vec![search(&[])], End::Review),
        (&["/1"], vec![search(&[intent("canceled")])], End::Review),
        (&["/1", "/2"], vec![search(&[]), json!({ "object": "customer" })], End::Review),
        (&["/1"], vec![search(&[own_intent("canceled")])], End::Refused),
        (&["/1?query=KEY"], vec![search(&[intent("canceled")])], End::Refused),
        (&["/1", "/2"], vec![search(&[]), list("list", &[])], End::Refused),
        (&["/1"], vec![list("list", &[])], End::Refused),
    ];
    for (lookups, bodies, expected) in rows {
        let script = Script { lookups, claim: CheckResult::NotApplied, ..finds(Preset::Stripe, &bodies) };
        assert_eq!(run(script, checked()).await, expected, "{lookups:?}: {bodies:?}");
    }
}

#[step(compensable(undo = refund_if_found), verifiable(check = search), idempotent(key))]
async fn charge(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    cx.env().remote.post("/payment_intents").send(cx).await.map(drop)
}

async fn search(cx: &StepCx<Script>) -> Result<CheckResult<()>, HttpFailure> {
    let found: Value = cx.env().remote.get("/search").send(cx).await?.json()?;
    Ok(if found["data"][0].is_null() { CheckResult::NotApplied } else { CheckResult::Applied(()) })
}

async fn refund_if_found(cx: &UndoCx<Script>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    let found: Value = cx.env().remote.get("/search").send(cx).await?.json()?;
    if !found["data"][0].is_null() {
        cx.env().remote.post("/refunds").send(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn sold_out(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

#[tokio::test(start_paused = true)]
async fn a_check_and_an_undo_outwait_the_lag_of_a_search() {
    for (charge_status, lag, expected) in [
        (500, 45, (End::Refused, 1)),
        (500, 3_599, (End::Refused, 1)),
        (200, 3_599, (End::Refused, 1)),
        (200, 86_400, (End::Review, 0)),
    ] {
        let (indexed, refunds) = (Instant::now() + Duration::from_secs(lag), Arc::new(AtomicUsize::new(0)));
        let counter = refunds.clone();
        let stripe = script(Preset::Stripe, move |_, path, _| match path {
            "/search" if Instant::now() < indexed => (200, list("search_result", &[])),
            "/search" => (200, list("search_result", &[intent("succeeded")])),
            "/refunds" => {
                counter.fetch_add(1, Ordering::Relaxed);
                (200, object("refund", "succeeded"))
            }
            _ => (charge_status, intent("succeeded")),
        });
        let end = run(stripe, sold_out()).await;
        assert_eq!((end, refunds.load(Ordering::Relaxed)), expected, "{charge_status}, {lag} s");
    }
}

/// Each long interval stands for a worker that is down.
#[step(irreversible, idempotent(key), retry(initial_interval = "4h", max_interval = "4h", jitter = false))]
async fn renew(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    cx.env().remote.post(cx.env().write).send(cx).await.map(drop)
}

#[step(irreversible, idempotent(key, ttl = "72h"), retry(initial_interval = "4h", max_interval = "4h", jitter = false))]
async fn renew_with_long_keys(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    cx.env().remote.post(cx.env().write).send(cx).await.map(drop)
}

#[step(
    irreversible,
    verifiable(check = look),
    idempotent(key),
    retry(initial_interval = "4h", max_interval = "4h", jitter = false)
)]
async fn renew_with_check(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    cx.env().remote.post(cx.env().write).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn renewal(cx: &mut Saga, has_long_keys: bool, has_check: bool) -> Result<(), PlainFailure> {
    if has_long_keys {
        renew_with_long_keys(cx).await?;
    } else if has_check {
        renew_with_check(cx).await?;
    } else {
        renew(cx).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn paypal_gets_no_retry_under_a_key_that_it_has_forgotten() {
    const ORDERS: &str = "/v2/checkout/orders";
    // The attempts start after 0, 4 and 8 hours.
    let rows: [(_, &[u16], _, _); 7] = [
        (ORDERS, &[504], renewal(false, false), (End::Completed, 2)),
        (ORDERS, &[504, 504], renewal(false, false), (End::Review, 2)),
        (ORDERS, &[504, 429], renewal(false, false), (End::Review, 2)),
        (ORDERS, &[429, 429], renewal(false, false), (End::Completed, 3)),
        (ORDERS, &[504, 504], renewal(true, false), (End::Completed, 3)),
        (ORDERS, &[504, 504], renewal(false, true), (End::Completed, 2)),
        ("/v2/payments/captures/1/refund", &[504, 504], renewal(false, false), (End::Completed, 3)),
    ];
    for (row, (path, failures, start, expected)) in rows.into_iter().enumerate() {
        let (started, writes) = (Instant::now(), Arc::new(AtomicUsize::new(0)));
        let counter = writes.clone();
        let paypal = script(Preset::PayPal, move |method, _, _| {
            let failure = (method == Method::POST).then(|| failures.get(counter.fetch_add(1, Ordering::Relaxed)));
            (failure.flatten().copied().unwrap_or(200), json!({ "status": "COMPLETED" }))
        });
        let end = run(Script { write: path, ..paypal }, start).await;
        assert_eq!((end, writes.load(Ordering::Relaxed)), expected, "row {row}");
        assert!(started.elapsed() < Duration::from_secs(9 * 3_600), "row {row} went on after the withheld retry");
    }
}

#[step(
    compensable(undo = charge_again, retry(initial_interval = "4h", max_interval = "4h", jitter = false)),
    idempotent(key)
)]
async fn credit(cx: &StepCx<Script>) -> Result<(), HttpFailure> {
    cx.env().remote.post("/v2/payments/captures/1/refund").send(cx).await.map(drop)
}

async fn charge_again(cx: &UndoCx<Script>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().remote.post("/v2/checkout/orders").send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn withdrawn_credit(cx: &mut Saga) -> Result<(), PlainFailure> {
    credit(cx).await?;
    Err(PlainFailure::refused("withdrawn"))
}

#[tokio::test(start_paused = true)]
async fn paypal_gets_no_undo_under_a_key_that_it_has_forgotten() {
    let orders = Arc::new(AtomicUsize::new(0));
    let counter = orders.clone();
    let paypal = script(Preset::PayPal, move |_, path, _| {
        let is_lost = path.ends_with("/orders") && counter.fetch_add(1, Ordering::Relaxed) < 2;
        (if is_lost { 504 } else { 200 }, json!({ "status": "COMPLETED" }))
    });
    assert_eq!((run(paypal, withdrawn_credit()).await, orders.load(Ordering::Relaxed)), (End::Review, 2));
}
