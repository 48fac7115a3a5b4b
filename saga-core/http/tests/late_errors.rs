//! An error after a successful request does not prove that the step had no effect.

use axum::Router;
use saga_core::http::{Class, HeaderMap, HttpFailure, Preset, Remote, StatusCode};
use saga_core::simulate::explore;
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::testing::TestCx;
use saga_core::{
    Classify, Engine, Failure, OutcomeOrReview, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step,
};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize)]
#[error("the receipt is too long")]
struct TooLong;

#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize, Failure)]
enum PayError {
    #[failure(refused)]
    #[error("declined: {0}")]
    Declined(String),
    #[failure(transient)]
    #[error("the database is busy")]
    Busy,
    #[failure(refused)]
    #[error(transparent)]
    Receipt(#[from] TooLong),
    #[failure(inner)]
    #[error("{0}")]
    Plain(#[from] PlainFailure),
    #[failure(inner)]
    #[error(transparent)]
    Http(#[from] HttpFailure),
}

/// The bank, and the error that follows the request to it.
struct Shop(Remote, PayError);

#[step(irreversible, not_idempotent, unknown = review)]
async fn transfer(cx: &StepCx<Shop>) -> Result<(), PayError> {
    cx.env().0.post("/transfers").send(cx).await?;
    Err(cx.env().1.clone())
}

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 2))]
async fn hold(cx: &StepCx<Shop>) -> Result<(), PayError> {
    cx.env().0.post("/holds").send(cx).await?;
    Err(cx.env().1.clone())
}

async fn release(cx: &UndoCx<Shop>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().0.post("/releases").json(cx.effect_key()).send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn payment(cx: &mut Saga, is_hold: bool) -> Result<(), PlainFailure> {
    if is_hold {
        hold(cx).await?;
    } else {
        transfer(cx).await?;
    }
    Ok(())
}

/// Returns the paths of a run's requests, followed by `review` if one opens.
async fn play(is_hold: bool, error: &PayError) -> String {
    let log = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&log);
    let bank = Router::new().fallback(async move |uri: http::Uri| seen.lock().unwrap().push(uri.path().to_owned()));
    let shop = Shop(Remote::builder("https://bank.test").service(bank).build().unwrap(), error.clone());
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, shop).saga::<payment>().start().await.unwrap();
    let end = engine.start(payment(is_hold)).await.unwrap().outcome_or_review().await.unwrap();
    log.lock().unwrap().join(" ") + if matches!(end, OutcomeOrReview::Review(_)) { " review" } else { "" }
}

#[tokio::test(start_paused = true)]
async fn only_an_explicit_refusal_is_trusted_after_a_successful_request() {
    let other_service = HttpFailure::from_response(StatusCode::BAD_REQUEST, &HeaderMap::new(), b"").unwrap();
    let unrelated: [PayError; 11] = [
        PlainFailure::from(sqlx_core::Error::PoolTimedOut).into(),
        PlainFailure::from(sqlx_core::Error::Encode(TooLong.into())).into(),
        PayError::Busy,
        TooLong.into(),
        PlainFailure::transient("busy").into(),
        PlainFailure::transient("busy").not_before(saga_core::time::seconds(1)).into(),
        Err::<(), _>(TooLong).or_transient().unwrap_err().into(),
        Err::<(), _>(TooLong).or_refused().unwrap_err().into(),
        HttpFailure::transient("busy").into(),
        PlainFailure::from(other_service.clone()).into(),
        other_service.clone().into(),
    ];
    for error in &unrelated {
        assert_eq!(play(false, error).await, "/transfers review", "{error:?}");
        // A requested delay does not use up the attempts.
        if error.retry_after().is_none() {
            assert_eq!(play(true, error).await, "/holds /holds /releases", "{error:?}");
        }
    }
    let declines: [PayError; 5] = [
        PayError::Declined("no funds".to_owned()),
        PlainFailure::refused("declined").into(),
        HttpFailure::refused("declined").into(),
        PlainFailure::from(HttpFailure::refused("declined")).into(),
        other_service.with_class(Class::Refused).into(),
    ];
    for error in &declines {
        assert_eq!([play(false, error).await, play(true, error).await], ["/transfers", "/holds"], "{error:?}");
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn publish(cx: &StepCx, is_sent: bool) -> Result<(), PayError> {
    if is_sent {
        cx.mark_possible_effect();
    }
    Err(PayError::Busy)
}

#[tokio::test]
async fn another_client_can_mark_a_possible_effect() {
    for is_sent in [false, true] {
        let call = TestCx::new(()).call(|cx| publish(cx, is_sent));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), is_sent);
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn reclassify(cx: &StepCx<Remote>, has_written: bool) -> Result<(), HttpFailure> {
    if has_written {
        cx.mark_possible_effect();
    }
    cx.env().post("/transfers").send(cx).await.map(drop).map_err(|failure| failure.with_class(Class::Transient))
}

#[tokio::test]
async fn a_transient_class_removes_only_the_doubt_about_its_own_request() {
    let bank = Router::new().fallback(async || StatusCode::SERVICE_UNAVAILABLE);
    let test = TestCx::new(Remote::builder("https://bank.test").service(bank).build().unwrap());
    for has_written in [false, true] {
        let call = test.call(|cx| reclassify(cx, has_written));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), has_written);
    }
}

#[test]
fn a_simulated_step_is_in_doubt_too() {
    let finding = explore(|| payment(false))
        .environment(|_| Shop(Remote::new("https://bank.test").unwrap(), PayError::Busy))
        .mock("https://bank.test", |_| Router::new().fallback(async || {}))
        .faults(0)
        .run()
        .unwrap_err();
    assert!(finding.fault.contains("unknown_outcome: the database is busy"), "{finding}");
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn blame_the_card(cx: &StepCx<Remote>, statuses: Vec<u16>) -> Result<(), PayError> {
    for status in statuses {
        cx.env()
            .post(format!("/{status}"))
            .send(cx)
            .await
            .map_err(|failure| PayError::Declined(failure.to_string()))?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_refusal_needs_a_response_that_can_be_a_decline() {
    const HANG: u16 = 0;
    let bank = Router::new().fallback(async |uri: http::Uri| match uri.path()[1..].parse::<StatusCode>() {
        Ok(status) => (status, if matches!(status.as_u16(), 404 | 503) { "<html>" } else { "" }),
        Err(_) => std::future::pending().await,
    });
    let test = TestCx::new(Remote::builder("https://bank.test").service(bank).build().unwrap());
    let unproven: &[&[u16]] = &[&[HANG], &[504], &[404], &[503], &[524], &[200, HANG], &[200, 429], &[200, 500]];
    let declined: &[&[u16]] = &[&[402], &[409], &[429], &[500], &[200, 402]];
    for statuses in [unproven, declined].concat() {
        let call = test.call(|cx| blame_the_card(cx, statuses.to_vec()));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), unproven.contains(&statuses), "{statuses:?}");
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn give_up(cx: &StepCx<Remote>, path: &str) -> Result<(), HttpFailure> {
    let _ = tokio::time::timeout(saga_core::time::seconds(1), cx.env().post(path).send(cx)).await;
    cx.env().get("/payments").send(cx).await?;
    Err(HttpFailure::refused("the payment is not listed"))
}

#[tokio::test(start_paused = true)]
async fn a_lookup_does_not_answer_an_earlier_write() {
    let bank = Router::new().fallback(async |uri: http::Uri| match uri.path() {
        "/slow" => std::future::pending().await,
        "/lost" => StatusCode::GATEWAY_TIMEOUT,
        _ => StatusCode::OK,
    });
    let test = TestCx::new(Remote::builder("https://bank.test").service(bank).build().unwrap());
    for (path, expected) in [("/slow", true), ("/lost", true), ("/answered", false)] {
        let call = test.call(|cx| give_up(cx, path));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), expected, "{path}");
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn expect_an_id(cx: &StepCx<Remote>) -> Result<u32, HttpFailure> {
    let id = cx.env().post("/payments").send(cx).await.and_then(|response| response.json());
    id.map_err(|_| HttpFailure::refused("declined"))
}

#[tokio::test]
async fn neither_a_web_page_nor_a_pending_payment_is_a_decline() {
    for (preset, body, expected) in [
        (None, "<!DOCTYPE html><HTML>maintenance", true),
        (None, "DECLINED", false),
        (Some(Preset::Stripe), r#"{"object":"payment_intent","status":"processing"}"#, true),
        (Some(Preset::Stripe), r#"{"object":"payment_intent","status":"requires_payment_method"}"#, false),
        (Some(Preset::Adyen), r#"{"resultCode":"Received"}"#, true),
        (Some(Preset::PayPal), r#"{"purchase_units":[{"payments":{"captures":[{"status":"PENDING"}]}}]}"#, true),
    ] {
        let remote = Remote::builder("https://bank.test").service(Router::new().fallback(async move || body));
        let remote = preset.into_iter().fold(remote, |remote, preset| remote.preset(preset));
        let call = TestCx::new(remote.build().unwrap()).call(expect_an_id);
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), expected, "{body}");
    }
}

#[tokio::test]
async fn the_latest_state_of_a_payment_counts() {
    for (created, found, expected) in [("pending", "failed", false), ("unlisted", "pending", true)] {
        let charge = |status| move || std::future::ready(format!(r#"{{"object":"charge","status":"{status}"}}"#));
        let stripe = Router::new().route("/payments", axum::routing::post(charge(created)).get(charge(found)));
        let remote = Remote::builder("https://bank.test").preset(Preset::Stripe).service(stripe).build().unwrap();
        let call = TestCx::new(remote).call(|cx| give_up(cx, "/payments"));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), expected, "{created}, then {found}");
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn boxed(cx: &StepCx<Remote>, path: &str) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    cx.env().post(path).send(cx).await?;
    Err(sqlx_core::Error::PoolTimedOut.into())
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn plain(cx: &StepCx<Remote>, path: &str) -> Result<(), PlainFailure> {
    if !path.is_empty() {
        cx.env().post(path).send(cx).await?;
    }
    Err(sqlx_core::Error::PoolTimedOut.into())
}

#[tokio::test]
async fn the_proof_of_the_client_survives_a_conversion_and_a_database_error_is_no_proof() {
    let bank = Router::new().fallback(async |uri: http::Uri| uri.path()[1..].parse::<StatusCode>().unwrap());
    let test = TestCx::new(Remote::builder("https://bank.test").service(bank).build().unwrap());
    for (path, is_in_doubt) in [("/402", false), ("/429", false), ("/500", true), ("/200", true)] {
        let (boxed, plain) = (test.call(|cx| boxed(cx, path)), test.call(|cx| plain(cx, path)));
        assert_eq!(boxed.run().await.unwrap_err().code(), plain.run().await.unwrap_err().code(), "{path}");
        assert_eq!([boxed.has_possible_effect(), plain.has_possible_effect()], [is_in_doubt; 2], "{path}");
    }
    let call = test.call(|cx| plain(cx, ""));
    call.run().await.unwrap_err();
    assert!(call.has_possible_effect());
}

#[derive(Debug, thiserror::Error, serde::Serialize, serde::Deserialize, saga_core::Failure)]
#[error("the bank is unavailable")]
#[failure(transient)]
struct Unavailable;

impl From<HttpFailure> for Unavailable {
    fn from(_: HttpFailure) -> Unavailable {
        Unavailable
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn converted_by_hand(cx: &StepCx<Remote>, path: &str) -> Result<(), Unavailable> {
    cx.env().post(path).send(cx).await?;
    Ok(())
}

#[tokio::test]
async fn the_client_decides_about_a_failure_that_is_converted_by_hand() {
    let bank = Router::new().fallback(async |uri: http::Uri| uri.path()[1..].parse::<StatusCode>().unwrap());
    let test = TestCx::new(Remote::builder("https://bank.test").service(bank).build().unwrap());
    for (path, is_in_doubt) in [("/429", false), ("/500", true)] {
        let call = test.call(|cx| converted_by_hand(cx, path));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), is_in_doubt, "{path}");
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn wire(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/wires").send(cx).await.map(drop)
}

#[saga(version = 1, owner = "treasury")]
async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx).await?;
    Ok(())
}

#[test]
fn a_simulated_local_error_does_not_repeat_the_request() {
    let summary = explore(payout)
        .environment(|_| Remote::new("https://bank.test").unwrap())
        .mock("https://bank.test", |_| Router::new().fallback(async || {}))
        .replay("v2 1=local-error")
        .unwrap_or_else(|finding| panic!("{finding}"));
    assert_eq!(Vec::from_iter(summary.ends.keys()), ["review (unknown_outcome), there: wire"]);
}
