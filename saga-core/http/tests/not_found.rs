//! Only the service's own 404 or 410 proves that something does not exist.

use crate::server::{Server, class_and_code, response};
use saga_core::http::{Class, HttpFailure, Remote, RemoteBuilder, SendStep, StatusCode};
use saga_core::store::MemoryStore;
use saga_core::testing::{TestCx, contract};
use saga_core::time::{minutes, seconds};
use saga_core::{CheckResult, Defaults, Engine, RunOutcome, Saga, StepCx, StepError, saga, step};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use tokio::time::Instant;

/// Returns what `send_optional` makes of a response.
async fn lookup(raw: &str, configure: fn(RemoteBuilder) -> RemoteBuilder) -> String {
    let remote = configure(Remote::builder(Server::start(&[raw]).await.url)).build().unwrap();
    let result = remote.get("/holds/1").send_optional(&TestCx::new(()).step_cx::<()>()).await;
    result.map_or_else(|failure| class_and_code(&failure), |found| format!("{found:?}"))
}

#[tokio::test]
async fn a_proxys_404_proves_nothing() {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    for (headers, body) in [
        ("", "404 page not found\n"),
        ("", "Not Found"),
        ("", "no route for this host"),
        ("", "Site not found.\n"),
        ("", "default backend - 404"),
        ("", "response 404 (backend NotFound), service rules for the path non-existent"),
        ("", "<html><head><title>404 Not CheckResult</title></head></html>"),
        ("content-type: text/html\r\n", "<h1>No such app</h1>"),
        ("server: istio-envoy\r\n", ""),
        ("x-cf-routererror: unknown_route\r\n", ""),
        ("", r#"{"message":"no Route matched with those values","request_id":"1"}"#),
        ("", r#"{"error_msg":"404 Route Not Found"}"#),
        ("apigw-requestid: 1\r\n", r#"{"message":"Not Found"}"#),
        ("", r#"{ "statusCode": 404, "message": "Resource not found" }"#),
    ] {
        let raw = response(404, headers, body);
        assert_eq!(lookup(&raw, |remote| remote).await, "Unknown http_404", "{raw}");
        let request = client.post(Server::start(&[&raw]).await.url);
        let failure = request.send_step(&TestCx::new(()).undo_cx::<()>()).await.unwrap_err();
        assert_eq!(class_and_code(&failure), "Unknown http_404", "{raw}");
    }
    for (status, headers, body) in [
        (404, "", ""),
        (404, "", "1"),
        (404, "", "no hold 404"),
        (410, "", "this key was cancelled"),
        (404, "", r#"{"message":"Not Found"}"#),
        (404, "", "<Error><Code>NoSuchKey</Code></Error>"),
        (404, "x-powered-by: Express\r\n", "Not Found"),
        (404, "server: envoy\r\nx-envoy-upstream-service-time: 3\r\n", ""),
    ] {
        assert_eq!(lookup(&response(status, headers, body), |remote| remote).await, "None", "{headers}{body}");
    }
}

#[tokio::test]
async fn send_optional_obeys_the_class_of_a_response() {
    let (own, proxy) = (response(404, "", "{}"), response(404, "", "404 page not found"));
    assert_eq!(lookup(&own, |remote| remote.classify(|_| Some(Class::Transient))).await, "Transient http_404");
    assert_eq!(lookup(&own, |remote| remote.classify(|_| Some(Class::Refused))).await, "None");
    assert_eq!(lookup(&proxy, |remote| remote.classify(|_| Some(Class::Refused))).await, "Refused http_404");
    assert_eq!(lookup(&response(404, "transient-error: true\r\n", "{}"), |remote| remote).await, "Unknown http_404");
}

#[tokio::test]
async fn a_remote_can_describe_its_own_not_found() {
    let described = |remote: RemoteBuilder| remote.not_found(|response| response.bytes() == "<html>no hold");
    for (status, body, expected) in [
        (404, "<html>no hold", "None"),
        (500, "<html>no hold", "Unknown http_500"),
        (404, "{}", "Unknown http_404"),
        (410, "", "Unknown http_410"),
    ] {
        assert_eq!(lookup(&response(status, "", body), described).await, expected);
    }
}

#[tokio::test]
async fn a_trusted_404_logs_one_warning_unless_it_is_described() {
    let (reader, writer) = std::io::pipe().unwrap();
    // With only one subscriber, tracing lets a test on another thread disable a log statement for this one too.
    std::mem::forget(tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new()));
    let logging = tracing::subscriber::set_default(tracing_subscriber::fmt().with_writer(Arc::new(writer)).finish());
    let guessed = || Remote::builder("https://guessed.test");
    for remote in [guessed(), guessed(), Remote::builder("https://described.test").not_found(|_| true)] {
        let remote = remote.service(axum::Router::new()).build().unwrap();
        assert!(remote.get("/holds/1").send_optional(&TestCx::new(()).step_cx::<()>()).await.unwrap().is_none());
    }
    drop(logging);
    let log = std::io::read_to_string(reader).unwrap();
    assert!(log.lines().count() == 1 && log.contains("\"guessed.test\""), "{log}");
}

#[step(irreversible, not_idempotent, timeout = "1s", verifiable(check = find_wire, settle = "1s"))]
async fn wire(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/wires").send(cx).await.map(drop)
}

#[step(irreversible, idempotent(key), verifiable(check = find_wire, settle = "1s"))]
async fn keyed_wire(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/wires").send(cx).await.map(drop)
}

async fn find_wire(cx: &StepCx<Remote>) -> Result<CheckResult<()>, HttpFailure> {
    let found = cx.env().get(format!("/wires/{}", cx.key())).send_optional(cx).await?;
    Ok(if found.is_some() { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "finance")]
async fn payout(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    wire(cx).await?;
    Ok(())
}

/// Returns a bank that loses its first reply, and whose gateway then answers every lookup with 404 for a minute. The
/// counter has the number of wires.
fn restarting_bank() -> (RemoteBuilder, Arc<AtomicU32>) {
    let (wires, back_at) = (Arc::new(AtomicU32::new(0)), Instant::now() + minutes(1));
    let counter = wires.clone();
    let router = axum::Router::new().fallback(async move |method: http::Method| {
        if method == "POST" && counter.fetch_add(1, Ordering::Relaxed) == 0 {
            (StatusCode::GATEWAY_TIMEOUT, "")
        } else if method == "GET" && Instant::now() < back_at {
            (StatusCode::NOT_FOUND, r#"{"path":"/wires","status":404,"error":"Not Found"}"#)
        } else {
            (StatusCode::OK, "")
        }
    });
    (Remote::builder("https://bank.test").service(router), wires)
}

#[tokio::test(start_paused = true)]
async fn an_undescribed_404_does_not_send_a_wire_again() {
    for (defaults, expected) in [(Defaults::V0, 2), (Defaults::V1, 1)] {
        let (bank, wires) = restarting_bank();
        let builder = Engine::builder(Arc::new(MemoryStore::new()), bank.build().unwrap()).saga::<payout>();
        let engine = builder.defaults(defaults).start().await.unwrap();
        let outcome = engine.start(payout()).await.unwrap().outcome().await.unwrap();
        assert_eq!((outcome, wires.load(Ordering::Relaxed)), (RunOutcome::Completed(()), expected), "{defaults:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_unit_test_trusts_the_same_404_as_the_engine() {
    let test = |bank: RemoteBuilder| TestCx::new(bank.build().unwrap()).defaults(Defaults::V1);
    let plain = test(restarting_bank().0);
    let call = plain.call(wire);
    for failure in [call.check().await.unwrap_err(), find_wire(&call.step_cx()).await.unwrap_err()] {
        assert_eq!(class_and_code(&failure), "Unknown http_404");
        assert!(failure.to_string().contains("describe the service's own with `RemoteBuilder::not_found`"));
    }
    assert_eq!(plain.call(keyed_wire).check().await.unwrap(), CheckResult::NotApplied);
    let described = test(restarting_bank().0.not_found(|_| true));
    assert_eq!(described.call(wire).check().await.unwrap(), CheckResult::NotApplied);
}

#[tokio::test(start_paused = true)]
async fn a_contract_test_asks_for_a_description() {
    for (defaults, expected) in [(Defaults::V0, false), (Defaults::V1, true)] {
        let (bank, wires) = restarting_bank();
        wires.store(1, Ordering::Relaxed);
        let test = contract(bank.build().unwrap(), wire).wait_up_to(seconds(1)).defaults(defaults);
        let report = test.run().await.to_string();
        assert_eq!(report.contains("RemoteBuilder::not_found"), expected, "{report}");
    }
}
