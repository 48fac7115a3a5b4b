//! What a receiver asks for beside its answer is done: nothing is sent to one that is gone, or before the time that it names.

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

/// Starts a receiver that always gives this answer. Returns its address, and when requests came.
fn receiver(answer: &'static str) -> (String, Arc<Mutex<Vec<Instant>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/page", listener.local_addr().unwrap());
    let came = Arc::new(Mutex::new(Vec::new()));
    let heard = came.clone();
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
            heard.lock().unwrap().push(Instant::now());
            write!(stream, "HTTP/1.1 {answer}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
        }
    });
    (url, came)
}

/// Opens a review, whose owner is told again after a tenth of a second, doubled each time, and waits for so long.
async fn told(url: &str, span: Duration) {
    let mut settings = Settings::default();
    settings.notify_within = Duration::from_millis(100);
    let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<order>().settings(settings);
    let engine = engine.notify(Webhook::new(url, SECRET).unwrap()).start().await.unwrap();
    engine.start(order()).await.unwrap();
    tokio::time::sleep(span).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_receiver_that_is_gone_gets_nothing_more() {
    let (url, came) = receiver("410 Gone");
    told(&url, Duration::from_secs(3)).await;
    assert_eq!(came.lock().unwrap().len(), 1, "requests to a receiver that is gone");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_receiver_that_asks_for_time_gets_it() {
    let (url, came) = receiver("429 Too Many Requests\r\nRetry-After: 2");
    told(&url, Duration::from_secs(5)).await;
    let came = came.lock().unwrap();
    let pauses: Vec<Duration> = came.windows(2).map(|two| two[1] - two[0]).collect();
    assert!(!pauses.is_empty(), "it was never told again");
    assert!(pauses.iter().all(|pause| *pause >= Duration::from_secs(2)), "it asked for 2 s, and got {pauses:?}");
}
