//! The relay: a slow or failing message delays only its own key.

use super::messages::{LONG, write};
use crate::database::{Database, Store};
use saga_core::outbox::{
    AfterFailure, Delivery, Message, Outbox, Publish, PublishError, Relay, RelaySettings, StuckMessages,
};
use saga_core::store::{StoreError, StoreFuture};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;

/// Records messages in order of delivery. The message `slow` waits for `before_slow` others, and `failing` always
/// fails.
#[derive(Clone)]
struct Broker {
    received: watch::Sender<Vec<String>>,
    before_slow: usize,
}

impl Broker {
    fn new(before_slow: usize) -> Broker {
        Broker { received: watch::Sender::default(), before_slow }
    }

    /// Waits until `count` messages have been delivered.
    async fn wait_for_count(&self, count: usize) -> Vec<String> {
        let mut received = self.received.subscribe();
        let enough = received.wait_for(|received| received.len() >= count);
        let received = tokio::time::timeout(Duration::from_secs(30), enough).await;
        received.unwrap_or_else(|_| panic!("only {:?} arrived", *self.received.borrow())).unwrap().clone()
    }
}

impl Publish for Broker {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let body = String::from_utf8(message.body.clone())?;
        match body.as_str() {
            "failing" => return Err("the broker is down".into()),
            "slow" => drop(self.received.subscribe().wait_for(|received| received.len() >= self.before_slow).await?),
            _ => {}
        }
        self.received.send_modify(|received| received.push(format!("{} {body}", message.key)));
        Ok(())
    }
}

fn settings(at_once: u32) -> RelaySettings {
    let mut settings = RelaySettings::default();
    (settings.at_once, settings.poll) = (at_once, Duration::from_millis(10));
    // Longer than the test's own timeout, so that the test cannot pass by waiting for it.
    settings.within = Duration::from_secs(60);
    settings
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_delivery_blocks_only_its_own_key() {
    let db = Database::open().await;
    write(&db.store, &[("a", "slow"), ("a", "ok"), ("b", "1"), ("b", "2"), ("b", "3")]).await;
    let broker = Broker::new(3);
    let relay = Relay::start(db.store.clone(), broker.clone(), settings(64));
    assert_eq!(broker.wait_for_count(5).await, ["b 1", "b 2", "b 3", "a slow", "a ok"]);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_key_does_not_starve_the_others() {
    let db = Database::open().await;
    write(&db.store, &[("a", "1"), ("a", "2"), ("a", "3"), ("b", "1"), ("c", "1"), ("c", "2")]).await;
    let broker = Broker::new(0);
    let relay = Relay::start(db.store.clone(), broker.clone(), settings(1));
    assert_eq!(broker.wait_for_count(6).await, ["a 1", "b 1", "c 1", "a 2", "c 2", "a 3"]);
    relay.stop().await;
}

/// An outbox that counts acknowledged deliveries, and cannot record failed ones.
struct FailureRecordingFails {
    store: Store,
    delivered: Arc<Mutex<u32>>,
}

impl Outbox for FailureRecordingFails {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        self.store.take(after, limit, hold)
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        *self.delivered.lock().unwrap() += u32::try_from(deliveries.len()).unwrap();
        self.store.delivered(deliveries)
    }

    fn failed(&self, _: Delivery, _: Duration) -> StoreFuture<'_, ()> {
        Box::pin(async { Err(StoreError::Unavailable("injected failure".to_owned())) })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deliveries_are_acknowledged_even_if_recording_a_failure_fails() {
    let db = Database::open().await;
    write(&db.store, &[("a", "failing"), ("b", "slow"), ("c", "failing"), ("d", "ok")]).await;
    let broker = Broker::new(1);
    let delivered = Arc::new(Mutex::new(0));
    let outbox = FailureRecordingFails { store: db.store.clone(), delivered: delivered.clone() };
    let relay = Relay::start(outbox, broker.clone(), settings(64));
    assert_eq!(broker.wait_for_count(2).await, ["d ok", "b slow"]);
    // `stop` waits for the deliveries in flight, and for their acknowledgements.
    relay.stop().await;
    assert_eq!(*delivered.lock().unwrap(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_and_old_messages_are_counted_up_to_a_limit() {
    let db = Database::open().await;
    assert_eq!(db.store.count_stuck(Duration::ZERO, 9).await.unwrap(), Some(StuckMessages::new(0, 0)));
    write(&db.store, &[("a", "1"), ("a", "2"), ("b", "1"), ("c", "1"), ("d", "1")]).await;
    for (message, holds_key) in db.store.take("", 3, LONG).await.unwrap().iter().zip([true, false]) {
        db.store
            .undelivered(message.delivery(), "rejected".to_owned(), AfterFailure::Dead { holds_key })
            .await
            .unwrap();
    }
    for (age, limit, dead, overdue) in [(Duration::ZERO, 9, 2, 3), (LONG, 9, 2, 0), (Duration::ZERO, 1, 1, 1)] {
        assert_eq!(db.store.count_stuck(age, limit).await.unwrap(), Some(StuckMessages::new(dead, overdue)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deliver_due_returns_when_only_failed_messages_are_left() {
    let (db, broker) = (Database::open().await, Broker::new(0));
    let deliver_due = async || Relay::deliver_due(db.store.clone(), broker.clone(), settings(1), LONG).await.unwrap();
    write(&db.store, &[("a", "1"), ("a", "2"), ("b", "1")]).await;
    assert_eq!(deliver_due().await.next_due_in, None);
    assert_eq!(*broker.received.borrow(), ["a 1", "b 1", "a 2"]);
    write(&db.store, &[("a", "failing"), ("a", "3"), ("b", "2")]).await;
    assert_eq!(deliver_due().await.next_due_in, Some(Duration::from_secs(30)));
    assert_eq!(broker.received.borrow()[3..], ["b 2"]);
}
