//! Messages that steps write in their transactions: each is delivered if its step took place, at least once, in the order of its key.

use crate::common::{self, number};
use saga_cluster::Cluster;
use saga_core::outbox::{Message, Outbox, Publish, PublishError, Relay, RelaySettings, conformance};
use saga_core::store::TransactionalStore;
use saga_core::{Engine, Failure, RunOutcome, Saga, Settings, StepCx, StepError, saga, step};
use saga_faults::wait_until;
use saga_postgres::{PgStore, PgTransaction, sqlx};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Shop {
    #[failure(refused)]
    #[error("declined")]
    Declined,
    #[failure(transient)]
    #[error("the database: {0}")]
    Database(String),
}

impl From<sqlx::Error> for Shop {
    fn from(error: sqlx::Error) -> Shop {
        Shop::Database(error.to_string())
    }
}

/// Says so to the kitchen, and then is declined, or not.
#[step(transactional, irreversible)]
pub async fn record(cx: &StepCx<PgStore>, tx: &mut PgTransaction, table: &str, declined: bool) -> Result<(), Shop> {
    tx.publish("kitchen", table, format!("{} cook", cx.run())).await?;
    tx.publish("kitchen", table, format!("{} serve", cx.run())).await?;
    if declined { Err(Shop::Declined) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, table: String, declined: bool) -> Result<(), StepError<Shop>> {
    record(cx, &table, declined).await?;
    Ok(())
}

/// Remembers what arrived; every third delivery arrives although it says that it did not, every seventh does not arrive at all.
#[derive(Clone, Default)]
struct Kitchen(Arc<Mutex<(u64, Vec<Message>)>>);

impl Kitchen {
    fn heard(&self) -> Vec<Message> {
        self.0.lock().unwrap().1.clone()
    }
}

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        tokio::time::sleep(Duration::from_millis(2)).await;
        let mut heard = self.0.lock().unwrap();
        heard.0 += 1;
        let count = heard.0;
        if count.is_multiple_of(7) {
            return Err("the kitchen is closed".into());
        }
        heard.1.push(message.clone());
        if count.is_multiple_of(3) { Err("nobody said yes".into()) } else { Ok(()) }
    }
}

async fn engine(store: &PgStore) -> Engine<PgStore> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    Engine::builder(Arc::new(store.clone()), store.clone()).settings(settings).saga::<order>().start().await.unwrap()
}

fn quick() -> RelaySettings {
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(20));
    settings
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_what_took_place_arrive_at_least_once_and_in_the_order_of_their_key() {
    let cluster = Cluster::start().unwrap();
    let url = cluster.url();
    let store = PgStore::open(&url).await.unwrap();
    let engine = engine(&store).await;
    let kitchen = Kitchen::default();
    let relays = [(); 2].map(|()| Relay::start(store.clone(), kitchen.clone(), quick()));
    let mut runs = Vec::new();
    for number in 0..60 {
        runs.push((
            number % 3 == 0,
            engine.start(order(format!("table {}", number % 4), number % 3 == 0)).await.unwrap(),
        ));
    }
    let mut expected = Vec::new();
    for (declined, run) in &runs {
        let outcome = run.outcome().await.unwrap();
        assert_eq!(matches!(outcome, RunOutcome::Refused(_)), *declined);
        if !declined {
            expected.extend(["cook", "serve"].map(|word| format!("{} {word}", run.run())));
        }
    }
    wait_until!(number(&url, "SELECT count(*) FROM saga.saga_outbox").await == 0, seconds = 60);
    for relay in relays {
        relay.stop().await;
    }
    let heard = kitchen.heard();
    let mut first = Vec::new();
    let mut latest: HashMap<&str, u64> = HashMap::new();
    for message in &heard {
        let seen = first.iter().any(|known: &&Message| known.id == message.id);
        let latest = latest.entry(&message.key).or_default();
        // Once a key ran empty, its numbers begin again.
        let follows = message.number == *latest + 1 || message.number == 1 || seen;
        assert!(follows, "{message:?} arrived behind {latest} of its key");
        if !seen {
            *latest = message.number;
            first.push(message);
        }
    }
    let mut words: Vec<String> = first.iter().map(|message| String::from_utf8(message.body.clone()).unwrap()).collect();
    for run in runs.iter().filter(|(declined, _)| !declined).map(|(_, run)| run.run()) {
        let at = |word: &str| words.iter().position(|known| *known == format!("{run} {word}"));
        assert!(at("cook") < at("serve"), "{run} was served before it was cooked");
    }
    words.sort();
    expected.sort();
    assert_eq!(words, expected, "what was declined says nothing, all else is heard");
    assert!(heard.len() > first.len(), "some came twice");
    assert_eq!(number(&url, "SELECT count(*) FROM saga.saga_outbox_keys").await, 0, "no key is kept without messages");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_was_taken_and_not_delivered_is_taken_again_and_holds_up_its_key_only() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let other = PgStore::open(&cluster.url()).await.unwrap();
    let engine = engine(&store).await;
    for table in ["a", "b"] {
        let _ = engine.start(order(table.to_owned(), false)).await.unwrap().outcome().await.unwrap();
    }
    let words = |messages: &[Message]| {
        let mut words: Vec<String> = messages
            .iter()
            .map(|message| format!("{}{} try {}", message.key, message.number, message.attempt))
            .collect();
        words.sort();
        words
    };
    let hold = Duration::from_millis(600);
    let taken = store.take("", 9, hold).await.unwrap();
    assert_eq!(words(&taken), ["a1 try 1", "b1 try 1"], "the first of each key");
    assert!(other.take("", 9, hold).await.unwrap().is_empty(), "nobody else has them meanwhile");
    let a = taken.iter().find(|message| message.key == "a").unwrap();
    other.delivered(vec![a.delivery()]).await.unwrap();
    assert_eq!(words(&other.take("", 9, hold).await.unwrap()), ["a2 try 1"], "the next of that key can go");
    tokio::time::sleep(hold).await;
    assert_eq!(words(&other.take("", 9, hold).await.unwrap()), ["a2 try 2", "b1 try 2"], "whoever had them is lost");
}

/// A transaction that began first and commits last: nothing is skipped because of it, and no later message of its key overtakes it.
#[tokio::test(flavor = "multi_thread")]
async fn a_late_commit_is_neither_skipped_nor_overtaken() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let mut late: PgTransaction = store.begin(common::LEASE).await.unwrap();
    late.publish("kitchen", "a", "first").await.unwrap();
    let mut other: PgTransaction = store.begin(common::LEASE).await.unwrap();
    other.publish("kitchen", "b", "beside").await.unwrap();
    sqlx::Executor::execute(&mut *other, "COMMIT").await.unwrap();
    let second = tokio::spawn({
        let store = store.clone();
        async move {
            let mut second: PgTransaction = store.begin(common::LEASE).await.unwrap();
            second.publish("kitchen", "a", "second").await.unwrap();
            sqlx::Executor::execute(&mut *second, "COMMIT").await.unwrap();
        }
    });
    tokio::time::sleep(Duration::from_millis(200)).await;
    let bodies = |messages: Vec<Message>| -> Vec<String> {
        messages.into_iter().map(|message| String::from_utf8(message.body).unwrap()).collect()
    };
    let hold = Duration::from_secs(60);
    assert_eq!(bodies(store.take("", 9, hold).await.unwrap()), ["beside"]);
    assert!(!second.is_finished(), "who writes to a key waits for who did before");
    sqlx::Executor::execute(&mut *late, "COMMIT").await.unwrap();
    second.await.unwrap();
    let first = store.take("", 9, hold).await.unwrap();
    store.delivered(first.iter().map(Message::delivery).collect()).await.unwrap();
    assert_eq!(bodies(first), ["first"]);
    assert_eq!(bodies(store.take("", 9, hold).await.unwrap()), ["second"]);
}

/// A step that has published and goes on for long, or whose worker vanished, must not stop the relay.
#[tokio::test(flavor = "multi_thread")]
async fn a_step_that_is_open_holds_up_no_delivery() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let mut first: PgTransaction = store.begin(common::LEASE).await.unwrap();
    first.publish("kitchen", "a", "first").await.unwrap();
    sqlx::Executor::execute(&mut *first, "COMMIT").await.unwrap();
    let hold = Duration::from_secs(60);
    let taken = store.take("", 9, hold).await.unwrap();
    let mut open: PgTransaction = store.begin(common::LEASE).await.unwrap();
    open.publish("kitchen", "a", "second").await.unwrap();
    let delivered = store.delivered(taken.iter().map(Message::delivery).collect());
    tokio::time::timeout(Duration::from_secs(10), delivered).await.unwrap().unwrap();
    sqlx::Executor::execute(&mut *open, "COMMIT").await.unwrap();
    assert_eq!(store.take("", 9, hold).await.unwrap().len(), 1, "the second message is not lost with its key");
}

#[tokio::test(flavor = "multi_thread")]
async fn it_keeps_the_contract() {
    let cluster = Cluster::start().unwrap();
    let store = PgStore::open(&cluster.url()).await.unwrap();
    let write = async |key: &str| {
        let mut transaction: PgTransaction = store.begin(common::LEASE).await.unwrap();
        transaction.publish("kitchen", key, "soup").await.unwrap();
        sqlx::Executor::execute(&mut *transaction, "COMMIT").await.unwrap();
    };
    conformance::check(&store, &write).await.unwrap();
    conformance::dead_letters(&store, &write).await.unwrap();
    let keys = number(&cluster.url(), "SELECT count(*) FROM saga.saga_outbox_keys").await;
    assert_eq!(keys, 0, "no key is kept without messages");
}
