//! How fast a worker takes up a backlog while new runs are started on it.

use crate::fixtures::{FakeRemote, patient, virtual_store};
use saga_core::store::StoreFuture;
use saga_core::time::{millis, seconds};
use saga_core::{Client, Engine};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Delays each claim, and records when it began.
struct SlowClaims {
    takes: Duration,
    began: Mutex<Vec<Instant>>,
}

impl Interceptor for SlowClaims {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "claim" {
                self.began.lock().unwrap().push(Instant::now());
                sleep(self.takes).await;
            }
            Ok(())
        })
    }
}

/// The pause between two claims amid a backlog that is this late, on a worker that has started so many runs.
async fn pause(claim_takes: Duration, late: Duration, starts: u32) -> Duration {
    let store = virtual_store();
    let client = Client::new(store.clone());
    for number in 0..600 {
        client.start(patient(number)).await.unwrap();
    }
    sleep(late).await;
    let claims = Arc::new(SlowClaims { takes: claim_takes, began: Mutex::default() });
    let store = Arc::new(InterceptedStore::new(store, claims.clone()));
    let engine = Engine::builder(store, FakeRemote::default()).saga::<patient>().start().await.unwrap();
    for number in 0..starts {
        engine.start(patient(number)).await.unwrap();
    }
    sleep(seconds(1)).await;
    let began = claims.began.lock().unwrap();
    began[3] - began[2] - claim_takes
}

#[tokio::test(start_paused = true)]
async fn a_backlog_gives_way_to_new_runs_for_a_limited_time() {
    assert_eq!(pause(millis(2), seconds(1), 1).await, millis(6));
    assert_eq!(pause(millis(100), seconds(1), 1).await, millis(20));
}

#[tokio::test(start_paused = true)]
async fn a_backlog_comes_at_full_speed_when_it_is_late_or_alone() {
    assert_eq!(pause(millis(2), seconds(11), 1).await, Duration::ZERO);
    assert_eq!(pause(millis(2), seconds(1), 0).await, Duration::ZERO);
}
