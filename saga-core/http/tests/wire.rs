//! What the clients put on the wire, and what they keep out of messages.

use crate::server::{Server, class_and_code, closed_port, response};
use axum::Router;
use saga_core::http::{HttpFailure, Remote, SendStep, segment};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::testing::TestCx;
use saga_core::time::{days, seconds};
use saga_core::trace::{Propagator, TraceContext, set_propagator};
use saga_core::{Engine, KeyForm, RunOutcome, Saga, StepCx, StepError, saga, step};
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

fn cx() -> StepCx<()> {
    TestCx::new(()).step_cx()
}

fn reqwest_client() -> reqwest::Client {
    reqwest::Client::builder().no_proxy().build().unwrap()
}

/// The same remote with the built-in client, with reqwest and with a `tower::Service`.
fn remotes(url: &str) -> [Remote; 3] {
    let hyper = hyper_util::client::legacy::Client::builder(hyper_util::rt::TokioExecutor::new()).build_http();
    let builder = || Remote::builder(url);
    [builder(), builder().client(reqwest_client()), builder().service(hyper)].map(|builder| builder.build().unwrap())
}

#[tokio::test]
async fn a_post_without_a_body_has_a_content_length() {
    let server = Server::start(&vec![response(200, "", ""); 6]).await;
    for remote in remotes(&server.url) {
        remote.post("/capture").send(&cx()).await.unwrap();
        remote.get("/capture").send(&cx()).await.unwrap();
    }
    for request in server.requests() {
        assert_eq!(request.contains("content-length: 0"), request.starts_with("POST"), "{request}");
    }
}

#[tokio::test]
async fn every_client_encodes_a_path_alike() {
    let server = Server::start(&vec![response(200, "", ""); 3]).await;
    for remote in remotes(&server.url) {
        remote.get(format!("/größe/{}?q=é", segment("é"))).send(&cx()).await.unwrap();
    }
    for request in server.requests() {
        assert!(request.starts_with("GET /gr%C3%B6%C3%9Fe/%C3%A9?q=%C3%A9 "), "{request}");
    }
}

#[tokio::test]
async fn a_value_cannot_turn_a_path_into_its_parent() {
    let server = Server::start(&vec![response(200, "", ""); 6]).await;
    for value in ["", ".", ".."] {
        let path = format!("/orders/{}", segment(value));
        let own = server.remote().delete(&path).send(&cx()).await;
        let other = reqwest_client().delete(format!("{}{path}", server.url)).send_step(&cx()).await;
        for result in [own, other] {
            assert_eq!(class_and_code(&result.unwrap_err()), "Refused invalid_request", "{value:?}");
        }
    }
    assert!(server.requests().is_empty());
}

#[tokio::test]
async fn a_redirect_that_reqwest_has_followed_is_unknown() {
    for status in [200, 404] {
        let server = Server::start(&[response(303, "location: /next\r\n", ""), response(status, "", "")]).await;
        let result = reqwest_client().post(format!("{}/charges", server.url)).send_step(&cx()).await;
        assert_eq!(class_and_code(&result.unwrap_err()), "Unknown unreadable_response");
    }
}

#[tokio::test]
async fn a_redirect_to_the_same_url_or_a_closed_port_is_unknown() {
    let ((closed, _socket), client) = (closed_port(), reqwest_client());
    for (location, body) in [("/charges", "5"), ("/charges", ""), (&closed, "5")] {
        let server =
            Server::start(&[response(303, &format!("location: {location}\r\n"), ""), response(403, "", "")]).await;
        let result = client.post(format!("{}/charges", server.url)).body(body).send_step(&cx()).await;
        assert_eq!(class_and_code(&result.unwrap_err()), "Unknown unreadable_response", "{location} {body}");
    }
    let builder = || reqwest::Client::builder().no_proxy().retry(reqwest::retry::never());
    let without_copies = builder().retry(reqwest::retry::never().max_retries_per_request(0));
    for client in [
        client,
        builder().build().unwrap(),
        without_copies.redirect(reqwest::redirect::Policy::none()).build().unwrap(),
    ] {
        for body in ["5", ""] {
            let url = Server::start(&[response(402, "", "")]).await.url;
            // Other futures of the same task can cause a poll at any time.
            let cx = cx();
            let result = tokio::select! {
                result = client.post(url).body(body).send_step(&cx) => result,
                result = async { loop { tokio::task::yield_now().await } } => result,
            };
            assert_eq!(class_and_code(&result.unwrap_err()), "Refused http_402", "{client:?} {body}");
        }
    }
}

#[tokio::test]
async fn secrets_stay_out_of_messages() {
    let echo = "key sk_secret is not valid for /charges?token=secret-2";
    let responses = [response(200, "set-cookie: secret\r\n", r#""a \"secret\"""#), response(401, "", echo)];
    let server = Server::start(&responses).await;
    let builder = Remote::builder(&server.url).bearer("sk_secret");
    let mut texts = vec![format!("{builder:?}")];
    let remote = builder.build().unwrap();
    let request = || remote.post("/charges").query(&[("token", "secret-2")]).body("secret");
    let response = request().send(&cx()).await.unwrap();
    texts.extend([format!("{:?}", request()), format!("{response:?}")]);
    texts
        .extend([response.json::<u64>().unwrap_err(), request().send(&cx()).await.unwrap_err()].map(|e| e.to_string()));
    assert!(texts.iter().all(|text| !text.contains("secret")), "{texts:#?}");
    assert!(texts[3].contains("expected u64") && texts[4].contains("is not valid for /charges"), "{texts:#?}");
}

#[step(irreversible, idempotent(key))]
async fn überweisen(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/transfers").send(cx).await.map(drop)
}

#[tokio::test]
async fn a_key_that_a_header_would_change_is_not_sent() {
    let server = Server::start(&[response(200, "", "")]).await;
    let failure = TestCx::new(server.remote()).call(überweisen).run().await.unwrap_err();
    assert!(!failure.is_refusal() && failure.to_string().contains("key_form"), "{failure}");
    let short = Remote::builder(&server.url).key_form(KeyForm::Short).build().unwrap();
    TestCx::new(short).call(überweisen).run().await.unwrap();
}

#[tokio::test]
async fn a_connection_that_the_server_has_closed_is_replaced() {
    let keep_alive = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
    let server = Server::start(&[keep_alive; 6]).await;
    for remote in remotes(&server.url) {
        for _ in 0..2 {
            remote.post("/charges").send(&cx()).await.unwrap();
            tokio::time::sleep(seconds(1) / 50).await;
        }
    }
    assert_eq!(server.requests().len(), 6);
}

#[tokio::test]
async fn a_request_is_not_repeated_when_a_reused_connection_is_reset() {
    for index in 0..3 {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let remote = &remotes(&format!("http://{}", listener.local_addr().unwrap()))[index];
        let serve = async {
            let (mut socket, mut buffer) = (listener.accept().await.unwrap().0, [0; 4_096]);
            assert!(socket.read(&mut buffer).await.unwrap() > 0);
            socket.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
            // Closing a socket with unread data resets the connection.
            socket.readable().await.unwrap();
            socket.peek(&mut buffer).await.unwrap();
        };
        let send = async {
            remote.post("/charges").send(&cx()).await.unwrap();
            tokio::task::yield_now().await;
            remote.post("/charges").send(&cx()).await.unwrap_err()
        };
        assert_eq!(class_and_code(&tokio::join!(serve, send).1), "Unknown connection_lost");
    }
}

#[tokio::test]
async fn a_request_carries_the_trace_context() {
    const PARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    tokio::task_local!(static TRACE: TraceContext);
    struct FromTask;
    impl Propagator for FromTask {
        fn current(&self) -> Option<TraceContext> {
            TRACE.try_with(Clone::clone).ok()
        }
        fn set_parent(&self, _: &tracing::Span, _: &TraceContext) {}
    }
    set_propagator(FromTask).unwrap();
    let server = Server::start(&[response(200, "", "")]).await;
    let trace = TraceContext::new(PARENT, "shop=1").unwrap();
    TRACE.scope(trace, server.remote().get("/").send(&cx())).await.unwrap();
    let request = &server.requests()[0];
    assert!(request.contains(&format!("traceparent: {PARENT}")) && request.contains("tracestate: shop=1"), "{request}");
}

#[step(irreversible, idempotent(key), retry(max_attempts = 2, initial_interval = "1s"))]
async fn charge(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/charges").send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn payment(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    charge(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_engine_waits_as_long_as_retry_after_asks() {
    for (status, value, expected) in [
        (429, "90", seconds(90)),
        (503, "Sun, 06 Nov 1994 08:52:00 GMT", seconds(120)),
        (429, "Sun, 06 Nov 1994 08:00:00 GMT", seconds(0)),
        (429, "99999999999999999999", days(1)),
        (429, "soon", seconds(0)),
    ] {
        let times = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&times);
        let mock = Router::new().fallback(async move || {
            let mut seen = seen.lock().unwrap();
            seen.push(Instant::now());
            let status = http::StatusCode::from_u16(if seen.len() == 1 { status } else { 200 }).unwrap();
            (status, [("retry-after", value), ("date", "Sun, 06 Nov 1994 08:50:00 GMT")])
        });
        let remote = Remote::builder("https://pay.test").service(mock).build().unwrap();
        let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        let engine = Engine::builder(store, remote).saga::<payment>().start().await.unwrap();
        assert_eq!(engine.start(payment()).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
        let waited = times.lock().map(|times| times[1] - times[0]).unwrap();
        assert!(waited >= expected && waited < expected + expected / 2 + seconds(2), "{value}: {waited:?}");
        engine.stop(seconds(1)).await;
    }
}
