//! The client against a real socket.

use crate::server::{Attempt, HANG, Script, Server, attempt, class_and_code, closed_port, response};
use saga_core::http::{Class, HttpFailure, Remote, SendStep, StatusCode, segment, step_headers};
use saga_core::time::{millis, seconds};
use saga_core::{Failure, KeyForm, PlainFailure, StepCx};

fn post(cx: &StepCx<Script>) -> Attempt<'_> {
    Box::pin(async move { cx.env().remote.post("/charges?secret=1").json(&5).send(cx).await?.json() })
}

fn post_with_reqwest(cx: &StepCx<Script>) -> Attempt<'_> {
    let url = format!("{}/charges?secret=1", cx.env().remote.base_url());
    Box::pin(async move { reqwest_client().post(url).body("5").send_step(cx).await?.json() })
}

fn post_with_plain_reqwest(cx: &StepCx<Script>) -> Attempt<'_> {
    let request = reqwest_client().post(format!("{}/charges?secret=1", cx.env().remote.base_url()));
    Box::pin(async move { Ok(request.headers(step_headers(cx)).send().await?.error_for_status()?.text().await?) })
}

fn reqwest_client() -> reqwest::Client {
    reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).build().unwrap()
}

fn header<'a>(request: &'a str, name: &str) -> Option<&'a str> {
    request.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

#[tokio::test]
async fn every_client_classifies_failures_alike() {
    let truncated = "HTTP/1.1 200 OK\r\ncontent-length: 50\r\n\r\n\"ch";
    let rows = [
        (String::new(), "Unknown connection_lost"),
        (truncated.to_owned(), "Unknown unreadable_response"),
        (response(402, "", ""), "Refused http_402"),
        (response(401, "", ""), "Transient http_401"),
        (response(409, "", ""), "Unknown http_409"),
        (response(502, "", ""), "Unknown http_502"),
    ];
    for code in [post, post_with_reqwest, post_with_plain_reqwest] {
        let (closed, _socket) = closed_port();
        let failure = attempt(Remote::new(closed).unwrap(), code).await.unwrap_err();
        assert_eq!(class_and_code(&failure), "Transient not_sent");
        for (response, expected) in &rows {
            let server = Server::start(&[response]).await;
            let failure = attempt(server.remote(), code).await.unwrap_err();
            assert_eq!(class_and_code(&failure), *expected, "{failure}");
            assert!(!format!("{failure:?}").contains("secret"), "{failure:?}");
            assert!(header(&server.requests()[0], "idempotency-key").unwrap().ends_with(":0:scripted"));
        }
    }
}

#[tokio::test]
async fn a_success_that_cannot_be_read_is_unknown() {
    for body in ["<html>".to_owned(), format!("\"{}\"", "x".repeat(16 << 20))] {
        let failure = attempt(Server::start(&[response(200, "", &body)]).await.remote(), post).await.unwrap_err();
        assert_eq!(class_and_code(&failure), "Unknown unreadable_response");
    }
}

#[tokio::test]
async fn a_timeout_is_unknown() {
    let failure = attempt(Server::start(&[HANG]).await.remote(), |cx| {
        Box::pin(async move { cx.env().remote.post("/").timeout(millis(50)).send(cx).await?.json() })
    });
    assert_eq!(class_and_code(&failure.await.unwrap_err()), "Unknown timeout");
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let server = Server::start(&[response(303, "location: /done\r\n", ""), response(200, "", "\"ch\"")]).await;
    assert_eq!(class_and_code(&attempt(server.remote(), post).await.unwrap_err()), "Unknown http_303");
    assert_eq!(server.requests().len(), 1);
}

#[tokio::test]
async fn a_failure_keeps_the_details_of_its_response() {
    let body = r#"{"error":{"message":"slow down"}}"#;
    let server = Server::start(&[response(429, "retry-after: 7\r\nrequest-id: req_1\r\n", body)]).await;
    let failure = attempt(server.remote(), post).await.unwrap_err();
    let address = server.url.trim_start_matches("http://");
    assert_eq!(failure.to_string(), format!("POST {address}/charges returned 429 Too Many Requests: slow down"));
    assert_eq!((failure.reference().as_deref(), failure.body()), (Some("req_1"), body));
    assert_eq!(serde_json::from_str::<HttpFailure>(&serde_json::to_string(&failure).unwrap()).unwrap(), failure);
    let plain = PlainFailure::from(failure);
    assert_eq!((plain.class(), plain.retry_after()), (Class::Transient, Some(seconds(7))));
    assert_eq!((plain.code(), plain.reference().as_deref()), (Some("http_429"), Some("req_1")));
}

#[tokio::test]
async fn a_remote_overrides_the_class_of_any_response() {
    let responses = [response(409, "", ""), response(200, "", "\"Refused\""), response(500, "", "")];
    let server = Server::start(&responses).await;
    let remote = Remote::builder(&server.url)
        .classify(|response| (response.status() == StatusCode::CONFLICT).then_some(Class::Refused))
        .classify(|response| (response.bytes() == "\"Refused\"").then_some(Class::Refused))
        .build()
        .unwrap();
    for expected in ["Refused http_409", "Refused http_200", "Unknown http_500"] {
        assert_eq!(class_and_code(&attempt(remote.clone(), post).await.unwrap_err()), expected);
    }
}

#[tokio::test]
async fn a_failure_after_an_effect_of_the_same_attempt_is_unknown() {
    let responses = [response(200, "", ""), response(404, "", "")];
    let after_a_write = attempt(Server::start(&responses).await.remote(), |cx| {
        Box::pin(async move {
            cx.env().remote.post("/charges").send(cx).await?;
            cx.env().remote.get("/charges/1").send(cx).await?.json()
        })
    });
    assert_eq!(class_and_code(&after_a_write.await.unwrap_err()), "Unknown http_404");
    let server = Server::start(&responses).await;
    let after_a_lookup = attempt(server.remote(), |cx| {
        Box::pin(async move {
            cx.env().remote.post("/token").read_only().send(cx).await?;
            cx.env().remote.post("/charges").send(cx).await?.json()
        })
    });
    assert_eq!(class_and_code(&after_a_lookup.await.unwrap_err()), "Refused http_404");
    let has_key = |request: &String| header(request, "idempotency-key").is_some();
    assert_eq!(server.requests().iter().map(has_key).collect::<Vec<_>>(), [false, true]);
}

#[tokio::test]
async fn a_request_carries_its_key_and_remaining_time() {
    let server = Server::start(&[response(200, "", "\"ch\"")]).await;
    let builder = Remote::builder(format!("{}/v1/", server.url)).basic_auth("shop", "pw").key_header("X-Key");
    let remote = builder.key_form(KeyForm::Uuid).quoted_key().build().unwrap();
    assert_eq!(attempt(remote, post).await.unwrap(), "ch");
    let request = &server.requests()[0];
    assert!(request.starts_with("POST /v1/charges?secret=1 HTTP/1.1"), "{request}");
    let key = header(request, "x-key").unwrap().strip_prefix('"').unwrap().strip_suffix('"').unwrap();
    assert_eq!((KeyForm::of(key), header(request, "idempotency-key")), (Some(KeyForm::Uuid), None));
    assert_eq!(header(request, "authorization"), Some("Basic c2hvcDpwdw=="));
    assert!((1..20_000).contains(&header(request, "x-request-timeout-ms").unwrap().parse::<u32>().unwrap()));
}

#[tokio::test]
async fn text_in_a_request_stays_text() {
    let server = Server::start(&[response(404, "", "")]).await;
    let problems = attempt(server.remote(), |cx| {
        Box::pin(async move {
            let (remote, text) = (&cx.env().remote, "a/b?c&d #");
            let found =
                remote.get(format!("/orders/{}", segment(text))).query(&[("q", text)]).send_optional(cx).await?;
            assert!(found.is_none());
            let mut problems = Vec::new();
            for request in [
                remote.get(format!("/orders/{}", segment(".."))),
                remote.get("/orders/%2e%2E/admin"),
                remote.get("/orders/a b"),
                remote.get(".elsewhere.test/"),
                remote.get("/").header("x-note", "a\r\nx-admin: 1"),
            ] {
                problems.push(class_and_code(&request.send(cx).await.unwrap_err()));
            }
            problems.dedup();
            Ok(problems.join(", "))
        })
    });
    assert_eq!(problems.await.unwrap(), "Refused invalid_request");
    assert!(server.requests()[0].starts_with("GET /orders/a%2Fb%3Fc%26d%20%23?q=a%2Fb%3Fc%26d+%23 "));
}

#[test]
fn an_invalid_configuration_is_rejected_without_its_secrets() {
    for (builder, expected) in [
        (Remote::builder("pay.example"), "expected a base URL"),
        (Remote::builder("ftp://pay.example"), "expected a base URL"),
        (Remote::builder("https://shop:secret@pay.example"), "basic_auth"),
        (Remote::builder("https://pay.example?key=secret"), "has a query"),
        (Remote::builder("https://pay.example:99999"), "port"),
        (Remote::builder("https://pay.example").bearer("secret\n"), "line break"),
        (Remote::builder("https://pay.example").key_header("a b"), "not a valid header name"),
    ] {
        let message = builder.build().unwrap_err().to_string();
        assert!(message.contains(expected) && !message.contains("secret"), "{message}");
    }
}

#[tokio::test]
async fn a_failed_tls_handshake_is_transient() {
    let server = Server::start(&[response(200, "", "")]).await;
    let failure = attempt(Remote::new(server.url.replace("http:", "https:")).unwrap(), post).await.unwrap_err();
    assert_eq!(class_and_code(&failure), "Transient not_sent");
}
