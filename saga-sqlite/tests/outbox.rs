//! The outbox of a file, and what a relay makes of it: a message that does not arrive is nobody else's trouble.

use crate::common::Sagas;
use saga_core::outbox::{Delivery, Message, Outbox, Publish, PublishError, Relay, RelaySettings, conformance};
use saga_core::store::{StoreError, StoreFuture, TransactionalStore};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;

async fn write(store: &SqliteStore, key: &str, body: &str) {
    let mut transaction: SqliteTransaction = store.begin(Duration::from_secs(60)).await.unwrap();
    transaction.publish("kitchen", key, body).unwrap();
    transaction.execute_batch("COMMIT").unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn it_keeps_the_contract() {
    let sagas = Sagas::open();
    conformance::check(&sagas.store, async |key: &str| write(&sagas.store, key, "soup").await).await.unwrap();
    conformance::dead_letters(&sagas.store, async |key: &str| write(&sagas.store, key, "soup").await).await.unwrap();
}

/// Remembers what it got, in its order. Soup arrives when all else has, and stew never.
#[derive(Clone)]
struct Kitchen {
    got: watch::Sender<Vec<String>>,
    before_soup: usize,
}

impl Kitchen {
    fn new(before_soup: usize) -> Kitchen {
        Kitchen { got: watch::Sender::default(), before_soup }
    }

    /// Waits until it has so much.
    async fn has(&self, count: usize) -> Vec<String> {
        let mut got = self.got.subscribe();
        let enough = got.wait_for(|got| got.len() >= count);
        let got = tokio::time::timeout(Duration::from_secs(30), enough).await;
        got.unwrap_or_else(|_| panic!("no more than {:?}", *self.got.borrow())).unwrap().clone()
    }
}

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let body = String::from_utf8(message.body.clone())?;
        match body.as_str() {
            "stew" => return Err("nobody eats stew".into()),
            "soup" => drop(self.got.subscribe().wait_for(|got| got.len() >= self.before_soup).await?),
            _ => {}
        }
        self.got.send_modify(|got| got.push(format!("{} {body}", message.key)));
        Ok(())
    }
}

fn settings(at_once: u32) -> RelaySettings {
    let mut settings = RelaySettings::default();
    (settings.at_once, settings.poll) = (at_once, Duration::from_millis(10));
    // Whoever waits for this waits for longer than a test may.
    settings.within = Duration::from_secs(60);
    settings
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delivery_that_goes_on_holds_up_its_own_key_only() {
    let sagas = Sagas::open();
    for (key, body) in [("a", "soup"), ("a", "fish"), ("b", "1"), ("b", "2"), ("b", "3")] {
        write(&sagas.store, key, body).await;
    }
    let kitchen = Kitchen::new(3);
    let relay = Relay::start(sagas.store.clone(), kitchen.clone(), settings(64));
    assert_eq!(kitchen.has(5).await, ["b 1", "b 2", "b 3", "a soup", "a fish"]);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_with_much_to_say_lets_the_others_have_their_turn() {
    let sagas = Sagas::open();
    for (key, body) in [("a", "1"), ("a", "2"), ("a", "3"), ("b", "1"), ("c", "1"), ("c", "2")] {
        write(&sagas.store, key, body).await;
    }
    let kitchen = Kitchen::new(0);
    let relay = Relay::start(sagas.store.clone(), kitchen.clone(), settings(1));
    assert_eq!(kitchen.has(6).await, ["a 1", "b 1", "c 1", "a 2", "c 2", "a 3"]);
    relay.stop().await;
}

/// Hears what arrived, and fails when it is told of what did not.
struct HalfDeaf {
    store: SqliteStore,
    delivered: Arc<Mutex<u32>>,
}

impl Outbox for HalfDeaf {
    fn take(&self, after: &str, limit: u32, hold: Duration) -> StoreFuture<'_, Vec<Message>> {
        self.store.take(after, limit, hold)
    }

    fn delivered(&self, deliveries: Vec<Delivery>) -> StoreFuture<'_, ()> {
        *self.delivered.lock().unwrap() += u32::try_from(deliveries.len()).unwrap();
        self.store.delivered(deliveries)
    }

    fn failed(&self, _: Delivery, _: Duration) -> StoreFuture<'_, ()> {
        Box::pin(async { Err(StoreError::Unavailable("half deaf".to_owned())) })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_arrived_is_acknowledged_whatever_became_of_the_others() {
    let sagas = Sagas::open();
    for (key, body) in [("a", "stew"), ("b", "soup"), ("c", "stew"), ("d", "fish")] {
        write(&sagas.store, key, body).await;
    }
    let kitchen = Kitchen::new(1);
    let delivered = Arc::new(Mutex::new(0));
    let outbox = HalfDeaf { store: sagas.store.clone(), delivered: delivered.clone() };
    let relay = Relay::start(outbox, kitchen.clone(), settings(64));
    assert_eq!(kitchen.has(2).await, ["d fish", "b soup"]);
    // It waits for what is under way, and for that it is acknowledged.
    relay.stop().await;
    assert_eq!(*delivered.lock().unwrap(), 2);
}
