//! The backoff that the outbox relay requests, and its metrics. The conformance suite tests that an outbox honours the
//! backoff.

use crate::fixtures::Metrics;
use saga_core::Timestamp;
use saga_core::outbox::{Delivery, Message, Outbox, Publish, PublishError, Relay, RelaySettings};
use saga_core::store::StoreFuture;
use saga_core::time::seconds;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// An outbox with one message, which is due again immediately after a failure.
struct FakeOutbox {
    due_attempt: Mutex<Option<u32>>,
    pauses: Arc<Mutex<Vec<Duration>>>,
}

impl Outbox for FakeOutbox {
    fn take(&self, _after: &str, _limit: u32, _hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        let (id, key, topic) = (uuid::Uuid::nil(), "table 1".to_owned(), "kitchen".to_owned());
        let message = |attempt| Message { id, key, number: 1, topic, body: Vec::new(), attempt, written: Timestamp(0) };
        let due = self.due_attempt.lock().unwrap().take().map(message);
        Box::pin(async { Ok(Vec::from_iter(due)) })
    }

    fn delivered(&self, _deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    fn failed(&self, delivery: Delivery, pause: Duration) -> StoreFuture<'_, ()> {
        *self.due_attempt.lock().unwrap() = Some(delivery.attempt + 1);
        self.pauses.lock().unwrap().push(pause);
        Box::pin(async { Ok(()) })
    }
}

struct FailsSixTimes;

impl Publish for FailsSixTimes {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        if message.attempt <= 6 { Err("the kitchen is closed".into()) } else { Ok(()) }
    }
}

/// Delivers the message, and returns the backoff that was requested after each failure.
async fn deliver() -> Vec<Duration> {
    let (pauses, mut settings) = (Arc::new(Mutex::default()), RelaySettings::default());
    (settings.pause, settings.longest_pause) = (seconds(3), seconds(30));
    let outbox = FakeOutbox { due_attempt: Mutex::new(Some(1)), pauses: pauses.clone() };
    let relay = Relay::start(outbox, FailsSixTimes, settings);
    tokio::time::sleep(seconds(10)).await;
    relay.stop().await;
    pauses.lock().unwrap().clone()
}

#[tokio::test(start_paused = true)]
async fn the_backoff_doubles_up_to_its_maximum() {
    assert_eq!(deliver().await, [3, 6, 12, 24, 30, 30].map(seconds));
}

#[tokio::test(start_paused = true)]
async fn failed_and_delivered_messages_are_counted() {
    let metrics = Metrics::record(async { drop(deliver().await) }).await;
    metrics.assert(&[("saga_messages_failed_total", &[6.0]), ("saga_messages_delivered_total", &[1.0])]);
    metrics.assert(&[("saga_messages_dead_total", &[0.0])]);
}

/// Fails after 9 seconds, and counts the calls that have started and ended.
struct SlowFailure(Arc<Mutex<(u32, u32)>>);

impl Publish for SlowFailure {
    async fn publish(&self, _message: &Message) -> Result<(), PublishError> {
        self.0.lock().unwrap().0 += 1;
        tokio::time::sleep(seconds(9)).await;
        self.0.lock().unwrap().1 += 1;
        Err("the kitchen is closed".into())
    }
}

#[tokio::test(start_paused = true)]
async fn deliver_due_interrupts_no_delivery_and_refuses_a_budget_without_room_for_one() {
    let calls = Arc::new(Mutex::new((0, 0)));
    let deliver_due = |budget| {
        let outbox = FakeOutbox { due_attempt: Mutex::new(Some(1)), pauses: Arc::default() };
        Relay::deliver_due(outbox, SlowFailure(calls.clone()), RelaySettings::default(), budget)
    };
    let error = deliver_due(seconds(14)).await.unwrap_err();
    assert_eq!(error.to_string(), "the budget must be at least 15s: raise it, or lower `RelaySettings::within`");
    assert!(deliver_due(seconds(32)).await.unwrap().has_due_work());
    assert_eq!(*calls.lock().unwrap(), (3, 3));
}
