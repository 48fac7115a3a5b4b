//! A check or an undo proves no more than its responses do.

use axum::Router;
use axum::http::{Method, StatusCode};
use saga_core::http::{HttpFailure, Preset, Remote, RemoteBuilder};
use saga_core::simulate::{World, explore};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::{
    CheckResult, Engine, OutcomeOrReview, PlainFailure, RunsOn, Saga, Start, StepCx, StepOutput, UndoCx, saga, step,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tokio::time::Instant;

#[step(compensable(undo = release), idempotent(key))]
async fn hold(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/holds").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    match cx.env().delete(format!("/holds/{}", cx.effect_key())).send(cx).await {
        Err(failure) if failure.status() == Some(StatusCode::NOT_FOUND) => Ok(()),
        result => result.map(drop),
    }
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Err(PlainFailure::refused("sold out"))
}

#[step(irreversible, verifiable(check = exists), idempotent(key))]
async fn pay(cx: &StepCx<Remote>) -> Result<(), PlainFailure> {
    Ok(cx.env().post("/payment_intents").send(cx).await.map(drop)?)
}

async fn exists(cx: &StepCx<Remote>) -> Result<CheckResult<()>, HttpFailure> {
    let found = cx.env().get(format!("/payment_intents/{}", cx.key())).send_optional(cx).await?;
    Ok(found.map_or(CheckResult::NotApplied, |_| CheckResult::Applied(())))
}

#[saga(version = 1, owner = "support")]
async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay(cx).await?;
    Ok(())
}

fn remote(respond: impl Fn(Method) -> (u16, &'static str) + Clone + Send + Sync + 'static) -> RemoteBuilder {
    Remote::builder("https://api.test").service(Router::new().fallback(move |method: Method| {
        let (status, body) = respond(method);
        std::future::ready((StatusCode::from_u16(status).unwrap(), body))
    }))
}

async fn opens_a_review<S: RunsOn<Remote>>(remote: RemoteBuilder, start: Start<S>) -> bool {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, remote.build().unwrap()).saga::<S>().start().await.unwrap();
    matches!(engine.start(start).await.unwrap().outcome_or_review().await.unwrap(), OutcomeOrReview::Review(_))
}

#[tokio::test(start_paused = true)]
async fn an_undo_waits_until_the_request_cannot_arrive() {
    static IS_RELEASED: AtomicBool = AtomicBool::new(false);
    let started = Instant::now();
    let slow = remote(move |method| match method {
        Method::POST => (504, ""),
        _ if started.elapsed().as_secs() < 20 => (404, "{}"),
        _ => {
            IS_RELEASED.store(true, Ordering::Relaxed);
            (200, "")
        }
    });
    assert!(!opens_a_review(slow, booking()).await);
    assert!(IS_RELEASED.load(Ordering::Relaxed));
}

#[tokio::test(start_paused = true)]
async fn an_undo_cannot_swallow_a_proxys_404() {
    for (body, expected) in [("404 page not found", true), ("{}", false)] {
        let restarting = remote(move |method| if method == Method::POST { (200, "") } else { (404, body) });
        assert_eq!(opens_a_review(restarting, booking()).await, expected, "{body}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_does_not_complete_an_unfinished_payment() {
    for (preset, found, expected) in [
        (Preset::Stripe, r#"{"object":"payment_intent","status":"requires_action"}"#, true),
        (Preset::Stripe, r#"{"data":[{"object":"payment_intent","status":"processing"}]}"#, true),
        (Preset::Stripe, r#"{"object":"payment_intent","status":"succeeded"}"#, false),
        (Preset::PayPal, r#"{"status":"PENDING"}"#, true),
    ] {
        let provider = remote(move |method| if method == Method::POST { (500, "") } else { (200, found) });
        assert_eq!(opens_a_review(provider.preset(preset), payment()).await, expected, "{found}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_empty_lookup_does_not_overrule_a_service_that_reports_a_request_in_progress() {
    const PAYPAL: &str = r#"{"details":[{"issue":"PREVIOUS_REQUEST_IN_PROGRESS"}]}"#;
    for (statuses, body, expected) in [
        ([504, 409, 409], "", true),
        ([423, 504, 409], "", true),
        ([409, 429, 409], "", false),
        ([504, 423, 504], "", true),
        ([504, 422, 422], r#"{"errorCode":"704"}"#, true),
        ([504, 400, 400], r#"{"__type":"TransactionInProgressException"}"#, true),
        ([504, 422, 422], PAYPAL, true),
        ([504, 409, 402], "", false),
        ([504, 504, 504], "", false),
        ([409, 409, 409], "", false),
    ] {
        let sent = Arc::new(AtomicUsize::new(0));
        let provider = remote(move |method| match method {
            Method::POST => match sent.fetch_add(1, Ordering::Relaxed) {
                0 => (statuses[0], ""),
                retry => (statuses[retry.min(2)], body),
            },
            _ => (404, r#"{"name":"RESOURCE_NOT_FOUND"}"#),
        });
        let provider = if body == PAYPAL { provider.preset(Preset::PayPal) } else { provider };
        assert_eq!(opens_a_review(provider, payment()).await, expected, "{statuses:?} {body}");
    }
}

#[step(irreversible, verifiable(check = exists), idempotent(key))]
async fn pay_by_sdk(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().get("/settings").send_optional(cx).await?;
    let status = if cx.attempt() == 1 { StatusCode::GATEWAY_TIMEOUT } else { StatusCode::CONFLICT };
    HttpFailure::from_response(status, &Default::default(), b"").map_or(Ok(()), Err)
}

#[saga(version = 1, owner = "support")]
async fn sdk_payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    pay_by_sdk(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn another_client_can_report_a_request_in_progress() {
    assert!(opens_a_review(remote(|_| (404, "{}")), sdk_payment()).await);
}

#[test]
fn the_simulator_also_repeats_an_undo_that_finds_nothing() {
    // Accepts a hold that arrives after an undo has found nothing.
    let provider = |world: &World| {
        let is_held = world.state::<AtomicBool>();
        Router::new().fallback(move |method: Method| {
            let is_found = is_held.swap(method == Method::POST, Ordering::Relaxed) || method == Method::POST;
            std::future::ready((if is_found { StatusCode::OK } else { StatusCode::NOT_FOUND }, "{}"))
        })
    };
    let replayed = explore(booking)
        .environment(|_| Remote::new("https://api.test").unwrap())
        .mock("https://api.test", provider)
        .check("no hold stays", |end| !end.world.state::<AtomicBool>().load(Ordering::Relaxed))
        .replay("2=in-progress 3=cancel");
    replayed.unwrap_or_else(|finding| panic!("{finding}"));
}
