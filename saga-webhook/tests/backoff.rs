//! Tests that no request is sent after `410 Gone`, or before the time in `Retry-After`.

use saga_core::store::MemoryStore;
use saga_core::{Engine, Failure, Saga, Settings, StepCx, StepError, saga, step};
use saga_webhook::Webhook;
use serde::{Deserialize, Serialize};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("lost")]
#[failure(unknown)]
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

/// Starts an endpoint that always sends this response. Returns its URL and the arrival times of its requests.
fn start_endpoint(response: &'static str) -> (String, Arc<Mutex<Vec<Instant>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/page", listener.local_addr().unwrap());
    let arrivals = Arc::new(Mutex::new(Vec::new()));
    let recorded = arrivals.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let mut reader = BufReader::new(stream.try_clone().unwrap());
            let mut length = 0;
            for line in reader.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()) {
                if let Some(("content-length", value)) = line.to_lowercase().split_once(": ") {
                    length = value.parse().unwrap();
                }
            }
            reader.read_exact(&mut vec![0; length]).unwrap();
            recorded.lock().unwrap().push(Instant::now());
            write!(stream, "HTTP/1.1 {response}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
        }
    });
    (url, arrivals)
}

/// Opens a review and runs the engine for `duration`. The notification is retried after 100 ms, with exponential
/// backoff.
async fn notify_for(url: &str, duration: Duration) {
    let mut settings = Settings::default();
    settings.notify_within = Duration::from_millis(100);
    let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<order>().settings(settings);
    let engine = engine.notify(Webhook::new(url, SECRET).unwrap()).start().await.unwrap();
    engine.start(order()).await.unwrap();
    tokio::time::sleep(duration).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_sent_after_410_gone() {
    let (url, arrivals) = start_endpoint("410 Gone");
    notify_for(&url, Duration::from_secs(3)).await;
    assert_eq!(arrivals.lock().unwrap().len(), 1, "requests to a receiver that is gone");
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_after_is_honoured() {
    let (url, arrivals) = start_endpoint("429 Too Many Requests\r\nRetry-After: 2");
    notify_for(&url, Duration::from_secs(5)).await;
    let arrivals = arrivals.lock().unwrap();
    let pauses: Vec<Duration> = arrivals.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!(!pauses.is_empty(), "the notification was never retried");
    assert!(pauses.iter().all(|pause| *pause >= Duration::from_secs(2)), "expected pauses of 2 s, got {pauses:?}");
}
