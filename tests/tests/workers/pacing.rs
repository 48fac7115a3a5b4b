//! The pace at which a worker claims a backlog while new runs are started on it.

use crate::fixtures::{FakeRemote, sleeper, virtual_store};
use saga_core::store::StoreFuture;
use saga_core::time::{millis, seconds};
use saga_core::{Client, Engine};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Delays each claim, and records its start time.
struct SlowClaims {
    latency: Duration,
    started: Mutex<Vec<Instant>>,
}

impl Interceptor for SlowClaims {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "claim" {
                self.started.lock().unwrap().push(Instant::now());
                sleep(self.latency).await;
            }
            Ok(())
        })
    }
}

/// Returns the pause between two claims of a backlog that is overdue by `late`, on a worker that has itself started
/// `starts` runs.
async fn pause_between_claims(claim_latency: Duration, late: Duration, starts: u32) -> Duration {
    let store = virtual_store();
    let client = Client::new(store.clone());
    for number in 0..600 {
        client.start(sleeper(number)).await.unwrap();
    }
    sleep(late).await;
    let claims = Arc::new(SlowClaims { latency: claim_latency, started: Mutex::default() });
    let store = Arc::new(InterceptedStore::new(store, claims.clone()));
    let engine = Engine::builder(store, FakeRemote::default()).saga::<sleeper>().start().await.unwrap();
    for number in 0..starts {
        engine.start(sleeper(number)).await.unwrap();
    }
    sleep(seconds(1)).await;
    let started = claims.started.lock().unwrap();
    started[3] - started[2] - claim_latency
}

#[tokio::test(start_paused = true)]
async fn a_backlog_yields_to_new_runs_for_a_bounded_time() {
    assert_eq!(pause_between_claims(millis(2), seconds(1), 1).await, millis(6));
    assert_eq!(pause_between_claims(millis(100), seconds(1), 1).await, millis(20));
}

#[tokio::test(start_paused = true)]
async fn an_overdue_or_uncontended_backlog_is_claimed_at_full_speed() {
    assert_eq!(pause_between_claims(millis(2), seconds(11), 1).await, Duration::ZERO);
    assert_eq!(pause_between_claims(millis(2), seconds(1), 0).await, Duration::ZERO);
}
