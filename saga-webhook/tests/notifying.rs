//! Tests that a review notification is retried until the endpoint accepts it.

use saga_core::store::MemoryStore;
use saga_core::{Engine, Failure, Saga, Settings, StepCx, StepError, saga, step};
use saga_webhook::{Format, Webhook, WebhookError, verify};
use serde::{Deserialize, Serialize};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

pub const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("the card 4111 was lost")]
#[failure(unknown, code = "lost")]
pub struct Lost;

#[step(irreversible, not_idempotent, unknown = review)]
pub async fn pay(_cx: &StepCx) -> Result<(), Lost> {
    Err(Lost)
}

#[saga(version = 1, owner = "payments")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<Lost>> {
    pay(cx).await?;
    Ok(())
}

/// Responds with 503, then with a redirect, then with 204. Returns the headers and the body of each request.
fn serve_three_requests(listener: &TcpListener) -> Vec<(Vec<String>, Vec<u8>)> {
    let mut requests = Vec::new();
    for status in ["503 Service Unavailable", "302 Found", "204 No Content"] {
        let (mut stream, _) = listener.accept().unwrap();
        let mut reader = BufReader::new(stream.try_clone().unwrap());
        let lines = reader.by_ref().lines().map(Result::unwrap);
        let headers: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let length = header_value(&headers, "content-length").parse().unwrap();
        let mut body = vec![0; length];
        reader.read_exact(&mut body).unwrap();
        write!(stream, "HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
        requests.push((headers, body));
    }
    requests
}

fn header_value(headers: &[String], name: &str) -> String {
    let named = |line: &&String| line.to_lowercase().starts_with(&format!("{name}:"));
    headers.iter().find(named).unwrap().split_once(':').unwrap().1.trim().to_owned()
}

/// For example, set PAGER_FORMAT=slack and put the URL of an incoming webhook in PAGER_URL.
fn pager(setting: impl Fn(&str) -> String) -> Result<Webhook, WebhookError> {
    let format: Format = setting("PAGER_FORMAT").parse()?;
    Webhook::with_format(format, &setting("PAGER_URL"), &setting("PAGER_SECRET"))
}

#[test]
fn a_program_can_read_the_format_from_its_settings() {
    let settings = |format: &'static str| {
        move |name: &str| match name {
            "PAGER_FORMAT" => format.to_owned(),
            "PAGER_URL" => "https://hooks.example/1".to_owned(),
            _ => String::new(),
        }
    };
    pager(settings("slack")).unwrap();
    assert_eq!(pager(settings("pigeon")).unwrap_err(), WebhookError::Format);
}

#[tokio::test(flavor = "multi_thread")]
async fn retries_have_the_same_id_and_a_valid_signature() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/page", listener.local_addr().unwrap());
    let received = tokio::task::spawn_blocking(move || serve_three_requests(&listener));
    let mut settings = Settings::default();
    settings.notify_within = Duration::from_millis(200);
    let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<order>().settings(settings);
    let engine = engine.notify(Webhook::new(&url, SECRET).unwrap()).start().await.unwrap();
    let run = engine.start(order()).await.unwrap().id();
    let requests = tokio::time::timeout(Duration::from_secs(30), received).await.unwrap().unwrap();
    let id = header_value(&requests[0].0, "webhook-id");
    for (headers, body) in &requests {
        assert_eq!(header_value(headers, "webhook-id"), id);
        let (at, signature) = (header_value(headers, "webhook-timestamp"), header_value(headers, "webhook-signature"));
        verify(SECRET, (&id, &at, &signature), body, SystemTime::now()).unwrap();
        let text = String::from_utf8(body.clone()).unwrap();
        assert!(text.contains(&run.to_string()) && text.contains(r#""owner":"payments""#), "{text}");
        assert!(text.contains(r#""code":"lost""#) && !text.contains("card 4111"), "{text}");
    }
}
