//! The outbox and its relay: a slow or failing message delays only its own key.

use crate::common::TestStore;
use saga_core::outbox::{Delivery, Message, Outbox, Publish, PublishError, Relay, RelaySettings, conformance};
use saga_core::store::{StoreError, StoreFuture, TransactionalStore};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;

async fn write(store: &SqliteStore, key: &str, body: &str) {
    let mut transaction: SqliteTransaction = store.begin(Duration::from_secs(60)).await.unwrap();
    transaction.publish("orders", key, body).unwrap();
    transaction.execute_batch("COMMIT").unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_outbox_passes_the_conformance_suite() {
    let db = TestStore::open();
    conformance::check(&db.store, async |key: &str| write(&db.store, key, "body").await).await.unwrap();
    conformance::dead_letters(&db.store, async |key: &str| write(&db.store, key, "body").await).await.unwrap();
}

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
    let db = TestStore::open();
    for (key, body) in [("a", "slow"), ("a", "ok"), ("b", "1"), ("b", "2"), ("b", "3")] {
        write(&db.store, key, body).await;
    }
    let broker = Broker::new(3);
    let relay = Relay::start(db.store.clone(), broker.clone(), settings(64));
    assert_eq!(broker.wait_for_count(5).await, ["b 1", "b 2", "b 3", "a slow", "a ok"]);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_key_does_not_starve_the_others() {
    let db = TestStore::open();
    for (key, body) in [("a", "1"), ("a", "2"), ("a", "3"), ("b", "1"), ("c", "1"), ("c", "2")] {
        write(&db.store, key, body).await;
    }
    let broker = Broker::new(0);
    let relay = Relay::start(db.store.clone(), broker.clone(), settings(1));
    assert_eq!(broker.wait_for_count(6).await, ["a 1", "b 1", "c 1", "a 2", "c 2", "a 3"]);
    relay.stop().await;
}

/// An outbox that counts acknowledged deliveries, and cannot record failed ones.
struct FailureRecordingFails {
    store: SqliteStore,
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
    let db = TestStore::open();
    for (key, body) in [("a", "failing"), ("b", "slow"), ("c", "failing"), ("d", "ok")] {
        write(&db.store, key, body).await;
    }
    let broker = Broker::new(1);
    let delivered = Arc::new(Mutex::new(0));
    let outbox = FailureRecordingFails { store: db.store.clone(), delivered: delivered.clone() };
    let relay = Relay::start(outbox, broker.clone(), settings(64));
    assert_eq!(broker.wait_for_count(2).await, ["d ok", "b slow"]);
    // `stop` waits for the deliveries in flight, and for their acknowledgements.
    relay.stop().await;
    assert_eq!(*delivered.lock().unwrap(), 2);
}
