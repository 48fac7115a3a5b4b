//! The messages of a transactional step are delivered if and only if the step commits.

use super::{Shop, number, shop};
use saga_core::outbox::{Message, Publish, PublishError, Relay, RelaySettings};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_faults::kills::ended;
use saga_faults::wait_until;
use saga_sqlite::{SqliteStore, SqliteTransaction};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Publishes two messages, and then fails if `declined` is set.
#[step(transactional, irreversible)]
pub async fn notify_kitchen(
    cx: &StepCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    table: &str,
    declined: bool,
) -> Result<(), Shop> {
    tx.publish("kitchen", table, format!("{} cook", cx.run()))?;
    tx.publish("kitchen", table, format!("{} serve", cx.run()))?;
    if declined { Err(Shop::Declined) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn meal(cx: &mut Saga, table: String, declined: bool) -> Result<(), StepError<Shop>> {
    notify_kitchen(cx, &table, declined).await?;
    Ok(())
}

/// Records every message, but reports every third delivery as failed.
#[derive(Clone, Default)]
struct Kitchen(Arc<Mutex<Vec<Message>>>);

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let mut received = self.0.lock().unwrap();
        received.push(message.clone());
        if received.len().is_multiple_of(3) { Err("no acknowledgement".into()) } else { Ok(()) }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn committed_messages_arrive_at_least_once_in_key_order() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = shop(&path);
    let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<meal>().start().await.unwrap();
    let kitchen = Kitchen::default();
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(20));
    let relays = [(); 2].map(|()| Relay::start(store.clone(), kitchen.clone(), settings.clone()));
    let mut expected = Vec::new();
    for number in 0..30 {
        let declined = number % 3 == 0;
        let run = engine.start(meal(format!("table {}", number % 4), declined)).await.unwrap();
        assert_eq!(matches!(ended(&run).await, RunOutcome::Refused(_)), declined);
        if !declined {
            expected.extend(["cook", "serve"].map(|body| format!("{} {body}", run.id())));
        }
    }
    wait_until!(number(&path, "SELECT count(*) FROM saga_outbox") == 0, seconds = 20);
    for relay in relays {
        relay.stop().await;
    }
    let received = kitchen.0.lock().unwrap().clone();
    let mut bodies: Vec<String> = Vec::new();
    for message in &received {
        let body = String::from_utf8(message.body.clone()).unwrap();
        if let Some(run) = body.strip_suffix(" serve") {
            assert!(bodies.contains(&format!("{run} cook")), "{run} was served before it was cooked");
        }
        if !bodies.contains(&body) {
            bodies.push(body);
        }
    }
    bodies.sort();
    expected.sort();
    assert_eq!(bodies, expected, "only the messages of committed steps arrive");
    assert!(received.len() > bodies.len(), "some messages arrive twice");
}
